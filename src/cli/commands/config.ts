/** `outbox config check|show|edit|route|path|schema`: checks, prints and edits the settings. */
import { defineCommand } from "citty";
import { wakeWarnings } from "../../agents/wake_script.ts";
import { basename } from "node:path";
import { editSettings } from "../../app/setup/edit_settings.ts";
import { warnOfInvalidSettings, warnOfIgnoredFiles } from "../../app/database/settings.ts";
import { retentionNotes } from "../../app/setup/retention_notes.ts";
import { checkSettings, listSettings } from "../../app/setup/settings_file.ts";
import { rememberSettings } from "../../app/state/last_valid.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine } from "../../core/format.ts";
import { escapeControls, quoted } from "../../core/text.ts";
import { flagsOf, inShell } from "../../diagnostics/fixes.ts";
import type { EffectiveSetting } from "../../settings/effective.ts";
import { locate, userFile } from "../../settings/file.ts";
import { readSettings } from "../../settings/load.ts";
import { RECIPES } from "../../settings/recipes.ts";
import { runForeground } from "../../transport/command/foreground.ts";
import { type Args, placeFlags } from "../args/args.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { exitCode, OK } from "../exit.ts";
import { table } from "../screens/text_table.ts";
import { printNotes } from "../screens/problem_text.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

const SERVICE_TITLES = RECIPES.map(({ title, shortTitle }) => shortTitle ?? title);
const SERVICE_LIST = `${SERVICE_TITLES.slice(0, -1).join(", ")} or ${SERVICE_TITLES.at(-1)}`;

export default defineCommand<Arguments>({
  meta: {
    name: "config",
    group: "Setup",
    description: "Check, show or edit the settings, or connect a service",
    usage: "config check|show|edit|route|path|schema",
    details: [
      "`outbox help settings` lists all settings and their defaults.",
      "`outbox config route` lists the services and what each needs. On a terminal, it asks for missing values without showing them. A script passes them on stdin, one per line. Secrets are saved in private files next to the settings, and nothing is sent.",
    ],
    subcommands: [
      {
        name: "check",
        description:
          "Report errors with line numbers (exit 78), missing commands or secret files (exit 1) and likely mistakes",
        flags: ["json"],
      },
      {
        name: "show",
        description:
          "Print the effective value of each setting and where it comes from. Any other retention that a database remembers or its workers follow is named on stderr",
        flags: ["json"],
      },
      {
        name: "edit",
        description:
          "Open $VISUAL or $EDITOR at the first error, and save the file only if it is valid",
        flags: ["force"],
      },
      {
        name: "route",
        argument: "[SERVICE [URL]]",
        description: `Send messages to ${SERVICE_LIST}. Creates the settings if there are none`,
        flags: ["kind", "force", "json"],
      },
      { name: "path", description: "Print the location of the settings file", flags: ["json"] },
      { name: "schema", description: "Print a JSON Schema for editors", flags: [] },
    ],
    examples: [
      { line: "outbox config check", description: "Validate the settings file" },
      { line: "outbox config edit", description: "Edit the settings safely" },
      {
        line: "outbox config route ntfy https://ntfy.example/TOPIC",
        description: "Send all messages to your phone",
      },
      {
        line: "outbox config route slack --kind deploy",
        description: "Send one kind to Slack, and be asked for the URL",
      },
      { line: "outbox config show --json", description: "Print the effective settings as JSON" },
      { line: "outbox config path", description: "Find out which settings file is used" },
      { line: "outbox config schema", description: "Print the schema of the settings" },
    ],
    exits: [1, 65, 74, 77, 78, 130],
  },
  args: {
    ACTION: {
      type: "positional",
      description: "check, show, edit, route, path or schema",
      choices: ["check", "show", "edit", "route", "path", "schema"],
    },
    SERVICE: {
      type: "positional",
      description: "With route: the service, or nothing to list them",
      required: false,
      choices: RECIPES.map(({ name }) => name),
    },
    URL: {
      type: "positional",
      description: "With route: the URL that the service gave you",
      required: false,
      isSecret: true,
    },
    kind: valueFlag("KIND", "With route: set the route of this kind instead of the default route"),
    force: {
      type: "boolean",
      description:
        "With edit: save even if the draft has errors or the file has changed. With route: replace an existing route",
    },
    ...JSON_FLAG,
  },
  run: handler(run),
});

const ACTIONS = { check, show, edit, route, path, schema };

async function run(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const action = args.words[0] as keyof typeof ACTIONS;
  if (args.on("force") && action !== "edit" && action !== "route")
    throw new OutboxError(
      "usage",
      "--force only applies to config edit and config route",
      "remove the flag",
    );
  if (args.text("kind") !== undefined && action !== "route")
    throw new OutboxError("usage", "--kind only applies to config route", "remove the flag");

  if (["show", "edit", "path"].includes(action))
    warnOfIgnoredFiles(locate(context)?.origin ?? "built-in", context);

  // `edit --force` can save a mistake, so the settings are remembered before a change too.
  if (action !== "schema") await rememberSettings(context);
  const code = await ACTIONS[action](args, io);
  if (action === "edit" || action === "route") await rememberSettings(context);
  return code;
}

async function route(args: Args, io: Io): Promise<number> {
  return (await import("../screens/config_route.ts")).configRoute(args, io);
}

async function schema(_: Args, io: Io): Promise<number> {
  io.out((await import("../../settings/json_schema.ts")).settingsSchema());
  return OK;
}

async function check(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const { file, isValid, problems, warnings } = await checkSettings(context, wakeWarnings);
  const ok = problems.length === 0;
  if (args.on("json")) io.out(jsonLine({ file, ok, problems, warnings }));
  else {
    if (ok) io.out(`${escapeControls(file ?? "built-in settings")}: ok\n`);
    for (const line of [...problems, ...warnings]) warn(io, line);
  }
  // A valid file can still have problems, such as a missing command or secret file.
  return ok ? OK : exitCode(isValid ? "no" : "settings");
}

async function show(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const { file, settings, values } = listSettings(context);
  if (args.on("json")) io.out(settings.map((setting) => jsonLine(setting)).join(""));
  else printSettings(file, settings, args, io);
  for (const line of await retentionNotes(context, values)) warn(io, line);
  return OK;
}

function printSettings(
  file: string | null,
  settings: readonly EffectiveSetting[],
  args: Args,
  io: Io,
): void {
  const columns = [
    { title: "SETTING" },
    { title: "VALUE", elastic: true },
    { title: "FROM", elastic: true },
  ] as const;

  const terminal = io.terminal();
  // On a terminal, the path of the file in each row would leave no room for the values.
  const place = (from: string): string =>
    terminal.columns === null ? from : from.replace(`${file}:`, "line ");
  const rows = settings.map(({ name, value, from }) => [name, valueText(value), place(from)]);
  const text = table(columns, rows, terminal);
  io.out(text);

  // A cell was truncated if its line, below the header, does not contain its whole text.
  const lines = text.split("\n").slice(1);
  const isCut = rows.some((row, n) => row.some((it) => !lines[n]?.includes(escapeControls(it))));
  if (isCut && terminal.stderr) {
    const whole = inShell("See all", `outbox config show${flagsOf(placeFlags(args))} | less`);
    io.err("");
    printNotes([{ why: "Long values are truncated.", fixes: [whole] }], io);
  }
}

function valueText(value: EffectiveSetting["value"]): string {
  if (value === null) return "-";
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}

/** Prints the path even if the file has a mistake, so that the user can correct it. */
async function path(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const located = locate(context);
  if (located === null)
    throw new OutboxError(
      "no",
      "no settings file was found, so the defaults apply",
      `run outbox init to create ${userFile(io.env)}`,
    );

  const { wrong, file } = await readSettings(context);
  if (wrong !== null) warnOfInvalidSettings(wrong, context);
  const name = file ?? located.path;
  const { origin } = located;
  io.out(args.on("json") ? jsonLine({ file: name, origin }) : `${escapeControls(name)}\n`);
  return OK;
}

async function edit(args: Args, io: Io): Promise<number> {
  const { file, draft, problem } = await editSettings(contextOf(args, io), {
    force: args.on("force"),
    edit: (target, line) => runEditor(target, line, io),
  });
  if (draft !== null) printRefusal(problem === "invalid" ? null : file, draft, args, io);
  return problem === null ? OK : exitCode(problem === "invalid" ? "settings" : "no");
}

/**
 * Says why the draft was not saved, and what the user can do with it.
 * @param changedFile the settings file if it was changed after the draft was made; null if the
 *   draft has errors
 */
function printRefusal(changedFile: string | null, draft: string, args: Args, io: Io): void {
  const config = args.text("config");
  const command = `outbox config edit${config === undefined ? "" : ` --config ${quoted(config)}`}`;
  const why =
    changedFile === null
      ? "the draft has errors"
      : `${changedFile} was modified while you were editing`;

  const fixes = [
    changedFile === null
      ? inShell("Keep editing", command)
      : inShell("Compare them", `diff ${quoted(changedFile)} ${quoted(draft)}`),
    inShell("Save anyway", `${command} --force`),
    inShell("Discard", `rm ${quoted(draft)}`),
  ];
  printNotes([{ why: `Not saved: ${why}`, fixes }], io);
}

/** Editors that accept `+LINE` before the file. */
const TAKE_LINE = /^(?:g?vim?|nvim|view|nano|pico|emacs(?:client)?|joe|jed|mg|kak|micro|ne)$/;

/** Returns what went wrong with the editor; null if nothing did. */
async function runEditor(file: string, line: number | null, io: Io): Promise<string | null> {
  const named = [io.env["VISUAL"], io.env["EDITOR"]].map((each) => each?.trim() ?? "");
  const editor = named.find((each) => each !== "") ?? "vi";
  const name = basename(editor.split(" ")[0] ?? "");
  const place = line !== null && TAKE_LINE.test(name) ? [`+${line}`] : [];

  const { onSignal, ignoresHangup } = io.interrupts();
  // The variable may contain flags, as in `code --wait`, so a shell has to split it. `exec` then
  // replaces that shell, which would otherwise exit at a Ctrl-C that the editor handles.
  const argv = ["/bin/sh", "-c", `exec env ${editor} "$@"`, editor, ...place, file];
  const ran = await runForeground({ argv, env: io.env, onSignal, ignoresHangup });

  if (ran.kind === "ended" && ran.code === 0) return null;
  const what = ran.kind === "ended" ? `exited with code ${ran.code}` : ran.error;
  return `the editor (${editor}) ${what}`;
}
