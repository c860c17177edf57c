/** docs/reference/json.md has every field of the real output with its type, and no other. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { typed } from "../../src/index.ts";
import { attemptMetadata } from "../../src/store/delivery.ts";
import { application } from "../fixtures/library.ts";
import { sh, until, Workstation } from "../support/workstation.ts";
import { receiver } from "../unit/transport/http/receiver.ts";
import { JsonReference } from "./json_reference.ts";

const read = (file: string): string => readFileSync(join(import.meta.dir, "../..", file), "utf8");

async function compareOutput(home: Workstation, reference: JsonReference): Promise<void> {
  const objects = async (line: string): Promise<Record<string, unknown>[]> =>
    (await home.runLine(`${line} --json`))
      .split("\n")
      .map((each) => JSON.parse(each) as Record<string, unknown>);
  const listed = await objects("ls");
  for (const message of listed) reference.compare(message, ["ls"]);
  for (const message of await objects(`show ${listed.map(({ ref }) => ref).join(" ")}`)) {
    reference.compare(message, ["show", "ls"]);
    reference.compare(JSON.parse(String(message["payload"])) as object, ["envelope"]);
  }
  for (const source of await objects("status")) reference.compare(source, ["status"]);
  for (const job of await objects("jobs")) reference.compare(job, ["jobs"]);
  for (const run of await objects("jobs backup")) reference.compare(run, ["runs-of-a-job"]);
}

/** Compares a replaced message, one with a result, and one whose result could not be stored. */
async function compareResults(reference: JsonReference): Promise<void> {
  await using app = await application("sqlite");
  const outbox = app.outbox({ job: { result: typed() } });
  for (const dedup_key of ["a", "a", "b"])
    await outbox.enqueue(app.db, "job", {}, { dedup_key, on_duplicate: "replace" });
  await outbox.drain({
    job: ({ dispatch, progress }) => (progress(1), dispatch.dedup_key === "a" ? [1] : 1n),
  });

  for (const id of ["1", "2", "3"]) {
    const { stdout } = await app.cli("show", id, "--json");
    reference.compare(JSON.parse(stdout) as object, ["show", "ls"]);
  }
}

test("the reference has the fields of ls, show, status, jobs and the envelope", async () => {
  const reference = new JsonReference(read("docs/reference/json.md"));
  using server = receiver(
    () => new Response("down", { status: 500, headers: { "retry-after": "1" } }),
  );
  using home = new Workstation();
  home.settings({
    sources: { shop: home.file("shop.db") },
    schedules: { daily: { cron: "@daily", kind: "note", paused: true } },
    dispatch: {
      notify_template: sh("exit 0"),
      retry_for: "3d",
      backoff: { base: "30m" },
      circuit: { failures: 1, cooldown: "1d" },
      routes: {
        hook: { http: { url: server.url }, priority: "high" },
        early: { notify_template: sh("echo retry-after: 1s; exit 1") },
        bad: {
          notify_template: sh("exit 9"),
          permanent_exit_codes: [9],
          fallback: { kind: "note" },
        },
      },
    },
  });
  for (const line of [
    "enqueue --kind note --to me --ack --dedup-key a --ordering-key b --expires-in 9d",
    "enqueue --kind note --to me --ordering-key b --tenant-id t --user-id u --emitter-role r",
    "enqueue --kind note --to held",
    "enqueue --kind hook --to erp",
    "enqueue --kind bad --to me",
    "enqueue --kind early --to busy",
    `enqueue --kind note --to moved --db ${home.file("shop.db")}`,
    "move --source shop --to moved --into default",
    "move --to moved --into shop",
    "hold --to held",
    "cancel 3 --force",
    "retry 3 --delay 1h",
    "schedules run daily",
  ])
    await home.runLine(line);
  await home.sh("outbox exec --name backup --overdue 1d -- true");
  const job = "while kill -0 $PPID; do sleep 0.1; done";
  home.background("exec", "--name", "backup", "--", "sh", "-c", job);
  await until(async () => (await home.runLine("jobs")).includes("running"));
  // The runner has other fields before the first run, under cron, afterwards and while it runs.
  await compareOutput(home, reference);
  await home.runLine("run --once");
  await home.runLine("resume --to busy");
  home.aheadS = 2;
  await home.runLine("run --once");
  await compareOutput(home, reference);
  home.aheadS = 3_600;
  await compareOutput(home, reference);
  home.aheadS = 0;
  home.background("run");
  await until(async () => (await home.runLine("status --json")).includes('"is":"running"'));
  await compareOutput(home, reference);

  await compareResults(reference);

  // Only a handler or a broken connection reports these facts.
  const report = {
    exit: null,
    signal: null,
    durationMs: 1,
    head: "",
    tail: "",
    thrown: { code: "EPIPE", status: 500 },
    isUnanswered: true,
  };
  const move = { report, lastError: "failed" } as Parameters<typeof attemptMetadata>[1];
  reference.compare(JSON.parse(attemptMetadata(1, move)) as object, ["metadata"]);
  const refused = { ...move, report: null, refusal: "the URL is invalid", worker: "billing" };
  reference.compare(JSON.parse(attemptMetadata(1, refused)) as object, ["metadata"]);

  expect([...reference.mismatches]).toEqual([]);
  // Agents need tmux, so their fields come from their type.
  const [agent = ""] =
    /interface AgentState \{[^}]*/.exec(read("src/agents/watch/agent_states.ts")) ?? [];
  const agentFields = Array.from(agent.matchAll(/readonly (\w+)/g), ([, name]) => `agent: ${name}`);
  expect(reference.unseen()).toEqual(["status: agents", ...agentFields]);
});

test.each([
  [{ list: [], added: 1 }, "a: added is not documented"],
  [{ list: [{ at: 1, added: 1 }] }, "b: added is not documented"],
  [{ list: [{ at: null }] }, "b: at is null, not time"],
  [{ list: [{}] }, "b: at is undefined, not time"],
])("the comparison notices %j", (value, mismatch) => {
  const reference = new JsonReference(
    "# A\n| `list` | array of [b](#b) | x |\n# B\n| `at` | time | x |",
  );
  reference.compare(value, ["a"]);
  expect([...reference.mismatches]).toEqual([mismatch]);
});
