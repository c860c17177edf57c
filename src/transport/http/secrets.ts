/** Reads secrets, and finds the parts of URLs and headers that may be credentials. */
import { readFileSync, statSync } from "node:fs";
import { refusedWords } from "../../core/errors.ts";
import type { Secret } from "../../core/http.ts";
import { percentDecoded } from "../../core/text.ts";
import { tryStats } from "../../platform/files.ts";
import { TOKEN_LENGTH } from "../secrets/redact.ts";
import { withEscapedLogin } from "./login.ts";

/** A secret is missing or malformed. The message never contains its value. */
export class SecretError extends Error {
  readonly secret: Secret;

  constructor(secret: Secret, problem: string) {
    super(`${secret.name} ${problem}`);
    this.secret = secret;
  }
}

const MAX_FILE_BYTES = 1_048_576;

export function readSecret(secret: Secret): string {
  if ("text" in secret) {
    if (secret.problem !== null) throw new SecretError(secret, secret.problem);
    return secret.text.trim();
  }

  let problem = "not a regular file of at most 1 MiB";
  try {
    // Reading a pipe would block the runner.
    const stats = statSync(secret.file);
    if (stats.isFile() && stats.size <= MAX_FILE_BYTES) {
      const text = readFileSync(secret.file, "utf8").trim();
      if (text !== "") return text;
      problem = "the file is empty";
    }
  } catch (error) {
    problem = refusedWords(error);
  }
  throw new SecretError(secret, `cannot be read from ${secret.file}: ${problem}`);
}

/** Returns a value that changes when the file does. */
export function fileVersion(file: string): string {
  const stat = tryStats(file);
  return stat === null ? "" : `${stat.ino} ${stat.size} ${stat.ctimeMs}`;
}

/** Returns the parts of a URL that may be credentials. */
export function urlSecrets(url: URL, isSecret: boolean): string[] {
  const { href, pathname, search, searchParams, username, password } = withEscapedLogin(url);
  const login = percentDecoded(`${username}:${password}`);
  const parts = [pathname, ...pathname.split(/[/:]/), ...searchParams.values(), search.slice(1)];
  return [
    href,
    pathname + search,
    ...parts.filter((part) => isSecret || part.length >= TOKEN_LENGTH),
    ...(login === ":" ? [] : [password || username, Buffer.from(login).toString("base64")]),
  ];
}

/** Returns the parts of a header's value that may be credentials. */
export function headerSecrets(text: string): string[] {
  return [text, text.replace(/^\w+ /, ""), ...tokensIn(text)];
}

export function tokensIn(text: string): string[] {
  return text.split(/[\s=;,"]/).filter((word) => word.length >= TOKEN_LENGTH);
}
