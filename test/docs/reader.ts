/**
 * Somebody who follows the documentation. The reader has a home, a clone in `~/src/outbox`, and the
 * built program. Stand-ins replace what a test must not reach: the network, the service manager and
 * npm.
 */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { quoted } from "../../src/core/text.ts";

export const ROOT = join(import.meta.dir, "../..");
const TSC = join(ROOT, "node_modules/typescript/bin/tsc");

/** Really packs and installs the library, with Bun. Any other script only has to exist. */
const NPM = `#!/bin/sh
case $* in
  'run pack:library -- '*) shift 3; exec bun ${quoted(join(ROOT, "scripts/release/library_tarball.ts"))} "$@" ;;
  'init -y') echo '{}' > package.json; exit ;;
  'pkg set '*) shift; exec bun pm pkg "$@" ;;
  'install ./'*) exec bun add --cache-dir=node_modules/.cache "$2" ;;
esac
[ "$1" = run ] && shift
grep -q "^    \\"$1\\": " package.json || { echo "no script $1" >&2; exit 1; }
`;
/**
 * The part of the `sqlite3` shell that the documentation uses. It reads statements from an argument
 * or stdin, skips lines that begin with a dot, and ends at an error like `-bail`.
 */
const SQLITE = `import { Database } from "bun:sqlite";
const [file, argument] = process.argv.slice(2).filter((word) => word !== "-bail");
const db = new Database(file, { readwrite: true, create: true });
const text = (argument ?? (await Bun.stdin.text())).split("\\n").filter((line) => !line.startsWith(".")).join("\\n");
if (text.startsWith("SELECT")) for (const row of db.query(text).values()) console.log(row.join("|"));
else db.run(text);
`;
/** Has the session `work`, whose window 0 runs an agent that shows what is pasted. */
const TMUX = `#!/bin/sh
case $* in
  *session_group*) printf '%%0\\twork\\t\\t0.0\\t/dev/staged\\t%s\\n' "$(cat "$HOME/option.txt" 2> /dev/null)" ;;
  set-option*@outbox-ping*) echo "$6" > "$HOME/option.txt" ;;
  *list-panes*) printf '%%0\\t0\\t@0\\t0\\t$0\\t0\\twork\\tagent\\n' ;;
  *pane_tty*) echo /dev/staged ;;
  *pane_input_off*) echo 00 ;;
  *capture-pane*) row="> $(cat "$HOME/input.txt" 2> /dev/null)"
    echo 80 \${#row} 2 1; echo 'Usage limit reached. Try again in 2h.'
    if [ -e "$HOME/answered" ] || grep -qs 'Automatic' "$HOME/typed.txt"; then printf '● Done.'; fi
    echo; echo "$row" ;;
  *load-buffer*) cat > "$HOME/input.txt" ;;
  *' Enter '*) awk 1 "$HOME/input.txt" >> "$HOME/typed.txt"; rm "$HOME/input.txt" ;;
esac
`;
/** Keeps the table in a file. */
export const CRONTAB = `#!/bin/sh
[ "$1" = -l ] || exec cat > "$HOME/crontab.txt"
cat "$HOME/crontab.txt" 2> /dev/null || { echo 'no crontab for me' >&2; exit 1; }
`;
/** Supports only `jq -r .FIELD`. */
const JQ = `#!/bin/sh
exec bun -e 'console.log((await Bun.stdin.json())[process.argv[1].slice(1)])' "$2"
`;
const STAND_INS: Readonly<Record<string, string>> = {
  curl: `#!/bin/sh\necho "curl $*" >> "$HOME/asked.txt"\n`,
  npm: NPM,
  node: `#!/bin/sh\nexec bun "$@"\n`,
  systemctl: `#!/bin/sh\necho "systemctl $*" >> "$HOME/asked.txt"\n`,
  sqlite3: `#!/bin/sh\nexec bun "$HOME/stand-ins/sqlite3.ts" "$@"\n`,
  "sqlite3.ts": SQLITE,
  crontab: CRONTAB,
  jq: JQ,
  launchctl: `#!/bin/sh\necho "launchctl $*" >> "$HOME/asked.txt"\n`,
  "notify-send": `#!/bin/sh\necho "notify-send $*" >> "$HOME/asked.txt"\n`,
  apprise: `#!/bin/sh\necho "apprise $*" >> "$HOME/asked.txt"\n`,
  mail: `#!/bin/sh\necho "mail $*: $(cat)" >> "$HOME/asked.txt"\n`,
  tmux: TMUX,
  ps: `#!/bin/sh\n[ "$1" = -Aww ] || exec /bin/ps "$@"\necho "7 1 7 S+ staged claude"\n`,
  sudo: `#!/bin/sh\necho "sudo $*" >> "$HOME/asked.txt"\n`,
};

export interface Screen {
  readonly code: number | null;
  /** Both streams, as a terminal shows them. */
  readonly text: string;
}

export class Reader implements Disposable {
  readonly home = realpathSync(mkdtempSync(join(tmpdir(), "outbox-docs-")));
  readonly machine: boolean;
  /** The directory in which the reader works. */
  readonly clone = join(this.home, "src/outbox");
  /** Whether console blocks show what a terminal shows. Otherwise they show what a pipe gets. */
  hasTerminal = false;
  readonly #env: Record<string, string>;

  /**
   * @param machine whether to use the python3 and sqlite3 of this machine; otherwise only Bun is
   *   needed
   */
  constructor(machine = false) {
    this.machine = machine;
    // With some umasks others could write here, and a settings file would be refused.
    chmodSync(this.home, 0o700);
    mkdirSync(this.clone, { recursive: true });
    for (const name of ["package.json", "src", "types", "dist"])
      symlinkSync(join(ROOT, name), join(this.clone, name));
    for (const [name, text] of Object.entries(STAND_INS))
      if (!machine || !name.startsWith("sqlite3")) this.write(`~/stand-ins/${name}`, text);
    symlinkSync(process.execPath, join(this.home, "stand-ins/bun"));
    const path = [join(this.home, "stand-ins"), join(ROOT, "dist"), "/usr/bin", "/bin"].join(":");
    // Bun would cache the library's code in the home, where `exposed` takes it for a message.
    this.#env = { HOME: this.home, PATH: path, TZ: "UTC", BUN_RUNTIME_TRANSPILER_CACHE_PATH: "0" };
  }

  /** Writes a file that only the reader can open. A script becomes executable. */
  write(name: string, text: string): void {
    const path = this.path(name);
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(path, text);
    chmodSync(path, text.startsWith("#!") ? 0o700 : 0o600);
  }

  /** Returns the real path of `~/name`. */
  path(name: string): string {
    return name.replace(/^~\//, `${this.home}/`);
  }

  /** Returns what the stand-ins wrote down. */
  asked(): string {
    const notes = this.path("~/asked.txt");
    return existsSync(notes) ? readFileSync(notes, "utf8") : "";
  }

  /** Returns the files with messages that other users can read, apart from the stand-ins' notes. */
  exposed(): string[] {
    return messagesForAll(this.home).filter((path) => path !== this.path("~/asked.txt"));
  }

  /** Runs a script in the clone. It ends at the first command that fails. */
  sh(script: string, env: Readonly<Record<string, string>> = this.#env): Screen {
    const child = Bun.spawnSync(["/bin/sh", "-ec", `exec 2>&1\n${script}`], {
      cwd: this.clone,
      env,
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
    });
    return { code: child.exitCode, text: child.stdout.toString() + child.stderr.toString() };
  }

  /** Runs a line of a console block, on a terminal if the reader has one. */
  runConsoleLine(line: string): Screen {
    if (!this.hasTerminal) return this.sh(line);
    return this.sh(`bun ${quoted(join(ROOT, "scripts/docs/terminal.ts"))} ${quoted(line)}`);
  }

  /**
   * Runs one line of a crontab as cron does: in the home, with only HOME and the variables of the
   * crontab.
   */
  cron(line: string, variables: Readonly<Record<string, string>>): Screen {
    return this.sh(`cd\n${line}`, { HOME: this.home, ...variables });
  }

  /**
   * Type-checks a file of the reader, or all that match `~/name/*.ts`. The compiler is strict, also
   * with libraries, and uses no settings of this project. `outbox` is a package as package.json
   * describes it.
   */
  typeCheck(name: string, otherwise: Readonly<Record<string, unknown>> = {}): Screen {
    const project = this.path("~/tsconfig.json");
    mkdirSync(this.path("~/node_modules"), { recursive: true });
    rmSync(this.path("~/node_modules/outbox"), { force: true });
    symlinkSync(this.clone, this.path("~/node_modules/outbox"));
    const compilerOptions = {
      target: "ESNext",
      lib: ["ESNext"],
      module: "Preserve",
      moduleResolution: "bundler",
      strict: true,
      skipLibCheck: false,
      noEmit: true,
      allowImportingTsExtensions: true,
      types: ["bun"],
      typeRoots: [join(ROOT, "node_modules/@types")],
      ...otherwise,
    };
    writeFileSync(project, JSON.stringify({ compilerOptions, include: [this.path(name)] }));
    const child = Bun.spawnSync([process.execPath, TSC, "--noEmit", "-p", project], {
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
    });
    return { code: child.exitCode, text: child.stdout.toString() + child.stderr.toString() };
  }

  [Symbol.dispose](): void {
    rmSync(this.home, { recursive: true, force: true });
  }
}

/**
 * The files below a home with messages or tokens that every user can read, where that home lets
 * others in.
 */
function messagesForAll(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    const { mode } = statSync(path, { throwIfNoEntry: false }) ?? { mode: 0 };
    if (entry.isDirectory()) return (mode & 0o001) === 0 ? [] : messagesForAll(path);
    const isOpen = entry.isFile() && (mode & 0o004) !== 0;
    return isOpen && readFileSync(path).includes('"ack_token":') ? [path] : [];
  });
}
