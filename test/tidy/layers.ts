/**
 * The import rules of ARCHITECTURE.md. The first row whose `files` match a path applies to it, and
 * anything that the row does not list is forbidden.
 */
import { type Import, importsOf } from "./imports.ts";

interface Layer {
  readonly files: RegExp;
  /** Targets that may be imported in any way. */
  readonly may: readonly RegExp[];
  /** Targets of which only types may be imported. */
  readonly types?: readonly RegExp[];
  readonly why: string;
}

function folders(...names: readonly string[]): RegExp {
  return new RegExp(`^src/(${names.join("|")})/`);
}

const NODE = /^node:[\w/]+$/;
const BASE = [folders("core", "diagnostics", "platform"), NODE];
/** The store without its engines. */
const STORE = /^src\/store\/(search\/)?\w+\.ts$/;
const SQLITE = folders("store/sqlite");
const POSTGRES = folders("store/postgres");
const SETTINGS = [...BASE, folders("settings"), /^valibot$/];
const RUNNER_BASE = [folders("core", "diagnostics"), STORE, /^src\/transport\/transport\.ts$/];
/** The files directly in `src/runner`, except for the levels of the loop. */
const RUNNER_PARTS = /^src\/runner\/(?!(loop|runner|source|server_source|pass)\.ts$)\w+\.ts$/;
/** What the features may use of the queue. */
const QUEUE = [...BASE, STORE, folders("app", "settings", "transport")];
/** Only the command line and the dashboard import these. */
const FEATURES = folders("agents", "jobs");

const LAYERS: readonly Layer[] = [
  {
    files: /^src\/core\/recurrence\.ts$/,
    may: [folders("core")],
    types: [/^croner$/],
    why: "the cron parser is loaded only when it is needed",
  },
  { files: folders("core"), may: [folders("core")], why: "core is pure logic" },
  {
    files: folders("diagnostics"),
    may: [folders("core", "diagnostics")],
    why: "diagnostics are pure functions of the facts passed in",
  },
  {
    files: folders("platform"),
    may: [folders("core", "platform"), NODE, /^bun(:ffi)?$/],
    why: "platform wraps the runtime and the operating system",
  },
  {
    files: /^src\/settings\/(?:document|insert|syntax)\.ts$/,
    may: [...SETTINGS, /^yaml$/],
    why: "only these files pay for loading the yaml package",
  },
  {
    files: /^src\/settings\/json_schema\.ts$/,
    may: [...SETTINGS, /^@valibot\/to-json-schema$/],
    why: "only this file pays for loading the JSON Schema converter",
  },
  { files: folders("settings"), may: SETTINGS, why: "settings turn a file into values" },
  {
    files: folders("store/sqlite/drivers"),
    may: [...BASE, STORE, SQLITE, /^bun:sqlite$/],
    why: "a driver adapts one client library",
  },
  {
    files: folders("store/postgres/drivers"),
    may: [...BASE, STORE, POSTGRES, /^bun$/],
    why: "a driver adapts one client library",
  },
  { files: SQLITE, may: [...BASE, STORE, SQLITE], why: "an engine uses only its driver" },
  { files: POSTGRES, may: [...BASE, STORE, POSTGRES], why: "an engine uses only its driver" },
  { files: folders("store"), may: [...BASE, folders("store")], why: "the store only stores" },
  {
    files: folders("transport"),
    may: [...BASE, folders("transport"), /^bun$/],
    why: "a transport knows neither the store nor the settings",
  },
  {
    files: folders("runner/claims"),
    may: [...RUNNER_BASE, RUNNER_PARTS, folders("runner/claims")],
    why: "claims know neither the loop nor its tasks",
  },
  {
    files: folders("runner/tasks"),
    may: [...RUNNER_BASE, RUNNER_PARTS, folders("runner/tasks")],
    why: "tasks know neither the loop nor its claims",
  },
  {
    files: folders("runner/one_off"),
    may: [...RUNNER_BASE, /^src\/runner\/(?!(loop|runner)\.ts$)/],
    why: "a one-off send visits its source without a runner",
  },
  {
    files: folders("runner"),
    may: [...RUNNER_BASE, /^src\/runner\/(?!one_off\/)/],
    why: "the runner uses interfaces, so any transport, engine or simulation can plug in",
  },
  {
    files: folders("app"),
    may: [...BASE, folders("app", "runner", "settings", "store", "transport"), /^valibot$/],
    why: "the queue's operations know neither their callers, nor agents and jobs",
  },
  {
    files: /^src\/(?:agents\/alerts|jobs\/problems)\.ts$/,
    may: [folders("core", "diagnostics")],
    why: "alerts and problems are pure functions of the facts passed in",
  },
  {
    files: /^src\/agents\/problems\.ts$/,
    may: [folders("core", "diagnostics"), /^src\/agents\/alerts\.ts$/],
    why: "problems are pure functions of the facts passed in",
  },
  {
    files: folders("agents/screen"),
    may: [...BASE, folders("agents/screen")],
    why: "reading a screen needs no tmux",
  },
  {
    files: folders("agents/tmux"),
    may: [...BASE, folders("agents/screen", "agents/tmux", "transport/command")],
    why: "talking to tmux needs neither the store nor the settings",
  },
  {
    files: folders("agents"),
    may: [...QUEUE, folders("agents")],
    why: "a feature stands on the queue alone",
  },
  {
    files: folders("jobs/process"),
    may: [...BASE, folders("jobs/process", "transport/command", "transport/secrets")],
    why: "running a job needs neither the store nor the settings",
  },
  {
    files: folders("jobs"),
    may: [...QUEUE, folders("jobs"), /^valibot$/],
    why: "a feature stands on the queue alone",
  },
  {
    files: /^src\/(index\.ts$|library\/)/,
    may: [...BASE, folders("library", "app", "runner", "store"), /^src\/transport\/\w+\.ts$/],
    why: "the library loads no command line, settings file or client library",
  },
  {
    files: folders("web/page"),
    may: [
      folders("web/page"),
      /^src\/core\/(duration|error_line|filters|text)\.ts$/,
      /^preact(\/hooks)?$/,
    ],
    types: [/^src\/web\/\w*shapes\.ts$/],
    why: "the browser only renders what the server computed",
  },
  {
    files: folders("web"),
    may: [...BASE, STORE, FEATURES, folders("app", "web"), /^(valibot|bun)$/],
    types: [/^src\/settings\/settings\.ts$/],
    why: "the dashboard is an adapter over app",
  },
  {
    files: /^src\/(main\.ts$|cli\/(\w+\/|(command_line|exit)\.ts$))/,
    may: [
      ...BASE,
      STORE,
      FEATURES,
      folders("app", "cli", "runner", "settings", "transport", "web"),
      /^(bun|citty|consola\/core|package\.json)$/,
    ],
    why: "the command line is an adapter over app",
  },
];

/** Every import of the file that its layer does not allow. */
export function strayImports(path: string, text: string): string[] {
  const layer = LAYERS.find((row) => row.files.test(path));
  if (layer === undefined) return /^src\/.*(?<!\.d)\.ts$/.test(path) ? ["is in no layer"] : [];
  return importsOf(path, text)
    .filter((found) => !allowed(found, layer))
    .map(({ target }) => `imports ${target}, but ${layer.why}`);
}

function allowed({ target, how }: Import, { may, types = [] }: Layer): boolean {
  return [...may, ...(how === "type" ? types : [])].some((pattern) => pattern.test(target));
}

/** The import cycles at run time, also through `import()`, and those through the runner's types. */
export function importCycles(files: ReadonlyMap<string, string>): string[] {
  return cyclesIn([...files.keys()], (path) =>
    /^src\/.*\.tsx?$/.test(path)
      ? importsOf(path, files.get(path) ?? "")
          .filter(({ how, target }) => how !== "type" || target.startsWith("src/runner/"))
          .map(({ target }) => target)
      : [],
  );
}

/**
 * The cycles between the folders of `src/app`, through imports of any kind. A file that lies
 * directly in `src/app` counts as a folder of its own.
 */
export function appFolderCycles(files: ReadonlyMap<string, string>): string[] {
  const folderOf = (path: string): string | undefined => /^src\/app\/[^/]+/.exec(path)?.[0];
  const imported = new Map<string, Set<string>>();
  for (const [path, text] of files) {
    const folder = folderOf(path);
    if (folder === undefined) continue;
    const others = imported.get(folder) ?? new Set();
    for (const { target } of importsOf(path, text)) {
      const other = folderOf(target);
      if (other !== undefined && other !== folder) others.add(other);
    }
    imported.set(folder, others);
  }
  return cyclesIn([...imported.keys()], (folder) => [...(imported.get(folder) ?? [])]);
}

/** The index files in `src/app`. Importing one would load its whole folder, and slow the start. */
export function appIndexFiles(files: ReadonlyMap<string, string>): string[] {
  return [...files.keys()].filter((path) => /^src\/app\/(?:.*\/)?index\.\w+$/.test(path));
}

/** Returns the cycles of a graph, each as `a > b > a`. */
function cyclesIn(nodes: readonly string[], next: (node: string) => readonly string[]): string[] {
  const visited = new Set<string>();
  const visit = (node: string, trail: readonly string[]): string[] => {
    if (trail.includes(node)) return [[...trail.slice(trail.indexOf(node)), node].join(" > ")];
    if (visited.has(node)) return [];
    visited.add(node);
    return next(node).flatMap((target) => visit(target, [...trail, node]));
  };
  return nodes.flatMap((node) => visit(node, []));
}
