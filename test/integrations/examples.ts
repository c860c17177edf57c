/** Installs a project of examples/ as its README says, and runs its programs on Node. */
import { expect } from "bun:test";
import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { screens, type Step, stepsOf } from "../docs/markdown.ts";
import { blockWith } from "../docs/pages.ts";
import { scratch } from "../support/basics.ts";
import { run, TSC } from "./project.ts";

const ROOT = join(import.meta.dir, "../..");
/** A wait that takes longer is ended as hanging. */
const HANG_MS = 45_000;

export type Variables = Readonly<Record<string, string>>;
/** Replacements by file name. They shorten waits, and each must match. */
export type Edits = Readonly<Record<string, Variables>>;

export type Example = Awaited<ReturnType<typeof installExample>>;

export async function installExample(name: string) {
  const clone = scratch();
  const readme = `examples/${name}/README.md`;
  const source = join(ROOT, "examples", name);
  const path = clone.file(`examples/${name}`);
  const filter = (file: string): boolean => !["node_modules", "data"].includes(basename(file));
  try {
    cpSync(source, path, { recursive: true, filter });
    cpSync(join(ROOT, "examples/tsconfig.json"), join(path, "tsconfig.json"));
    const [pack, ...install] = blockWith(readme, "npm install").text.split("\n");
    await run(["sh", "-c", `${pack} -- --to '${clone.file("dist")}'`], ROOT);
    await run(["sh", "-ec", install.join("\n")], clone.path);
  } catch (error) {
    clone[Symbol.dispose]();
    throw error;
  }
  return {
    remove: () => clone[Symbol.dispose](),
    /** Returns the commands of the README's block with this text, and their output. */
    steps: (text: string): Step[] => stepsOf(blockWith(readme, text).text),
    /** Returns the findings of the compiler and the linter, which here know the packages' types. */
    async check(): Promise<string> {
      const oxlint = [process.execPath, join(ROOT, "node_modules/oxlint/bin/oxlint")];
      const config = `--config=${join(ROOT, ".oxlintrc.json")}`;
      const files = [...new Bun.Glob("*.js").scanSync({ cwd: path, absolute: true })];
      await run([...oxlint, config, "--type-aware", "--deny-warnings", ...files], ROOT);
      return run([...TSC, "-p", path]);
    },
    /** Returns the directory of a copy for one test. */
    copy(edits: Edits = {}): string {
      const copy = mkdtempSync(`${path}-`);
      cpSync(source, copy, { recursive: true, filter });
      symlinkSync(join(path, "node_modules"), join(copy, "node_modules"));
      for (const [file, replacements] of Object.entries(edits))
        for (const [from, to] of Object.entries(replacements)) {
          const text = readFileSync(join(copy, file), "utf8");
          expect(text).toContain(from);
          writeFileSync(join(copy, file), text.replace(from, to));
        }
      return copy;
    },
  };
}

/** The programs of the running test, whose output explains a wait that hangs. */
const programs = new Set<Program>();

/** A shell command, which is killed at the end of its scope. */
export class Program implements AsyncDisposable {
  readonly command: string;
  /** Stdout and stderr, so far. */
  output = "";
  /** The exit code, once the output is complete. */
  private code: number | null = null;
  private readonly child: Bun.Subprocess<"ignore", "pipe", "ignore">;

  constructor(command: string, cwd: string, variables: Variables = {}) {
    this.command = command;
    const env = { PATH: process.env["PATH"], ...variables };
    this.child = Bun.spawn(["sh", "-c", `exec env ${command} 2>&1`], {
      cwd,
      env,
      stderr: "ignore",
    });
    programs.add(this);
    void this.read();
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  async prints(text: string): Promise<this> {
    await until(() => this.output.includes(text), `${this.command} prints ${text}`);
    return this;
  }

  /** Sends the signal, if any, and returns the exit code. */
  async exit(signal?: NodeJS.Signals): Promise<number | null> {
    if (signal !== undefined) this.signal(signal);
    await until(() => this.code !== null, `${this.command} exits`);
    return this.code;
  }

  /** Expects the output of a README, apart from IDs. */
  async shows(shown: string): Promise<void> {
    await until(() => this.output.split("\n").length >= shown.split("\n").length, shown);
    const { seen, documented } = screens();
    expect(seen(this.output)).toBe(documented(shown));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.exit("SIGKILL");
    programs.delete(this);
  }

  private async read(): Promise<void> {
    for await (const text of this.child.stdout.pipeThrough(new TextDecoderStream()))
      this.output += text;
    this.code = await this.child.exited;
  }
}

export async function until(
  condition: () => boolean | Promise<boolean>,
  what = String(condition),
): Promise<void> {
  const deadline = performance.now() + HANG_MS;
  while (!(await condition())) {
    if (performance.now() > deadline) {
      const logs = [...programs].map(
        ({ command, output }) => `$ ${command}\n${output.slice(-800)}`,
      );
      throw new Error(`gave up waiting until ${what}\n${logs.join("\n")}`);
    }
    await Bun.sleep(10);
  }
}
