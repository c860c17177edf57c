/** A job keeps failing, and so does the route of its reports, which replace each other. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { monitored } from "./monitored.ts";

setDefaultTimeout(60_000);

const MINUTE = 60;

test("its reminders end in a dead letter, which status reports", async () => {
  await using job = await monitored("SQLite", { remindS: 10 * MINUTE });
  const { home } = job;
  writeFileSync(home.file("broken"), "");
  const deadLetters = () => home.listField("reason_summary", "--status dead_letter");

  await job.fails();
  await job.received();
  let minutes = 0;
  for (; minutes < 120 && (await deadLetters()).length === 0; minutes += 10) {
    await job.fails(10 * MINUTE);
    await job.received();
  }
  // By default, one message is retried for 91 minutes.
  expect(minutes).toBe(100);
  expect(await deadLetters()).toEqual([expect.stringContaining("its series has been failing for")]);
  expect(await home.runUnchecked(["status"])).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("dead letter"),
  });
});
