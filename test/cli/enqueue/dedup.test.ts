/** The dedup options of `enqueue` and `revive`, on the command line and in the library. */
import { expect, test } from "bun:test";
import { OutboxClient } from "../../../src/index.ts";
import { memory } from "../../support/basics.ts";
import { ID } from "../../support/home.ts";
import { sh, Workstation } from "../../support/workstation.ts";

const ENQUEUE = ["enqueue", "--kind", "beat", "--to", "me", "--quiet"];
const KEYED = [...ENQUEUE, "--dedup-key", "k"];
const REPLACE = ["--on-duplicate", "replace"];
const WHILE_UNFINISHED = ["--on-duplicate", "keep_while_unfinished"];

function workstation(): Workstation {
  return new Workstation().settings({ dispatch: { notify_template: sh("true") } });
}

function statuses(place: Workstation): string {
  return place
    .rows()
    .map(({ status }) => status)
    .join(" ");
}

test("--now sends the replacement, and the older message stays withdrawn", async () => {
  using place = workstation();
  await place.runInProcess([...KEYED, "--delay", "1h"]);
  await place.runInProcess([...KEYED, ...REPLACE, "--now"]);
  expect(statuses(place)).toBe("expired delivered");
  await place.runInProcess(["status"], { stdout: /./ });
});

test("a batch applies the flags to lines with a key, unless a line overrides them", async () => {
  using place = workstation();
  const stdin = '{"dedup_key":"k"}\n{}\n{"dedup_key":"k"}\n{"dedup_key":"k","on_duplicate":"keep"}';
  await place.runInProcess([...ENQUEUE, ...REPLACE, "--batch", "-"], {}, { stdin });
  expect(statuses(place)).toBe("expired pending pending");
});

test("keep_while_unfinished sends again once the message has finished", async () => {
  using place = workstation();
  const single = [...KEYED, ...WHILE_UNFINISHED];
  for (const more of [["--now"], ["--now"], [], []]) await place.runInProcess([...single, ...more]);
  await place.runInProcess([...single, "--now"], { stderr: /not sent now/ });
  expect(statuses(place)).toBe("delivered delivered pending");
});

test("keep_while_unfinished applies to each destination, and to the lines of a batch", async () => {
  using place = workstation();
  const fanout = [...KEYED, ...WHILE_UNFINISHED, "--to", "you"];
  await place.runInProcess(fanout);
  await place.runLine("cancel --to you");
  await place.runInProcess(fanout);
  expect(statuses(place)).toBe("pending expired pending");

  const batch = (stdin: string, flags: string[]) =>
    place.runInProcess([...ENQUEUE, ...flags, "--batch", "-"], {}, { stdin });
  await batch('{"dedup_key":"b"}\n{}\n{"dedup_key":"b"}', WHILE_UNFINISHED);
  await place.drain();
  await batch('{"dedup_key":"b","on_duplicate":"keep_while_unfinished"}\n'.repeat(2), []);
  expect(statuses(place)).toBe("delivered expired delivered delivered delivered pending");
});

test("a window may outlast retention, and combines with fail", async () => {
  using place = workstation();
  await place.runInProcess([...KEYED, "--dedup-window", "300d"]);
  await place.runInProcess([...KEYED, "--dedup-window", "1h", "--on-duplicate", "fail"], {
    code: 1,
    stderr: /already used/,
  });
  expect(statuses(place)).toBe("pending");
});

test("revive --reset-in --replace moves the ping", async () => {
  using place = workstation();
  for (const wait of ["1h", "5h"])
    await place.runInProcess(["revive", "a", "--reset-in", wait, "--replace"], { stdout: ID });
  expect(statuses(place)).toBe("expired pending");
  const [{ next_attempt_at, created_at } = {}] = await place.jsonInProcess([
    "ls",
    "--status",
    "pending",
  ]);
  expect(Number(next_attempt_at) - Number(created_at)).toBeCloseTo(5 * 3_600, -2);
});

test.each<[string[], RegExp]>([
  [[...ENQUEUE, ...REPLACE], /--dedup-key/],
  [[...ENQUEUE, ...WHILE_UNFINISHED], /keep_while_unfinished requires --dedup-key/],
  [[...KEYED, "--on-duplicate", "keep-while-unfinished"], /use keep, keep_while_unfinished/],
  [[...ENQUEUE, "--dedup-window", "1h"], /--dedup-key/],
  [[...KEYED, "--dedup-window", "0"], /--dedup-window/],
  [["revive", "a", "--reset-in", "1h", "--reset-epoch", "0"], /--reset-in/],
])("%j is a usage error", async (words, stderr) => {
  using place = workstation();
  await place.runInProcess(words, { code: 2, stderr });
});

const REPLACING = { dedup_key: "k", on_duplicate: "replace" } as const;

test.each<object>([
  { on_duplicate: "newest" },
  { dedup_key: null },
  { dedup_window_seconds: "1h" },
  { dedup_window_seconds: Number.NaN },
])("the library refuses %j", (fields) => {
  using db = memory();
  const enqueue = () => new OutboxClient(db).enqueue(db, "a", {}, { ...REPLACING, ...fields });
  expect(enqueue).toThrow(Object.keys(fields).join());
});

test("a message that is replaced during a failing deliver is not retried", async () => {
  using db = memory();
  const outbox = new OutboxClient(db);
  const enqueue = () => outbox.enqueue(db, "a", {}, REPLACING);
  const a = () => {
    enqueue();
    throw new Error("down");
  };
  const counts = await outbox.deliver(enqueue(), { a }, { on_event() {} });
  expect(counts).toMatchObject({ attempted: 1, retried: 0, dead_letter: 0 });
  expect((await outbox.get(1))?.reason_code).toBe("dispatch.expired.replaced");
});

test("the library replaces pings only on request", async () => {
  using db = memory();
  const outbox = new OutboxClient(db);
  const waiting: number[] = [];
  for (const [at, replace] of [false, false, true].entries()) {
    outbox.revive(db, ["a"], { reset_epoch: 4e9 + at, replace });
    waiting.push((await outbox.list({ status: "pending" })).length);
  }
  expect(waiting).toEqual([1, 2, 1]);
});

test("cancel does not free a dedup key", async () => {
  using home = new Workstation();
  const enqueue = "enqueue --kind k --to me --dedup-key down --delay 1h --json";
  await home.runLine(enqueue);
  await home.runLine("cancel --dedup-key down");
  expect(await home.runLine(enqueue)).toContain('"outcome":"duplicate"');
});
