/**
 * A user's hand-written double of `Outbox`, as release 0.3.0 accepts it. `test/types.test.ts`
 * compiles it. If that fails, change the library's types: never add a member here.
 */
import type * as lib from "outbox";

const listed: lib.Listed = {
  seq: 1,
  id: "a",
  kind: "k",
  deliver_to: "d",
  dedup_key: null,
  ordering_key: null,
  status: "pending",
  attempt: 0,
  max_attempts: 8,
  next_attempt_at: 0,
  ack_required: 0,
  holder: null,
  unresolved: 0,
  session_id: null,
  schedule_run_id: null,
  tenant_id: null,
  user_id: null,
  user_roles: null,
  correlation_id: null,
  last_error: null,
  created_at: 0,
  expires_at: null,
  updated_at: 0,
  reason_code: "",
  reason_summary: "",
  source: "",
  actor: "",
  metadata: "{}",
};
const row: lib.Dispatch = { ...listed, payload: "{}", ack_token: null, lock_token: null };
const stored: lib.StoredMessage = { ...row, body: {} };
const transition: lib.Transition = {
  id: 1,
  entity_type: "dispatch",
  entity_id: "a",
  previous_status: null,
  status: "pending",
  reason_code: "",
  reason_summary: "",
  evidence_refs: "[]",
  source: "",
  actor: "",
  created_at: 0,
  metadata: "{}",
};
const answer: lib.Answer = {
  id: "a",
  seq: 1,
  outcome: "created",
  status: "pending",
  attempt: 0,
  next_attempt_at: 0,
  expires_at: null,
  ack_token: null,
  differs: [],
};
const hold: lib.Hold = {
  id: 1,
  deliver_to: "d",
  kind: null,
  ordering_key: null,
  note: null,
  created_at: 0,
  ends_at: null,
  actor: "",
  moving_to: null,
};
const lag: lib.Lag = { count: 0, sum: 0, buckets: [{ le: 1, count: 0 }] };
const metrics: lib.Metrics = {
  depth: 0,
  oldest_due_age: 0,
  status: { pending: 0, delivering: 0, delivered: 0, acked: 0, dead_letter: 0, expired: 0 },
  open_circuits: 0,
  holds: 0,
  dead_letters: {},
  lag,
  attempts: [{ kind: "k", result: "", count: 0 }],
  dead_letters_total: [{ kind: "k", reason: "", count: 0 }],
};
const resumed: lib.Resumed = { holds: 0, circuit: null };
const changed: lib.Changed = { changed: 0, refused: 0 };
const claim: lib.InboxClaim = { consumer: "c", dispatch_id: "a", token: "t" };
const counts: lib.WorkCounts = {
  attempted: 0,
  delivered: 0,
  retried: 0,
  dead_letter: 0,
  expired: 0,
};
const worker: lib.Worker = { done: Promise.resolve(counts), stop: async () => counts };

export const outcomes: lib.OperatorOutcome[] = [
  { outcome: "not_found" },
  { outcome: "changed", row },
  { outcome: "wrong_status", row },
  { outcome: "live", row },
  { outcome: "past_expiry", row },
  { outcome: "expires_first", row },
  { outcome: "moving", row },
];
export const beginnings: lib.Begun[] = [
  { outcome: "begun", claim },
  { outcome: "duplicate", done_at: 0 },
  { outcome: "held", holder: "", begun_at: 0 },
];

/** What a double passes to handlers and to `on_event`. */
export const message: lib.Message = {
  id: "a",
  kind: "k",
  body: {},
  attempt: 1,
  signal: AbortSignal.abort(),
  dispatch: row,
};
export const events: lib.WorkerEvent[] = [
  { type: "delivered", dispatch: row },
  { type: "error", error: new Error("down") },
];

/** One value that serves both the synchronous and the asynchronous overload. */
function atOnce<T extends object>(value: T): T & Promise<T> {
  return Object.assign(Promise.resolve(value), value);
}

function record(tx: lib.SyncTransaction): boolean;
function record(tx: lib.AsyncTransaction): Promise<boolean>;
function record(): boolean | Promise<boolean> {
  return true;
}

const change: lib.ChangeMessages = async () => ({ ...changed, outcome: "not_found" as const });

const inbox: lib.OutboxInbox = {
  record,
  begin: async () => ({ outcome: "begun", claim }),
  complete: async () => "completed",
  abandon: async () => "abandoned",
};

const admin: lib.Admin = {
  get: async () => ({ ...stored, history: [transition] }),
  list: async () => [listed],
  stats: async () => metrics,
  retry: change,
  cancel: change,
  purge: change,
  ack: async () => "acked",
  hold: async () => hold,
  resume: async () => resumed,
  holds: async () => [hold],
  release: async () => false,
};

export const outbox: lib.Outbox = {
  ...admin,
  kinds: {},
  inbox,
  install: async () => {},
  enqueue: () => atOnce(answer),
  enqueueMany: () => atOnce([answer]),
  work: () => worker,
  drain: async () => counts,
};

/** A double may also stand in for the result of `createOutbox`. */
export const created: ReturnType<typeof lib.createOutbox> = outbox;
