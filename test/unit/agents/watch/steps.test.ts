/** What the watcher and `wake` decide about a pane, without tmux, a clock or a database. */
import { expect, test } from "bun:test";
import { limitOf, nextPing } from "../../../../src/agents/watch/limits.ts";
import { latestIn } from "../../../../src/agents/watch/pane_record.ts";
import { isStillLimited, refusalIn } from "../../../../src/agents/wake/refusals.ts";
import { stepFor } from "../../../../src/agents/watch/steps.ts";
import { conversationOn } from "../../../../src/agents/screen/conversation.ts";
import { parseScreen } from "../../../../src/agents/screen/screen.ts";
import { recorded } from "../../../fixtures/tmux/screens.ts";

const NOW = 1_767_225_600;
const MINUTES = { past: -60, soon: 1, later: 120, latest: 180 };
const timing = {
  now: NOW,
  read: (time) => (time in MINUTES ? { epochS: NOW + MINUTES[time] * 60, slackS: 0 } : null),
};

const showing = (state, more = {}, holder = "h") => ({
  pane: "%0",
  agent: { pid: "1", program: "claude", holder },
  conversation: { state, said: "ab", answered: "a", ...more },
});
const limited = (time, more = {}) =>
  showing("limited", { notice: { time, isWait: false, mark: "m" }, ...more });
const ANSWER = { said: "abc", answered: "abc" };
const limit = limitOf(limited("later"), timing.read("later"));
const LATEST = { id: "1", key: "k", database: "here", dueAt: NOW, limit };

const PENDING = {
  status: "pending",
  attempt: 0,
  reason_code: "dispatch.pending.enqueued",
  next_attempt_at: NOW + 1,
  payload: JSON.stringify({ body: { limit } }),
};
const row = (fields) => ({ ...PENDING, ...fields });
const cancelledBy = (actor) =>
  row({ status: "expired", reason_code: "dispatch.expired.cancelled", actor });
const elsewhere = (lateS) => ({
  ping: null,
  latest: { ...LATEST, database: "other", dueAt: NOW - lateS },
});

/** A ping is shown as its wait in minutes, and its refusals. */
function step({
  seen = limited("later"),
  latest = LATEST,
  ping = PENDING,
  isGone = false,
  errors = false,
}) {
  const { ping: next, ...rest } = stepFor(
    timing,
    { seen, latest, isGone },
    ping ?? undefined,
    "here",
    errors,
  );
  return { ...rest, ping: next && [(next.dueAt - NOW) / 60, next.limit.refusals] };
}
const again = (minutes, refusals) => ({ ping: [minutes, refusals], isFollowUp: true });
const failed = (failure, more = {}) => showing("unanswered", { said: "abc", failure, ...more });
const declined = limited("later", { isDeclined: true });
const panel = showing("unclear", {
  activity: "unknown",
  said: "",
  answered: "",
  panel: limited("later").conversation,
});
const behindPanel = { ...LATEST, limit: limitOf(panel, timing.read("later")) };
const ofError = { ...LATEST, limit: limitOf(failed("transient"), timing.read("past")) };
const SENT = row({ status: "delivered", attempt: 1 });
const over = (withdraws) => ({ withdraws, ends: "over" });

test.each([
  ["an idle agent", { latest: null, seen: showing("answered") }, {}],
  ["a first limit", { latest: null }, { ping: [120, 0] }],
  ["a limit after one that is over", { latest: { ...LATEST, ended: "over" } }, { ping: [120, 0] }],
  ["a pending ping", {}, {}],
  ["a ping that is being typed", { ping: row({ status: "delivering", attempt: 1 }) }, {}],
  ["a refused ping", { ping: row({ status: "delivered", attempt: 3 }) }, again(120, 1)],
  ["a purged ping", { ping: null }, again(120, 0)],
  [
    "an overslept ping",
    { ping: row({ expires_at: NOW }) },
    { withdraws: "renewed", ...again(120, 0) },
  ],
  ["a ping that is about to expire", { ping: row({ expires_at: NOW + 1 }) }, {}],
  ["a moved reset", { seen: limited("latest") }, { withdraws: "renewed", ...again(180, 0) }],
  [
    "a moved reset with a ping by hand",
    { seen: limited("latest"), ping: row({ payload: '{"body":{}}' }) },
    {},
  ],
  ["an answer", { seen: showing("answered", ANSWER) }, over("answered")],
  ["an interrupted answer", { seen: showing("unanswered", ANSWER) }, over("answered")],
  ["an unanswered message", { seen: showing("unanswered", { said: "abc" }) }, {}],
  [
    "an answer and a new limit",
    { seen: limited("latest", ANSWER) },
    { ...over("answered"), ping: [180, 0] },
  ],
  ["an answer and the same limit", { seen: limited("later", ANSWER) }, {}],
  ["a notice that has vanished", { seen: showing("answered") }, {}],
  ["an unreadable screen", { seen: showing("unclear", ANSWER) }, {}],
  ["work before the ping is due", { seen: showing("working") }, {}],
  [
    "work when it is due",
    { seen: showing("working"), ping: row({ next_attempt_at: NOW }) },
    { withdraws: "working" },
  ],
  ["another process", { seen: showing("unclear", {}, "new") }, over("replaced")],
  ["an agent that has ended", { seen: null, isGone: true }, over("replaced")],
  ["a suspended agent", { seen: null }, {}],
  ["a ping that the user cancelled", { ping: cancelledBy("me") }, { ends: "cancelled" }],
  [
    "that and a moved reset",
    { ping: cancelledBy("me"), seen: limited("latest") },
    { ping: [180, 0] },
  ],
  [
    "that and a purge",
    { ping: null, latest: { ...LATEST, ended: "cancelled" } },
    { ends: "cancelled" },
  ],
  ["a ping that wake cancelled", { ping: cancelledBy("outbox wake") }, again(120, 0)],
  ["a ping in another database", elsewhere(599), { elsewhereAt: NOW - 599 }],
  ["that ping after ten minutes", elsewhere(600), again(120, 0)],
  ["an overload", { latest: null, seen: failed("transient") }, {}],
  [
    "that with watch_errors",
    { latest: null, seen: failed("transient"), errors: true },
    { ping: [5, 0] },
  ],
  ["a lost login", { latest: null, seen: failed("lasting"), errors: true }, {}],
  ["a ping that meets an overload", { ping: SENT, seen: failed("transient") }, again(5, 1)],
  ["a ping that meets a lost login", { ping: SENT, seen: failed("lasting") }, {}],
  [
    "an answer and an overload",
    { ping: SENT, seen: failed("transient", ANSWER) },
    over("answered"),
  ],
  [
    "those with watch_errors",
    { ping: SENT, seen: failed("transient", ANSWER), errors: true },
    { ...over("answered"), ping: [5, 0] },
  ],
  ["an overload beside a ping for a limit", { seen: failed("transient") }, {}],
  [
    "that with watch_errors",
    { seen: failed("transient"), errors: true },
    { withdraws: "renewed", ...again(5, 0) },
  ],
  [
    "an overload beside its own ping",
    { seen: failed("transient"), latest: ofError, errors: true },
    {},
  ],
  [
    "an overload after a cancelled limit",
    { seen: failed("transient"), ping: cancelledBy("me"), errors: true },
    { ping: [5, 0] },
  ],
  [
    "an overload whose ping is cancelled",
    { seen: failed("transient"), latest: ofError, ping: cancelledBy("me"), errors: true },
    { ends: "cancelled" },
  ],
  [
    "that and another message",
    {
      seen: failed("transient", { said: "abcd" }),
      latest: ofError,
      ping: cancelledBy("me"),
      errors: true,
    },
    { ping: [5, 0] },
  ],
  ["a full panel", { latest: null, seen: panel }, { ping: [120, 0] }],
  ["a full panel above a pending ping", { seen: panel }, {}],
  ["a limit behind it", { latest: behindPanel }, {}],
  ["an answer behind it", { latest: behindPanel, seen: showing("answered") }, over("answered")],
  ["a declined continue", { seen: declined }, { withdraws: "declined", ends: "cancelled" }],
  [
    "that at the first look",
    { seen: declined, latest: null },
    { ping: [120, 0], isDeclined: true },
  ],
  [
    "that and a second refusal",
    { ping: cancelledBy("outbox wake"), latest: { ...LATEST, ended: "cancelled" } },
    { ends: "cancelled" },
  ],
  ["that and a retry", { seen: declined, latest: { ...LATEST, ended: "cancelled" } }, {}],
  [
    "that and --from-pane",
    { seen: declined, latest: { ...LATEST, limit: { ...limit, isWanted: true } } },
    {},
  ],
])("the watcher's step for %s", (_, facts, expected) => {
  expect(step(facts)).toEqual(expected);
});

test.each([
  [null, [15, 15, 30, 240, 240]],
  ["past", [0, 5, 10, 80, 240]],
  ["soon", [1, 1, 5, 40, 240]],
  ["later", [120, 120, 120, 120, 240]],
])("with the time %p, refusals give waits of %j minutes", (time, minutes) => {
  const wait = (refusals) => (nextPing(timing, limited(time), null, refusals).dueAt - NOW) / 60;
  expect([0, 1, 2, 5, 9].map(wait)).toEqual(minutes);
});

test.each([
  [60, "today", NOW, 5],
  [61, "today", NOW, 24 * 60 - 61],
  [180, "today", NOW, 21 * 60],
  [180, "today", NOW - 121 * 60, 5],
  [180, "today", undefined, 5],
  [180, "dated", NOW, 5],
])("%d minutes after a reset (%s), a refusal at %p waits %d minutes", (late, form, at, minutes) => {
  const read = (_, lateS) => {
    const aheadS = lateS > 0 ? 0 : (form === "dated" ? 365 : 1) * 86_400;
    return { epochS: NOW - late * 60 + aheadS, slackS: 0 };
  };
  const { dueAt } = nextPing({ now: NOW, read }, limited("past"), null, 1, at);
  expect((dueAt - NOW) / 60).toBe(minutes);
});

function seenOn(name: string) {
  const screen = parseScreen(recorded(name));
  return { ...showing(""), screen, conversation: conversationOn(screen, name.split("-")[0]) };
}

test.each([
  ["claude-default-context", "claude-default-429", "resets in 20s"],
  ["claude-default-interrupted", "claude-default-400", undefined],
  ["claude-idle", "claude-tool-output", undefined],
])("a ping by hand that leads from %s to %s was refused until %p", (before, after, time) => {
  expect(refusalIn(seenOn(after), seenOn(before).screen, "do work")?.time).toBe(time);
});

test.each([
  ["claude-default-limit", true],
  ["claude-working", false],
  ["claude-default-400", false],
])("that a ping after a 429 has not helped on %s is %p", (name, isLimited) => {
  const before = seenOn("claude-default-429");
  const typed = { text: "do work", isTaken: true, screen: before.screen };
  const first = limitOf(before, timing.read("past"));
  expect(isStillLimited(first, seenOn(name), typed, NOW)).toBe(isLimited);
});

test("a ping for Codex's /compact is withdrawn once the footer shows that there is no goal", () => {
  const hidden = seenOn("codex-compact-status");
  const latest = { ...LATEST, limit: limitOf(hidden, timing.read("later")) };
  expect(step({ latest, seen: hidden })).toEqual({});
  expect(step({ latest, seen: seenOn("codex-compact-status-closed") })).toEqual(over("answered"));
});

test("a record of 0.8.0 still names the limit on its screen", async () => {
  const record =
    '{"id":"1","key":"k","database":"here","dueAt":1767232800,"limit":{"pane":"%0","process":"h","time":"resets 2am (UTC)","reset":1767232800,"slack":0,"notice":"71:9a6a63c35a62","said":"55:36a53ddc780b","answered":"55:36a53ddc780b","refusals":0},"ended":"cancelled"}';
  const latest = await latestIn({ id: "%0", tmux: { format: async () => record } });
  const seen = seenOn("claude-limit-after-tool");
  expect(step({ seen, latest, ping: null })).toEqual({ ends: "cancelled" });
  expect(limitOf(seen, timing.read("later"))).toEqual(latest.limit);
});
