/** A directory of our own for settings files, and what the two parsers make of a text. */
import { chmodSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { OutboxError } from "../../../src/core/errors.ts";
import { explain, type SettingsWithLines, SettingsError } from "../../../src/settings/mistakes.ts";
import { placeOf } from "../../../src/settings/file.ts";
import { decode } from "../../../src/settings/contents.ts";
import { interpret } from "../../../src/settings/interpret.ts";
import type { Settings } from "../../../src/settings/settings.ts";

export const UID = process.getuid?.() ?? 0;
const made: string[] = [];

/**
 * A new directory that only we can write, by its real name. A file that makes some says
 * `afterAll(removeAll)`.
 */
export function directory(): string {
  const path = realpathSync(mkdtempSync(join(tmpdir(), "outbox-settings-")));
  made.push(path);
  return path;
}

/**
 * Removes every directory made so far. Here and not a hook of this module, which all files share:
 * it would run after the first of them.
 */
export function removeAll(): void {
  for (const path of made.splice(0)) rmSync(path, { recursive: true, force: true });
}

/** Writes a settings file that is trusted. */
export function write(path: string, content: string | Uint8Array): string {
  writeFileSync(path, content);
  chmodSync(path, 0o600);
  return path;
}

export const PLACE = placeOf("/etc/here", "/home/me", {});

/** What both parsers get of a file with this text. */
function decoded(text: string): string {
  return decode(new TextEncoder().encode(text), "F");
}

/** The text as the `yaml` package reads it, whatever is wrong with it. */
export function explained(text: string): SettingsWithLines {
  return explain({ file: "F", origin: "--config", text: decoded(text), place: PLACE });
}

/** The same of a text that is right. @throws SettingsError */
export function careful(text: string): SettingsWithLines {
  const answer = explained(text);
  if (answer.wrong !== null) throw answer.wrong;
  return answer;
}

/** The text as Bun's parser reads it; null where something is wrong. */
export function quick(text: string): Settings | null {
  try {
    const interpreted = interpret(Bun.YAML.parse(decoded(text)), PLACE);
    return "settings" in interpreted ? interpreted.settings : null;
  } catch {
    return null;
  }
}

/** The mistakes in a file, a line each. */
export function problems(text: string): readonly string[] {
  try {
    careful(text);
  } catch (error) {
    if (error instanceof SettingsError) return error.problems;
    throw error;
  }
  return [];
}

/** The problem that `act` ends in. */
export async function problem(act: () => unknown): Promise<OutboxError> {
  try {
    await act();
  } catch (error) {
    if (error instanceof OutboxError) return error;
    throw error;
  }
  throw new Error("it went well");
}
