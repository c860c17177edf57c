/** `outbox test` runs the real command once, and shows all that the command was given. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { chmodSync, existsSync, writeFileSync } from "node:fs";
import { sh, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const SCREEN = { terminal: { stdout: true, stderr: true, columns: 80 } };
const WEBHOOK = { notify_template: ["curl", "-fsS", "--url", "{deliver_to}"], stdin: "body" };

/** Makes a workstation where commands find this program first in PATH. */
function withProgram(name: string, script: string, dispatch: object): Workstation {
  const place = new Workstation();
  writeFileSync(place.file(name), `#!/bin/sh\n${script}\n`);
  chmodSync(place.file(name), 0o700);
  return place.settings({
    dispatch: { ...dispatch, env: { PATH: `${place.home}:/usr/bin:/bin` } },
  });
}

/** Returns the screen, with fixed words for what differs each time. */
async function screen(place: Workstation, args: readonly string[], code: number): Promise<string> {
  const text = await place.runInProcess(["test", ...args], { code, stdout: /./ }, SCREEN);
  return text
    .replace(/after \d\S*$/m, "after 12ms")
    .replace(/(OUTBOX_ID=)[0-9a-f]{32}/, "$1ID")
    .replace(/(OUTBOX_CREATED_AT=)[\d-]{10}T[\d:.]{12}Z/, "$1TIME")
    .replaceAll(place.home, "~");
}

const ENVIRONMENT = (kind: string, to: string): string => `environment  OUTBOX_KIND=${kind}
             OUTBOX_DELIVER_TO=${to}
             OUTBOX_ID=ID
             OUTBOX_ATTEMPT=1
             OUTBOX_MAX_ATTEMPTS=1
             OUTBOX_CREATED_AT=TIME
             PATH=…`;

test.concurrent("a command that accepts the message", async () => {
  using place = withProgram("notify-seat", 'echo "woke $1"', {
    notify_template: ["notify-seat", "{deliver_to}", "{text}", "{dedup_key}"],
  });
  expect(await screen(place, ["seat-1"], 0)).toBe(`Test delivery succeeded: exit 0 after 12ms
    woke seat-1

command      ~/notify-seat
argument 1   seat-1
argument 2   Test message from outbox
argument 3   ""
stdin        empty
${ENVIRONMENT("test", "seat-1")}`);
  // Nothing is written, and no database is created.
  expect(existsSync(place.database)).toBeFalse();
});

test.concurrent("a command that fails, with its error cut to the terminal's width", async () => {
  const words = `curl: (7) Failed to connect to hooks.example.com port 443 after 3 ms: Connection refused`;
  using place = withProgram("curl", `echo '${words}' >&2; exit 7`, WEBHOOK);
  const to = "https://hooks.example.com/ci";
  expect(await screen(place, [to, "--kind", "ci", "--text", "a\nb"], 1))
    .toBe(`Test delivery failed: exit 7 after 12ms
    curl: (7) Failed to connect to hooks.example.com port 443 after 3 ms: Conne…

command      ~/curl
argument 1   -fsS
argument 2   --url
argument 3   ${to}
stdin        {"text":"a\\nb"}
${ENVIRONMENT("ci", to)}`);
  // Without a terminal, nothing is cut.
  expect(await place.run(["test", to], { code: 1, stdout: /./ })).toContain(`    ${words}\n`);
});

test.concurrent("each outcome has its own text and exit code", async () => {
  using place = new Workstation().settings({
    dispatch: {
      timeout: "300ms",
      permanent_exit_codes: [65],
      routes: {
        slow: { notify_template: ["sleep", "60"] },
        gone: { notify_template: sh("exit 65") },
        killed: { notify_template: sh("kill -KILL $$") },
        missing: { notify_template: ["notify-phone"] },
        others: null,
      },
    },
  });
  const test = (kind: string): readonly string[] => ["test", "me", "--kind", kind];
  for (const [kind, heading] of [
    ["slow", /^.*failed: timed out after 300ms\n/],
    ["gone", /^.*permanently rejected: exit 65 after /],
    ["killed", /^.*failed: signal SIGKILL after /],
  ] as const)
    await place.runInProcess(test(kind), { code: 1, stdout: heading });
  for (const [kind, why] of [
    ["missing", /^outbox: .*notify-phone.*PATH.*outbox config edit\n/],
    ["others", /^outbox: .*kind others.*other runners/],
    ["test", /^outbox: .*no command.*kind test; /],
  ] as const)
    await place.runInProcess(test(kind), { code: 1, stderr: why });
  await place.runInProcess(["test", " "], { code: 65, stderr: /^outbox: deliver_to .*blank\n$/ });
});

test.concurrent("a signal ends the command too", async () => {
  using place = new Workstation().settings({
    dispatch: { notify_template: sh('kill -INT "$PPID"; exec sleep 60') },
  });
  await place.run(["test", "me"], { code: 130, stdout: /^.*interrupted after / });
});

test.concurrent("--json reports the same, and invalid settings execute nothing", async () => {
  using place = new Workstation().settings({
    dispatch: { notify_template: ["/bin/cat"], stdin: "text" },
  });
  const [answer] = await place.json(["test", "me", "--text", "hello"]);
  expect(answer).toMatchObject({
    ok: true,
    exit: 0,
    error: null,
    output: "hello",
    argv: ["/bin/cat"],
    stdin: "hello",
  });
  place.settings({ dispatch: { notify_template: ["/bin/cat"], timout: "1s" } });
  await place.runInProcess(["test", "me"], { code: 78, stderr: /timout .*known setting/ });
});

test.concurrent("the exit code is kept if only the first line is read", async () => {
  using place = new Workstation().settings({ dispatch: { notify_template: sh("exit 3") } });
  const { stdout } = await place.sh("(outbox test me; echo $? >&2) 2> code | true; cat code");
  expect(stdout).toBe("1\n");
});

test("without a destination, the test goes to defaults.to", async () => {
  const dispatch = { notify_template: ["echo", "sent to", "{deliver_to}", "{kind}"] };
  using place = new Workstation().settings({ dispatch });
  await place.runInProcess(["test"], { code: 2, stderr: /test requires DEST.*defaults\.to/ });
  place.settings({ dispatch, defaults: { kind: "note", to: "ops" } });
  expect(await place.runLine("test")).toContain("sent to ops test\n");
  expect(await place.runLine("test me")).toContain("sent to me test\n");
});
