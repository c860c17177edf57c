/**
 * Writes the settings file for `init`, with every setting and its description. The example command
 * works at once, so the first message arrives before anybody has read the file. Values that are not
 * in `IN_FORCE` or given by the caller are commented out.
 */
import { DEFAULT_ADDRESS } from "../core/built_in_kinds.ts";
import { fill } from "../core/text.ts";
import { type Setting, SETTINGS } from "./reference.ts";
import type { RoutePolicy } from "./settings.ts";

/** Longest comment line in that file, in characters. */
const WIDTH = 80;

const HEAD = `# outbox settings. Commented-out settings show the default or an example.
#   outbox help transport   how to write a delivery command
#   outbox test me          run the command with a test message
#   outbox config check     validate this file
`;

/** The file to which the example command appends messages, as a user would write its path. */
export const MESSAGES = "~/messages.txt";

/** The list `alerts.on` that `init` writes. */
export const ALERT_EVENTS = ["dead_letter", "expired"] as const;

const EXAMPLE_SCRIPT = `umask 77; awk 1 >> ${MESSAGES}`;

/** Whether a route is still the command that `init` writes, in any release. */
export function hasExampleRoute(route: RoutePolicy | null): boolean {
  return route?.notify_template?.join("\0") === `sh\0-c\0${EXAMPLE_SCRIPT}`;
}

/**
 * The values that `init` sets. Every system has `sh` and `awk`, and the command needs no desktop or
 * network. `awk 1` ends each text with a line break. It writes the text and the line break in one
 * call, so that concurrent deliveries do not interleave.
 */
const IN_FORCE: ReadonlyMap<string, string> = new Map([
  ["defaults.kind", DEFAULT_ADDRESS.kind],
  ["defaults.to", DEFAULT_ADDRESS.to],
  ["dispatch.notify_template", `[sh, -c, "${EXAMPLE_SCRIPT}"]`],
  ["dispatch.stdin", "text"],
  // A workstation may be offline for a weekend.
  ["dispatch.retry_for", "3d"],
  ["dispatch.catch_up", "true"],
  ["alerts.to", DEFAULT_ADDRESS.to],
  ["alerts.on", `[${ALERT_EVENTS.join(", ")}]`],
]);

/** More sentences for some settings, besides what each setting does. */
const REMARKS: ReadonlyMap<string, string> = new Map([
  [
    "dispatch.notify_template",
    `This example appends each message to ${MESSAGES}. Replace it with your own.`,
  ],
]);

/** @param more further values to set, as YAML by the full name of the setting */
export function skeleton(more: ReadonlyMap<string, string> = new Map()): string {
  const values = new Map([...IN_FORCE, ...more]);
  return `${HEAD}${SETTINGS.filter(hasLine)
    .map((setting) => entry(setting, values))
    .join("")}`;
}

/** Returns only these settings, without comments. Each name has a section and a key. */
export function excerpt(values: ReadonlyMap<string, string>): string {
  const sections = Map.groupBy(values, ([name]) => name.split(".")[0]);
  return Array.from(sections, ([section, entries]) => {
    const lines = entries.map(([name, value]) => assignment("  ", name.split(".")[1] ?? "", value));
    return `${section}:\n${lines.join("")}`;
  }).join("");
}

/** A value that starts with a line break is a block, which is indented below its key. */
function assignment(indent: string, key: string, value: string): string {
  const text = value.startsWith("\n") ? value.replaceAll("\n", `\n${indent}  `) : ` ${value}`;
  return `${indent}${key}:${text}\n`;
}

/**
 * Whether a setting gets a line. Those below a name that the user chooses do not: the mapping
 * around them shows an example.
 */
function hasLine(setting: Setting): boolean {
  return !setting.path.includes("*");
}

function entry(setting: Setting, values: ReadonlyMap<string, string>): string {
  const depth = setting.path.length - 1;
  const indent = "  ".repeat(depth);
  const fullName = setting.path.join(".");
  const about = [setting.about, REMARKS.get(fullName) ?? []]
    .flat()
    .flatMap((sentences) => fill(sentences.split(" "), WIDTH - indent.length - 2))
    .map((line) => `${indent}# ${line}\n`);

  const name = setting.path.at(-1) ?? "";
  const value = setting.example ?? setting.unset;
  const inForce = values.get(fullName);
  // Names of sections are never comments, so a person can enable a single setting below them. An
  // empty section changes nothing.
  const line =
    inForce !== undefined
      ? assignment(indent, name, inForce)
      : value === null
        ? `${indent}${name}:\n`
        : `${indent}# ${name}: ${value}\n`;
  return `${depth === 0 ? "\n" : ""}${about.join("")}${line}`;
}
