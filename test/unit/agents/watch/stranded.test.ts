/** When an agent counts as stranded, and when that is news, without tmux, a clock or a database. */
import { expect, test } from "bun:test";
import { limitOf } from "../../../../src/agents/watch/limits.ts";
import { findingFor } from "../../../../src/agents/watch/stranded.ts";
import { isNews } from "../../../../src/agents/watch/stranded_alerts.ts";
import { withOutcome } from "../../../../src/agents/watch/taken.ts";
import { conversationOn, markOf } from "../../../../src/agents/screen/conversation.ts";
import { parseScreen } from "../../../../src/agents/screen/screen.ts";
import { recorded } from "../../../fixtures/tmux/screens.ts";

const DRAFT = "tmux %0: the prompt holds text that was not sent: my secret";
const BLOCKED = "its ping fails: the prompt holds text that was not sent";

const seenOn = (name, more = {}) => ({
  pane: "%0",
  agent: { pid: "1", program: "claude", holder: "h" },
  conversation: { ...conversationOn(parseScreen(recorded(name)), "claude"), ...more },
});
const LIMITED = seenOn("claude-default-limit");
const latest = { id: "1", limit: limitOf(LIMITED, { epochS: 0, slackS: 0 }) };

/** Times are minutes. Each failure is a time, or a time with another error. */
function look(
  at,
  { failures = [0, 5, 10], seen = LIMITED, sighting = null, step = {}, ...fields },
) {
  const history = failures.map((failure) => {
    const [minute, head = DRAFT] = [failure].flat();
    const metadata = JSON.stringify({ exit: 1, head, duration_ms: minute });
    return { previous_status: "delivering", created_at: minute * 60, metadata };
  });
  const row = {
    id: "1",
    status: "pending",
    attempt: failures.length,
    held_by: null,
    next_attempt_at: at * 60 + 1,
    last_error: DRAFT,
    ...fields,
  };
  return findingFor({ name: "work:0.0", seen, latest, sighting }, { row, history }, step, at * 60);
}

test.each([
  ["14 minutes of one reason", 14.99, {}, undefined],
  ["15 minutes of one reason", 15, {}, BLOCKED],
  ["15 minutes of two reasons", 15, { failures: [[0, "other"], 5, 10] }, undefined],
  ["15 minutes of the second reason", 20, { failures: [[0, "other"], 5, 10] }, BLOCKED],
  ["a night's sleep after one attempt", 480, { failures: [0], next_attempt_at: 60 }, undefined],
  ["the attempt after it", 481, { failures: [0, 480] }, BLOCKED],
  ["a running attempt", 20, { failures: [0, 15], status: "delivering" }, BLOCKED],
  ["a hold", 60, { held_by: 1 }, undefined],
  ["a ping that is being withdrawn", 60, { step: { withdraws: "answered" } }, undefined],
  ["a cleared conversation", 60, { seen: seenOn("claude-cleared") }, undefined],
  ["a new conversation", 60, { seen: seenOn("claude-default-fresh") }, undefined],
  ["a question", 60, { seen: seenOn("claude-permission") }, undefined],
  ["work", 60, { seen: seenOn("claude-working") }, undefined],
  ["a view that was left open", 60, { seen: seenOn("claude-config") }, BLOCKED],
  ["a suspended agent", 60, { seen: null }, BLOCKED],
])("after %s, the reason is as expected", (_, at, facts, reason) => {
  expect(look(at, facts).stranded?.reason).toBe(reason);
});

test.each([
  "tmux %0: the prompt holds other text (my secret), so Enter was not pressed",
  "tmux %0: after Enter, the text is still at the prompt: my secret",
  "tmux work:.%0: a question is waiting for you: my secret",
  "warning\ntmux %0: the prompt holds text that was not sent: tmux a: my secret",
])("the reason for %j quotes nothing", (last_error) => {
  expect(look(15, { last_error }).stranded.reason).toMatch(/^its ping fails: (?!.*secret)\w+,? /);
});

test("the 15 minutes begin again when the user types, also beyond what the error quotes", () => {
  const seen = seenOn("claude-default-limit", { draft: "more" });
  const { sighting } = look(14, { seen, sighting: look(1, { failures: [0] }).sighting });
  const reasons = [15, 28.9, 29].map((at) => look(at, { seen, sighting }).stranded?.reason);
  expect(reasons).toEqual([undefined, undefined, BLOCKED]);
});

test("a ping that is never attempted counts from the look that first finds it due", () => {
  const due = { failures: [], next_attempt_at: 0 };
  const { stranded, sighting } = look(480, due);
  const later = [494.9, 495].map((at) => look(at, { ...due, sighting }).stranded?.reason);
  expect([stranded, ...later]).toEqual([null, undefined, "its ping is due, but is not attempted"]);
});

test.each([
  ["claude-default-400", { status: "pending" }, true],
  ["claude-503", { status: "delivered" }, true],
  ["claude-503", { status: "delivered", step: { ping: {} } }, false],
  ["claude-503", { status: "expired", step: { ends: "cancelled" } }, false],
  ["claude-503", { status: "pending" }, false],
])("that %s is stranded with the ping %j is %p", (name, facts, isStranded) => {
  const { stranded } = look(1, { ...facts, failures: [], seen: seenOn(name) });
  expect(stranded?.reason.startsWith("it has stopped on an error: API Error") ?? false).toBe(
    isStranded,
  );
});

test("an error is news again only after an answer or in another process", () => {
  const alerted = { error: { pid: "1", answered: markOf("before") } };
  const news = (answered, pid = "1") =>
    isNews({
      pane: { alerted, seen: { agent: { pid }, conversation: { answered } } },
      stranded: {},
    });
  expect([news("before"), news(""), news("beforeafter"), news("before", "2")]).toEqual([
    false,
    false,
    true,
    true,
  ]);
});

test.each([
  ["claude-default-limit", false],
  ["claude-auto-resumed", true],
  ["claude-config", undefined],
])("that an agent on %s has answered its ping is %p, and stays so", (name, hasAnswered) => {
  const taken = { pid: "1", at: 0, answered: markOf(LIMITED.conversation.answered) };
  const first = withOutcome(taken, seenOn(name));
  expect(first.hasAnswered).toBe(hasAnswered);
  expect(withOutcome(first, seenOn("claude-auto-resumed")).hasAnswered).toBe(hasAnswered ?? true);
  expect(withOutcome({ ...first, pid: "2" }, seenOn(name))).toBeNull();
});
