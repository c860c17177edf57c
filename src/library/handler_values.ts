/** Turns a value of a handler, its result or its progress, into the JSON that is stored. */
import { OutboxError } from "../core/errors.ts";
import { wellFormedJson } from "../core/json.ts";
import { stringifyValue } from "../core/stringify.ts";
import { bytesOf } from "../core/text.ts";
import { cutError } from "../core/transition.ts";
import { orNull } from "../platform/system.ts";
import { loadHider, thisProcess } from "../transport/hide_secrets.ts";
import { describeThrown } from "../transport/thrown.ts";
import { bad, nameOf } from "./arguments.ts";

/** @throws OutboxError `data`, or whatever a getter, a `toJSON` or `JSON.stringify` throws */
export function jsonWithin(
  limitBytes: number,
  value: unknown,
  name: "result" | "progress",
): string {
  const text = stringifyValue(value, name);
  if (text === undefined) throw bad(`it is ${nameOf(value)}, which has no JSON value`);

  const json = wellFormedJson(text);
  const bytes = bytesOf(json);
  if (bytes <= limitBytes) return json;
  throw bad(
    `it has ${bytes} bytes, and the limit is ${limitBytes}`,
    `store the content elsewhere, and ${name === "result" ? "return" : "report"} a reference to it`,
  );
}

/** A cause may quote the value, so its secrets are hidden as in the error of an attempt. */
export async function problemText(problem: string, cause: unknown): Promise<string> {
  const { error } = describeThrown(cause, await loadHider(thisProcess()));
  const hint = orNull(() => (cause instanceof OutboxError ? cause.hint : null));
  return cutError(hint ? `${problem}: ${error}; ${hint}` : `${problem}: ${error}`);
}
