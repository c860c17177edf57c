/**
 * Hides secrets in the error and the output of an attempt, before they are stored or logged. The
 * rules are those of `outbox exec`, and are loaded only when there is text.
 *
 * Only a bounded part of a text is kept, and a cut can separate a secret from its label, or leave
 * half of one. So the rules run twice at a cut: with and without the text beyond it. The results
 * differ only from where such a secret begins, and that part is dropped.
 */
import { setImmediate } from "node:timers/promises";
import { prefix } from "../core/text.ts";
import { orNull } from "../platform/system.ts";
import type { Writer } from "./secrets/output_secrets.ts";

/** The part of a text that is kept. What was cut off next to it only serves to find secrets. */
export interface Excerpt {
  readonly before?: string;
  readonly text: string;
  readonly after?: string;
}

/** How much text beyond a cut is worth keeping for an `Excerpt`. A long JWT fits. */
export const CONTEXT_LENGTH = 4_096;

/** Returns the text of each excerpt. A secret that is found in one is hidden in all. */
export type Hide = (excerpts: readonly Excerpt[]) => string[];

/** How many characters are searched before other work gets a turn. */
const SLICE_LENGTH = 65_536;

const LEFT_OUT = "(left out, because outbox could not search it for secrets)";

/**
 * Neither this nor its result throws. A process that has run out of descriptors cannot load the
 * rules, but must still record its failed attempt.
 */
export async function loadHider(writer: Writer, command: readonly string[] = []): Promise<Hide> {
  const rules = await import("./secrets/output_secrets.ts").catch(() => null);

  return (excerpts) => {
    const versions = excerpts.flatMap(({ before, text, after }) => [
      text,
      before ? before + text : "",
      after ? text + after : "",
    ]);
    const hidden = rules && orNull(() => rules.withSecretsHidden(versions, writer, command));
    if (hidden === null) return excerpts.map(({ text }) => text && LEFT_OUT);

    return excerpts.map(({ before, after }, at) => {
      const [alone = "", withBefore = "", withAfter = ""] = hidden.slice(3 * at, 3 * at + 3);
      const start = before ? alone.length - commonEndLength(alone, withBefore) : 0;
      const end = after ? commonStartLength(alone, withAfter) : alone.length;
      return alone.slice(start, end).toWellFormed();
    });
  };
}

/** The process in which a handler runs. */
export function thisProcess(): Writer {
  return { env: process.env, cwd: "." };
}

/** Hides the secrets in output of any length. `limits.output` allows many megabytes. */
export async function hideInOutput(
  excerpts: readonly Excerpt[],
  writer: Writer,
  command?: readonly string[],
): Promise<string[]> {
  const texts = excerpts.map(({ text }) => text);
  if (texts.every((text) => text === "")) return texts;

  const hide = await loadHider(writer, command);
  if (texts.every((text) => text.length <= SLICE_LENGTH)) return hide(excerpts);

  const results: string[] = [];
  for (const excerpt of excerpts) {
    let result = "";
    for (const slice of slicesOf(excerpt)) {
      await setImmediate();
      result += hide([slice]).join("");
    }
    results.push(result);
  }
  return results;
}

function* slicesOf({ before = "", text, after = "" }: Excerpt): Generator<Excerpt> {
  const whole = before + text + after;
  const textEnd = before.length + text.length;
  for (let start = before.length; start < textEnd;) {
    const rest = whole.slice(start, textEnd);
    const slice = rest.length <= SLICE_LENGTH ? rest : prefix(rest, SLICE_LENGTH);
    const end = start + slice.length;
    yield {
      before: whole.slice(Math.max(0, start - CONTEXT_LENGTH), start),
      text: slice,
      after: whole.slice(end, end + CONTEXT_LENGTH),
    };
    start = end;
  }
}

function commonStartLength(one: string, other: string): number {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length += 1;
  return length;
}

function commonEndLength(one: string, other: string): number {
  let length = 0;
  while (length < one.length && one.at(-1 - length) === other.at(-1 - length)) length += 1;
  return length;
}
