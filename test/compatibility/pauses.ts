/** Part of `npm run test:upgrade`: the pauses and circuits that release 0.2.0 stored. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { BINARY } from "../support/home.ts";
import { sh, Workstation } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { buildRelease, type Run, runWith, succeed } from "./releases.ts";

interface Upgrade {
  readonly old: Run;
  readonly current: Run;
  readonly place: Workstation;
  readonly configure: (dispatch: object) => void;
  /** A route to a path of the receiver. `limited` asks for two hours, and `down` fails. */
  readonly to: (path: string) => object;
  /** Enqueues a message of each kind and runs once. Returns the paths that were called, sorted. */
  readonly send: (run: Run, ...kinds: string[]) => Promise<string[]>;
}

export function pausesOn(engine: string): void {
  async function upgrading(body: (upgrade: Upgrade) => Promise<void>): Promise<void> {
    await using schema = engine === "SQLite" ? null : await freshSchema("");
    using place = new Workstation();
    const calls: string[] = [];
    const fetch = ({ url }: Request): Response => {
      const path = new URL(url).pathname.slice(1);
      calls.push(path);
      if (path !== "limited") return new Response("", { status: path === "down" ? 500 : 200 });
      return new Response("slow down", { status: 429, headers: { "retry-after": "7200" } });
    };
    using receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
    const circuit = { failures: 1, cooldown: "1h" };
    const configure = (dispatch: object): void =>
      void place.settings({ database: schema?.address, dispatch: { circuit, ...dispatch } });
    const old = runWith(join(await buildRelease("a25a2cf"), "dist/outbox"), place);
    configure({ notify_template: ["true"] });
    await succeed(old, schema === null ? "run --once" : "migrate --install");
    await body({
      old,
      current: runWith(BINARY, place),
      place,
      configure,
      to: (path) => ({ http: { url: receiver.url.href + path } }),
      send: async (run, ...kinds) => {
        for (const kind of kinds) await succeed(run, `enqueue --to me --kind ${kind}`);
        await succeed(run, "run --once");
        return calls.splice(0).toSorted();
      },
    });
  }

  const statusOf = async (run: Run): Promise<string> => (await run(["status"])).stdout;
  const openCircuits = async (run: Run): Promise<number> =>
    JSON.parse((await run(["status", "--json"])).stdout).open_circuits;

  describe.each([
    [
      "limited",
      /3 messages are waiting: me \(route chat\) is rate limited until .*\n +HTTP 429/,
      0,
    ],
    ["down", /open for me \(route chat\)/, 1],
  ])("with a receiver that is %s", (broken, problem, circuits) => {
    test("only its route waits", () =>
      upgrading(async ({ old, current, configure, to, send }) => {
        configure({ ...to("default"), routes: { chat: to(broken), sms: to("sms") } });
        expect(await send(old, "sms")).toEqual(["sms"]);
        expect(await send(old, "chat")).toEqual([broken]);
        expect(await send(old, "chat", "sms", "mail")).toEqual([]);
        await succeed(current, "migrate");

        expect(await send(current)).toEqual(["default", "sms"]);
        expect(await send(current, "chat", "sms", "mail")).toEqual(["default", "sms"]);
        expect(await statusOf(current)).toMatch(problem);
        expect(await statusOf(current)).toContain(" 3 messages are waiting");
        expect(await openCircuits(current)).toBe(circuits);
        await succeed(current, "resume --to me");
        expect(await openCircuits(current)).toBe(0);
        expect(await send(current)).toContain(broken);
      }));

    test("the default route waits, and the others do not", () =>
      upgrading(async ({ old, current, configure, to, send }) => {
        configure({ ...to(broken), routes: { sms: to("sms") } });
        expect(await send(old, "mail")).toEqual([broken]);
        await succeed(current, "migrate");
        expect(await send(current, "mail", "news", "sms")).toEqual(["sms"]);
        expect(await openCircuits(current)).toBe(circuits);
      }));

    test.each(["was dead-lettered", "was cancelled", "was purged"])(
      "its route waits although the failed message %s",
      (fate) =>
        upgrading(async ({ old, current, configure, to, send }) => {
          configure({ routes: { chat: to(broken) } });
          const first = fate === "was dead-lettered" ? "chat --max-attempts 1" : "chat";
          expect(await send(old, first)).toEqual([broken]);
          expect(await send(old, "chat")).toEqual([]);
          if (fate !== "was dead-lettered") await succeed(old, "cancel 1");
          if (fate === "was purged") await succeed(old, "purge 1");
          await succeed(current, "migrate");
          expect(await send(current, "chat")).toEqual([]);
          expect(await openCircuits(current)).toBe(circuits);
        }),
    );

    test.each(["old", "current"] as const)(
      "a route that is added later waits if its kind failed under the %s binary",
      (binary) =>
        upgrading(async (upgrade) => {
          const { current, configure, to, send } = upgrade;
          configure(to(broken));
          if (binary === "current") await succeed(current, "migrate");
          expect(await send(upgrade[binary], "chat")).toEqual([broken]);
          await succeed(current, "migrate");
          if (binary === "old") expect(await send(current)).toEqual([]);
          configure({ ...to(broken), routes: { chat: to(broken), sms: to("sms") } });
          expect(await send(current, "chat", "mail", "sms")).toEqual(["sms"]);
        }),
    );
  });

  test("the pause of the default route stays while only other routes have messages", () =>
    upgrading(async ({ old, current, configure, to, send }) => {
      configure({ ...to("limited"), routes: { sms: to("sms") } });
      expect(await send(old, "mail --max-attempts 1")).toEqual(["limited"]);
      await succeed(current, "migrate");
      expect(await send(current, "sms")).toEqual(["sms"]);
      expect(await send(current, "mail")).toEqual([]);
    }));

  test("enqueue --now respects the pause", () =>
    upgrading(async ({ old, current, configure, to, send }) => {
      configure({ routes: { chat: to("limited") } });
      expect(await send(old, "chat")).toEqual(["limited"]);
      await succeed(current, "migrate");
      await current("enqueue --now --to me --kind chat".split(" "));
      expect(await send(current)).toEqual([]);
    }));

  test("the circuit of a command closes with its probe after the cooldown", () =>
    upgrading(async ({ old, current, place, configure, send }) => {
      const routes = { chat: { notify_template: sh('echo x >> "$HOME/log"; test -e "$HOME/up"') } };
      configure({ routes });
      await send(old, "chat");
      await succeed(current, "migrate");
      await send(current, "chat");
      expect(place.lines("log")).toHaveLength(1);
      await place.sh("touch up");
      configure({ routes, circuit: { failures: 1, cooldown: "1ms" } });
      await send(current);
      expect(place.lines("log")).toHaveLength(2);
      expect(await openCircuits(current)).toBe(0);
      expect(await statusOf(current)).not.toContain("ircuit");
    }));
}
