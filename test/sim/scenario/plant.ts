/** Plants a fault in a copy of the sources. */
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Fault } from "./faults.ts";

const SRC = join(import.meta.dir, "../../../src");
/** The parts of src/ that a world runs. Nothing else is copied. */
const MODULES = [
  "core",
  "library",
  "runner",
  "store",
  "transport",
  "platform",
  "diagnostics",
  "app",
  "settings",
];

/**
 * Makes a directory with the changed sources. It is removed when the test ends: `using copy =
 * plant(fault.edits)`.
 */
export function plant(edits: Fault["edits"]): { readonly src: string; [Symbol.dispose](): void } {
  using copy = new DisposableStack();
  const root = mkdtempSync(join(tmpdir(), "outbox-planted-"));
  copy.defer(() => rmSync(root, { recursive: true, force: true }));
  const src = join(root, "src");
  for (const name of ["node_modules", "package.json"])
    symlinkSync(join(SRC, "..", name), join(root, name));
  for (const module of MODULES) cpSync(join(SRC, module), join(src, module), { recursive: true });
  for (const [file, text] of editedFiles(edits)) writeFileSync(join(src, file), text);
  const planted = copy.move();
  return { src, [Symbol.dispose]: () => planted.dispose() };
}

/**
 * Returns the new text of each file that the edits change.
 * @throws Error if a text to replace does not occur exactly once in its file
 */
export function editedFiles(edits: Fault["edits"]): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  for (const [file, text, becomes] of edits) {
    const parts = (files.get(file) ?? readFileSync(join(SRC, file), "utf8")).split(anyLines(text));
    if (parts.length !== 2)
      throw new Error(`${file} has this ${parts.length - 1} times, not once: ${text}`);
    files.set(file, parts.join(becomes));
  }
  return files;
}

/**
 * Matches the text with any line breaks, between words and inside brackets, so that the formatter
 * cannot hide it.
 */
function anyLines(text: string): RegExp {
  const words = text.trim().split(/(\s+|(?<=[([{])|(?=[)\]}]))/);
  const pattern = words.map((word) =>
    word.trim() === "" ? (word === "" ? "\\s*" : "\\s+") : RegExp.escape(word),
  );
  return new RegExp(pattern.join(""));
}
