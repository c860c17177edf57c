/** What counts against a message's limit at a shutdown, and which limit a route gives it. */
import { describe, expect, setDefaultTimeout } from "bun:test";
import { application, ENGINES } from "../../fixtures/library.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const REFUNDED = /^.*message 1 \(k to d\) attempt 1 of 2 was interrupted and is not counted$/gm;
const ENQUEUE = "enqueue --kind k --to d --max-attempts 2";
const ONLY_ONCE = "enqueue --kind k --to d --max-attempts 1";
const HANGS = { notify_template: sh('echo started >> "$HOME/log"; sleep 60'), timeout: "50s" };

function shuttingDownAtOnce(dispatch: object): Workstation {
  return new Workstation().settings({ dispatch, run: { shutdown_grace: "0" } });
}

/** Sends SIGTERM once an attempt has begun, and returns the log. */
async function interrupt(
  place: Workstation,
  line: string,
  begun = () => place.lines("log").length,
) {
  const before = begun();
  const runner = place.background(...line.split(" "));
  await until(() => begun() > before);
  runner.kill("SIGTERM");
  await runner.exited;
  return runner.readStderr();
}

describe("a shutdown", () => {
  testMatrix(1, ["run", "run --once", `${ENQUEUE} --now`])(
    "of %s gives an attempt back, and logs one line",
    async (line) => {
      using place = shuttingDownAtOnce(HANGS);
      if (line.startsWith("run")) await place.runLine(ENQUEUE);
      expect((await interrupt(place, line)).match(REFUNDED)).toHaveLength(1);
      expect(place.row(1)).toMatchObject({ status: "pending", attempt: 0, last_error: null });
    },
  );

  testMatrix(1, ["run", "run --once", `${ONLY_ONCE} --now`])(
    "of %s uses up the only attempt, so that the command starts once",
    async (line) => {
      using place = shuttingDownAtOnce(HANGS);
      if (line.startsWith("run")) await place.runLine(ONLY_ONCE);
      await interrupt(place, line);
      expect(place.row(1)).toMatchObject({
        status: "dead_letter",
        last_error: "stopped by the runner before it finished",
      });
    },
  );

  rareTest("counts the fourth interruption in a row", async () => {
    using place = shuttingDownAtOnce(HANGS);
    await place.runLine(ENQUEUE);
    for (let n = 0; n < 3; n += 1) await interrupt(place, "run");
    expect(place.row(1)).toMatchObject({ status: "pending", attempt: 0 });

    await interrupt(place, "run");
    expect(place.row(1)).toMatchObject({
      attempt: 1,
      last_error: "stopped by the runner before it finished",
    });
  });

  rareTest("gives an unanswered HTTP request back", async () => {
    let requests = 0;
    const fetch = (): Promise<Response> => new Promise(() => (requests += 1));
    const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
    try {
      using place = shuttingDownAtOnce({ http: { url: server.url.href }, timeout: "50s" });
      await place.runLine(ENQUEUE);
      expect((await interrupt(place, "run", () => requests)).match(REFUNDED)).toHaveLength(1);
      expect(place.row(1)).toMatchObject({ status: "pending", attempt: 0 });
    } finally {
      void server.stop(true);
    }
  });
});

describe.each([...ENGINES])("%s", (engine) => {
  const SETTINGS = `dispatch:
  notify_template: ["false"]
  retry_for: 3d
  routes: { few: { max_attempts: 2 }, many: { max_attempts: 20 } }`;

  test("a runner raises a default limit to that of its route, which an export keeps", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const kinds = ["other", "few", "many"];
    for (const kind of kinds) await outbox.enqueue(app.db, kind, {}, { deliver_to: kind });
    const exported = async () =>
      (await app.cli("ls", "--export")).stdout
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line))
        .map(({ max_attempts, retry_limit }) => `${max_attempts} ${retry_limit}`);
    expect(await exported()).toEqual(kinds.map(() => "undefined undefined"));

    await app.cli("run", "--once", "--config", app.write("outbox.yaml", SETTINGS));
    const rows = await outbox.list({ oldest_first: true });
    expect(rows.map((row) => `${row.attempt}/${row.max_attempts}`)).toEqual([
      "1/149",
      "1/8",
      "1/20",
    ]);
    expect(await exported()).toEqual(["149 time", "undefined undefined", "20 undefined"]);
  });
});
