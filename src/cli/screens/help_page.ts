/** Formats help text: headings, and sentences in a column beside their labels. */
import { fill } from "../../core/text.ts";
import type { Terminal } from "../terminal/io.ts";
import { bold } from "../terminal/output.ts";

/** A flag, word, command or code, and the sentence that explains it. */
export type HelpEntry = readonly [label: string, sentence: string];

/** A paragraph, and the settings or commands to copy. */
export type HelpStep = readonly [paragraph: string, ...code: string[]];

/**
 * The limits for the width of a page. Wider lines are hard to read. Narrower ones have no room for
 * a flag and its sentence.
 */
const NARROWEST = 40;
const WIDEST = 80;
export const INDENT = "  ";
/** If a label is longer than this, its sentence starts on the next line. */
const WIDEST_LABEL = 24;
/** If sentences have less room beside their labels, they start on the next line. */
const NARROWEST_SENTENCE = 30;

/** Formats text for the width of a terminal. */
export class Page {
  readonly width: number;
  private readonly color: boolean;

  constructor({ columns, color }: Pick<Terminal, "columns" | "color">) {
    this.width = Math.max(NARROWEST, Math.min(columns ?? WIDEST, WIDEST));
    this.color = color;
  }

  title(text: string): string {
    return this.color ? bold(text) : text;
  }

  paragraph(text: string): string {
    return wrapped(text, this.width).join("\n");
  }

  /** Returns a heading, and the lines with their sentences in one column. Empty without lines. */
  section(heading: string, lines: readonly HelpEntry[], widest = labelWidth(lines)): string {
    if (lines.length === 0) return "";

    const isNarrow = this.width - (INDENT.length + widest + 2) < NARROWEST_SENTENCE;
    const width = isNarrow ? Math.min(widest, 2) : widest;
    const indent = " ".repeat(INDENT.length + width + 2);

    const laidOut = lines.flatMap(([label, sentence]) => {
      const [first = "", ...more] = wrapped(sentence, this.width - indent.length);
      // A label that is one letter too long uses one of the two spaces after it.
      const begin =
        label.length > width + 1
          ? [INDENT + label, indent + first]
          : [INDENT + label.padEnd(width + 2) + first];
      return [...begin, ...more.map((line) => indent + line)];
    });
    return [this.title(heading), ...laidOut].join("\n");
  }

  /** Continues a long shell command on further lines, so that it can still be pasted. */
  command(line: string): string {
    if (line.includes("\n") || INDENT.length + line.length <= this.width) return line;
    const words = line.match(/(?:"(?:[^"\\]|\\.){0,99}"|'[^']*'|\S)+/g) ?? [];
    return fill(words, this.width - 2 * INDENT.length - 2).join(` \\\n${INDENT}`);
  }

  /** Returns a block for each paragraph and each piece of code. Code is never wrapped. */
  steps(steps: readonly HelpStep[]): string[] {
    return steps.flatMap(([paragraph, ...code]) => [
      this.paragraph(paragraph),
      ...code.map((text) => text.replace(/^/gm, INDENT)),
    ]);
  }

  /** Wraps only the comments, so that a user can copy the code. */
  examples(examples: readonly (readonly [comment: string, code: string])[]): string {
    const lines = examples.flatMap(([comment, code]) => [
      ...wrapped(comment, this.width - INDENT.length - 2).map((line) => `# ${line}`),
      ...code.split("\n"),
    ]);
    return [this.title("Examples"), ...lines.map((line) => INDENT + line)].join("\n");
  }

  text(blocks: readonly string[]): string {
    return `${blocks.filter((block) => block !== "").join("\n\n")}\n`;
  }
}

export function labelWidth(lines: readonly HelpEntry[]): number {
  const widths = lines.map(([label]) => label.length);
  return Math.max(0, ...widths.filter((width) => width <= WIDEST_LABEL));
}

export function wrapped(text: string, width: number): readonly string[] {
  // Never breaks a line after `{` or before `}`, as in `{ file: PATH }`.
  return fill(text.split(/(?<!\{) (?!\})/), width);
}
