/** A new user who installs outbox into a temporary home directory, outside the checkout. */
import { expect } from "bun:test";
import { mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { quoted } from "../../src/core/text.ts";
import { scratch } from "../support/basics.ts";

export const ROOT = join(import.meta.dir, "../..");

type Env = Readonly<Record<string, string | undefined>>;

export class User implements Disposable {
  readonly #scratch = scratch();
  readonly home = join(realpathSync(this.#scratch.path), "new user");
  /** Like cron's environment: it does not lead to the Bun of the checkout. */
  readonly env: Env = { HOME: this.home, PATH: `${this.file(".local/bin")}:/usr/bin:/bin` };
  readonly #installerEnv: Env;

  /** @param registryEnv the variables that tell npm and Bun which registry to use */
  constructor(registryEnv: Env) {
    for (const name of ["tools", "tmp"])
      mkdirSync(this.file(name), { recursive: true, mode: 0o755 });
    symlinkSync(process.execPath, this.file("tools/bun"));
    writeFileSync(this.file("package.json"), '{ "name": "shop", "type": "module" }');
    this.#installerEnv = {
      ...registryEnv,
      HOME: this.home,
      PATH: `${this.file("tools")}:${process.env["PATH"]}`,
      TMPDIR: this.file("tmp"),
      BUN_INSTALL: this.file(".local"),
      npm_config_prefix: this.file(".local"),
      npm_config_audit: "false",
      npm_config_update_notifier: "false",
    };
  }

  file(name: string): string {
    return join(this.home, name);
  }

  /** Runs a script that must succeed, and returns its stdout and stderr. */
  async sh(script: string, env: Env = this.env): Promise<string> {
    const child = Bun.spawn(["/bin/sh", "-ec", `exec 2>&1\n${script}`], { cwd: this.home, env });
    const [output, code] = await Promise.all([child.stdout.text(), child.exited]);
    expect(code, `${script}\n${output}`).toBe(0);
    return output;
  }

  /** Like `sh`, with npm and Bun in PATH. */
  readonly install = (script: string): Promise<string> => this.sh(script, this.#installerEnv);

  /** Enqueues a message from stdin with the given command, and checks that it is delivered. */
  async expectDelivery(outbox: string, run = (script: string) => this.sh(script)): Promise<void> {
    const text = crypto.randomUUID();
    await run(`echo ${text} | ${outbox} enqueue --kind note --to me --text-file -
      [ -e .config/outbox/settings.yaml ] || ${outbox} init
      ${outbox} run --once`);
    expect(readFileSync(this.file("messages.txt"), "utf8")).toContain(text);
  }

  /** Checks that a Bun program can use the installed library, and that its types are included. */
  async expectLibrary(): Promise<void> {
    writeFileSync(
      this.file("shop.ts"),
      `import { Database } from "bun:sqlite";
      import { OutboxClient } from "outbox";
      const db = new Database("shop.db", { strict: true });
      const outbox = new OutboxClient(db);
      await outbox.install();
      outbox.enqueue(db, "order_paid", {});
      console.log((await outbox.stats()).depth);`,
    );
    expect(await this.sh("tools/bun shop.ts")).toBe("1\n");
    expect(await this.sh("cat node_modules/outbox/types/index.d.ts")).toContain("OutboxClient");
  }

  /**
   * Checks `import` and `require` of the build for Node, and that both have types without those of
   * Bun or Node. On a machine without Node, Bun runs the programs.
   */
  async expectNodeLibrary(): Promise<void> {
    for (const name of ["shop.mts", "shop.cts"])
      writeFileSync(
        this.file(name),
        `import { OutboxError } from "outbox"; console.log(new OutboxError("no", "loaded", "").message);`,
      );
    const tsc = quoted(join(ROOT, "node_modules/typescript/bin/tsc"));
    await this.install(`bun ${tsc} --strict --module node16 --target es2022 shop.mts shop.cts`);
    const node = quoted(Bun.which("node") ?? process.execPath);
    expect(await this.install(`${node} shop.mjs; ${node} shop.cjs`)).toBe("loaded\nloaded\n");
    expect(
      readFileSync(this.file("node_modules/outbox/lib/index.cjs")).includes(`${ROOT}/src`),
    ).toBe(false);
  }

  [Symbol.dispose](): void {
    this.#scratch[Symbol.dispose]();
  }
}
