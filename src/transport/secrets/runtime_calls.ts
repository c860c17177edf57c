/**
 * Removes the arguments from the calls that a runtime prints in an error. As in a shell's trace,
 * any of them can be a password. The name of the program or function stays, and so does the reason.
 *
 * A runtime prints a call in one of four ways:
 *
 * 1. within a sentence, as in Python's `Command '…' returned non-zero exit status 1`
 * 2. after a sentence, as in Node's `Command failed: …`
 * 3. as a string or a list in the fields of an error, as in `cmd: '…'`
 * 4. as a frame of a stack trace
 *
 * Each can stand in a string of JSON, which must stay valid. To keep the time linear, a pattern
 * that has found the start of a call always matches, if only up to the end of the line.
 */
import { SHELL_COMMAND } from "./shell_traces.ts";

/** The frames in which Node and Bun make the error of a failed command. */
const CHILD_PROCESS_FRAME = /\bat \S*(?:genericNodeError|checkExecSyncError|exithandler)\b/;

/** @param related the texts that belong to the same failure, such as an error's stack */
export function withoutCallArguments(text: string, related: readonly string[] = [text]): string {
  const isFromNode = related.some((each) => CHILD_PROCESS_FRAME.test(each));
  const withoutSentences = commandsAfterSentences(commandsInSentences(text), isFromNode);
  return stackFrames(commandsInFields(withoutSentences));
}

/** Python's `subprocess`, and Symfony's `Process` in PHP. Neither escapes the command. */
const SENTENCE_START = /\b(Command \\{0,4}'|The (?:command|process) \\{0,4}")/;
const SENTENCE_END =
  /\\{0,4}(?:' (?:returned non-zero exit|died with|timed out after)|" (?:failed\.|exceeded the))/;
/** The command up to the quote that closes it, or else its first line. */
const UP_TO_CLOSING_QUOTE = /^(?:(?:[ =](["'])|(["'])(?=[^\s.,:]))(?:(?!\1\2).)*\1\2|[^"'\n])*/;
/** The rest of a list whose start was cut off. */
const END_OF_LIST = /^(?!.*Command \\{0,4}').*(?=\]' (?:returned non-zero|died with|timed out))/gm;

function commandsInSentences(text: string): string {
  // The split puts the text after each start at an even index.
  const parts = text.replace(END_OF_LIST, "…").split(SENTENCE_START);
  return parts.map((part, at) => (at > 0 && at % 2 === 0 ? restOfSentence(part) : part)).join("");
}

function restOfSentence(text: string): string {
  const length = commandLength(text);
  return programOf(text.slice(0, length)) + text.slice(length);
}

function commandLength(text: string): number {
  const ending = text.search(SENTENCE_END);
  if (ending !== -1 && ending < text.search(/\n|$/)) return ending;

  // The sentence has another ending, as in `Command 'jq' not found`, or its command has more lines.
  const list = FIRST_ITEM.test(text) ? LIST_AT_START.exec(text)?.[0] : undefined;
  if (list !== undefined) return list.length;
  const start = UP_TO_CLOSING_QUOTE.exec(text)?.[0].replace(/\\{1,4}$/, "") ?? "";
  const isClosed = /^\\{0,4}["'](?![^\s.,:])/.test(text.slice(start.length));
  if (isClosed) return start.length;
  return ending === -1 ? text.search(/\n|$/) : ending;
}

/** Node's `child_process`, execa, and Ruby's `system` and Rake. */
const FAILURE =
  String.raw`\bCommand (?:failed(?: with (?:exit|status|SIG|E[A-Z])[^:\n]{0,40})?` +
  String.raw`|timed out after \d+ milliseconds|was killed with SIG[^:\n]{0,40}):`;
/** Within the string of a field, the command ends with that string or at an escaped line feed. */
const FAILURE_IN_STRING =
  String.raw`(?<=[:=] ?(?<quote>["'])[^"'\n]{0,200}:) ` +
  String.raw`(?:\\[^n\n]|(?!\k<quote>(?:,| ?[}\]]|\n|$))[^\\\n])*`;
const CONTINUED_COMMAND = String.raw` ${SHELL_COMMAND}(?:(?<=[\\|]|&&)\n${SHELL_COMMAND})*`;
/** A command that begins with a line feed is indented, but so is the stack trace after it. */
const INDENTED_COMMAND = String.raw` ?(?:\n[ \t]+(?![ \t]|at )[^\n]*)+`;
const NEXT_LINES = String.raw`(?:\n(?!.*Command ).+){0,20}`;
const FAILED_COMMAND = new RegExp(
  `(${FAILURE})(${INDENTED_COMMAND}|${FAILURE_IN_STRING}|${CONTINUED_COMMAND})(${NEXT_LINES})`,
  "g",
);

/** @param isFromNode whether a stack trace proves that a command follows, and not a reason */
function commandsAfterSentences(text: string, isFromNode: boolean): string {
  return text.replace(FAILED_COMMAND, (whole, failure: string, rest: string, _, next: string) => {
    const command = rest.trimStart();
    const script = command + furtherCommands(next);
    if (!isFromNode && (PLAIN_WORDS.test(script) || isReason(command))) return whole;

    const space = rest.slice(0, rest.length - command.length);
    return failure + space + firstWordOf(script) + (command + next).slice(script.length);
  });
}

/** Node puts stderr right below a script, so only an option shows that a line is a command. */
function furtherCommands(text: string): string {
  const lines = text.split("\n");
  const firstError = lines.findIndex((line) => line.includes(": ") || isReason(line));
  const candidates = firstError === -1 ? lines : lines.slice(0, firstError);
  return candidates.slice(0, candidates.findLastIndex((line) => OPTION.test(line)) + 1).join("\n");
}

/** A path, an assignment or an operator. */
const SHELL_SYNTAX = /^\[?[\w.~-]*[/=]| (?:&&|\|\|?|=) /;
/** Lower-case words alone, as in `checksum mismatch`. Most passwords have other characters. */
const PLAIN_WORDS = /^[a-z]+(?:[ /-][a-z]+)*\.?$/;
const OPTION = / --?[a-z]/i;
/** `tar: …`, `[Errno 28] …`, `HTTP 500` or `404 …` */
const MESSAGE_START =
  /^(?:\S+:|[[(]\w+(?: \d+)?[\])]|[A-Z][A-Za-z]* (?:[a-z]+|\d+)|\d+)(?![^\s,:])/;
const REASON_WORD = new RegExp(
  "(?:^| )(?:[a-z]{3,}ed|[a-z]+n't|E[A-Z]{4,}|bad|broken|by|cannot|error|exit|failure|fault|full|" +
    "invalid|is|missing|not?|of|the|timeout|too|un[a-z]*able|unknown|was|wrong)(?![^\\s,:])",
);

/** Other programs put their reason after the same words, as in `Command failed: disk is full`. */
function isReason(text: string): boolean {
  if (SHELL_SYNTAX.test(text)) return false;
  const [beforeOptions = ""] = text.split(OPTION, 1);
  if (MESSAGE_START.test(beforeOptions)) return true;
  // SQL has the words of a reason too, as in `create user if not exists`.
  return REASON_WORD.test(beforeOptions) && !text.split(" ").some(resemblesPassword);
}

function resemblesPassword(word: string): boolean {
  return word.length >= 8 && [/[a-z]/, /[A-Z]/, /\d/].every((sort) => sort.test(word));
}

/** A string as Python, Node or JSON prints it. Node splits a long one at its line feeds. */
const STRING = ["'", '"', "`"].map((q) => String.raw`${q}(?:\\.|[^${q}\\\n])*${q}`).join("|");
const JOINED_STRINGS = String.raw`b?(?:${STRING})(?: \+\n +(?:${STRING}))*`;
/** An item can be an object such as `PosixPath('a')`. A list that is cut off ends with its line. */
const IN_LIST = String.raw`${STRING}|\([^()\n]{0,500}\)|(?<=[[,])\n|\n *(?=\])|[^'"\`()[\]\n]`;
const LIST = String.raw`[[(](?:(?:${IN_LIST}){0,20000}[\])]|[^\n]*)`;
const LIST_AT_START = new RegExp(`^${LIST}`);

const FIELD = [
  // Node, execa and Ansible
  String.raw`(?<=^ {1,30}|[{,] ?)["']?(?:cmd|command|escapedCommand|spawnargs)["']?: ?`,
  // Python
  String.raw`\b(?:CalledProcessError\(-?\d+, |TimeoutExpired\(|CompletedProcess\(args=)`,
  String.raw`<Popen: returncode: \S{1,9} args: `,
].join("|");
const COMMAND_FIELD = new RegExp(`(${FIELD})(${JOINED_STRINGS}|${LIST})`, "gm");

function commandsInFields(text: string): string {
  return text.replace(COMMAND_FIELD, (_, field: string, value: string) => {
    const quote = /["'`]/.exec(value)?.[0];
    if (quote === undefined) return field + value;

    // This list begins after the program.
    if (field.includes("spawnargs")) return `${field}[${quote}…${quote}]`;
    if (/^[[(]/.test(value)) return field + programOf(value);
    return field + quote + firstWordOf(value.slice(value.indexOf(quote) + 1, -1)) + quote;
  });
}

/** The name of a closure can have the parentheses of the method around it. */
const PHP_FUNCTION = String.raw`(?:\{closure[^}\n]{0,300}\}|[^\s({]){1,300}`;
/** A log can have all frames on one line. */
const PHP_FRAME = new RegExp(
  String.raw`(#\d{1,4} (?:[^#\n]{1,300}?\(\d+\)|\[internal function\]): ${PHP_FUNCTION}\()(?!\))` +
    String.raw`.*?(?=\)(?:(?: |\\+n|#012|<br ?/?>)#\d|"[,}]|\r?$)|$)`,
  "gm",
);
/** Perl's Carp, and Xdebug and `debug_print_backtrace` in PHP 7, put the place after the call. */
const FRAME_BEFORE_PLACE =
  /^((?:\t|#\d+ +|(?:PHP|[\d. ]{1,40}) {1,9}\d+\. )[^\s(]+\().+(?=\) (?:called at |\/\S+:\d+$))/gm;
/** Python prints the source of each frame, indented further, and marks below it. */
const PYTHON_FRAME = /^(([ |]{2,40})File ".*", line \d+, in \S+\n)(\2 .*(?:\n\2 .*)*)/gm;

function stackFrames(text: string): string {
  return text
    .replace(PHP_FRAME, "$1…")
    .replace(FRAME_BEFORE_PLACE, "$1…")
    .replace(
      PYTHON_FRAME,
      (_, place: string, _indent, source: string) => place + withoutLiterals(source),
    );
}

/**
 * A password is one of several arguments, or follows an option in a command line. Any other string
 * alone is mostly the name of a file.
 */
function withoutLiterals(source: string): string {
  const start = source.indexOf("(") + 1;
  const callArguments = source.slice(start);
  const hasSeveralParts = callArguments.includes(",") || OPTION.test(callArguments);
  const mayHavePassword = /["']/.test(callArguments) && hasSeveralParts;
  const statesReason = /^[ |]*(?:assert|raise) /.test(source);
  return start > 0 && mayHavePassword && !statesReason ? `${source.slice(0, start)}…)` : source;
}

/** The first item of a list or a tuple, up to the end of its first word. */
const FIRST_ITEM = /^([[(])\s*(?:\w*Path\(|b)?(\\{0,4}["'])([^\s="'\\]*)/;

/** @param command a list of words, or the text of a shell's command */
function programOf(command: string): string {
  const item = FIRST_ITEM.exec(command);
  if (item === null) return firstWordOf(command.trimStart());

  const [start, opening, quote, program] = item;
  const hasNoArguments = /^[\\"'\s,)\]]*$/.test(command.slice(start.length));
  if (hasNoArguments) return command;
  return `${opening}${quote}${program}${quote}, ${quote}…${quote}${opening === "[" ? "]" : ")"}`;
}

/** The word has no half of an escape, which would break the string around it. */
function firstWordOf(command: string): string {
  const word = /^[^\s=\\]*/.exec(command)?.[0] ?? "";
  return word === command ? word : `${word} …`;
}
