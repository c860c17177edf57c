/**
 * Reads settings with their line numbers, and gives every mistake a position and a message. This
 * module loads the slow `yaml` package, so a command imports it only if it needs line numbers, or
 * if the settings file is wrong.
 */
import { OutboxError } from "../core/errors.ts";
import { escapeControls } from "../core/text.ts";
import { withCauses } from "./characters.ts";
import { type Mistake, type ReadDocument, readDocument } from "./document.ts";
import { openSource, type SettingsContext, type SettingsFile } from "./file.ts";
import { guessKey, guessShape } from "./guesses.ts";
import { recover, type Recovered } from "./recovery.ts";
import type { SettingsLookup, Key, SettingProblem, SettingsReadResult } from "./settings.ts";
import { settingName } from "./validators.ts";

/** Settings with the line of each. */
export interface SettingsWithLines extends SettingsReadResult, Pick<Recovered, "wrongSchedules"> {
  readonly wrong: SettingsError | null;
  /** Returns the line that sets this, or null. */
  readonly lineOf: (path: readonly Key[]) => number | null;
}

/**
 * Reads settings that must have no mistake, with the line of each.
 * @throws SettingsError for all mistakes in the file, with their positions
 * @throws OutboxError `settings` (missing, no text file), `permission` (others could change it)
 */
export function loadSettings(choice: SettingsLookup): SettingsWithLines {
  const explained = explain(openSource(choice));
  if (explained.wrong !== null) throw explained.wrong;
  return explained;
}

/**
 * Explains a settings file that has been read already. Mistakes do not throw: they are in `wrong`.
 */
export function explain({ file, origin, text, place }: SettingsFile): SettingsWithLines {
  const { mistakes, kept: _, ...read } = examine(text ?? "", place);
  const all =
    mistakes.length === 0
      ? []
      : withCauses(text ?? "", mistakes, (repaired) => examine(repaired, place).mistakes);
  const wrong = all.length === 0 ? null : new SettingsError(file ?? "settings", all);
  return { ...read, wrong, file, origin, text };
}

/** Like `explain`, but if only some schedules are wrong, returns all other settings as valid. */
export function skippingSchedules(source: SettingsFile): SettingsReadResult {
  const explained = explain(source);

  // An unquoted cron expression that starts with * or @ can make the whole YAML unreadable. With an
  // x in front, it is valid YAML but an invalid expression, so only its schedule is wrong.
  const masked = source.text?.replace(/^schedules:.*(?:\r?\n[ #].*|\r?\n$)*/m, (section) =>
    section.replace(/(?:^|[{,]) *cron: +(?=[*@])/gm, "$&x"),
  );
  const isMasked = !explained.knowsDatabase && masked !== source.text;
  const read = isMasked ? examine(masked ?? "", source.place) : explained;
  const { wrongSchedules: names, settings, knowsDatabase } = read;
  if (explained.wrong === null || names === undefined || !knowsDatabase) return explained;

  const hint = `runners that start will skip schedule ${escapeControls(names.join(", "))} until this is fixed`;
  const skipped = { names, error: new OutboxError("settings", explained.wrong.message, hint) };
  const schedules = settings.schedules.filter(({ name }) => !names.includes(name));
  const valid = { wrong: null, knowsDatabase, knowsSources: true };
  return { ...explained, ...valid, skipped, settings: { ...settings, schedules } };
}

export function examine(
  text: string,
  place: SettingsContext,
): Omit<Recovered, "problems"> & Pick<ReadDocument, "mistakes" | "lineOf"> {
  const { value, mistakes, lost, positionOf, lineOf } = readDocument(text);
  const { problems, ...recovered } = recover(value, place, lost);
  const described = problems
    .map((problem) => ({ problem, position: positionOf(problem.path, problem.of) }))
    .toSorted(byPosition)
    // Guessing is slow, so only the first `MOST` mistakes get a hint. The rest are only counted.
    .map(({ problem, position }, at) => ({
      position,
      ...describe(problem, at < MOST ? value : null),
    }));
  return { ...recovered, lineOf, mistakes: [...mistakes, ...described] };
}

type Placed = Pick<Mistake, "position">;

function byPosition({ position: a }: Placed, { position: b }: Placed): number {
  return a.line - b.line || a.column - b.column;
}

/**
 * Returns the name of the setting and what is wrong with it.
 * @param file the value of the whole file; null for no hint
 */
function describe(
  { path, of, message, isUnknown }: SettingProblem,
  file: unknown,
): Omit<Mistake, "position"> {
  const sentence = `${path.length === 0 ? "the file" : settingName(path)} ${message}`;
  if (file === null) return { message: sentence };
  const guess = isUnknown === true ? guessKey(path, file) : null;
  const hint = guess?.hint ?? (of === "value" ? guessShape(path, file) : null);
  return {
    message: hint === null ? sentence : `${sentence}; ${hint}`,
    typo: guess?.meant === undefined ? undefined : typoOf(path, guess.meant),
  };
}

/** A key with a space or a dot is more than a typo, and needs the whole message. */
function typoOf(path: readonly Key[], meant: string): Mistake["typo"] {
  const written = settingName(path)
    .slice(settingName(path.slice(0, -1)).length)
    .replace(/^\./, "");
  return /[. ]/.test(written) ? undefined : { written, meant };
}

/** Number of mistakes that are listed for one file. */
const MOST = 10;

/**
 * All mistakes in a settings file. The message is the first one, and the hint counts the others.
 */
export class SettingsError extends OutboxError {
  /**
   * One line for each mistake, in the order of the file: `FILE:LINE:COLUMN: WHAT`. After ten
   * mistakes, one more line counts the rest.
   */
  readonly problems: readonly string[];
  /** The first mistake as a part of a sentence: `line 7 has time_out, not timeout`. */
  readonly first: string;
  /** The line of the first mistake. */
  readonly line: number;

  constructor(file: string, mistakes: readonly Mistake[]) {
    const name = escapeControls(file);
    const sorted = mistakes.toSorted(byPosition);
    const lines = sorted
      .slice(0, MOST)
      .map(({ position, message }) => `${name}:${position.line}:${position.column}: ${message}`);
    const others = mistakes.length - 1;
    super(
      "settings",
      lines[0] ?? `${name}: wrong`,
      others > 0 ? `${others} more: run outbox config check to list them` : "",
    );

    this.first = sorted[0] === undefined ? "" : inWords(sorted[0]);
    this.line = sorted[0]?.position.line ?? 1;
    const left = mistakes.length - MOST;
    this.problems = left > 0 ? [...lines, `${name}: and ${left} more`] : lines;
  }
}

function inWords({ position, message, typo }: Mistake): string {
  return typo === undefined
    ? `${message} (line ${position.line})`
    : `line ${position.line} has ${typo.written}, not ${typo.meant}`;
}
