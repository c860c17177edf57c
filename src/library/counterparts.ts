/**
 * Hints for unknown options. They say what the library has in place of a setting of the command
 * line, or where a misplaced option belongs.
 */

function byName(hints: Readonly<Record<string, string>>): ReadonlyMap<string, string> {
  return new Map(
    Object.entries(hints).flatMap(([names, hint]) => names.split(" ").map((it) => [it, hint])),
  );
}

const ANYWHERE = {
  "max_attempts retry_for expires_in timeout backoff priority":
    "set it for a kind, in createOutbox(db, { kinds })",
  "concurrency per_destination pace": "set it for a kind, or in the options of work()",
  "circuit catch_up schedules retention": "set it in the options of work()",
  "to deliver_to defaults":
    "set deliver_to for a kind, or pass it to enqueue(); the lookup of webhook() can return a URL for each destination",
  "method form max_text max_title expect success_statuses":
    "webhook() posts the message's JSON body and expects a 2xx status; for anything else, write a handler that calls fetch",
  tls: "set the environment variable NODE_EXTRA_CA_CERTS; for a client certificate, write a handler",
};

/** For the options of `createOutbox`, a kind and a worker. */
export const COUNTERPARTS: ReadonlyMap<string, string> = byName({
  ...ANYWHERE,
  "http url sign headers allow_private permanent_statuses":
    "pass webhook(() => ({ url })) to work() as the kind's handler; its result also takes sign, headers, allow_private and permanent_statuses",
  "notify_template stdin env":
    "run the command in a handler, or declare the kind with handler: false and leave it to outbox run",
  permanent_exit_codes: "throw new Permanent() from the handler",
  on_config_error: "throw new Snooze() from the handler to wait without using an attempt",
  fallback: 'enqueue the other message in the on_event of work(), when its type is "dead_letter"',
  "alerts log": "pass on_event to work()",
  "dispatch routes": "use the kinds of createOutbox(), and the options of work()",
  "database sources": "pass each database to its own createOutbox(), as the first argument",
  "run shutdown_grace": "pass grace to worker.stop()",
  "watch_agents watch_sessions watch_errors watch_alerts wake_text":
    "set it for outbox run, because the library does not watch agents",
  interval: "remove it, because an enqueue wakes the worker",
  limits: "check the size of a body with the body option of its kind",
});

/** For what the lookup of a webhook returns. */
export const TARGET_COUNTERPARTS: ReadonlyMap<string, string> = byName({
  ...ANYWHERE,
  body: "enqueue the JSON that you want to send",
  "secret key": "return the signing key as sign",
});
