/** The parts of the page that need no browser. */
import { describe, expect, test } from "bun:test";
import { fixForMessage } from "../../src/diagnostics/fixes.ts";
import * as fc from "fast-check";
import { formatTime } from "../../src/core/time.ts";
import { urlOf, type FilterParameters, listUrl, placeOf, queryOf } from "../../src/web/page/url.ts";
import { listReader } from "../../src/web/page/messages/reader.ts";
import { gapsOf, heightsOf, ticksOf } from "../../src/web/page/overview/scale.ts";
import { inPlace } from "../../src/web/page/parts/in_place.ts";
import type { Ask } from "../../src/web/page/server/answer.ts";
import { oneAtATime } from "../../src/web/page/server/one_at_a_time.ts";
import { isNumberOf, labelOn, stepsFor } from "../../src/web/page/steps.ts";
import { shownFix } from "../../src/web/views/problems.ts";
import {
  age,
  cappedCount,
  inOwnZone,
  lastPageOf,
  momentOf,
  totalOf,
} from "../../src/web/page/words.ts";
import type { Bucket, Messages, ListRow } from "../../src/web/shapes.ts";

describe("a dashboard URL", () => {
  test("carries any value unchanged, also of a flag that repeats", async () => {
    const text = fc.oneof(fc.string({ minLength: 1, unit: "binary" }), fc.constant("%2F &id=#+"));
    const through = (address: string) => placeOf(new URL(address, "http://localhost/a/").search);
    await fc.assert(
      fc.property(text, text, (one, other) => {
        const filter: FilterParameters = [
          ["to", one],
          ["to", other],
        ];
        expect(through(listUrl(filter))).toEqual({ view: "messages", filter, after: null });
        expect(through(urlOf({ id: one }))).toEqual({
          view: "message",
          id: one,
          orSearch: null,
        });
      }),
    );
  });

  test("passes on nothing but filters", () => {
    const place = placeOf("?view=messages&verb=purge&all=1&db=x&kind=&to=me&after=7");
    expect(place).toEqual({ view: "messages", filter: [["to", "me"]], after: "7" });
  });

  test("that names nothing known leads to the last day", () => {
    expect(placeOf("?view=x&range=year")).toEqual({ view: "overview", range: "day" });
  });
});

describe("making changes", () => {
  test.each([
    ["", []],
    ["status=pending&status=acked", []],
    ["status=dead_letter&to=a", ["retry status=dead_letter&to=a", "purge status=dead_letter&to=a"]],
    ["status=expired", ["retry status=expired&expires-in=1d", "purge status=expired"]],
    ["status=pending", ["retry status=pending", "hold all=", "cancel status=pending"]],
    ["to=a&source=shop", ["hold to=a&source=shop", "purge to=a&source=shop"]],
    ["status=acked&search=a", ["purge status=acked&search=a"]],
    ["to=a&search=a", []],
    ["to=a&tenant-id=a", ["purge to=a&tenant-id=a"]],
    ["to=a&to=b", ["purge to=a&to=b"]],
    ["to=a&since=1h", ["purge to=a&since=1h"]],
    ["user-id=7", ["purge user-id=7"]],
    ["kind=a", ["hold kind=a"]],
  ])("the list of %j offers %j", (query, offered) => {
    const steps = stepsFor([...new URLSearchParams(query)]);
    expect(steps.map(({ verb, params }) => `${verb} ${queryOf(params)}`)).toEqual(offered);
  });

  test.each([
    ["search=a", "dead_letter", ["retry search=a&status=dead_letter", "purge search=a"]],
    ["error=a&source=shop", "pending", ["cancel error=a&source=shop&status=pending"]],
    ["to=a", "pending", ["hold to=a", "purge to=a"]],
    ["to=a&search=b", "acked", ["purge to=a&search=b"]],
    ["search=a", "delivering", []],
    ["source=shop", "dead_letter", []],
    ["status=pending&status=acked&search=a", "pending", []],
  ])("the list of %j with a %s message offers %j", (query, status, offered) => {
    const counts = { expired: { count: 0, isMore: false }, [status]: { count: 1, isMore: false } };
    const steps = stepsFor([...new URLSearchParams(query)], { counts });
    expect(steps.map(({ verb, params }) => `${verb} ${queryOf(params)}`)).toEqual(offered);
  });

  test.each([
    ["Cancel", "Cancel message shop:7", "Cancel"],
    [
      "Any words",
      "Have message shop:7 go",
      ["Any words", (message: string) => `Have ${message} go`],
    ],
  ] as const)(
    "%s names its message unless that is the one on the screen",
    (label, named, labels) => {
      const fix = shownFix(fixForMessage(labels, "cancel", 7, { source: "shop", flags: "" }));
      expect([labelOn("shop:7", fix), labelOn("shop:9", fix)]).toEqual([label, named]);
    },
  );

  test("only the number itself confirms", () => {
    const right = ["1200", "1 200", "1\u202f200", "1,200"];
    const wrong = ["", "120", "12e2", "1200x"];
    expect([...right, ...wrong].filter((typed) => isNumberOf(typed, 1_200))).toEqual(right);
  });
});

describe("the chart", () => {
  const QUIET: Bucket = { waiting: 0, delivered: 0, failed: 0, died: 0, expired: 0 };

  test("has one scale, on which a single dead letter is visible and which a backlog does not change", () => {
    const buckets = [{ waiting: 9_000, delivered: 400, failed: 100, died: 1, expired: 0 }, null];
    const strips = ["waiting", "delivered", "failed", "died", "expired"] as const;
    const heights = strips.map((series) => heightsOf({ buckets, backlog: [null, 4_500] }, series));
    expect(heights.map(([recorded]) => recorded)).toEqual([100, 100, 25, 8, 0]);
    expect(heights.map(([, inGap]) => inGap)).toEqual([50, 0, 0, 0, 0]);
  });

  test("distinguishes gaps from quiet times", () => {
    expect(gapsOf([null, null, null, QUIET], 2)).toEqual([{ start: 2, length: 1 }]);
    expect(gapsOf([null, null, QUIET, null], 0)).toEqual([
      { start: 0, length: 2 },
      { start: 3, length: 1 },
    ]);
  });

  test("marks the reader's midnights, also when summer time begins", () => {
    const minuteOfDay = (at: number) => (at / 60 + (at < 30 * 3_600 ? 60 : 120)) % 1_440;
    const ticks = ticksOf("week", { from: 1, to: 72 * 3_600 }, minuteOfDay);
    expect(ticks.map((at) => at / 3_600)).toEqual([23, 46, 70]);
  });
});

describe("the list", () => {
  const ROW = { ref: "1" } as ListRow;

  /** Gives these answers in turn, and the last one for ever. */
  function serverOf(...answers: Partial<Messages>[]) {
    const queries: string[] = [];
    const ask: Ask<Messages> = async (path) => {
      const given = answers[queries.length] ?? answers.at(-1);
      queries.push(path.replace("api/messages?", ""));
      const value = { rows: [], top: "9", next: null, total: { count: 0, isMore: true }, ...given };
      return { value: value as Messages, failure: null };
    };
    return { ask, queries };
  }

  test("keeps newer messages out until its last row has left", async () => {
    const { ask, queries } = serverOf({}, { rows: [ROW] }, { rows: [ROW] }, {});
    const read = listReader([]);
    for (let time = 0; time < 4; time++) await read(ask);
    expect(queries).toEqual(["", "", "upto=9", "upto=9", ""]);
  });

  test("searches on after a short page, and then knows the number", async () => {
    const { ask, queries } = serverOf({ next: "6" }, { rows: [ROW], next: "3" }, { rows: [ROW] });
    const { value } = await listReader([["to", "a"]])(ask);
    expect(queries).toEqual(["to=a", "to=a&after=6", "to=a&after=3"]);
    expect(value).toMatchObject({ rows: [ROW, ROW], total: { count: 2, isMore: false } });
  });

  test.each([
    [{ now: 29 }, ["upto=9", "upto=9&after=3"]],
    [{ now: 30 }, ["upto=9", "upto=9&after=7"]],
    [{ now: 1, total: { count: 1, isMore: true } }, ["upto=9", "upto=9&after=7"]],
  ])("skips where it found nothing, for a while: after %j it asks %j", async (news, asked) => {
    const read = listReader([]);
    await read(serverOf({ now: 0, next: "6" }, { next: "3" }, { rows: [ROW] }).ask);
    const { ask, queries } = serverOf({ ...news, next: "7" }, { rows: [ROW] });
    expect((await read(ask)).value?.rows).toEqual([ROW]);
    expect(queries).toEqual(asked);
  });

  test("does not search for ever", async () => {
    const { value } = await listReader([])(serverOf({ next: "6" }).ask);
    expect(value).toMatchObject({ next: "6", total: { isMore: true } });
  });

  test("updates rows in place while the user is pointing at the list", () => {
    const shown = ["a1", "b1"].map((row) => ({ row, isGone: false }));
    expect(inPlace(shown, ["b2", "c2"], (row) => row.charAt(0))).toEqual([
      { row: "a1", isGone: true },
      { row: "b2", isGone: false },
    ]);
  });
});

test("all updates during a request cause one more request after it", async () => {
  const answer = Promise.withResolvers<void>();
  let requests = 0;
  const load = oneAtATime(() => {
    requests++;
    return answer.promise;
  });
  for (let time = 0; time < 5; time++) load();
  expect(requests).toBe(1);
  answer.resolve();
  await new Promise((resolve) => setImmediate(resolve));
  expect(requests).toBe(2);
});

test.each([
  [1, false, "1", "1 message"],
  [10_000, true, "10,000+", "At least 10,000 messages"],
  [0, true, "", "None found so far"],
])("a count of %d (unfinished: %p) claims no more than is known", (count, isMore, tab, total) => {
  expect([cappedCount({ count, isMore }), totalOf({ count, isMore })]).toEqual([tab, total]);
});

test("an age has seconds only in its first minute", () => {
  expect([-3, 5.7, 119, 4_000].map(age)).toEqual(["0s", "5s", "1m", "1h6m"]);
});

test.each([0, 20_700, -28_800])(
  "a time of a server %d s off UTC shows in the reader's zone",
  (offsetS) => {
    const at = 1_781_524_800;
    const text = `${formatTime(at, { utcOffsetS: () => offsetS })}, 1m ago`;
    expect(inOwnZone(text, at)).toBe(`${momentOf(at, at)}, 1m ago`);
  },
);

test("a time names its day and its year only where they are needed", () => {
  const now = 1_781_524_800;
  expect(momentOf(now, now)).toMatch(/^[\d:]{8}$/);
  expect(momentOf(now - 86_400, now)).toMatch(/^1\d Jun [\d:]{8}$/);
  expect(momentOf(now - 365 * 86_400, now)).toMatch(/^1\d Jun 2025 [\d:]{8}$/);
});

test("the last page of an uncounted list says how many rows it has", () => {
  expect([0, 1, 47].map(lastPageOf)).toEqual([
    "End of the list",
    "Last message",
    "Last 47 messages",
  ]);
});
