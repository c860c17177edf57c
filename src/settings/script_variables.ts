/**
 * Tells whether an argument of a command sets a variable that it uses as `${name}`.
 *
 * The language of the argument is unknown, and it may be no script at all. A mistake that passes
 * loses the text of every message, whereas a script that is refused only has to rename its
 * variable. So only the usual forms of shells, JavaScript and Perl count.
 */

/** The words of shells and of JavaScript that set the variables which follow them. */
const BINDING_WORDS = [
  "read",
  "for",
  "mapfile",
  "readarray",
  "printf -v",
  "eval",
  "const",
  "let",
  "var",
];

/** The options that an interpreter takes its script from, such as `-c`, `-ec` and `--eval`. */
const SCRIPT_OPTION = /^(?:-[a-z]*[cep][a-z]*|--eval|--command)$/i;

/** @param previous the argument before this one */
export function setsVariable(argument: string, name: string, previous: string): boolean {
  // In `curl -d "text=Job failed"`, this is the field of a form and no assignment.
  const beginsLikeField = new RegExp(`^${name}=[^$"'\`]`).test(argument);
  if (beginsLikeField && !SCRIPT_OPTION.test(previous)) return false;

  return isDeclared(argument, name) || isSetByOtherStatement(argument, name);
}

/** These forms hardly occur in prose or data, so they count in any statement. */
function isDeclared(script: string, name: string): boolean {
  const word = String.raw`(?<!\$\{)\b${name}\b`;
  const forms = [
    // map(text => …), send = async text => …
    String.raw`(?:[(,=]|\basync)\s*${name}\s*=>`,
    // (to, text) => …, send(text) { …, while (my $text = <>) { …
    String.raw`\([^()]*${word}[^()]*\)\s*(?:=>|\{)`,
    // for (const text of …)
    String.raw`\b(?:const|let|var)\s+${name}\s+(?:of|in)\b`,
    // const { title, text } = …
    String.raw`\b(?:const|let|var)\s*[{[][^;()$]*${word}`,
    // for my $text (…), my ($to, $text) = …
    String.raw`\b(?:for(?:each)?\s+my\s+|my\s*\([^()]*)\$${name}\b`,
    // … | text="$1" envsubst, env text="$1" sh …
    String.raw`(?:\||\benv)\s+${name}="?\$\d`,
  ];
  return forms.some((form) => new RegExp(form).test(script));
}

/** The statement that uses the variable is left out: `curl -d text=${text}` assigns nothing. */
function isSetByOtherStatement(script: string, name: string): boolean {
  const assignment = new RegExp(String.raw`(?:^|[\s(){$])${name}\s*[:+]?=`);
  const binding = new RegExp(String.raw`\b(?:${BINDING_WORDS.join("|")})\s.*\b${name}\b`);
  return script
    .replaceAll("\\\n", " ")
    .split(/[;\n]|&&|\|\|/)
    .filter((statement) => !statement.includes(`\${${name}}`))
    .some((statement) => assignment.test(statement) || binding.test(statement));
}
