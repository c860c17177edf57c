import { expect, test } from "bun:test";
import type { MonitoredJob } from "../../../src/jobs/job.ts";
import type { JobState } from "../../../src/jobs/state.ts";
import { withStoredMessages } from "../../../src/jobs/stored_state.ts";
import type { EnqueueStore } from "../../../src/store/entry.ts";
import { ioIn } from "../../support/in_process.ts";

const FROM_FILE: JobState = {
  name: "backup",
  overdueAt: 9,
  runs: [{ endedAt: 1, durationS: 1, result: "succeeded", exitCode: 0, signal: null }],
};

test.each([
  ["can", []],
  ["cannot", null],
])("a job's history is kept if its messages %s be read", async (_, messages) => {
  const job = { name: "backup", reportKey: "report", alertKey: "alert" } as MonitoredJob;
  const entry = { messagesByKey: async () => messages } as unknown as EnqueueStore;
  const state = await withStoredMessages(
    FROM_FILE,
    job,
    { entry, hash: "db" },
    ioIn({ cwd: "/", env: {} }),
  );
  expect(state).toMatchObject(FROM_FILE);
});
