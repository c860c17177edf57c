/** The completion script for zsh, which shows a description of each flag. */
import type { Command, Flag } from "../args/command.ts";
import { families, FIRST, flagsOf, type CompletionOffer, offerOf, offerOfWord } from "./offers.ts";

export function zshCompletion(commands: readonly Command[]): string {
  const single = commands.filter((command) => !command.name.includes(" "));
  const described = [
    ...single.map(({ name, description }) => quoted(`${name}:${description}`)),
    ...families(commands).map(([name, seconds]) => quoted(`${name}:${seconds.join(", ")}`)),
  ];
  const cases = [
    ...single.map((command) => choice(command, commands)),
    ...families(commands).map((family) => familyChoice(family, commands)),
  ];

  return `#compdef outbox
# zsh completion for outbox. Add to ~/.zshrc: eval "$(outbox completion zsh)"
_outbox_sources() {
  compadd -- \${(f)"$(command outbox completion sources 2> /dev/null)"}
}
_outbox() {
  local curcontext=$curcontext context state state_descr line
  local -A opt_args
  local -a names=(
    ${described.join("\n    ")}
  )
  _arguments -C \\
    ${specs(FIRST, []).join(" \\\n    ")} \\
    '1: :->command' '*:: :->rest' && return
  if [[ $state == command ]]; then
    _describe -t commands command names
    return
  fi
  case $words[1] in
${cases.join("\n")}
  esac
}
if [[ $funcstack[1] == _outbox ]]; then
  _outbox "$@"
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
  compdef _outbox outbox
fi
`;
}

function choice(command: Command, commands: readonly Command[]): string {
  const all = [...specs(flagsOf(command), command.excludes ?? []), ...wordSpecs(command, commands)];
  const name = command.name.split(" ").at(-1) ?? "";
  return `    ${name})\n      _arguments \\\n        ${all.join(" \\\n        ")} ;;`;
}

/** Completes commands of two words. What follows `--` is a command line of its own. */
function familyChoice(
  [name, seconds]: ReturnType<typeof families>[number],
  commands: readonly Command[],
): string {
  const members = commands.filter((command) => command.name.startsWith(`${name} `));
  return `    ${name})
      if (( CURRENT == 2 )); then
        compadd -- ${seconds.join(" ")}
        return
      fi
      shift words
      (( CURRENT-- ))
      local -i literal=\${words[(i)--]}
      if (( literal < CURRENT )); then
        shift $literal words
        (( CURRENT -= literal ))
        _normal
        return
      fi
      case $words[1] in
${members.map((command) => choice(command, commands)).join("\n")}
      esac ;;`;
}

function specs(
  flags: Readonly<Record<string, Flag>>,
  excludes: readonly (readonly string[])[],
): readonly string[] {
  return Object.entries(flags).map(([name, flag]) => {
    const others = [["db", "source"], ...excludes]
      .filter((group) => group.includes(name))
      .flat()
      .filter((other) => other !== name && Object.hasOwn(flags, other));
    const begin =
      flag.multiple === true ? "*" : others.length === 0 ? "" : `(--${others.join(" --")})`;

    const description = flag.description.replaceAll(/[\\[\]:]/g, "\\$&");
    if (flag.type === "boolean") return quoted(`${begin}--${name}[${description}]`);
    return quoted(
      `${begin}--${name}=[${description}]:${flag.valueHint?.replaceAll(":", "\\:")}:${action(offerOf(name, flag))}`,
    );
  });
}

function wordSpecs({ words }: Command, commands: readonly Command[]): readonly string[] {
  return words.map((word, at) => {
    const place = word.max > 1 ? "*" : String(at + 1);
    // A blank action would keep zsh from inserting a flag in the argument's place.
    return quoted(`${place}:${word.name}:${action(offerOfWord(word, commands) ?? [])}`);
  });
}

/** Returns the action that zsh runs to complete a value. A blank offers nothing. */
function action(offer: CompletionOffer): string {
  if (offer === null) return " ";
  if (offer === "files") return "_files";
  return offer === "sources" ? "_outbox_sources" : `(${offer.join(" ")})`;
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
