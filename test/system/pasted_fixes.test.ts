/** Pastes what `status` suggests to a user who cannot write to the files beside the database. */
import { expect, test } from "bun:test";
import { chownSync, copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BINARY, TestHome } from "../support/home.ts";

const SOMEBODY = 65_534;

test.each([
  ["belongs to root", 0, 0o644],
  ["only root can read", 0, 0o600],
  ["is read-only", SOMEBODY, 0o400],
])("the command for a WAL file that %s fixes it", async (_, owner, mode) => {
  using place = new TestHome();
  // The binary may lie where others cannot reach it.
  copyFileSync(BINARY, join(place.home, "binary"));
  chownSync(place.home, SOMEBODY, SOMEBODY);
  const user = `setpriv --reuid=${SOMEBODY} --regid=${SOMEBODY} --clear-groups`;
  const outbox = `${user} ./binary --db "it's my.db"`;
  const enqueue = `${outbox} enqueue --kind k --to me`;
  await place.sh(`${enqueue}; rm -f ./*-wal ./*-shm`);
  const wal = join(place.home, "it's my.db-wal");
  writeFileSync(wal, "x", { mode });
  chownSync(wal, owner, owner);
  expect((await place.sh(enqueue)).code).toBe(77);
  const { stdout } = await place.sh(`${outbox} status`);
  const [, command = ""] = /^ {4}[\w ]+: {2,}(?:sudo )?(ch.*)$/m.exec(stdout) ?? [];
  expect([stdout, command]).toEqual([stdout, expect.stringMatching(/-wal'$/)]);
  expect(await place.sh(`${command} && ${enqueue}`)).toMatchObject({ code: 0 });
});
