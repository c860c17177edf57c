/** Follows a document block by block, and returns what does not work as written. */
import { existsSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { parse } from "../fixtures/cli/commands.ts";
import { EXIT_CODES } from "../../src/cli/exit.ts";
import { type Block, screens, stepsOf } from "./markdown.ts";
import type { Reader, Screen } from "./reader.ts";

/** The home directory in the examples. */
const HOME = /\/home\/me\b/g;

export type Follow = (block: Block) => string | null;

export interface Wrong {
  /** Where the block begins. Null if the programs of the document do not compile. */
  readonly line: number | null;
  readonly wrong: string;
}

/**
 * Follows all blocks in order.
 * @returns the first that does not do what it says
 */
export function firstWrong(reader: Reader, blocks: readonly Block[]): Wrong | null {
  const follow = follower(reader);
  for (const block of blocks) {
    const wrong = follow(block);
    if (wrong !== null) return { line: block.line, wrong };
  }
  const wrong = typeErrors(reader, blocks);
  return wrong === null ? null : { line: null, wrong };
}

/** Type-checks the TypeScript programs. The compiler starts once for each directory. */
function typeErrors(reader: Reader, blocks: readonly Block[]): string | null {
  const programs = blocks.filter(({ language }) => language === "ts").map(({ file }) => file ?? "");
  // test/types.test.ts checks the declarations of outbox and Bun with the same settings.
  const errors = [...new Set(programs.map(dirname))].map((directory) =>
    failure(reader.typeCheck(`${directory}/*.ts`, { skipLibCheck: true })),
  );
  return errors.find((each) => each !== null) ?? null;
}

/**
 * Returns a function that follows the blocks of one document. They share a reader, so that ids and
 * numbers continue from block to block.
 */
export function follower(reader: Reader): Follow {
  const { documented, seen } = screens();
  // All crontab lines of a page belong to the same crontab.
  const variables: Record<string, string> = {};
  return (block) => {
    const { language, file } = block;
    // A reader chooses a topic, because `config route` refuses the placeholder.
    const text = block.text.replace(/(config route ntfy \S+\/)TOPIC/g, "$1builds");
    if (file !== null) {
      if (!existsSync(dirname(reader.path(file)))) return `no directory for ${file}`;
      reader.write(file, text);
    }
    switch (language) {
      case "sh":
        return file === null
          ? failure(reader.sh(text))
          : failure(reader.sh(`sh -n ${reader.path(file)}`));
      case "console": {
        for (const { command, shown } of stepsOf(text)) {
          const screen = reader.runConsoleLine(command);
          const [wanted, got] = [
            documented(shown),
            seen(screen.text.replaceAll(reader.home, "/home/me")),
          ];
          if (wanted !== got)
            return `$ ${command}\n--- documented\n${wanted}\n--- seen (exit ${screen.code})\n${got}`;
        }
        return null;
      }
      case "yaml": {
        const unplaced = addToSettings(reader, text);
        if (unplaced !== null) return unplaced;
        const screen = reader.sh(`outbox config check${file === null ? "" : ` --config ${file}`}`);
        return screen.code === 0 &&
          screen.text.trim().endsWith(": ok") &&
          !screen.text.trim().includes("\n")
          ? null
          : screen.text;
      }
      case "ts":
        return file === null ? "a program without a name" : null;
      // A program is started in the home, as a runner starts its commands.
      case "python": {
        if (file === null) return "a program without a name";
        // `npm test` needs no python, so it only writes the program. test/system/docs.test.ts runs
        // it.
        return reader.machine ? failure(reader.sh(`cd && python3 ${reader.path(file)}`)) : null;
      }
      case "js":
        // Bun has `node:sqlite` too, so `npm test` needs no Node.
        return file === null
          ? "a program without a name"
          : failure(reader.sh(`cd && bun ${reader.path(file)}`));
      case "crontab":
        return crontab(reader, text, variables);
      case "ini":
        return unit(text);
      case "mermaid":
      case "text":
        return null;
      default:
        return `nobody knows what to do with a block of ${language || "no language"}`;
    }
  };
}

/** Pastes a block into the settings, if its first comment says below which line. */
function addToSettings(reader: Reader, text: string): string | null {
  const below = /^ *# Add below the line "(.+)"\n/.exec(text)?.[1];
  if (below === undefined) return null;
  const file = "~/.config/outbox/settings.yaml";
  const settings = existsSync(reader.path(file)) ? readFileSync(reader.path(file), "utf8") : "";
  const lines = settings.split("\n");
  const at = lines.findIndex((line) => line.trim() === below);
  if (at === -1) return `the settings have no line ${below}`;
  reader.write(file, lines.toSpliced(at + 1, 0, text.trimEnd()).join("\n"));
  return null;
}

function failure({ code, text }: Screen): string | null {
  return code === 0 ? null : `exit ${code}: ${text}`;
}

/** Stands in for the program that sends a ping from cron. */
const PINGS = "~/.local/bin/curl";
/** Writes down that it was called. */
const PING = '#!/bin/sh\necho "ping $*" >> "$HOME/asked.txt"\n';
/** Behaves like curl without a network: with `-s` it prints no error, unless `-S` is there too. */
const AWAY = `#!/bin/sh
quiet= loud=
for word; do
  case $word in --*) continue ;; -*s*) quiet=yes ;; esac
  case $word in -*S*) loud=yes ;; esac
done
[ "$quiet$loud" = yes ] || echo "curl: (6) Could not resolve host" >&2
exit 6
`;

/**
 * Runs every line of a crontab. None may print anything, because cron mails the output. A line for
 * each minute must be silent in an outage too.
 */
function crontab(reader: Reader, text: string, variables: Record<string, string>): string | null {
  let jobs = 0;
  for (const line of text.split("\n").filter((each) => each !== "")) {
    const variable = /^([A-Z]+)=(.*)$/.exec(line);
    if (variable !== null) {
      variables[variable[1] ?? ""] = (variable[2] ?? "").replaceAll(HOME, reader.home);
      continue;
    }
    if (line.startsWith("#")) continue;
    const [, times = "", command] = /^((?:[\d*,/-]+ ){5})(.+)$/.exec(line) ?? [];
    if (command === undefined) return `no line of a crontab: ${line}`;
    const relative = (variables["PATH"] ?? "")
      .split(":")
      .filter((directory) => directory !== "" && !directory.startsWith("/"));
    if (relative.length > 0) return `cron knows no such PATH: ${relative.join(":")}`;
    const job = (more: Readonly<Record<string, string>> = {}): Screen =>
      reader.cron(
        asCronReads(command)
          .replaceAll(HOME, reader.home)
          .replace("/usr/bin/curl", reader.path(PINGS)),
        { ...variables, ...more },
      );
    const isMonitor = command.includes("status --check");
    if (isMonitor) reader.write(PINGS, PING);
    const isRunner = command.includes("run --once") || (command.includes("curl") && !isMonitor);
    const wrong = isRunner
      ? wrongRunner(reader, job, command.includes("curl"))
      : wrongJob(reader, job, command, times === "* * * * * ");
    if (wrong !== null) return `${line}\n${wrong}`;
    jobs += 1;
  }
  return jobs === 0 ? "it has no job" : null;
}

/** Reads a command as cron does. `%` ends it, and `\%` is a character. */
function asCronReads(command: string): string {
  const [first = ""] = command.split(/(?<!\\)%/);
  return first.replaceAll("\\%", "%");
}

type Job = (more?: Readonly<Record<string, string>>) => Screen;

function talk({ code, text }: Screen): string | null {
  return code === 0 && text === "" ? null : `exit ${code}: ${text}`;
}

function wrongJob(reader: Reader, job: Job, command: string, eachMinute: boolean): string | null {
  // New messages go to another database, so that the numbers in the following blocks stay the same.
  const well = talk(
    job(command.includes("outbox enqueue") ? { OUTBOX_DB: reader.path("~/cron.db") } : {}),
  );
  if (well !== null || !eachMinute) return well;
  reader.write("~/outage.yaml", "sources: { gone: gone/gone.db }\n");
  const { text } = job({ OUTBOX_CONFIG: reader.path("~/outage.yaml") });
  return text === "" ? null : `each minute of an outage it says: ${text}`;
}

/**
 * A runner must print nothing if all is well. It reports a problem once, and its end once. It sends
 * a ping only if all is well.
 */
function wrongRunner(reader: Reader, job: Job, pings: boolean): string | null {
  const before = reader.asked();
  reader.write(PINGS, PING);
  const well = talk(job());
  if (well !== null) return well;
  if (pings && !reader.asked().slice(before.length).startsWith("ping ")) return "no ping was sent";
  reader.write(PINGS, AWAY);
  const away = pings ? job().text : "";
  if (away !== "") return `each minute that the network is away it says: ${away}`;
  reader.write(PINGS, PING);
  reader.write("~/fault.yaml", "dispatch: { notify_template: [no-such-command-anywhere] }\n");
  const pinged = reader.asked();
  const ill = job({ OUTBOX_CONFIG: reader.path("~/fault.yaml") });
  if (ill.code !== 78 || ill.text === "" || reader.asked() !== pinged)
    return `a fault goes unnoticed: exit ${ill.code}: ${ill.text}`;
  const repeated = job({ OUTBOX_CONFIG: reader.path("~/fault.yaml") }).text;
  if (repeated !== "") return `each minute of a fault it says: ${repeated}`;
  reader.write("~/fault.yaml", "dispatch: { notify_template: [/bin/true] }\n");
  // The end of the problem is also printed once, so that the following blocks find everything as
  // before.
  const fixed = job({ OUTBOX_CONFIG: reader.path("~/fault.yaml") });
  return fixed.code === 0 && fixed.text !== "" && fixed.text !== ill.text
    ? null
    : `no end is reported: exit ${fixed.code}: ${fixed.text}`;
}

/**
 * Checks a unit. Its program and PATH must be absolute, its command line valid, and its exit codes
 * must exist.
 */
function unit(written: string): string | null {
  const text = written.replaceAll("\\\n", " ");
  const start = /^ExecStart=(.+)$/m.exec(text)?.[1]?.match(/"[^"]*"|\S+/g);
  if (!start) return "it starts nothing";
  const [program = "", ...args] = start;
  if (!/^(?:%h\/|\/)/.test(program)) return `${program} is no absolute path`;
  for (const path of /^Environment=PATH=(.+)$/m.exec(text)?.[1]?.split(":") ?? [])
    if (!/^(?:%h\/|\/)/.test(path)) return `${path} in PATH is no absolute path`;
  const code = Number(/^RestartPreventExitStatus=(\d+)$/m.exec(text)?.[1] ?? 0);
  if (!EXIT_CODES.some((each) => each.code === code)) return `there is no exit code ${code}`;
  // Another unit starts a one-shot service, which is therefore never enabled.
  const install = text.includes("\nType=oneshot\n") ? [] : ["[Install]"];
  for (const section of ["[Unit]", "[Service]", ...install])
    if (!text.includes(`\n${section}\n`)) return `it has no section ${section}`;
  const stray = text.split("\n").find((line) => !/^(?:|#.*|\[\w+\]|[A-Z]\w*=\S.*)$/.test(line));
  if (stray !== undefined) return `no line of a unit: ${stray}`;
  try {
    parse(args);
    return null;
  } catch (error) {
    return String(error);
  }
}
