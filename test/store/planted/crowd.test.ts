/** Tests the test in ../crowd.test.ts: it must find each fault that is planted in the SQL. */
import { describe, test } from "bun:test";
import { crowd, type CrowdOptions } from "../../fixtures/store/crowd.ts";
import { scratch } from "../../support/basics.ts";

function play(options: Omit<CrowdOptions, "path">): ReturnType<typeof crowd> {
  using dir = scratch();
  return crowd({ ...options, path: dir.file("a.db") });
}

/** Returns a function that replaces these parts in each SQL statement. */
const swap =
  (...pairs: readonly (readonly [part: string, by: string])[]) =>
  (sql: string): string =>
    pairs.reduce((text, [part, by]) => text.replaceAll(part, by), sql);

describe("the test with many users catches", () => {
  /** `seed` is the first seed that catches the mutant, if it is not 1. */
  const MUTANTS: readonly (readonly [
    name: string,
    options: Pick<CrowdOptions, "mutate" | "alter">,
    seed?: number,
  ])[] = [
    [
      "a limit of one more",
      { mutate: swap(["THEN $per_destination ELSE", "THEN $per_destination + 1 ELSE"]) },
    ],
    [
      "probes without limit",
      {
        mutate: swap([
          "THEN $per_destination ELSE 1 END",
          "THEN $per_destination ELSE $per_destination END",
        ]),
      },
      3,
    ],
    ["an ignored cooldown", { mutate: swap(["d.next_at <= $due_by", "d.due_at <= $due_by"]) }, 2],
    [
      "no turn",
      {
        mutate: swap(
          ["(SELECT t.may_go FROM main.dispatch_turn t WHERE t.seq = o.seq)", "TRUE"],
          ["o.ready = 1", "o.ready >= 0"],
          ["o INDEXED BY dispatch_ready_kind", "o"],
          ["o INDEXED BY dispatch_ready", "o"],
        ),
      },
    ],
    [
      "a row put back beside a younger live one",
      { mutate: swap(["o.ordering_key IS NULL OR NOT EXISTS", "TRUE OR NOT EXISTS"]) },
    ],
    [
      "leases that ran out and are still counted",
      {
        mutate: swap(
          ["AND f.next_attempt_at > $now) <", ") <"],
          ["AND f.next_attempt_at > $now)\n  <", ")\n  <"],
        ),
      },
    ],
    [
      "slots that go to who waits longest, not to who has the fewest",
      {
        alter:
          "CREATE TRIGGER flat AFTER UPDATE OF flight ON dispatch_destinations WHEN NEW.flight > 0 BEGIN UPDATE dispatch_destinations SET flight = 0 WHERE deliver_to = NEW.deliver_to; END",
      },
    ],
    [
      "dead runners' leases left on their destination",
      { mutate: (sql) => (/SET flight =/.test(sql) ? "SELECT $now" : sql) },
    ],
    ["a next of its key that nobody wakes", { alter: "DROP TRIGGER dispatch_ready_moves" }],
    ["a due time that nobody keeps", { alter: "DROP TRIGGER dispatch_due_moves" }],
    ["a hold that is forgotten at its end", { alter: "DROP TRIGGER dispatch_hold_is_over" }],
  ];
  test.each(MUTANTS)(
    "%s",
    (_, mutant, first = 1) => {
      for (let seed = first; seed < first + 12; seed++)
        if (play({ seed, steps: 1_000, ...mutant }).wrong.length > 0) return;
      throw new Error("it was not caught");
    },
    60_000,
  );
});
