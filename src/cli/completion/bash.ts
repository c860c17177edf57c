/** The completion script for bash 3.2 and later. macOS has 3.2. */
import type { Command, Flag } from "../args/command.ts";
import {
  families,
  FIRST,
  firstWords,
  flagsOf,
  type CompletionOffer,
  offerOf,
  offerOfWord,
} from "./offers.ts";

/**
 * `$flags` holds the flags of the command. `=` marks a flag that takes a value, and `+` one that
 * may be repeated. bash splits `--flag=value` into three words.
 */
const SCRIPT = `_outbox() {
  local IFS=$' \\t\\n' command= flag= typed=' ' literal= flags= words= word each i
  _outbox_command ''
  for ((i = 1; i < COMP_CWORD; i++)); do
    word=\${COMP_WORDS[i]}
    if [[ $word == '=' ]]; then continue
    elif [[ -n $flag ]]; then flag=
    elif [[ $word == -- ]]; then literal=$((i + 1)); break
    elif [[ $word == -* ]]; then
      typed+="$word "
      [[ " $flags " == *" $word"[=+]' '* ]] && flag=$word
    elif [[ -z $command || $command == inbox ]]; then
      command=\${command:+$command }$word
      _outbox_command "$command"
    fi
  done
  word=\${COMP_WORDS[COMP_CWORD]}
  [[ $word == '=' ]] && word=
  if [[ -n $flag ]]; then _outbox_value "$command $flag"
  elif [[ -n $literal && $command == 'inbox run' ]]; then
    words=:files
    ((COMP_CWORD == literal)) && words=$(compgen -c -- "$word")
  elif [[ -z $literal && $word == -* ]]; then
    words=
    for each in $flags; do
      [[ $each == *+ || $typed != *" \${each%=} "* ]] && words+=" \${each%[=+]}"
    done
  fi
  COMPREPLY=()
  if [[ $words == :files ]]; then
    compopt -o filenames 2> /dev/null
    IFS=$'\\n'
    COMPREPLY=($(compgen -f -- "$word"))
    return
  fi
  [[ $words == :sources ]] && words=$(command outbox completion sources 2> /dev/null)
  for each in $words; do
    [[ $each == "$word"* ]] && COMPREPLY+=("$each")
  done
}
complete -F _outbox outbox
`;

export function bashCompletion(commands: readonly Command[]): string {
  const cases = [
    `    '') flags='${marked(FIRST)}' words='${firstWords(commands).join(" ")}' ;;`,
    ...families(commands).map(
      ([name, seconds]) => `    ${name}) flags= words='${seconds.join(" ")}' ;;`,
    ),
    ...commands.map((command) => {
      const [word] = command.words;
      const words = word === undefined ? "" : listed(offerOfWord(word, commands));
      return `    '${command.name}') flags='${marked(flagsOf(command))}' words='${words}' ;;`;
    }),
  ];

  const values = (patternStart: string, flags: Command["flags"]): string[] =>
    Object.entries(flags).flatMap(([name, flag]) => {
      const words = listed(offerOf(name, flag));
      return words === "" ? [] : [`    ${patternStart} --${name}') words='${words}' ;;`];
    });

  return [
    `# bash completion for outbox. Add to ~/.bashrc: eval "$(outbox completion bash)"`,
    "_outbox_command() {",
    "  case $1 in",
    ...cases,
    "    *) flags= words= ;;",
    "  esac",
    "}",
    "_outbox_value() {",
    "  case $1 in",
    ...commands.flatMap(({ name, flags }) => values(`'${name}`, flags)),
    ...values("*'", FIRST),
    "    *) words= ;;",
    "  esac",
    "}",
    SCRIPT,
  ].join("\n");
}

function marked(flags: Readonly<Record<string, Flag>>): string {
  const marks = { boolean: "", string: "=" };
  return Object.entries(flags)
    .map(([name, flag]) => `--${name}${flag.multiple === true ? "+" : marks[flag.type]}`)
    .join(" ");
}

function listed(offer: CompletionOffer): string {
  return offer === null ? "" : typeof offer === "string" ? `:${offer}` : offer.join(" ");
}
