/** Runs `status` on an open store, with settings in which every kind has a command. */
import type { Clock, Entropy, Standing } from "../../src/core/clock.ts";
import { fixedZone } from "../../src/core/time_zones.ts";
import { placeOf } from "../../src/settings/file.ts";
import { interpret } from "../../src/settings/interpret.ts";
import type { Store } from "../../src/store/store.ts";
import type { Production } from "./production.ts";
import type { Verdict } from "./scenario/status.ts";

const READ = interpret({ dispatch: { notify_template: ["/bin/sh"] } }, placeOf("/", "/", {}));
const KNOWN = { file: null, origin: "built-in", knowsDatabase: true, knowsSources: true } as const;
const PROCESS = {
  env: {},
  cwd: "/",
  uid: 0,
  allowSharedDir: false,
  allowNetworkFs: false,
  actor: "anna",
};

export async function verdictOf(
  production: Production,
  store: Store,
  host: { readonly clock: Clock; readonly entropy: Entropy },
  standingOf: (holder: string) => Standing,
): Promise<Verdict> {
  if (!("settings" in READ)) throw new Error("the settings of status are invalid");
  const code = await production.status();
  const { path } = store;
  const context = { ...host, ...PROCESS, zone: fixedZone(0), warn: () => {} };
  const inspector = code.createInspector(context, { ...READ, ...KNOWN, wrong: null });
  const naming = { source: null, flags: "" };
  const source = {
    path,
    naming,
    name: "default",
    isDefault: true,
    password: null,
  };
  const { facts } = await code.readDatabase(store, source, { ...inspector, standingOf });
  const view = { ...facts.explainContext, path, source: null };
  const all = code.sourceProblems({
    view,
    found: facts,
    disk: null,
    denied: null,
    hasWrongSettings: false,
  });
  return { headline: code.headline(all, null, view)[0], problems: all };
}
