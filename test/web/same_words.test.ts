/** The page says what `status`, `ls` and `show` say, in the states of their screens. */
import { expect, test } from "bun:test";
import type { ShownFix } from "../../src/web/shapes.ts";
import { inProcess } from "../support/in_process.ts";
import type { TestHome } from "../support/home.ts";
import { build, NOW, STATES } from "../cli/states.ts";
import { Looking, STOPPED } from "./looking.ts";

const statesOf = (command: string): string[] =>
  Object.keys(STATES).filter((name) => name.startsWith(command) && !name.endsWith("-160"));

/** Joins texts without their layout. */
const words = (...texts: readonly unknown[]): string =>
  texts.flat(3).join(" ").replace(/\s+/g, " ").trim();

const lines = (fixes: readonly ShownFix[]): string[] =>
  fixes.map(({ label, command }) => `${label}: ${command}`);

const total = (counts: readonly number[]): number => counts.reduce((sum, each) => sum + each, 0);

async function printed(place: TestHome, ...args: readonly string[]): Promise<string> {
  return (await inProcess(args, { cwd: place.home, env: place.env(), ...STOPPED })).stdout;
}

test.each([...statesOf("status"), "ls-mix", "show-killed"])("the overview of %s", async (name) => {
  using place = await build(STATES[name], NOW);
  const page = new Looking(place, STOPPED);
  const day = await page.overview();
  const all = [await page.overview("hour"), day, await page.overview("week")];
  const metrics = all.flatMap((each) => each.figures ?? []);
  const row = (key: "delivered" | "failed" | "died") =>
    metrics.map(({ totals }) => totals[key] || "-");
  const status = (await printed(place, "status")).replace(/^ +List:.*|^expired .*/gm, "");
  expect(
    words(
      [day.headline, day.line, lines(day.firstSteps)],
      day.troubles.map(({ why, said, then, remedies: fixes }) => [why, said, then, lines(fixes)]),
      day.figures && [
        ["LAST HOUR LAST DAY LAST WEEK delivered", row("delivered")],
        ["failed attempts", row("failed"), "dead-lettered", row("died")],
      ],
      day.dead.length === 0 ? "" : "DEAD LETTERS REASON NEWEST",
      day.dead.map(({ count, why, newest }) => [count, why, newest]),
    ),
  ).toBe(words(status));

  for (const { buckets, totals } of metrics)
    for (const key of ["delivered", "failed", "died", "expired"] as const)
      expect(total(buckets.map((bucket) => bucket?.[key] ?? 0))).toBe(totals[key]);
  for (const { look, count } of day.dead)
    expect((await page.messages(look)).total).toEqual({ count, isMore: false });

  const waiting = Number(/(\d+) messages? \w+ waiting/.exec(day.line)?.[1] ?? 0);
  expect(day.figures?.totals.waiting ?? 0).toBe(waiting);
  expect(total(day.destinations.map((each) => each.waiting))).toBe(waiting);
  // The message of a killed runner waits, but keeps its status.
  const tab = name === "show-killed" ? "delivering" : "pending";
  expect((await page.messages()).counts[tab]?.count).toBe(waiting);
});

test.each(["status-no-command", "status-circuit", "status-held", "status-dead"])(
  "the problem of %s leads to as many messages as it names",
  async (name) => {
    using place = await build(STATES[name], NOW);
    const page = new Looking(place, STOPPED);
    const [problem] = (await page.overview()).troubles;
    expect(problem?.why).toStartWith(`${(await page.rows(problem?.look ?? {})).length} `);
  },
);

test.each(statesOf("ls"))("the list of %s", async (name) => {
  using place = await build(STATES[name], NOW);
  const rows = await new Looking(place, STOPPED).rows();
  const listed = (await printed(place, "ls", "--limit", "0")).split("\n").slice(1, -1);
  expect(
    rows.map(({ ref, status, brief, said, to, kind, attempt, maxAttempts, preview }) =>
      words(
        ref,
        status,
        said === null ? brief : `${brief}: ${said}`,
        to,
        kind,
        `${attempt}/${maxAttempts}`,
        preview,
      ),
    ),
  ).toEqual(listed.map((line) => words(line.replace(/( \d+\/\d+) +\S+(?=  |$)/, "$1"))));
});

test.each([...statesOf("show"), "ls-mix"])("the messages of %s", async (name) => {
  using place = await build(STATES[name], NOW);
  const page = new Looking(place, STOPPED);
  const { rows } = await page.messages();
  expect(rows).not.toBeEmpty();
  for (const { preview: _, isPing, alertState, mayChange, ...row } of rows.slice(0, 12)) {
    const message = await page.message(row.ref);
    expect(message).toMatchObject({ ...row, isReadOnly: !mayChange });
    expect(isPing).toBe(row.kind === "revival_ping");
    expect(alertState === "armed").toBe(message.why.includes("armed overdue alert"));
    const text = await printed(place, "show", row.ref);
    const [explanation] = text.replace(/^ +Acknowledge:.*\n/m, "").split("\n\n");
    const cancels = message.remedies.filter(
      ({ verb, terms }) => verb === "cancel" && terms["id"] === row.ref,
    );
    if (row.status === "pending") expect(cancels).toHaveLength(1);
    const shared = message.remedies.filter(
      ({ label, command }) =>
        label !== "Cancel this message" && !/^outbox (purge|show)/.test(command),
    );
    expect(words(message.why, message.then, lines(shared))).toBe(words(explanation));
    for (const { number, result, tookMs } of message.attempts)
      if (tookMs !== null) expect(text).toContain(`attempt ${number}: ${result} after`);
  }
});

test("the metrics have a gap where nobody ran, and zeros where a runner was idle", async () => {
  using place = await build(
    { scene: (past) => past.runner("50m", "40m").cron("30m", "20m", "10m") },
    NOW,
  );
  const { figures: metrics } = await new Looking(place, STOPPED).overview("hour");
  expect(metrics?.buckets.map((bucket) => bucket?.delivered ?? "-").join("")).toMatch(
    /^-{10}0{11}-{9}0{31}$/,
  );
});

test("the backlog is shown growing since the last runner ended", async () => {
  using place = await build(
    {
      scene: (past) =>
        past
          .runner("50m", "40m")
          .message(1, { to: "me", ago: "2h" })
          .messages(5, 2, { to: "me", ago: "20m" }),
    },
    NOW,
  );
  const { figures: metrics } = await new Looking(place, STOPPED).overview("hour");
  expect(metrics?.backlog.map((count) => count ?? "-").join("")).toMatch(/^-{21}1{19}3{21}$/);
});

test("a row leaves its age to the last column, and keeps its reason", async () => {
  using place = await build(STATES["ls-mix"], NOW);
  const briefs = (await new Looking(place, STOPPED).rows()).map(({ undated }) => undated);
  expect(briefs.filter((brief) => brief.endsWith(" ago"))).toEqual([]);
  expect(briefs).toContain("not delivered in time");
});

test("a destination shows its blockers", async () => {
  using place = await build(STATES["ls-mix"], NOW);
  place.sql(
    `UPDATE dispatch_destinations SET failures = 1, failing_since = ${NOW - 555}, failed_at = ${NOW}
     WHERE deliver_to LIKE '%orders'`,
  );
  place.sql(
    `UPDATE dispatch_destinations SET opened_at = ${NOW - 180} WHERE open_until IS NOT NULL`,
  );
  const { destinations } = await new Looking(place, STOPPED).overview();
  expect(Object.fromEntries(destinations.map(({ to, state }) => [to, state]))).toMatchObject({
    "bank.example.com": "on hold",
    "https://pager.example.com/v2/enqueue": "circuit breaker open 3m",
    "https://erp.example.com/orders": "failing 9m",
    "seat-1": "awaiting ack",
    "seat-4": "",
  });
});
