/** A fault that cron reports needs attention, even if `status` cannot reproduce it. */
import { expect, setDefaultTimeout } from "bun:test";
import { mkdirSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { T0 } from "../../support/basics.ts";
import { forEachEngine } from "../../support/engines.ts";
import { scenariosIn } from "./desk.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(60_000);

const SECRET = { http: { url: "${UNSET_URL}" } };

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  for (const [name, route, message] of [
    ["a route", SECRET, {}],
    ["a later message", SECRET, { not_before: T0 + 86_400 }],
    ["a destination", { http: { to: { "seat-1": SECRET.http } } }, {}],
  ] as const)
    scenario(
      `a symlink to the settings hides no missing secret of ${name}`,
      async (desk, world) => {
        desk.configure({}, { ping: route });
        symlinkSync(desk.settingsFile, desk.file("link.yaml"));
        await world.enqueue(message);
        expect(await desk.cron(0, 300, 300, 300)).toBe(78);
        for (const pauseS of [1, 100]) {
          await world.advanceClock(pauseS);
          expect(await desk.runLineUnchecked("status --config link.yaml")).toMatchObject({
            code: 1,
            stdout: expect.stringContaining("UNSET_URL"),
          });
        }
      },
    );

  for (const changed of ["settings", "command"])
    scenario(
      `only a change of the ${changed} after the last run is a repair`,
      async (desk, world) => {
        const command = desk.file("notify");
        desk.configure({}, { ping: { notify_template: [command] } });
        await world.enqueue();
        expect(await desk.cron(0, 300, 300, 300)).toBe(78);
        const lastRun = world.now;
        await world.advanceClock(200);
        // As if this user could see a command that the user of cron cannot.
        writeFileSync(command, "#!/bin/sh\n", { mode: 0o700 });
        const file = changed === "command" ? command : desk.settingsFile;
        for (const at of [lastRun - 1, world.now + 100]) {
          utimesSync(file, at, at);
          expect(await desk.everywhere(1)).toContain(`cannot deliver kind ping: ${command}`);
        }
        utimesSync(file, lastRun + 1, lastRun + 1);
        expect(await desk.everywhere(0)).not.toStartWith("All is well");
      },
    );

  scenario(
    "a fault of the default route does not concern a kind with its own",
    async (desk, world) => {
      const routes = { ping: { notify_template: ["/bin/true"] } };
      desk.configure({ dispatch: { notify_template: ["/no/such"], routes } });
      await world.enqueue({ not_before: T0 + 86_400 });
      expect(await desk.cron(0, 60, 60)).toBe(78);
      expect(await desk.everywhere(0)).toStartWith("No runner is ready");
    },
  );

  scenario(
    "a command that only cron's PATH lacks needs a new crontab entry",
    async (desk, world) => {
      desk.configure({}, { ping: { notify_template: ["notify-phone"] } });
      await world.enqueue();
      expect(await desk.cron(0, 60, 60)).toBe(78);
      const env = { PATH: desk.file("own") };
      const status = async () => (await desk.runLineUnchecked("status", env)).stdout;
      expect(await status()).not.toContain("--install");
      mkdirSync(env.PATH);
      writeFileSync(`${env.PATH}/notify-phone`, "#!/bin/sh\n", { mode: 0o700 });
      expect(await status()).toMatch(/not found in PATH\n.*\n.* outbox service cron --install\n/);
    },
  );
});
