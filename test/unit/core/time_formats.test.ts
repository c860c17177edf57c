/** Times as people, programs and rate-limit notices write them. */
import { expect, test } from "bun:test";
import { parseTime, type TimeContext } from "../../../src/core/time.ts";

const utc = (text: string): number => Date.parse(`${text}Z`) / 1_000;

/** Reads a time on Monday, 15 June 2026 at 10:20 UTC, in a zone one hour ahead of UTC. */
function read(text: string, more: Partial<TimeContext> = {}): { at: number; warnings: number } {
  let warnings = 0;
  const at = parseTime(text, {
    now: utc("2026-06-15T10:20"),
    zone: { utcOffsetS: () => 3_600 },
    past: false,
    warn: () => void (warnings += 1),
    ...more,
  });
  return { at, warnings };
}

test.each([
  "204001021000",
  "20400102100000",
  "20400102-1000",
  "20400102T090000Z",
  "2040-01-02T10:00:00+0100",
  "2040-01-02T10:00:00,000000000+01:00",
  "2040-01-02T10:00+01:00[Europe/Berlin]",
  "2040-01-02 04:00:00.000-05",
  "2040-01-02 14:30:00 +0530 IST m=+0.000012",
  "2040-01-02 06:00:00 -0300 -03",
  "2040/1/2 10:00",
  "02.01.2040 10:00",
  "02/Jan/2040:10:00:00 +0100",
  "Mon Jan  2 09:00:00 UTC 2040\n",
  "Mon Jan  2 04:00:00 AM EST 2040",
  "Mon 02 Jan 2040 06:00:00 PM JST",
  "Mon Jan  2 14:45:00 +0545 2040",
  "Mon Jan 2 01:00:00 2040 -0800",
  "Mon 2040-01-02 10:00:00 CET",
  "Mon, 02 Jan 2040 09:00:00 GMT",
  "Mon, 02 Jan 2040 10:00:00 +0100",
  "Mon Jan 02 2040 10:00:00 GMT+0100 (Central European Standard Time)",
  "Monday, January 2, 2040 at 2:30\u202fPM GMT+5:30",
  "Try again at Jan 2nd, 2040 10:00 a.m.",
  "@2209107600",
  "2209107600 +0100",
])("reads the timestamp %p", (text) => {
  expect(read(text)).toEqual({ at: utc("2040-01-02T09:00"), warnings: 0 });
});

test.each([
  ["20270101", "2026-12-31T23:00"],
  ["12/24/2030", "2030-12-23T23:00"],
  ["24/12/2030", "2030-12-23T23:00"],
  ["2026-09-06 America/Santiago", "2026-09-06T04:00"],
  ["9:00", "2026-06-16T08:00"],
  ["3pm", "2026-06-15T14:00"],
  ["12am", "2026-06-15T23:00"],
  ["12 PM", "2026-06-15T11:00"],
  ["midnight", "2026-06-15T23:00"],
  ["tomorrow at noon", "2026-06-16T11:00"],
  ["Sat 9am", "2026-06-20T08:00"],
  ["6:30pm (Europe/Berlin)", "2026-06-15T16:30"],
  ["3pm (UTC)", "2026-06-15T15:00"],
  ["3pm PT", "2026-06-15T22:00"],
  ["Your limit will reset at 3pm (Etc/GMT+5).", "2026-06-15T20:00"],
  ["5-hour limit reached ∙ resets 3pm", "2026-06-15T14:00"],
  ["resets Jan 3, 10am (Asia/Calcutta)", "2027-01-03T04:30"],
  ["Jun 14 at 10am", "2026-06-14T09:00"],
  ["now", "2026-06-15T10:20"],
  ["Please try again in 6m0s.", "2026-06-15T10:26"],
])("reads %p as %s UTC", (text, expected) => {
  expect(read(text)).toEqual({ at: utc(expected), warnings: 0 });
});

test.each([
  ["yesterday", "2026-06-13T23:00"],
  ["2 hours ago", "2026-06-15T08:20"],
  ["1h 30m", "2026-06-15T08:50"],
  ["Friday", "2026-06-11T23:00"],
  ["Dec 24 18:00:00", "2025-12-24T17:00"],
])("reads %p in a filter as %s UTC", (text, expected) => {
  expect(read(text, { past: true })).toEqual({ at: utc(expected), warnings: 0 });
});

test.each([
  ["CST", "America/Chicago", "18:00"],
  ["CST", "Asia/Shanghai", "04:00"],
  ["IST", "Asia/Kolkata", "06:30"],
  ["PST", "Asia/Manila", "04:00"],
  ["PST", "Asia/Singapore", "20:00"],
])("resolves %s on a machine in %s", (abbreviation, name, expected) => {
  const { at } = read(`Mon Jan 2 12:00:00 ${abbreviation} 2040`, { zoneName: () => name });
  expect(at).toBe(utc(`2040-01-02T${expected}`));
});

test.each(["2027010118", "2701011800"])(
  "keeps %p as epoch seconds, with a warning unless it has an @",
  (text) => {
    expect(read(text)).toEqual({ at: Number(text), warnings: 1 });
    expect(read(`@${text}`)).toEqual({ at: Number(text), warnings: 0 });
  },
);

test("warns about standard time in summer", () => {
  expect(read("3pm PST")).toEqual({ at: utc("2026-06-15T23:00"), warnings: 1 });
});

test.each([
  ["01/02/2030", /day or the month/],
  ["3pm IST", /ambiguous time zone/],
  ["3pm (Europe/Berln)", /unknown/],
  ["Tue Jan 2 2040", /weekday/],
  ["Feb 30 2040", /valid date/],
  ["13pm", /time of day/],
  ["2026-03-29 2:30am Europe/Berlin", /does not exist/],
  ["2026-11-01 1:30 ET", /twice/],
  ["1767225600123456789", /outside the years/],
  ["2020010100", /invalid date/],
  ["202013010000", /invalid date/],
  ["+7d", /past or the future/],
  ["9:00-10:00", /not a time/],
  ["next Friday", /not a time/],
  ["Friday midnight", /not a time/],
  ["3pm or 4pm", /not a time/],
])("a filter rejects %p and names the cause", (text, cause) => {
  expect(() => read(text, { past: true })).toThrow(cause);
});
