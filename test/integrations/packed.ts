/** Projects outside the checkout that have installed one of the two tarballs. */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { version } from "../../package.json" with { type: "json" };
import { scratch } from "../support/basics.ts";
import { MODULES, run } from "./project.ts";

/** scripts/suites/integrations.ts packs both. */
export const TARBALLS = {
  full: join(MODULES, "outbox", `outbox-${version}.tgz`),
  library: join(MODULES, "outbox", `outbox-library-${version}.tgz`),
};

export class Project implements Disposable {
  readonly #scratch = scratch();
  readonly path = this.#scratch.path;

  constructor(files: Readonly<Record<string, string>> = {}) {
    this.write({ "package.json": '{ "name": "shop", "type": "module" }', ...files });
  }

  file(name: string): string {
    return join(this.path, name);
  }

  write(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(this.file(name)), { recursive: true });
      writeFileSync(this.file(name), text);
    }
  }

  run(...command: string[]): Promise<string> {
    return run(command, this.path);
  }

  /** Installs outbox without its dependencies, where npm or pnpm would put it. */
  async unpack(tarball: string, layout: "npm" | "pnpm" = "npm"): Promise<void> {
    const path = layout === "npm" ? "outbox" : `.pnpm/outbox@${version}/node_modules/outbox`;
    mkdirSync(this.file(`node_modules/${path}`), { recursive: true });
    await this.run("tar", "-xzf", tarball, "--strip-components=1", "-C", `node_modules/${path}`);
    if (layout === "pnpm") symlinkSync(path, this.file("node_modules/outbox"));
  }

  linkDrivers(): void {
    mkdirSync(this.file("node_modules"), { recursive: true });
    for (const name of ["pg", "better-sqlite3"])
      symlinkSync(join(MODULES, name), this.file(`node_modules/${name}`));
  }

  [Symbol.dispose](): void {
    this.#scratch[Symbol.dispose]();
  }
}
