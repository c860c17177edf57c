/**
 * What goes wrong at three in the morning. Each cause is brought about with the real program. The
 * page must show its reason and its fix within two clicks.
 */
import { expect, test } from "bun:test";
import { chownSync, existsSync } from "node:fs";
import { BINARY } from "../support/home.ts";
import { sh, until, WAITS, Workstation } from "../support/workstation.ts";
import { ALICE } from "../fixtures/system/users.ts";
import { browserOfFile, REFUSING } from "./scene.ts";
import { serve, serveBy } from "./served.ts";
import { Tab } from "./tab.ts";

const browser = await browserOfFile();

interface Cause {
  readonly name: string;
  readonly dispatch?: object;
  readonly bringAbout: (home: Workstation) => Promise<unknown>;
  /** Starts the server, if that needs more than `outbox web`. */
  readonly server?: readonly string[];
  readonly clicks: readonly [RegExp?, RegExp?];
  readonly reason: RegExp;
  readonly fix: RegExp;
  /** Whether the fix is among the other options, which takes one more click. */
  readonly isFolded?: true;
}

/** Enqueues messages, and starts a runner that stays. */
async function run(home: Workstation, ...requests: readonly Record<string, unknown>[]) {
  await home.enqueue(...requests);
  const runner = home.background("run");
  await until(() => home.sql("SELECT 1 FROM dispatch_runners").length > 0);
  return runner;
}

async function killDuringDelivery(home: Workstation): Promise<void> {
  const runner = await run(home.makeWaitPipe(), {});
  await until(() => existsSync(home.file("log")));
  runner.kill("SIGKILL");
  await runner.exited;
  home.release();
}

/** The disk exists only for this shell and what it starts. */
const ON_FULL_DISK = `mkdir disk && mount -t tmpfs -o size=2m,mode=700 tmpfs disk || exit
  "$0" enqueue --db disk/outbox.db --kind ping --to ann >&2
  head -c 3000000 /dev/zero > disk/filler
  exec "$0" web --db disk/outbox.db`;

const CAUSES: readonly Cause[] = [
  {
    name: "a wrong path of the command",
    dispatch: { notify_template: ["/usr/bin/notify-phone"] },
    bringAbout: (home) => run(home, {}),
    clicks: [],
    reason: /1 message.*\/usr\/bin\/notify-phone/,
    fix: /outbox config edit/,
  },
  {
    name: "no runner",
    bringAbout: (home) => home.enqueue({}),
    clicks: [],
    reason: /no runner/i,
    fix: /outbox run/,
  },
  {
    name: "a timeout",
    dispatch: { notify_template: sh("exec sleep 60"), timeout: "1s" },
    bringAbout: (home) => run(home, {}),
    clicks: [],
    reason: /timed out/,
    fix: /Increase dispatch.timeout.*Retry message 1/,
    isFolded: true,
  },
  {
    name: "a key behind a failing message",
    dispatch: REFUSING,
    bringAbout: (home) => run(home, { ordering_key: "a" }, { ordering_key: "a" }),
    clicks: [],
    reason: /behind message 1.*no such mailbox/i,
    fix: /Cancel message 1/,
    isFolded: true,
  },
  {
    name: "a hold",
    bringAbout: async (home) => {
      await home.enqueue({});
      await home.runUnchecked(["hold", "--to=seat-1", "--note=bank holiday"]);
      await run(home, {});
    },
    clicks: [],
    reason: /on hold.*bank holiday/i,
    fix: /End hold/,
  },
  {
    name: "an expiry",
    dispatch: REFUSING,
    bringAbout: async (home) => {
      await run(home, { expires_at: Date.now() / 1_000 + 1 });
      await until(() => home.row(1).status === "expired");
    },
    clicks: [/Expired/, /^1$/],
    reason: /expired.*not delivered in time/,
    fix: /Retry/,
  },
  {
    name: "an acknowledgement that never comes",
    dispatch: { backoff: { base: "100ms", max: "100ms" } },
    bringAbout: (home) => run(home, { ack_required: true, max_attempts: 2 }),
    clicks: [],
    reason: /dead letter.*never acknowledged/i,
    fix: /Retry/,
  },
  {
    name: "a killed runner",
    dispatch: { notify_template: WAITS, timeout: "5m" },
    bringAbout: killDuringDelivery,
    clicks: [],
    reason: /was killed.*exited during delivery/,
    fix: /Retry message 1/,
  },
  {
    name: "a full disk",
    bringAbout: () => Promise.resolve(),
    server: ["unshare", "--mount", "sh", "-c", ON_FULL_DISK, BINARY],
    clicks: [],
    reason: /the disk is full at/i,
    fix: /du -xh/,
  },
  {
    name: "a typo in the settings",
    bringAbout: async (home) => {
      await run(home, {});
      home.settingsText("dispatch:\n  notify_template: [cat]\n  time_out: 5s\n");
    },
    clicks: [],
    reason: /line 3.*time_out.*timeout/i,
    fix: /outbox config edit/,
  },
  {
    name: "the database of somebody else",
    bringAbout: async (home) => {
      await home.enqueue({});
      chownSync(home.database, ALICE, ALICE);
    },
    clicks: [],
    reason: /database is owned by/i,
    fix: /sudo -u|chown/,
  },
];

test.each([...CAUSES])("the page explains $name", async (cause) => {
  using home = new Workstation();
  home.settings({ dispatch: { notify_template: ["true"], ...cause.dispatch } });
  await cause.bringAbout(home);
  await using served = await serveBy(home, cause.server ?? [BINARY, "web"]);
  await using tab = await Tab.open(browser, served.address());
  for (const label of cause.clicks) if (label) await tab.click(label);
  await tab.shows(cause.reason);
  if (cause.isFolded) await tab.unfold();
  await tab.shows(cause.fix);
  expect(tab.complaints).toEqual([]);
});

test.each(["", "?id=1"])("an expired ping is retried with a new expiry from %p", async (query) => {
  using home = new Workstation().settings({ dispatch: REFUSING });
  await home.enqueue({ kind: "revival_ping" });
  home.sql("UPDATE dispatch_outbox SET expires_at = created_at");
  await home.runUnchecked(["run", "--once"]);
  expect(home.row(1).status).toBe("expired");
  await using served = await serve(home);
  await using tab = await Tab.open(browser, served.address(query));
  await tab.ask(/^Retry/);
  await tab.confirm();
  expect(home.row(1).status).toBe("pending");
  expect(home.row(1).expires_at).toBeGreaterThan(Date.now() / 1_000);
});

test.each([
  ["Retry", "", "pending"],
  ["Cancel", "?id=1", "expired"],
] as const)("%s from %p overrides the lease of a killed runner", async (label, query, status) => {
  using home = new Workstation().settings({ dispatch: { notify_template: WAITS, timeout: "5m" } });
  await killDuringDelivery(home);
  await using served = await serve(home);
  await using tab = await Tab.open(browser, served.address(query));
  await tab.ask(new RegExp(`^${label}`));
  expect(await tab.text("dialog code")).toContain("--force");
  await tab.confirm();
  expect(home.row(1).status).toBe(status);
});
