/**
 * Changes by filter, with the built program: what matches, what is printed, and what happens beside
 * a runner.
 */
import { Database } from "bun:sqlite";
import { describe, expect, setDefaultTimeout } from "bun:test";
import { breaches } from "../../store/invariants.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const audits = (place: Workstation): unknown[] =>
  place
    .sql<{ action: string; details: string }>(
      "SELECT action, details FROM admin_events ORDER BY id",
    )
    .map(({ action, details }) => {
      const { changed, refused } = JSON.parse(details) as { changed?: number; refused?: number };
      return [action, changed, refused];
    });

async function soundAfter(place: Workstation): Promise<void> {
  using db = new Database(place.database, { readwrite: true, create: false, strict: true });
  expect(breaches(db, Date.now() / 1_000)).toEqual([]);
}

const NONE_PURGED = {
  pending: 0,
  delivering: 0,
  delivered: 0,
  acked: 0,
  dead_letter: 0,
  expired: 0,
};

describe("the selection of messages", () => {
  rareTest.concurrent("must be exactly one of an ID, a filter and --all", async () => {
    using place = new Workstation();
    await place.enqueue({}, { kind: "other" });
    for (const verb of ["retry", "cancel", "purge"]) {
      await place.run([verb], {
        code: 2,
        stderr: /an ID, a filter or --all/,
      });
      await place.runInProcess([verb, "--dry-run"], {
        code: 2,
        stderr: /an ID, a filter or --all/,
      });
      await place.runInProcess([verb, "1", "--kind", "ping"], {
        code: 2,
        stderr: /IDs .*combined.* filter/,
      });
      await place.runInProcess([verb, "1", "--all"], {
        code: 2,
        stderr: /IDs .*combined.* --all/,
      });
      await place.runInProcess([verb, "--all", "--since", "1h"], {
        code: 2,
        stderr: /--all .*combined.* filter/,
      });
    }
    await place.runInProcess(["retry", "--status", "acked", "--status", "expired"], {
      code: 2,
      stderr: /--status acked: .* pending, delivering, dead_letter, expired\n$/,
    });
    await place.runInProcess(["cancel", "--status", "acked"], {
      code: 2,
      stderr: /--status acked: .* pending, delivering\n$/,
    });
    expect(place.rows().map(({ status }) => status)).toEqual(["pending", "pending"]);
    expect(audits(place)).toEqual([]);
  });

  test.concurrent("is changed, counted and audited once, as a dry run predicts", async () => {
    using place = new Workstation();
    await place.enqueue(
      { kind: "a" },
      { kind: "b" },
      { kind: "a", deliver_to: "seat-2" },
      { kind: "a" },
    );
    const cancel = ["cancel", "--kind", "a", "--to", "seat-1"];
    await place.run([...cancel, "--dry-run"], { stdout: "2 messages would be cancelled\n" });
    expect(await place.json([...cancel, "--dry-run"])).toEqual([{ changed: 2, refused: 0 }]);
    expect(audits(place)).toEqual([]);
    await place.run(cancel, { stdout: "2 messages cancelled\n" });
    await place.run(cancel, { stdout: "0 messages cancelled\n" });
    expect(place.rows().map(({ status }) => status)).toEqual([
      "expired",
      "pending",
      "pending",
      "expired",
    ]);
    expect(await place.json(["retry", "--status", "cancelled"])).toEqual([
      { changed: 2, refused: 0 },
    ]);
    expect(await place.json(["purge", "--all"])).toEqual([
      { changed: 0, refused: 0, statuses: NONE_PURGED },
    ]);
    await place.run(["purge", "--status", "pending", "--kind", "b"], {
      stdout: "1 message purged: 1 pending\n",
    });
    expect(audits(place)).toEqual([
      ["dispatch.cancel", 2, 0],
      ["dispatch.retry", 2, 0],
      ["dispatch.purge", 1, 0],
    ]);
  });

  rareTest.concurrent("a missing database is not created", async () => {
    using place = new Workstation();
    await place.run(["cancel", "--all"], { code: 1, stderr: /^outbox: no database at / });
  });
});

describe("a refused message", () => {
  rareTest.concurrent("is reported by reason, exit 1", async () => {
    using place = new Workstation();
    await place.enqueue({}, {}, { expires_at: 4_000_000_000 });
    await place.runInProcess(["cancel", "--all"], { stdout: /./ });
    place.sql("UPDATE dispatch_outbox SET expires_at = created_at WHERE seq < 3");
    await place.run(["retry", "--status", "cancelled", "--dry-run"], {
      code: 1,
      stdout: /^1 message would /,
      stderr: /2 messages would not .*has passed.*--expires-in/,
    });
    await place.runInProcess(
      ["retry", "--status", "cancelled", "--rate", "1/m", "--expires-in", "90s"],
      {
        code: 1,
        stdout: /^2 messages retried.* until .* \(in (\d+s|1m)\)\n$/,
        stderr: /1 message was not .*would expire.*--expires-in.*--rate/,
      },
    );
    place.sql(`UPDATE dispatch_outbox SET status = 'delivering', attempt = 1, next_attempt_at = unixepoch() + 600, lock_token = 'x', holder = 'h',
      updated_at = unixepoch(), reason_code = 'dispatch.delivering.attempt', source = 'scheduler', actor = 'test' WHERE seq = 1`);
    await place.runInProcess(["cancel", "--all"], {
      code: 1,
      stdout: "1 message cancelled\n",
      stderr: /1 message was not cancelled: .*claimed.*--force/,
    });
    await place.runInProcess(["purge", "--status", "delivering"], {
      code: 1,
      stdout: "0 messages purged\n",
      stderr: /1 message was not purged: .*claimed.*--force/,
    });
    await place.runInProcess(["purge", "--status", "delivering", "--force"], {
      stdout: "1 message purged: 1 delivering\n",
    });
    await soundAfter(place);
  });
});

describe("retry --rate", () => {
  test.concurrent(
    "--rate spreads messages named by ID from oldest to newest, and reports the same end as a dry run",
    async () => {
      using place = new Workstation();
      await place.enqueue({}, {}, {});
      await place.runInProcess(["cancel", "--all"], { stdout: /./ });
      const ids = [String(place.row(3).seq), place.row(1).id, "2"];
      const until = /^3 messages would be retried.* until 20\d\d-.* \(in (1\d(\.\d+)?|20)s\)\n$/;
      await place.runInProcess(["retry", ...ids, "--rate", "6/m", "--dry-run"], { stdout: until });
      await place.runInProcess(["retry", "--status", "cancelled", "--rate", "6/m", "--dry-run"], {
        stdout: until,
      });
      await place.runInProcess(["retry", ...ids, "--rate", "6/m"], {
        stdout: /^3 messages retried.* until 20.*\n$/,
      });
      const due = place.rows().map(({ next_attempt_at }) => next_attempt_at);
      expect(due).toEqual(due.toSorted((one, other) => one - other));
      expect((due[2] ?? 0) - (due[0] ?? 0)).toBeWithin(19.9, 30);
    },
  );

  rareTest.concurrent("clears the error of IDs and keeps that of a filter", async () => {
    using place = new Workstation().settings({
      dispatch: { notify_template: sh("echo broken >&2; exit 1") },
    });
    await place.enqueue({ max_attempts: 1 }, { max_attempts: 1 });
    await place.run(["run", "--once"], { stderr: /dead-lettered/ });
    await place.runInProcess(["retry", "1"], { stdout: /./ });
    await place.runInProcess(["retry", "--reason", "max_attempts"], {
      stdout: "1 message retried\n",
    });
    expect(
      place.rows().map(({ last_error, attempt, status }) => [last_error, attempt, status]),
    ).toEqual([
      [null, 0, "pending"],
      ["broken", 0, "pending"],
    ]);
  });
});

describe("a signal", () => {
  rareTest.concurrent.each([
    ["SIGINT", 130],
    ["SIGTERM", 143],
  ] as const)(
    "%s ends it between two steps, also while it waits for a lock",
    async (signal, code) => {
      using place = new Workstation();
      await place.enqueue({});
      using db = new Database(place.database, { readwrite: true, create: false });
      db.run("BEGIN IMMEDIATE");
      const cancel = place.background("cancel", "--all");
      // The signal handlers exist once the program has opened the database.
      await until(
        () => Bun.spawnSync(["grep", "-q", "outbox.db", `/proc/${cancel.pid}/maps`]).exitCode === 0,
      );
      cancel.kill(signal);
      expect(await cancel.exited).toBe(code);
      db.run("ROLLBACK");
      expect(cancel.readStderr()).toMatch(/interrupted.*same command/);
      expect(place.row(1).status).toBe("pending");
    },
  );
});

rareTest.concurrent(
  "a killed change leaves an audit entry with its count so far, and the same command continues it",
  async () => {
    using place = new Workstation();
    await place.enqueue(...Array.from({ length: 3_000 }, () => ({})));
    const cancel = place.background("cancel", "--all");
    await until(() => audits(place).length > 0 || cancel.hasExited());
    cancel.kill("SIGKILL");
    await cancel.exited;
    const done = place.rows().filter(({ status }) => status === "expired").length;
    expect(audits(place)).toEqual([["dispatch.cancel", done, 0]]);
    expect(await place.json(["cancel", "--all"])).toEqual([{ changed: 3_000 - done, refused: 0 }]);
    await soundAfter(place);
  },
);

describe("beside an active runner", () => {
  rareTest(
    "nothing is lost, doubled or out of order, the audit counts what was done, and every cache is right",
    async () => {
      using place = new Workstation().settings({
        dispatch: {
          notify_template: sh("echo $1 >> sent; exit 0"),
          concurrency: 4,
          circuit: { failures: 0 },
        },
      });
      const requests = Array.from({ length: 300 }, (_, n) => ({
        kind: n % 3 === 0 ? "cancelled" : "sent",
        deliver_to: `seat-${n % 7}`,
        ordering_key: n % 2 === 0 ? `key-${n % 10}` : null,
      }));
      await place.enqueue(...requests);
      await place.runInProcess(["cancel", "--kind", "sent"], {
        stdout: "200 messages cancelled\n",
      });
      const runner = place.background("run");
      await until(() => place.lines("sent").length > 3);
      const [retried] = await place.json(["retry", "--status", "cancelled"]);
      // Some of them are running, so they are refused.
      const cancel = await place.runUnchecked(["cancel", "--kind", "cancelled", "--json"]);
      const cancelled = JSON.parse(cancel.stdout) as { changed: number; refused: number };
      expect(cancel.code).toBe(cancelled.refused > 0 ? 1 : 0);
      expect(retried).toEqual({ changed: 200, refused: 0 });
      await until(
        () =>
          place.sql("SELECT 1 FROM dispatch_outbox WHERE status IN ('pending', 'delivering')")
            .length === 0,
      );
      const [purged] = await place.json(["purge", "--status", "delivered"]);
      runner.kill("SIGTERM");
      expect(await runner.exited).toBe(0);
      const sent = place.lines("sent");
      expect(new Set(sent).size).toBe(sent.length);
      expect(purged).toEqual({
        changed: sent.length,
        refused: 0,
        statuses: { ...NONE_PURGED, delivered: sent.length },
      });
      expect(sent.length + cancelled.changed).toBe(300);
      await soundAfter(place);
    },
  );
});

rareTest.each(["--tenant-id", "--user-id", "--to"])(
  "purge %s with a kind reports the unfinished messages, and how to purge them",
  async (flag) => {
    using place = new Workstation();
    for (const id of ["acme", "acme", "other"])
      await place.runLine(`enqueue --kind k ${flag === "--to" ? "" : "--to me "}${flag} ${id}`);
    await place.runLine("cancel 1");
    const purge = ["purge", flag, "acme", "--kind", "k"];
    await place.runInProcess([...purge, "--dry-run", "--json"], {
      stdout: /"changed":1,.*"unfinished":1\}/,
      stderr: /1 unfinished message would be left/,
    });
    await place.runInProcess(purge, {
      stdout: "1 message purged: 1 expired\n",
      stderr: /1 unfinished message left unchanged.* --status pending --status delivering\n$/,
    });
    const advised = ["--status", "pending", "--status", "delivering"];
    await place.runInProcess([...purge, ...advised], { stdout: "1 message purged: 1 pending\n" });
    expect(await place.jsonInProcess(purge)).toEqual([
      { changed: 0, refused: 0, statuses: NONE_PURGED },
    ]);
    expect(place.rows().map(({ seq }) => seq)).toEqual([3]);
  },
);
