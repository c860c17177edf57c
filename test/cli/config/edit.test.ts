/** `outbox config edit`, with a script as the editor. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { Workstation } from "../../support/workstation.ts";

const WRONG = `# mine
dispatch:
  notify_template: [/bin/true]
  time_out: 10s
`;
const RIGHT = WRONG.replace("time_out", "timeout");

/**
 * Makes an editor that writes down its arguments and runs this script. `$f` is the file to edit.
 */
function editor(place: Workstation, script: string): Readonly<Record<string, string>> {
  const file = place.file("vim");
  Bun.spawnSync(["/bin/sh", "-c", `cat > ${file}; chmod +x ${file}`], {
    stdin: new Blob([`#!/bin/sh\necho "$@" >> $HOME/args\nfor f; do :; done\n${script}\n`]),
  });
  return { EDITOR: file };
}

const edit = (
  place: Workstation,
  script: string,
  expected: { readonly code?: number; readonly stderr?: string | RegExp },
  ...flags: readonly string[]
): Promise<string> =>
  place.run(["config", "edit", ...flags], expected, { env: editor(place, script) });

test("opens the file at the line that is wrong, and replaces it in one step", async () => {
  using place = new Workstation().settingsText(WRONG);
  const before = statSync(place.settingsFile);
  await edit(place, 'sed -i s/time_out/timeout/ "$f"', {});
  expect(readFileSync(place.settingsFile, "utf8")).toBe(RIGHT);
  expect(place.lines("args")).toEqual([`+4 ${place.settingsFile}.draft`]);
  expect(existsSync(`${place.settingsFile}.draft`)).toBeFalse();
  const after = statSync(place.settingsFile);
  expect([after.mode, after.ino === before.ino]).toEqual([before.mode, false]);
});

test("keeps the file unchanged while the draft is invalid, unless the user insists", async () => {
  using place = new Workstation().settingsText(RIGHT);
  const refused = {
    code: 78,
    stderr: /:4:3: dispatch\.time_out .*timeout.*\n.*not saved.*outbox config edit\n$/,
  };
  await edit(place, 'sed -i s/timeout/time_out/ "$f"', refused);
  expect(readFileSync(place.settingsFile, "utf8")).toBe(RIGHT);
  // Editing continues with the draft.
  const goesOn = /resuming.*\.draft/;
  await edit(place, ":", { code: 78, stderr: goesOn });
  await edit(place, ":", { code: 78, stderr: goesOn }, "--force");
  expect(readFileSync(place.settingsFile, "utf8")).toBe(WRONG);
});

test("takes settings whose command is missing, and says so", async () => {
  using place = new Workstation().settingsText(RIGHT);
  const missing = { code: 1, stderr: /"notify-phone".*PATH/ };
  await edit(place, 'sed -i "s#/bin/true#notify-phone#" "$f"', missing);
  expect(readFileSync(place.settingsFile, "utf8")).toContain("notify-phone");
  await edit(place, 'sed -i "s#notify-phone#/bin/true#" "$f"', {});
  expect(place.lines("args").at(-1)).toStartWith("+3 ");
});

test("changes nothing when the editor changed nothing, failed, or is not there", async () => {
  using place = new Workstation().settingsText(RIGHT);
  await edit(place, ":", { stderr: /settings\.yaml is unchanged\n$/ });
  await edit(place, "exit 3", {
    code: 1,
    stderr: /exited with code 3.*not changed/,
  });
  await place.run(
    ["config", "edit"],
    { code: 1, stderr: /no-such-editor/ },
    { env: { VISUAL: "no-such-editor" } },
  );
  expect(readFileSync(place.settingsFile, "utf8")).toBe(RIGHT);
  expect(existsSync(`${place.settingsFile}.draft`)).toBeFalse();
});

test("never overwrites a concurrent change, unless the user insists", async () => {
  using place = new Workstation().settingsText(RIGHT);
  const other = `${RIGHT}# theirs\n`;
  const refused = {
    code: 1,
    stderr: /settings\.yaml .*modified.* diff \S+ \S+\n$/,
  };
  await edit(place, `echo '# theirs' >> ${place.settingsFile}; echo '# mine' >> "$f"`, refused);
  expect(readFileSync(place.settingsFile, "utf8")).toBe(other);
  // The file is newer than the draft that is left.
  utimesSync(`${place.settingsFile}.draft`, 1, 1);
  await edit(place, ":", refused);
  expect(readFileSync(place.settingsFile, "utf8")).toBe(other);
  await edit(place, ":", { stderr: /resuming the draft/ }, "--force");
  expect(readFileSync(place.settingsFile, "utf8")).toBe(`${RIGHT}# mine\n`);
});

test.each([
  ["empties", ': > "$f"', /\.draft is empty.*not changed/],
  ["removes", 'rm "$f"', /\.draft is missing.*not changed/],
])("an editor that %s the draft changes nothing", async (_, script, stderr) => {
  using place = new Workstation().settingsText(RIGHT);
  await edit(place, script, { code: 1, stderr });
  expect(readFileSync(place.settingsFile, "utf8")).toBe(RIGHT);
  expect(existsSync(`${place.settingsFile}.draft`)).toBeFalse();
});

test("an editor that handles ^C goes on, and its result is taken", async () => {
  using place = new Workstation().settingsText(RIGHT);
  await edit(place, `trap : INT; kill -INT $PPID; echo '# saved' >> "$f"`, {});
  expect(readFileSync(place.settingsFile, "utf8")).toBe(`${RIGHT}# saved\n`);
});

test("opens a file that is no valid text, and leaves its line ends alone", async () => {
  using place = new Workstation();
  writeFileSync(
    place.settingsText(RIGHT).settingsFile,
    Buffer.from(`${RIGHT}# \xe9\r\n`, "latin1"),
  );
  const stdout = /: invalid UTF-8 \(line 5\)\n[^]*outbox config edit\n/;
  await place.run(["status"], { code: 1, stdout });
  await edit(place, `LC_ALL=C sed -i '$s/# ./# e/' "$f"`, {});
  expect(readFileSync(place.settingsFile, "utf8")).toBe(`${RIGHT}# e\r\n`);
});

test("has nothing to edit before there is a file", async () => {
  using place = new Workstation();
  await place.run(["config", "edit"], {
    code: 1,
    stderr: /no settings file.*outbox init/,
  });
});
