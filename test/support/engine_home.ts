/** A home whose default database is on either engine. */
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { sh, Workstation } from "./workstation.ts";

export const ENGINES = ["sqlite", "postgres"] as const;

/** Deliveries append their text to the file `sent`, and fail while the file `down` exists. */
export const RECORDING = {
  notify_template: sh("test ! -e down && awk 1 >> sent"),
  stdin: "text",
  backoff: { base: "1h", max: "1h" },
  circuit: { failures: 0 },
};

export async function homeOn(engine: (typeof ENGINES)[number], settings = {}) {
  await using stack = new AsyncDisposableStack();
  const schema = engine === "postgres" ? stack.use(await reusedSchema()) : null;
  const home = stack.use(new Workstation()).settings({
    ...(schema && { database: schema.address }),
    defaults: { kind: "note", to: "me" },
    dispatch: RECORDING,
    alerts: { on: [] },
    ...settings,
  });

  /** Makes one attempt of each due message, which fails. */
  const failDue = async (): Promise<void> => {
    await Bun.write(home.file("down"), "");
    await home.runUnchecked(["run", "--once"]);
    await Bun.file(home.file("down")).delete();
  };
  const all = stack.move();
  return { home, failDue, [Symbol.asyncDispose]: () => all.disposeAsync() };
}

/** The field that schedules a message for tomorrow. */
export function later(): { readonly not_before: number } {
  return { not_before: Date.now() / 1_000 + 86_400 };
}
