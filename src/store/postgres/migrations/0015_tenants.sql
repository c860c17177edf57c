ALTER TABLE outbox.dispatch_outbox ADD is_aside boolean, ADD lost_attempt integer;
CREATE INDEX dispatch_aside ON outbox.dispatch_outbox (to_key, kind, next_attempt_at, seq)
  WHERE (is_aside AND NOT ready AND status = 'pending') IS TRUE;
CREATE INDEX dispatch_hold_names ON outbox.dispatch_holds (left(coalesce(deliver_to, ordering_key, ''), 256));
CREATE INDEX dispatch_hold_ends ON outbox.dispatch_holds (ends_at) WHERE ends_at IS NOT NULL;
CREATE INDEX dispatch_cooldown ON outbox.dispatch_destinations ((open_until - failed_at)) WHERE failed_at IS NOT NULL;
CREATE INDEX dispatch_lane_ends ON outbox.dispatch_lanes (paced_until);
CREATE INDEX dispatch_lane_starts ON outbox.dispatch_lanes ((kind || ''), paced_at);
CREATE TABLE outbox.dispatch_aside_lanes (
  to_key text COLLATE "C", kind text COLLATE "C", deliver_to text COLLATE "C" NOT NULL,
  cause text COLLATE "C", wakes_at float8 NOT NULL DEFAULT '-infinity', PRIMARY KEY (to_key, kind));
CREATE INDEX dispatch_asleep ON outbox.dispatch_aside_lanes (kind, cause, wakes_at) WHERE cause IS NOT NULL;
CREATE INDEX dispatch_awake ON outbox.dispatch_aside_lanes (to_key, kind, wakes_at) WHERE cause IS NULL;
CREATE INDEX dispatch_awake_by_kind ON outbox.dispatch_aside_lanes ((kind || ''), to_key) WHERE cause IS NULL;
CREATE TABLE outbox.dispatch_openings (to_key text COLLATE "C" NOT NULL);
ALTER TABLE outbox.dispatch_openings REPLICA IDENTITY FULL;
CREATE UNLOGGED TABLE outbox.dispatch_turns (
  search text COLLATE "C" PRIMARY KEY, at float8 NOT NULL, walked_to text NOT NULL, starts text);
