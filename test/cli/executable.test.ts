/** What trimming Bun out of the executable must achieve, and what it must not break. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { BINARY } from "../support/home.ts";
import { Workstation } from "../support/workstation.ts";
import { startListening } from "./listening.ts";

test("the executable takes less than 100 MB", () => {
  expect(Bun.file(BINARY).size).toBeLessThan(100_000_000);
});

// The code that reads these files is trimmed, and a thread that reached it would end the process.
test("its threads start in a directory with a package.json and a tsconfig.json", async () => {
  using place = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  for (const name of ["package.json", "tsconfig.json"]) writeFileSync(place.file(name), "{}");
  await place.enqueue({});
  // A foreign trigger starts the watchdog, in the runner and in the thread that reads the metrics.
  place.sql("CREATE TRIGGER theirs AFTER INSERT ON dispatch_holds BEGIN SELECT 1; END");

  const runner = await startListening(place);
  expect(await (await runner.get("/metrics")).text()).toContain('source_up{source="default"} 1');
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
});

// Bun's extension for VS Code sets these in its terminals.
test.each([
  ["BUN_INSPECT_CONNECT_TO", "unix://SOCKET", ""],
  ["BUN_INSPECT", "ws+unix://SOCKET", /^warn: BUN_INSPECT is ignored/],
])("a job runs in a JavaScript project, although %s is set", async (name, url, stderr) => {
  using place = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  writeFileSync(place.file("package.json"), "{}");
  const env = { [name]: url.replace("SOCKET", place.file("editor.sock")) };

  const job = ["exec", "--name", "job", "--", "echo", "it ran"];
  await place.run(job, { stdout: "it ran\n", stderr }, { env });
});
