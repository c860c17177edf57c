/** Until it is due, the overdue alert belongs to its job. */
import { describe, expect, setDefaultTimeout } from "bun:test";
import { Serving } from "../../web/serving.ts";
import { DAY, HOUR, monitored } from "./monitored.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(60_000);

const KEY = "exec:0123456789abcdef:overdue";

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  async function armedJob() {
    const job = await monitored(engine, { overdueS: 25 * HOUR });
    await job.succeeds();
    const json = async (line: string) =>
      JSON.parse((await job.home.runLine(`${line} --json`)).split("\n")[0]);
    return { ...job, json };
  }

  test("cancel --all skips and counts it, so the job is still reported", async () => {
    await using job = await armedJob();
    await job.home.runLine("enqueue --kind note --to me --delay 1h");
    expect(await job.home.runLine("cancel --all")).toBe(
      "1 message cancelled\noutbox: 1 message was skipped: it is the armed overdue alert of a job; " +
        "to change it anyway, use IDs instead of a filter, or outbox jobs forget NAME",
    );
    await job.pass(2 * DAY);
    expect(await job.received()).toBe("is overdue");
  });

  test.each([
    "cancel --scheduled --force",
    "cancel --search overdue",
    "retry --scheduled",
    "retry --status pending --force",
    "retry --due-before +9d --delay 1h",
    "purge --status pending --force",
    "purge --status pending --dry-run",
  ])("%s skips it", async (line) => {
    await using job = await armedJob();
    const before = await job.home.runLine("ls --json");
    expect(await job.json(line)).toMatchObject({ changed: 0, refused: 0, skipped: 1 });
    expect(await job.home.runLine("ls --json")).toBe(before);
  });

  test("a retry or export by filter sends no alert that was cancelled or replaced", async () => {
    await using job = await armedJob();
    await job.pass(DAY);
    await job.succeeds();
    await job.home.runLine("cancel 2");

    const line = "retry --status cancelled --status replaced --force";
    expect(await job.json(line)).toMatchObject({ changed: 0, skipped: 2 });
    expect(await job.received()).toBe("");
    expect(await job.home.runLine("ls --export --status cancelled --status replaced")).toBe(
      "outbox: skipped 2 superseded messages; to export one, give its ID",
    );
    expect(await job.home.runLine("ls --export 2")).toContain("is overdue");
    expect(await job.json("retry 2")).toMatchObject({ changed: 1 });
    expect(await job.json("purge --all")).toEqual(expect.not.objectContaining({ skipped: 1 }));
  });

  test.each(["", " --scheduled", " --search job", " --limit 5"])(
    "ls --export%s skips and counts it, so that no copy can raise a false alarm",
    async (filter) => {
      await using job = await armedJob();
      expect(await job.home.runLine(`ls --export${filter}`)).toBe(
        "outbox: skipped 1 armed overdue alert; to export one, give its ID",
      );
    },
  );

  test("an export takes other scheduled messages, and the alert by ID or once it is due", async () => {
    await using job = await armedJob();
    await job.home.runLine("enqueue --kind note --to me --delay 1h --dedup-key backup-overdue");
    expect(await job.home.runLine("ls --export")).toContain('"dedup_key":"backup-overdue"');
    expect(await job.home.runLine("ls --export 1")).toMatch(/"not_before".*is overdue/);

    await job.pass(2 * DAY);
    expect(await job.home.runLine("ls --export")).toContain("is overdue");
  });

  test.each(["cancel 1", "purge 1", "jobs forget job"])("%s reaches it", async (line) => {
    await using job = await armedJob();
    await job.home.runLine(line);
    expect(await job.armed()).toEqual([]);
  });

  test("once it is due, it is an ordinary message", async () => {
    await using job = await armedJob();
    await job.pass(2 * DAY);
    expect(await job.home.runLine("ls")).not.toContain("armed");
    expect(await job.json("cancel --all")).toEqual({ changed: 1, refused: 0 });
  });

  test("an erasure deletes it, and a key that only resembles its key is ordinary", async () => {
    await using job = await monitored(engine);
    const enqueue = (key: string, tenant: string) =>
      job.home.runLine(
        `enqueue --kind k --to me --delay 1h --dedup-key ${key} --tenant-id ${tenant}`,
      );
    await enqueue(KEY, "acme");
    await enqueue("exec:deploy-web-01234:overdue", "other");
    await enqueue("backup-overdue", "other");

    await using web = await Serving.start(job.home, ["--port", "0"]);
    expect(await web.preview("verb=cancel&status=pending")).toMatchObject({ count: 2 });
    expect(await web.preview("verb=purge&tenant-id=acme")).toMatchObject({ count: 1 });
    expect(await job.home.runLine("cancel --all")).toStartWith("2 messages cancelled");
    expect(await job.home.runLine("purge --tenant-id acme")).toBe("1 message purged: 1 pending");
  });

  test("lists call it armed, and do not say that the job is overdue", async () => {
    await using job = await armedJob();
    for (const line of ["ls", "ls --scheduled", "ls --search job"])
      expect(await job.home.runLine(line)).toMatch(
        /pending +armed; due in 1d3h .* job: alert if no run succeeds for 1d1h$/,
      );
    expect(await job.home.runLine("show 1")).toContain("is the armed overdue alert of a job: due");

    await job.pass(2 * DAY);
    await job.received();
    expect(await job.home.runLine("ls")).toMatch(/delivered .* job is overdue on /);
  });

  test("the dashboard's previews and changes follow the same rule", async () => {
    await using job = await armedJob();
    await job.succeeds(0, { overdueS: 2 * DAY });
    await job.home.runLine("enqueue --kind note --to me");
    await using web = await Serving.start(job.home, ["--port", "0"]);

    const retry = await web.preview("verb=retry&status=replaced");
    expect(retry.count).toBe(0);
    expect(retry.notes.join()).toContain("it is a disarmed overdue alert of a job");

    const cancel = await web.preview("verb=cancel&status=pending");
    expect(cancel.count).toBe(1);
    expect(cancel.notes.join()).toContain("1 message would be skipped: it is the armed overdue");
    await web.change(cancel);
    expect(await job.home.listField("seq", "--status pending")).toEqual([2]);
  });
});
