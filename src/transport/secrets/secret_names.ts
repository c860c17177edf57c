/** Decides by its name whether the value of a variable, a field, a flag or a header is a secret. */
import { HIDDEN } from "../../core/text.ts";

/** Returns the value of an assignment if it is a secret, and otherwise an empty list. */
export function secretOf(name: string, value: string): string[] {
  return isSecretName(name) && !isIdentifier(name, value) ? [value] : [];
}

/** Whether the name suggests a secret. The value is still none if `isIdentifier` says so. */
export function isSecretName(name: string): boolean {
  const isDirectory = name === "PWD" || name === "OLDPWD";
  const isHarmless = isDirectory || HARMLESS_NAME.test(name) || ADDRESS_NAME.test(name);
  // A variable whose value is a word such as `password` has already hidden that word in a name.
  const hasLostItsEnd = name.endsWith(HIDDEN);
  return hasLostItsEnd || (!isHarmless && SECRET_NAME.test(name));
}

const SECRET_NAME = /secret|webhook|(?:key|token|pwd|pass(?:wd|word|phrase)?)$/i;
const HARMLESS_NAME = /^-*key$|(?:error|status|name)$/i;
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
