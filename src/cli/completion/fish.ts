/** The completion script for fish, which shows a description of each flag. */
import type { Command, Flag } from "../args/command.ts";
import { families, FIRST, MEANINGS, type CompletionOffer, offerOf, offerOfWord } from "./offers.ts";

const SCRIPT = `# fish completion for outbox. To install:
#   mkdir -p ~/.config/fish/completions
#   outbox completion fish > ~/.config/fish/completions/outbox.fish

# Test whether the command line uses this subcommand.
function __outbox_at
    set -l typed (commandline -opc)
    set -l command
    set -l flag
    for word in $typed[2..-1]
        if test -n "$flag"
            set flag
        else if contains -- $word --config --db --source
            set flag $word
        else if not string match -q -- '-*' $word
            set -a command $word
            test "$command" = inbox; or break
        end
    end
    test "$command" = "$argv"
end

# Complete the command after --.
function __outbox_rest
    set -l typed (commandline -opc)
    set -e typed[1..(contains -i -- -- $typed)]
    complete -C (string join -- ' ' (string escape -- $typed) (commandline -ct))
end

complete -c outbox -f
`;

export function fishCompletion(commands: readonly Command[]): string {
  const single = commands.filter((command) => !command.name.includes(" "));
  return [
    SCRIPT.trimEnd(),
    ...Object.entries(FIRST).map(([name, flag]) => flagLine("", name, flag)),
    ...single.map(({ name, description }) =>
      line("__outbox_at", ["-a", name, "-d", quoted(description)]),
    ),
    ...families(commands).flatMap(([name, seconds]) => [
      line("__outbox_at", ["-a", name]),
      ...seconds.map((second) => line(`__outbox_at ${name}`, ["-a", second])),
    ]),
    ...commands.flatMap((command) => linesOf(command, commands)),
    "",
  ].join("\n");
}

function linesOf(command: Command, commands: readonly Command[]): readonly string[] {
  const at = `__outbox_at ${command.name}`;
  const [word] = command.words;
  const offered = word === undefined ? [] : values(offerOfWord(word, commands));
  const isRest = "contains -- -- (commandline -opc)";
  return [
    ...Object.entries(command.flags)
      .filter(([name]) => !Object.hasOwn(FIRST, name))
      .map(([name, flag]) => flagLine(at, name, flag)),
    ...(offered.length === 0 ? [] : [line(at, offered)]),
    ...(command.rest === undefined
      ? []
      : [line(`${at}; and ${isRest}`, ["-a", "'(__outbox_rest)'"])]),
  ];
}

function flagLine(at: string, name: string, flag: Flag): string {
  const offer = offerOf(name, flag);
  const value = flag.type === "boolean" ? [] : [offer === "files" ? "-r" : "-x", ...values(offer)];
  return line(at, ["-l", name, ...value, "-d", quoted(flag.description)]);
}

function values(offer: CompletionOffer): readonly string[] {
  if (offer === null) return [];
  if (offer === "files") return ["-F"];
  return [
    "-a",
    offer === "sources"
      ? "'(command outbox completion sources 2> /dev/null)'"
      : quoted(offer.map(described).join(" ")),
  ];
}

/** Adds the value's own description. Without one, fish shows that of the flag. */
function described(value: string): string {
  const meaning = MEANINGS[value];
  return meaning === undefined ? value : `${value}\\t"${meaning}"`;
}

function line(condition: string, words: readonly string[]): string {
  const when = condition === "" ? [] : ["-n", quoted(condition)];
  return ["complete", "-c", "outbox", ...when, ...words].join(" ");
}

function quoted(text: string): string {
  return `'${text.replaceAll(/['\\]/g, "\\$&")}'`;
}
