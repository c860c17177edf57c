/**
 * Recognizes the commands in a shell's trace that test a file or compare numbers. They fail without
 * a word, so their arguments are the only reason. Any other test can have a password as its text.
 */

/** Each shell quotes other brackets and operators, so every quote here is optional. */
const TEST =
  /^(?:(?:builtin|command) |(?:\/usr)?\/bin\/)?(?:test (.*)|'?\[\[?'? (.*) '?\]\]?'? ?)$/;
const AND_OR = / (?:-a|-o|'?&&'?|'?\|\|'?) /;
const NEGATION = /^'?!'? /;

const FILE_TEST = /^-[bcdefghkprsuwxGLNOS](?: |$)/;
const FILE_COMPARISON = / -(?:ef|nt|ot) /;
/** A name can have spaces without quotes, so only an operator or a further trace shows its end. */
const BEYOND_FILE_NAME = /(?:^| )'?(?:-+\w|[!=]?=|[<>])|\+ /;

/** A failed command leaves an empty value in place of a number, and `wc` can pad one. */
const NUMBER = String.raw`'? {0,20}(?:-?\d[\d.]{0,30})?'?`;
const NUMBER_COMPARISON = new RegExp(`^${NUMBER} (?:-(?:eq|ne|[gl][et])|'?[<>]'?) ${NUMBER}$`);
/** A longer number that is compared as text can be a PIN. bash escapes each digit of a pattern. */
const CODE = String.raw`'? {0,20}(?:\\?\d){0,3}'?`;
const CODE_COMPARISON = new RegExp(`^${CODE} '?[!=]?='? ${CODE}$`);

/** The trace has the name of a variable here, and not its value. mksh prints `let`. */
const ARITHMETIC_COMPARISON =
  /^(?:\(\(|let ') *(?:-?\d+|[a-z_]+) *(?:[<>]=?|[!=]=) *(?:-?\d+|[a-z_]+) *(?:\)\)|')$/i;

export function isCheckOfFileOrNumbers(command: string): boolean {
  const test = TEST.exec(command);
  if (test === null) return ARITHMETIC_COMPARISON.test(command);

  const conditions = (test[1] ?? test[2] ?? "").split(AND_OR);
  return conditions
    .map((condition) => condition.replace(NEGATION, ""))
    .every((condition) => isAboutFiles(condition) || isAboutNumbers(condition));
}

function isAboutFiles(condition: string): boolean {
  const names = condition.replace(FILE_TEST.test(condition) ? FILE_TEST : FILE_COMPARISON, " ");
  return names !== condition && !BEYOND_FILE_NAME.test(names);
}

function isAboutNumbers(condition: string): boolean {
  return NUMBER_COMPARISON.test(condition) || CODE_COMPARISON.test(condition);
}
