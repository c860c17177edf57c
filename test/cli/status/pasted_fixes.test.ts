/** Pastes the commands that `status` takes from errors into a shell, and checks what they fix. */
import { Database } from "bun:sqlite";
import { expect, setDefaultTimeout, test } from "bun:test";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { ID } from "../../support/home.ts";
import { sh, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const ODD = "it's $HOME";
const IN_SHELL = `"it's \\$HOME"`;
const VALID = JSON.stringify({ dispatch: { notify_template: ["true"] } });

const STATES: readonly (readonly [string, string, (place: Workstation) => unknown])[] = [
  ["a missing settings file", `--config ${IN_SHELL}`, () => undefined],
  [
    "settings in a directory that others can write to",
    `--config ${IN_SHELL}/s.yaml`,
    (place) => {
      mkdirSync(place.file(ODD));
      writeFileSync(place.file(`${ODD}/s.yaml`), VALID, { mode: 0o600 });
      chmodSync(place.file(ODD), 0o777);
    },
  ],
  [
    "the database of another application",
    `--db ${IN_SHELL}`,
    (place) => {
      using db = new Database(place.file(ODD));
      db.run("CREATE TABLE orders (id)");
    },
  ],
];

test.each(STATES)("the command for %s fixes it", async (_, flags, prepare) => {
  using place = new Workstation().settingsText(VALID);
  await prepare(place);
  const { stdout } = await place.sh(`outbox status ${flags}`);
  const [, command = "false"] = /^ {4}[\w ]+: {2,}(.*)$/m.exec(stdout) ?? [];
  const enqueue = `outbox enqueue --kind k --to me ${flags}`;
  expect((await place.sh(enqueue)).code).not.toBe(0);
  expect({ stdout, pasted: await place.sh(command) }).toMatchObject({
    stdout,
    pasted: { code: 0 },
  });
  expect(await place.sh(enqueue)).toMatchObject({ code: 0, stdout: expect.stringMatching(ID) });
});

test.each([
  ["dispatch.timeout", {}],
  ["dispatch.routes.ping.timeout", { timeout: "20ms" }],
])("a timeout names %s", async (setting, ping) => {
  using place = new Workstation().settings({
    dispatch: { notify_template: sh("exec sleep 9"), timeout: "20ms", routes: { ping } },
  });
  await place.enqueue({});
  await place.runUnchecked(["run", "--once"]);
  for (const command of [["status"], ["show", "1"]])
    expect((await place.runUnchecked(command)).stdout).toContain(`Increase ${setting}:`);
});

test.each([
  ["dispatch.pace", {}],
  ["dispatch.routes.ping.pace", { pace: "1/h" }],
])("enqueue --now names %s", async (setting, ping) => {
  using place = new Workstation().settings({
    dispatch: { notify_template: ["true"], pace: "1h", routes: { ping } },
  });
  const send = ["enqueue", "--kind", "ping", "--to", "me", "--now"];
  await place.run(send, { stdout: ID });
  expect((await place.runUnchecked(send)).stderr).toContain(`rate limit reached (${setting})`);
});

test("config check accepts smart quotes around a path, and warns of them", async () => {
  using place = new Workstation().settingsText(
    "database: “x.db”\ndispatch:\n  notify_template: [sh]",
  );
  await place.runInProcess(["config", "check"], { stdout: /: ok\n$/, stderr: /:1: smart quotes/ });
});
