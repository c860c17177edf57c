/**
 * Finds the secrets and placeholders in the values of an `http` section. No message quotes a value,
 * because it may be a secret.
 */
import type { TextLimit } from "../core/cut.ts";
import {
  describeVariables,
  type HttpEndpoint,
  parseHttpUrl,
  passwordProblem,
  type Secret,
  type Value,
} from "../core/http.ts";
import {
  fieldOf,
  formEncoded,
  type MessageField,
  type TextTemplatePart,
  type Piece,
} from "../core/http_text.ts";
import { placementProblem } from "../core/http_url.ts";
import { PLACEHOLDERS } from "../core/template.ts";
import { nearest } from "../core/text.ts";
import { absolute, type SettingsContext } from "./file.ts";
import { BRACED_WORD, unknownPlaceholder } from "./placeholders.ts";
import type { Key, ReportProblem } from "./settings.ts";
import * as is from "./validators.ts";
import { expandVariables, UNSUPPORTED } from "./variables.ts";
import { isMapping, WRITTEN_NULL } from "./yaml.ts";

export type Written = string | { readonly file: string } | { readonly secret_file: string };
export type FormValue = Written | number | boolean;

export interface FileScope {
  readonly place: SettingsContext;
  /** Reports a mistake that makes the whole file invalid. */
  readonly report: ReportProblem;
}

export interface Scope extends FileScope {
  /** Reports a wrong placeholder, which stops only this endpoint. */
  readonly stop: (path: readonly Key[], message: string) => void;
  /**
   * Reports braces that may be meant literally. They stop an endpoint that sends no content of the
   * message, and otherwise get the warning, if there is one.
   */
  readonly doubt: (path: readonly Key[], message: string, warning: string | null) => void;
  /** Reports a likely mistake that cannot be an error, because released versions accept it. */
  readonly warn: (path: readonly Key[], message: string) => void;
  /** The endpoint's `max_title`. */
  readonly maxTitle?: TextLimit;
}

/** Returns the field if the whole text is a placeholder, with the limit that applies to it. */
function limitedField(text: string, { maxTitle }: Scope): MessageField | null {
  return text === "{title}" && maxTitle ? { placeholder: "title", limit: maxTitle } : fieldOf(text);
}

export function isWritten(input: unknown): input is Written {
  const isFile = isMapping(input) && Object.keys(input).length === 1;
  const text = isFile ? (input["file"] ?? input["secret_file"]) : input;
  return typeof text === "string" && text !== "" && !text.includes("\0");
}

export function secretOf(written: Written, path: readonly Key[], scope: Scope): Secret {
  const { place, report } = scope;
  const template = typeof written === "string" ? written : Object.values(written).join();
  const { text, variables, problem } = expandVariables(template, place.env);
  if (problem === UNSUPPORTED) report(path, problem);
  if (/(?:^(?:\w+ )?|\/)\$[A-Z][A-Z\d_]{3,63}(?:$|\/)/.test(template))
    report(path, "has a variable without braces; write ${NAME}");
  const setting = { path, name: is.settingName(path) };
  if (typeof written !== "string" && problem === null)
    return { ...setting, file: absolute(text, place) };
  const values = variables.map((each) => ({ ...each, value: place.env[each.name] ?? "" }));
  return { ...setting, text, variables: values, problem, pieces: piecesOf(template.trim(), place) };
}

function piecesOf(written: string, { env }: SettingsContext): Piece[] {
  return written.split(/(\$?\$\{[^{}]*[{}])/).map((piece) => {
    const { text, variables } = expandVariables(piece, env);
    const isValue = variables.some(({ name }) => env[name] === text);
    return { text, shown: describeVariables(variables) || undefined, isValue };
  });
}

/** Returns each `{...}` that is not a variable or an escaped one. */
export function bracesIn(written: string): RegExpExecArray[] {
  const found = written.matchAll(/\$?\$\{[^{}]*[{}]|\{[^{}]*\}/g);
  return [...found].filter(([text]) => text.startsWith("{"));
}

export function hasField(written: string): boolean {
  return bracesIn(written).some(([text]) => fieldOf(text));
}

/** Matches a placeholder of any template language: `{name}`, `{ a.b }`, `{.Name}`, `{a|upper}`. */
const BRACED_NAME = /^\{\s*\.?([\p{L}\p{M}\p{N}_-]+)\s*([.[|][^]*)?\}$/u;

/** Whether a text has a placeholder, known or not. */
export function hasBracedName(written: string): boolean {
  return bracesIn(written).some(([text]) => BRACED_NAME.test(text));
}

/**
 * Splits a text into literals and placeholders. Variables are expanded afterwards, so that the
 * value of a variable cannot add a placeholder.
 */
function partsOf(written: string, scope: Scope): TextTemplatePart[] {
  const { place } = scope;
  const parts: TextTemplatePart[] = [];
  let from = 0;
  const addLiteral = (end: number): void => {
    const { text, variables } = expandVariables(written.slice(from, end), place.env);
    const pieces = piecesOf(written.slice(from, end), place);
    parts.push({ text, shown: describeVariables(variables) || undefined, pieces });
  };

  for (const { 0: braced, index } of bracesIn(written)) {
    const field = limitedField(braced, scope);
    if (field === null) continue;
    addLiteral(index);
    parts.push(field);
    from = index + braced.length;
  }
  addLiteral(written.length);
  return parts;
}

export function urlOf(written: Written, path: readonly Key[], scope: Scope): Secret | null {
  if (written === "{deliver_to}") return null;
  const url = secretOf(written, path, scope);
  if (typeof written !== "string") return url;

  const parts = partsOf(written.trim(), scope);
  const [unknown] =
    bracesIn(written).find(([text]) => /^\{\w+\}$/.test(text) && !fieldOf(text)) ?? [];
  // Parts with variables get stand-ins here. The runner checks the real values, which may differ
  // from those in this process.
  const known = parts.map((part, at) =>
    "shown" in part && part.shown !== undefined ? { text: at === 0 ? "https://host/" : "" } : part,
  );
  const misplaced = parts.length > 1 ? placementProblem(known) : null;

  if (unknown !== undefined) scope.stop(path, unknownPlaceholder(unknown));
  else if (misplaced !== null) scope.report(path, passwordProblem(written) ?? misplaced);
  else if (!written.includes("${") && parseHttpUrl(written) === null)
    scope.report(
      path,
      passwordProblem(written) ??
        'must be an http(s) URL, "${VARIABLE}", { file: PATH } or "{deliver_to}"',
    );

  if (unknown === undefined) checkBraces(written, parts.length > 1, path, scope);
  return parts.length > 1 ? { ...url, parts } : url;
}

export function valueOf(written: Written, path: readonly Key[], scope: Scope): Value {
  if (typeof written !== "string") return secretOf(written, path, scope);
  const whole = limitedField(written, scope);
  if (whole !== null) return whole;

  const isFilled = hasField(written);
  checkBraces(written, isFilled, path, scope);
  const secret = secretOf(written, path, scope);
  return isFilled ? { ...secret, parts: partsOf(written, scope) } : secret;
}

/** The start of a GraphQL document. Outside its strings, braces select fields of the response. */
const GRAPHQL = /^\s*(?:#.*\n\s*)*(?:(?:mutation|query)(?:\s+\w+)?|\{\s*\w+)\s*[({]/;

/** @param index where the opening brace is */
function isGraphqlSelection(written: string, index: number): boolean {
  if (!GRAPHQL.test(written)) return false;
  const before = written.slice(0, index).trimEnd();
  const isInString = before.split(/(?<!\\)"/).length % 2 === 0;
  const followsField = /[\w)]/.test(before.slice(-1));
  return followsField && !isInString;
}

/**
 * Checks the braces of a value that is not one known placeholder.
 * @param isFilled whether the placeholders in the text are replaced
 */
function checkBraces(written: string, isFilled: boolean, path: readonly Key[], scope: Scope): void {
  if (BRACED_WORD.test(written)) return scope.stop(path, unknownPlaceholder(written));
  if (isFilled && /^\s*\[?\{\s*"/.test(written))
    scope.warn(path, "looks like JSON in a string, where inserted values are not escaped as JSON");

  for (const { 0: braced, index } of bracesIn(written)) {
    const isDoubled = written[index - 1] === "{" && written[index + braced.length] === "}";
    if (fieldOf(braced) !== null) {
      if (isDoubled) scope.warn(path, `sends the outer braces of {${braced}}; write ${braced}`);
    } else if (BRACED_NAME.test(braced) && !isGraphqlSelection(written, index))
      scope.doubt(path, ...aboutUnknownName(braced));
  }
}

/** Returns the mistake, and the warning for an endpoint that sends the braces as they are. */
function aboutUnknownName(braced: string): [string, warning: string | null] {
  const [, word = "", rest] = BRACED_NAME.exec(braced) ?? [];
  const meant = nearest(word, PLACEHOLDERS);
  const hint =
    meant === null
      ? `write {text} for the message's text, or {body.${is.excerpt(word)}} for a field of its body`
      : meant === "body" && rest !== undefined
        ? "write a path as {body.items.0}, with letters, digits, _, - and @ in keys"
        : `did you mean {${meant}}?`;

  const isLikely = meant !== null || /^[a-z_]+$/.test(word);
  const shown = is.excerpt(braced);
  return [
    `has the unknown placeholder ${shown}; ${hint}`,
    isLikely ? `sends ${shown} literally; ${hint}` : null,
  ];
}

/** Encodes a constant in advance. Any other value is encoded for each message. */
function encoded(value: Value, encode: (text: string) => string): string | Value {
  const isConstant = "text" in value && value.variables.length === 0 && value.parts === undefined;
  return isConstant ? encode(value.text) : value;
}

function checkNumber(value: unknown, path: readonly Key[], scope: Scope): void {
  if (typeof value === "number" && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER))
    scope.report(path, "cannot be sent exactly as a number; put it in quotes");
}

function checkKey(key: string, path: readonly Key[], scope: Scope): void {
  if (hasField(key)) scope.warn(path, "has a placeholder in a key, where it is not replaced");
}

/** YAML reads an unquoted {text} as a mapping whose only key has no value. */
function checkUnquoted(braced: string, path: readonly Key[], scope: Scope): void {
  if (fieldOf(braced) !== null) scope.stop(path, `has an unquoted placeholder; write "${braced}"`);
  else if (BRACED_NAME.test(braced)) scope.doubt(path, ...aboutUnknownName(braced));
}

export function jsonTemplate(
  value: unknown,
  path: readonly Key[],
  scope: Scope,
): (string | Value)[] {
  checkNumber(value, path, scope);
  if (typeof value === "string") return [encoded(valueOf(value, path, scope), JSON.stringify)];
  if (typeof value !== "object" || value === null || value === WRITTEN_NULL)
    return [JSON.stringify(value)];

  const isList = Array.isArray(value);
  const entries: [string, unknown][] = Object.entries(value);
  const isPath = isWritten(value) && bracesIn(Object.values(value).join()).length === 0;
  if (isPath || entries.some(([key]) => /^secrets?[-_ ]?(?:file|path)s?$/i.test(key)))
    scope.warn(path, "is sent as JSON; to send a file's content, use KEY: { secret_file: PATH }");

  const members = entries.flatMap(([key, member], index) => {
    if (!isList && entries.length === 1 && member === null) checkUnquoted(`{${key}}`, path, scope);
    checkKey(key, path, scope);

    const prefix = (index === 0 ? "" : ",") + (isList ? "" : `${JSON.stringify(key)}:`);
    const at = [...path, isList ? index : key];
    return isMapping(member) && "secret_file" in member && isWritten(member)
      ? [prefix, secretOf(member, at, scope)]
      : [prefix, ...jsonTemplate(member, at, scope)];
  });
  return isList ? ["[", ...members, "]"] : ["{", ...members, "}"];
}

/**
 * Reads a body that is one text with placeholders. Reports formats such as JSON, in which a message
 * could change the structure around its values.
 * @param header the value of the Content-Type header
 */
export function textTemplate(
  written: string,
  header: Value | undefined,
  path: readonly Key[],
  scope: Scope,
): Pick<HttpEndpoint, "body" | "textSyntax"> {
  const whole = limitedField(written, scope);
  if (whole !== null) return { body: [whole], textSyntax: "plain" };

  const type = header && ("text" in header ? header.text.replace(/;.*/s, "").trim() : "unknown");
  const markup = (["xml", "html"] as const).find((it) =>
    RegExp(`[/+]${it}$`, "i").test(type ?? ""),
  );

  if (/json/i.test(type ?? "") || /^[\s[]*(?:\{\s*"|\[\s*")/.test(written))
    scope.report(
      path,
      "is JSON in a string, which a message could break; write a mapping or a list",
    );
  else if (type === undefined ? /^\w+=\S*$/.test(written.trim()) : /\bform-/i.test(type))
    scope.report(path, "is a form in a string, which a message could break; use form instead");
  else if (type === undefined && /^\s*<.*(?:<\/|\/>)/s.test(written))
    scope.report(
      path,
      "has tags; set Content-Type to XML or HTML, which escapes values, or text/plain",
    );
  else if (!markup && !/^text\/(?:plain|markdown)$/i.test(type ?? "text/plain"))
    scope.warn(path, "has values that are not escaped for its Content-Type");

  checkBraces(written, true, path, scope);
  const text = { ...secretOf(written, path, scope), parts: partsOf(written, scope) };
  return { body: [text], textSyntax: markup ?? "plain" };
}

export function formTemplate(
  form: ReadonlyMap<string, FormValue>,
  path: readonly Key[],
  scope: Scope,
): (string | Value)[] {
  if (form.size === 0) scope.report(path, 'is empty; add a field such as message: "{text}"');
  return [...form].flatMap(([key, written], index) => {
    checkKey(key, path, scope);
    checkNumber(written, [...path, key], scope);
    const text = typeof written === "object" ? written : String(written);
    const value = encoded(valueOf(text, [...path, key], scope), formEncoded);
    return [`${index === 0 ? "" : "&"}${formEncoded(key)}=`, value];
  });
}

/**
 * Reports values of `expect` that no response would match. With such a value, every message would
 * be sent again and again.
 */
export function checkExpected(value: unknown, path: readonly Key[], scope: Scope): void {
  if (value === null && String(path.at(-1)).includes(":"))
    scope.report(path, "needs a space after the colon, as in { ok: true }");
  if (typeof value === "number" && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER))
    scope.report(path, "is too large to be compared exactly");
  if (typeof value === "string" && value.includes("${"))
    scope.report(path, "is compared literally, so it cannot have a variable");
  if (typeof value === "string" && hasField(value))
    scope.stop(path, "is compared literally, so it cannot have a placeholder");
  if (typeof value === "object" && value !== null)
    for (const [key, member] of Object.entries(value)) checkExpected(member, [...path, key], scope);
}
