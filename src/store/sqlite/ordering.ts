/**
 * SQL conditions that keep the messages of an ordering key in order. In each of them, `o` is the
 * row of the message.
 *
 * A message waits while an earlier one of its key is unfinished. The view `dispatch_turn` in
 * `schema/views.sql` has this rule, and also says whether a hold stops the message. The column
 * `ready` caches the answer, so that a claim skips waiting rows by index. The claim then asks the
 * view again. So a wrong cache delays a message, but cannot break the order.
 */

/** True if nothing holds the message, and no earlier one of its key is unfinished. */
export const ITS_TURN = `(SELECT t.may_go FROM main.dispatch_turn t WHERE t.seq = o.seq)`;

/**
 * Selects another message `p` with the same key that is live: it is being delivered, and its lease,
 * which ends at `next_attempt_at`, is not over.
 */
export const BESIDE = `FROM main.dispatch_outbox p INDEXED BY dispatch_key_flight
  WHERE p.ordering_key = o.ordering_key
    AND p.status = 'delivering'
    AND p.ordering_key IS NOT NULL
    AND p.next_attempt_at > $now
    AND p.seq <> o.seq`;

/**
 * True if no other message of its key is live. An operator may retry a message while a later
 * one of its key runs; the two must not run side by side. A claim whose lease is over does not
 * count, or the two would wait for each other for ever.
 */
export const ALONE = `(o.ordering_key IS NULL OR NOT EXISTS (SELECT 1 ${BESIDE}))`;
