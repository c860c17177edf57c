/** Faults in the conditions of a claim. A contract test must find each in every path with it. */
import type { Fault as SourceFault } from "../../sim/scenario/faults.ts";

export interface Fault extends Pick<SourceFault, "name" | "edits"> {
  /** The file in test/store/contract, and a part of the name of its test that finds the fault. */
  readonly foundBy: readonly [file: string, test: string];
  /** The paths in which that test must fail, and no others. By default it must fail in all. */
  readonly onlyIn?: readonly string[];
}

const CLAIM = "store/sqlite/claim.ts";
const BATCH = "store/sqlite/claim_due.ts";
const BY_KIND = "store/sqlite/claim_by_kind.ts";
const CLAIM_SQL = "store/postgres/schema/claim.sql";
const CHOOSE_SQL = "store/postgres/schema/choose.sql";
const LANES_SQL = "store/postgres/schema/lanes.sql";

const IN_ORDER = ["ordering.test.ts", "even if the cache marks a later row as ready"] as const;
const ALONE = ["ordering.test.ts", "only when the younger one is delivered"] as const;
const IN_FLIGHT = ["claim.test.ts", "that the runner has in flight"] as const;
const LASTS = ["claim.test.ts", "that the pass had no room to end"] as const;
const ROOM = ["claim.test.ts", "than a destination has room for"] as const;

const BY_KIND_PATHS = ["SQLite, by kind", "SQLite, by kind in a batch", "SQLite, set aside"];

/** What precedes the list of conditions in SQLite's search by kind. */
const OF_KIND = "o.kind = k.value AND o.deliver_to = d.deliver_to AND ";

const IGNORES_ORDER: Fault["edits"] = [
  [CLAIM, "${DUE} AND ${ITS_TURN}", "${DUE}"],
  [LANES_SQL, "AND o.seq = outbox.first_of_key(o.ordering_key)", ""],
  [CLAIM_SQL, "OR o.seq <> outbox.first_of_key(o.ordering_key)", ""],
];

export const FAULTS: readonly Fault[] = [
  {
    name: "a claim ignores an earlier message of the key",
    edits: IGNORES_ORDER,
    foundBy: IN_ORDER,
  },
  {
    name: "a claim at an enqueue ignores an earlier message of the key",
    edits: IGNORES_ORDER,
    foundBy: ["deliver_now.test.ts", "is refused as behind its key"],
  },
  {
    name: "a claim ignores a running message of the key",
    edits: [
      [CLAIM, "${ALONE} AND ${NOT_IN_FLIGHT}", "${NOT_IN_FLIGHT}"],
      [LANES_SQL, "o.ordering_key <> ALL (live_keys)", "true"],
      [CLAIM_SQL, "o.ordering_key = ANY (live.ordering_keys) OR", ""],
    ],
    foundBy: ALONE,
  },
  {
    name: "a claim takes what its runner has in flight",
    edits: [
      [CLAIM, "${ALONE} AND ${NOT_IN_FLIGHT}", "${ALONE}"],
      [LANES_SQL, "AND o.seq <> ALL (t.in_hand)", ""],
    ],
    foundBy: IN_FLIGHT,
  },
  {
    name: "only the search by kind ignores a running message of the key",
    edits: [[CLAIM, OF_KIND + "${MAY_START}", OF_KIND + '${MAY_START.replace(ALONE, "1")}']],
    foundBy: ALONE,
    onlyIn: BY_KIND_PATHS,
  },
  {
    name: "only the search by kind takes what its runner has in flight",
    edits: [
      [CLAIM, OF_KIND + "${MAY_START}", OF_KIND + '${MAY_START.replace(NOT_IN_FLIGHT, "1")}'],
    ],
    foundBy: IN_FLIGHT,
    onlyIn: BY_KIND_PATHS,
  },
  {
    name: "the search by kind takes an expired message",
    edits: [
      [BY_KIND, "${FIRST_OF_KIND}, NULL) AND ${LASTS}", "${FIRST_OF_KIND}, NULL)"],
      [BY_KIND, "LIMIT $count + 0) AND ${LASTS}", "LIMIT $count + 0)"],
    ],
    foundBy: LASTS,
    onlyIn: BY_KIND_PATHS,
  },
  {
    name: "the search by kind ignores the limit of a destination",
    edits: [[CLAIM, "AND ${LANE_OPEN}`;\n\n/** Every", "`;\n\n/** Every"]],
    foundBy: ROOM,
    onlyIn: BY_KIND_PATHS,
  },
  {
    name: "a batch ignores the limit of its destination",
    edits: [[BATCH, "if (best.share !== best.offer.room) ", ""]],
    foundBy: ROOM,
    onlyIn: ["SQLite", "SQLite, in a batch", ...BY_KIND_PATHS],
  },
  {
    name: "only the claim in one lane ignores a running message of the key",
    edits: [[CHOOSE_SQL, "lanes.due_ats[1], live.ordering_keys", "lanes.due_ats[1], '{}'"]],
    foundBy: ALONE,
    onlyIn: [
      "PostgreSQL",
      "PostgreSQL, in one lane",
      "PostgreSQL, set aside",
      "PostgreSQL, by bookmark",
    ],
  },
  {
    name: "only the claim in a few lanes ignores a running message of the key",
    edits: [[CHOOSE_SQL, "l.due_at, live.ordering_keys, lanes.", "l.due_at, '{}', lanes."]],
    foundBy: ALONE,
    onlyIn: ["PostgreSQL, in a few lanes"],
  },
  {
    name: "only a continued search takes what its runner has in flight",
    edits: [
      [CHOOSE_SQL, "<> E'\\x01';", "<> E'\\x01'; IF t.one_each THEN t.in_hand := '{}'; END IF;"],
    ],
    foundBy: IN_FLIGHT,
    onlyIn: ["PostgreSQL, continued"],
  },
];
