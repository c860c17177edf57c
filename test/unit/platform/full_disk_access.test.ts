/** On macOS, a refusal that can come from its privacy protection names Full Disk Access. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { reportBody } from "../../../src/jobs/report/wording.ts";
import { OutboxError } from "../../../src/core/errors.ts";
import { writeCrontab } from "../../../src/transport/command/crontab.ts";
import { asMacOS } from "../../fixtures/macos.ts";
import { Workstation } from "../../support/workstation.ts";
import { ioIn } from "../../support/in_process.ts";

/** Apple's `crontab`, as many public scripts and notes quote it. */
const CRONTAB_REFUSAL = "crontab: tmp/tmp.12216: Operation not permitted";
/** A cron job on macOS 10.15, from issue 250 of rsnapshot/rsnapshot. */
const RSYNC_REFUSAL =
  'rsync: opendir "/Users/secret/Downloads" failed: Operation not permitted (1)';
/** Go writes the error in lower case, as in the title of issue 2051 of restic/restic. */
const RESTIC_REFUSAL = "error: Open: ... operation not permitted";

function hintAfter(refusal: string): string {
  using home = new Workstation();
  writeFileSync(home.file("crontab"), `#!/bin/sh\necho '${refusal}' >&2; exit 1`, { mode: 0o700 });
  try {
    writeCrontab(new Uint8Array(), { PATH: home.home });
    return "the crontab was written";
  } catch (error) {
    if (error instanceof OutboxError) return error.hint;
    throw error;
  }
}

test("a crontab that macOS refuses asks for Full Disk Access", () => {
  expect(asMacOS(() => hintAfter(CRONTAB_REFUSAL))).toContain("your terminal Full Disk Access");
  expect(asMacOS(() => hintAfter("crontab: bad minute"))).toContain("crontab -e");
  expect(hintAfter(CRONTAB_REFUSAL)).toContain("crontab -e");
});

const process = ioIn({ cwd: "/", env: {} });

function textAfter(output: string, quote = "auto"): string {
  const job = { label: "backup", host: "mac", user: "me", command: ["backup"], okCodes: [], quote };
  const run = {
    code: 3,
    signal: null,
    startError: null,
    writeError: null,
    durationS: 1,
    endedAt: 0,
    tails: () => [
      { text: output, earlier: { errors: [], labels: [] }, hadBinary: false, isLog: true },
    ],
  };
  const report = { event: "failed", at: 0, down_since: 0 };
  const options = { isReminder: false, kind: "note", payloadBytes: 65_536, process };
  return reportBody(job, run, report, options).text;
}

test.each([RSYNC_REFUSAL, RESTIC_REFUSAL])("a report of %s names Full Disk Access", (refusal) => {
  const output = `${"a file\n".repeat(300)}${refusal}`;
  const text = asMacOS(() => textAfter(output));
  expect(text).toContain("Full Disk Access");
  expect(text).toEndWith(refusal);
  expect(text.length).toBeLessThan(1_000);
});

test("no report names Full Disk Access on Linux, for another error, or for unquoted output", () => {
  const texts = [
    textAfter(RSYNC_REFUSAL),
    asMacOS(() => textAfter("cp: a: Permission denied")),
    asMacOS(() => textAfter(RSYNC_REFUSAL, "none")),
  ];
  expect(texts.join()).not.toContain("Full Disk Access");
});
