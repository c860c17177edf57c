/** Finds wrong placeholders. Each stops only its own route, so the schema does not refuse them. */
import {
  CARRIES_MESSAGE,
  type PlaceholderMistake,
  PLACEHOLDERS,
  placeholderOf,
} from "../core/template.ts";
import { nearest } from "../core/text.ts";
import { setsVariable } from "./script_variables.ts";
import type { Path } from "./settings.ts";
import { excerpt, settingName } from "./validators.ts";

export const BRACED_WORD: RegExp = /^\{\s*[\w-]+\s*\}$/;

/** @param problem continues the name of the setting */
export function mistakeAt(path: Path, problem: string): PlaceholderMistake {
  return { path, message: `${settingName(path)} ${problem}` };
}

export function unknownPlaceholder(braced: string): string {
  const close = nearest(braced.slice(1, -1).trim(), PLACEHOLDERS);
  const hint =
    close === null ? `use one of {${PLACEHOLDERS.join("} {")}}` : `did you mean {${close}}?`;
  return `has the unknown placeholder ${excerpt(braced)}; ${hint}`;
}

/** Returns everything in a command that looks like a placeholder but would not be replaced. */
export function commandMistakes(template: readonly string[], path: Path): PlaceholderMistake[] {
  return template.flatMap((element, index) => {
    const previous = template[index - 1];
    const problem =
      previous === undefined ? programProblem(element) : argumentProblem(element, previous);
    return problem === null ? [] : mistakeAt([...path, index], problem);
  });
}

/** A message must not choose the program. */
function programProblem(program: string): string | null {
  return BRACED_WORD.test(program) || placeholderIn(program) !== undefined
    ? "is the program to run and cannot contain a placeholder; pass it as an argument"
    : null;
}

function argumentProblem(argument: string, previous: string): string | null {
  if (placeholderOf(argument) !== null) return null;
  if (BRACED_WORD.test(argument)) return unknownPlaceholder(argument);

  const inner = placeholderIn(argument);
  if (inner !== undefined)
    return `has ${inner} inside a longer text, where it is not replaced; make it a separate argument`;

  // The command would succeed, and deliver nothing of the message.
  const unset = CARRIES_MESSAGE.find(
    (name) => argument.includes(`\${${name}}`) && !setsVariable(argument, name, previous),
  );
  if (unset === undefined) return null;
  return (
    `has \${${unset}}, which is not a placeholder; pass {${unset}} as a separate argument, ` +
    "or rename the script's own variable"
  );
}

/** Braces after `$` belong to a script, as in `echo "${title}"`. */
function placeholderIn(text: string): string | undefined {
  return text.match(/(?<!\$)\{[a-z_]+\}/g)?.find((braced) => placeholderOf(braced) !== null);
}
