/** Secrets in the output of delivery commands, and in the responses to HTTP routes. */
import { describe, expect } from "bun:test";
import { writeFileSync } from "node:fs";
import { customers } from "../../fixtures/customers.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { ordinaryIf, rareTest, test } from "../../support/matrix.ts";
import { sh, Workstation } from "../../support/workstation.ts";

const env = { API_TOKEN: "SESAME-1" };
const LEAK = 'echo "$API_TOKEN was refused for $OUTBOX_DEDUP_KEY" >&2; echo password=SESAME-2';
const HIDDEN = "[hidden] was refused for order-12345";

/** Runs the lines in the built program, and returns all that it has printed. */
async function printed(home: Workstation, ...lines: string[]): Promise<string> {
  let text = "";
  for (const line of lines) {
    const { stdout, stderr } = await home.runUnchecked(line.split(" "), { env });
    text += stdout + stderr;
  }
  return text;
}

const ENQUEUE = "enqueue --kind k --to me --dedup-key order-12345";

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const test = ordinaryIf(engine === "SQLite");

  const schemaOf = async () => (engine === "SQLite" ? undefined : reusedSchema());

  test("a command's secrets reach neither the history, the log nor the alert", async () => {
    await using schema = await schemaOf();
    using home = new Workstation().settings({
      database: schema?.address,
      alerts: { to: "ops" },
      dispatch: {
        notify_template: sh(`${LEAK}; exit 1`),
        routes: { dead_letter: { notify_template: sh("exit 0") } },
      },
    });
    const log = await printed(home, `${ENQUEUE} --max-attempts 1`, "run --once");
    const [message, alert] = [
      await printed(home, "show 1 --json"),
      await printed(home, "show 2 --json"),
    ];
    for (const text of [log, message, alert]) {
      expect(text).toContain(HIDDEN);
      expect(text).not.toContain("SESAME");
    }
  });

  rareTest.each([0, 1])("enqueue --now hides them after exit code %i", async (code) => {
    await using schema = await schemaOf();
    const dispatch = { notify_template: sh(`${LEAK}; echo retry-after: 90s; exit ${code}`) };
    using home = new Workstation().settings({ database: schema?.address, dispatch });
    const text = await printed(home, `${ENQUEUE} --now`, "show 1 --json");
    expect(text).toContain(HIDDEN);
    expect(text).toContain(code === 0 ? "attempt 1 succeeded" : "(retry-after)");
    expect(text).not.toContain("SESAME");
  });
});

test("a password in a route's own arguments is neither stored nor logged", async () => {
  // The output has the password without a label, so only the arguments show that it is one.
  const script = 'echo "$1 was refused" | cut -d = -f 2 >&2; exit 1';
  const dispatch = { notify_template: ["sh", "-c", script, "sh", "--password=SESAME-3"] };
  using home = new Workstation().settings({ dispatch });

  const log = await printed(home, `${ENQUEUE} --max-attempts 1`, "run --once");
  for (const text of [log, await printed(home, "show 1 --json")]) {
    expect(text).toContain("[hidden] was refused");
    expect(text).not.toContain("SESAME");
  }
});

rareTest("a route's response is stored without the values of secret variables", async () => {
  using server = await customers(() => [500, {}, "SESAME-1 is unknown"]);
  using home = new Workstation().settings({ dispatch: { http: { url: server.origin } } });
  const text = await printed(home, `${ENQUEUE} --now`, "show 1 --json");
  expect(text).toContain("HTTP 500: [hidden] is unknown");
  expect(text).not.toContain("SESAME");
});

rareTest("a direct message that fails prints no secret", async () => {
  using home = new Workstation();
  writeFileSync(home.file("broken.db"), "not a database, although it is long enough for one");
  const dispatch = { notify_template: sh(`${LEAK}; exit 1`) };
  home.settings({ database: home.file("broken.db"), dispatch });
  const text = await printed(home, "exec --name job -- false");
  expect(text).toMatch(/cannot send the report directly.*\[hidden\] was refused/);
  expect(text).not.toContain("SESAME");
});
