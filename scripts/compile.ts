/**
 * Compiles executables: outbox itself, and the small programs that the benchmark compares it with.
 */
import { join } from "node:path";
import { schemaSums } from "../src/store/sqlite/file/foreign_code.ts";

const root = join(import.meta.dir, "..");

/**
 * How many times more often than usual code must run before the JIT compiles it. `commands/run.ts`
 * undoes this, because a runner lives long.
 */
const RELUCTANT = 100;

/**
 * Flags that suit every program. Bytecode halves the start. It needs `esm`: in the other format, a
 * failed build leaves a broken file and exits 0.
 */
const PLAIN: readonly string[] = ["--compile", "--minify", "--bytecode", "--format=esm"];

const FLAGS: readonly string[] = [
  ...PLAIN,
  // A command that enqueues lives for some milliseconds. The threads of the JIT would finish too
  // late to help it.
  `--compile-jit-policy=${RELUCTANT}`,
  // Without this, everything behind an import() would load at the start.
  "--splitting",
  // The binary must not read code or variables from the directory in which it starts.
  "--no-compile-autoload-dotenv",
  "--no-compile-autoload-bunfig",
];

/** The origin that an executable reports (`outbox version --json`). */
export interface Origin {
  readonly version: string;
  /** Null if the sources differed from their commit. */
  readonly commit: string | null;
}

/** Another machine for which to compile. */
export interface Runtime {
  /** The name for `bun build`, for example `bun-linux-arm64`. */
  readonly target: string;
  /** The path of that machine's Bun. */
  readonly executable: string;
}

/** Code that runs in a thread needs its own entry point in the bundle. */
const THREADS: readonly string[] = ["src/platform/watchdog.ts", "src/app/thread.ts"];

/**
 * Makes the executable. It contains its own name, so equal sources give equal files only under one
 * name.
 * @param runtime the machine to compile for; this one by default
 * @throws Error with the message of the bundler
 */
export function compileOutbox(outfile: string, origin: Origin, runtime?: Runtime): void {
  compile("src/main.ts", outfile, [
    ...THREADS,
    "src/platform/precompiled.ts",
    // Bundled code resolves the URL of a thread against the root of the bundle.
    "--entry-naming=[name].[ext]",
    `--define=OUTBOX_VERSION=${JSON.stringify(origin.version)}`,
    `--define=OUTBOX_COMMIT=${JSON.stringify(origin.commit)}`,
    `--define=OUTBOX_SCHEMA_SUMS=${JSON.stringify(schemaSums().join())}`,
    ...(runtime === undefined
      ? []
      : [`--target=${runtime.target}`, `--compile-executable-path=${runtime.executable}`]),
  ]);
}

/**
 * Compiles with the flags of outbox.
 * @throws Error with the message of the bundler
 */
export function compile(source: string, outfile: string, more: readonly string[] = []): void {
  build([source, `--outfile=${outfile}`, ...FLAGS, ...more]);
}

/** Compiles with the flags that suit every program. */
export function compilePlain(source: string, outfile: string): void {
  build([source, `--outfile=${outfile}`, ...PLAIN]);
}

function build(args: readonly string[]): void {
  const command = [process.execPath, "build", ...args];
  const run = Bun.spawnSync(command, {
    cwd: root,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  if (run.exitCode !== 0)
    throw new Error(`\`bun build\` failed\n${run.stdout.toString()}${run.stderr.toString()}`);
}
