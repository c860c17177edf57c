/** What the reader of alerts gets when `--now` or `exec` loses a message before any runner has run. */
import { describe, expect } from "bun:test";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { testMatrix } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const writing = (file: string) => ({
  notify_template: ["sh", "-c", `printf '%s | %s\\n' "$0" "$1" >> ${file}`, "{title}", "{text}"],
});

function settings(database: string | undefined, fallbackIn: "dispatch" | "route") {
  const fallback = { fallback: { kind: "sms" } };
  return {
    database,
    defaults: { kind: "note", to: "me" },
    alerts: { to: "me" },
    dispatch: {
      notify_template: ["false"],
      permanent_exit_codes: [1],
      ...(fallbackIn === "dispatch" && fallback),
      routes: {
        dead_letter: writing("alerts"),
        sms: writing("sms"),
        ...(fallbackIn === "route" && { note: fallback }),
      },
    },
  };
}

describe.each(["SQLite", "PostgreSQL"])("on %s", (engine) => {
  testMatrix(2, [
    ["exec --name backup --to ops -- false", "dispatch", '"backup failed") to ops', 1],
    ["enqueue --now --title Hello --text hi", "dispatch", '"Hello") to me', 1],
    ["enqueue --now --to acme --title Invoice --text hi", "route", "note) to acme", 1],
    ["enqueue --now --to me --to ops --text hi", "dispatch", "note) to me", 2],
  ] as const)(
    "%s gets its alert and its copy from the first run",
    async (line, where, named, copies) => {
      await using schema = engine === "SQLite" ? null : await reusedSchema();
      using home = new Workstation().settings(settings(schema?.address, where));
      await home.runUnchecked(line.split(" "));
      await home.runLine("run --once");

      expect(home.lines("alerts")).toEqual([
        `A message was dead-lettered | Message 1 (${named} was dead-lettered: ` +
          "permanently rejected. Details: outbox show 1",
      ]);
      expect(home.lines("sms").filter((each) => each.includes(" | "))).toHaveLength(copies);
    },
  );
});
