import { expect, test } from "bun:test";
import { parseCronEntry } from "../../../src/app/cron/cron_entry.ts";
import { quoted } from "../../../src/core/text.ts";
import { flagsOf } from "../../../src/diagnostics/fixes.ts";

test.each(["=ls", "=", "==", "--to==x", "a==ls", "a=b:=ls", "~", "~me", "a=~"])(
  "%s is quoted, because zsh would expand it",
  (word) => {
    expect(quoted(word)).toBe(`'${word}'`);
    expect(flagsOf({ to: word })).toEndWith(`'${word}'`);
  },
);

test.each(["a=b", "a=", "--to=x", "shop:417", "/srv/a=b/shop.db", "me@example.org"])(
  "%s needs no quotes",
  (word) => {
    expect(quoted(word)).toBe(word);
  },
);

test("a crontab entry means the same with and without those quotes", () => {
  const entry = (path: string) =>
    parseCronEntry(`* * * * * PATH=/bin /bin/outbox run --once --db ${path}`)?.flags;
  expect([entry("/a==b.db"), entry(quoted("/a==b.db"))]).toEqual([
    { db: "/a==b.db" },
    { db: "/a==b.db" },
  ]);
});
