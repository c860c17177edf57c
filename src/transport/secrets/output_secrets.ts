/**
 * Hides secrets in the output of a job or of an attempt, before it is quoted or stored.
 *
 * 1. The secrets in the process's variables and arguments are known, so they are hidden wherever
 *    they stand.
 * 2. `labelled_secrets.ts` recognizes others by the text before them.
 * 3. Those are then hidden in the rest of all streams too, because a trace assigns a password on
 *    one line, and uses it on the next.
 * 4. `shell_traces.ts` leaves only the first word of each command in a trace, and
 *    `runtime_calls.ts` does the same for the calls in the error of a runtime.
 */
import { HIDDEN, percentDecoded, quoted, withoutPasswords } from "../../core/text.ts";
import { tryStats } from "../../platform/files.ts";
import { labelledSecrets, optionPasswords } from "./labelled_secrets.ts";
import { occurrenceFinder } from "./occurrences.ts";
import { redactor, TOKEN_LENGTH } from "./redact.ts";
import { withoutCallArguments } from "./runtime_calls.ts";
import { isBareKey, isSecretName, secretOf } from "./secret_names.ts";
import { withoutTraceArguments } from "./shell_traces.ts";
import { withoutSpans } from "./spans.ts";

/** The process that wrote the output. */
export interface Writer {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
}

/** @param command its words, which can set further variables, as in `env TOKEN=… backup` */
export function withSecretsHidden(
  streams: readonly string[],
  { env, cwd }: Writer,
  command: readonly string[],
): string[] {
  // Known values go first, because another rule could hide only a part of one.
  const known = knownValues(env, command).flatMap((value) => partsOf(value, cwd));
  const withoutKnownValues = redactor(known);
  const wholeTexts = streams.map((stream) => stream && withoutKnownValues(stream));
  const texts = wholeTexts.map(
    (text) => text && withoutCallArguments(withoutTraceArguments(text), wholeTexts),
  );

  // This runs for every attempt that prints something, and most of its streams are empty.
  const labelled = texts.map((text) => (text === "" ? [] : labelledSecrets(text)));
  const traced = wholeTexts.filter((whole, at) => whole !== texts[at]).flatMap(labelledSecrets);
  const values = new Set([...labelled.flat(), ...traced].flatMap((secret) => secret.values));
  const parts = [...values].flatMap((value) => partsOf(value, cwd));
  const findRepeats = occurrenceFinder(parts.flatMap(spellingsOf));

  return texts.map((text, at) => {
    if (text === "") return text;
    const spans = [...(labelled[at] ?? []), ...findRepeats(text)];
    return withoutPasswords(withQuotedMarks(withoutSpans(text, spans)));
  });
}

function knownValues(env: Writer["env"], command: readonly string[]): string[] {
  // This runs for every response with a body, and Node is slow to read each variable.
  const names = Object.getOwnPropertyNames(env).filter(
    (name) => isSecretName(name) || isBareKey(name),
  );
  const variables = names.map((name) => `${name}=${env[name] ?? ""}`);
  const assigned = [...variables, ...command].flatMap((assignment) => {
    const [, name = "", value = ""] = /^([\w.-]+)=(.*)$/s.exec(assignment) ?? [];
    return secretOf(name, value);
  });

  // One word can be a command line of its own, as after `sh -c`.
  const passwords = [command.map(quoted).join(" "), ...command].flatMap(optionPasswords);
  return [...assigned, ...passwords.flatMap((password) => password.values)];
}

/** Returns what to search for. A path or a short value also appears where it is no secret. */
function partsOf(value: string, cwd: string): string[] {
  if (isPath(value, cwd)) return [];

  // A quote may have only some of its lines, and an error may name a webhook without its host.
  const urlPath = /^https?:\/\/[^/\s]+(\/\S+)$/.exec(value)?.[1] ?? "";
  const parts = [value, ...value.split("\n"), urlPath].map((part) => part.trim());
  const longEnough = parts.filter((part) => part.length >= TOKEN_LENGTH);

  // A shell's trace escapes apostrophes.
  return [...new Set(longEnough.flatMap((part) => [part, part.replaceAll("'", "'\\''")]))];
}

/** The output can have a secret with and without the escapes of JSON or a URL. */
function spellingsOf(secret: string): string[] {
  const spellings = [
    secret,
    JSON.stringify(secret).slice(1, -1),
    secret.replace(/\\(.)/g, "$1"),
    encodeURIComponent(secret.toWellFormed()),
    percentDecoded(secret),
  ];
  return spellings.filter((spelling) => spelling.length >= TOKEN_LENGTH);
}

/** Without a directory, only a well-known extension tells a file from a password with a dot. */
const FILE_NAME =
  /^[\w.-]+\.(?:cfg|conf|crt|csv|db|env|gpg|gz|ini|json|log|pem|sh|sql|tar|tgz|toml|txt|xml|xz|ya?ml|zip|zst)$/;

/** A random key can have slashes too, even at its start. */
function isPath(value: string, cwd: string): boolean {
  const isBase64 = /^[a-z\d+/=]{32,}$/i.test(value) && /[A-Z]/.test(value) && /[\d+]/.test(value);
  if (/^[~/]/.test(value)) return /^~?\//.test(value) && !isBase64;

  const [, first] = /^([\w.-]+)\/[\w./-]+$/.exec(value) ?? [];
  if (first === undefined) return FILE_NAME.test(value);
  const hasExtension = /\.[a-z]{2,5}$/.test(value);
  return first.startsWith(".") || hasExtension || tryStats(`${cwd}/${first}`) !== null;
}

/** A field of JSON whose number is hidden, wholly or in part. */
const HIDDEN_NUMBER = /(?<=[\w\]])(\\?["'])( ?: {0,30})-?\d*\[hidden\]\d*(?=[,}\n]|\\n)/g;

/** Makes a string of a mark that stands for a number, so that JSON stays JSON. */
function withQuotedMarks(text: string): string {
  return text.replace(HIDDEN_NUMBER, `$1$2$1${HIDDEN}$1`);
}
