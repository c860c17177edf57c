/** Decides by its name whether the value of a variable, a field, a flag or a header is a secret. */
import { HIDDEN } from "../../core/text.ts";

/** Returns the value of an assignment if it is a secret, and otherwise an empty list. */
export function secretOf(name: string, value: string): string[] {
  if (isBareKey(name)) return isSecretKey(value, "mention") ? [value] : [];
  return isSecretName(name) && !isIdentifier(name, value) ? [value] : [];
}

/** Whether the name suggests a secret. The value is still none if `isIdentifier` says so. */
export function isSecretName(name: string): boolean {
  const isDirectory = name === "PWD" || name === "OLDPWD";
  const isHarmless =
    isDirectory || isBareKey(name) || HARMLESS_NAME.test(name) || ADDRESS_NAME.test(name);
  // A variable whose value is a word such as `password` has already hidden that word in a name.
  const hasLostItsEnd = name.endsWith(HIDDEN);
  return hasLostItsEnd || (!isHarmless && SECRET_NAME.test(name));
}

const SECRET_NAME = /secret|webhook|(?:key|token|pwd|pass(?:wd|word|phrase)?)$/i;
const HARMLESS_NAME = /(?:error|status|name)$/i;
/** Only as a word of their own, because other words end in them too, as in `WEBHOOK_REPORT`. */
const ADDRESS_NAME = /[_.-](?:host|port|HOST|PORT)$|Host$|Port$/;

/** A name such as `deploy-key` is more often that of a script, unless it is spelled like a header. */
export function isCredentialHeader(name: string): boolean {
  if (/(?:authorization|cookie|api-?key|private-token)$/i.test(name)) return true;
  return /\w-(?:auth|key|token|secret|password)$/i.test(name) && /^x-|[A-Z]/.test(name);
}

/**
 * Whether a value says which request or record is meant, and so helps to explain an error.
 * @param value may be in quotes, and have more text after it
 */
export function isIdentifier(name: string, value: string): boolean {
  const hasSuchName = ENDS_IN_ID.test(name) || IDENTIFIER_NAME.test(name);
  return hasSuchName && !/secret/i.test(name) && !looksLikeCredential(value);
}

const ENDS_IN_ID = /(?:[_.-][iI]|[a-z\d]I)[dD]$/;
/** A further word can make a secret of one, as in `LUKS_PARTITION_KEY` or `AWS_S3_KEY`. */
const IDENTIFIER_NAME =
  /(?:^-*|^x-|\.)(?:webhook[_-]?event|(?:idempotency|cache|partition|s3)[_-]?key)$/i;

/** People also keep a webhook's URL in `WEBHOOK_ID`, and a secret access key in `S3_KEY`. */
function looksLikeCredential(value: string): boolean {
  const start = value.slice(0, 200).replace(/^\\?["']/, "");
  const base64 = /^[a-z\d+/]{30,}(?![\w+/.-])/i.exec(start)?.[0] ?? "";
  const isRandomKey = /[a-z]/.test(base64) && /[A-Z]/.test(base64);
  return isRandomKey || /^https?:/.test(start);
}

/** This name alone says nothing, because records, maps and caches have keys too. */
export function isBareKey(name: string): boolean {
  return /^-*key$/i.test(name);
}

const SHORTEST_KEY = 6;
/** In quotes, or else up to a space or the next field. */
const KEY_VALUE = /^\\?(["'])(.*?)\\?\1|^(?:(?![,;&]\w+=)[^\s"'\\])*/;
const NUMBER_OR_TIME = /^[\d.,:/+TZ-]+$/;
const VARIABLE_NAME = /^[$:@]?[a-z]{1,15}(?:(?:[_.][a-z]|[A-Z])[a-z]{1,14})*$|^[A-Z][a-z]{1,14}$/;
const EXPRESSION = /^[a-z_.]*[([{]/;
const PATH = /^[.~]{0,2}\/|\.[a-z]{2,4}$/;
/** Such as `order-12345`, `backups2027` or `user:42:profile`. A passphrase has more hyphens. */
const RECORD_ID = /^[a-z]{1,15}\d*(?:[_.:/#](?:[a-z]{1,15}|\d+))*(?:[ -][a-z]{1,15}|-\d[\d-]*)?$/i;

/**
 * Whether the value of a bare `key` is a secret, which it is unless it has a harmless form.
 * @param text begins with the value, which may be in quotes
 * @param place a setting begins its line, and is not expected to name a record
 */
export function isSecretKey(text: string, place: "setting" | "mention"): boolean {
  const [word = "", , inQuotes] = KEY_VALUE.exec(text.slice(0, 200)) ?? [];
  const value = inQuotes ?? word.replace(/[.,:;)\]}]{1,9}$/, "");
  if (looksLikeCredential(value)) return true;

  const isHarmless = [NUMBER_OR_TIME, VARIABLE_NAME, EXPRESSION, PATH].some((form) =>
    form.test(value),
  );
  const namesRecord = place === "mention" && RECORD_ID.test(value);
  return value.length >= SHORTEST_KEY && !isHarmless && !namesRecord;
}
