/** Reads `--kind` and `--to`, which `send` and `enqueue` share. */
import { notUtf8 } from "../../app/values.ts";
import { OutboxError } from "../../core/errors.ts";
import { shortened } from "../../core/format.ts";
import { kindNamedBy } from "../../settings/named_routes.ts";
import type { SettingsReadResult } from "../../settings/settings.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import type { Args } from "./args.ts";
import { exactText } from "./values.ts";

export interface Address {
  readonly kind: string | undefined;
  /** The distinct values of `--to`. */
  readonly destinations: readonly string[];
}

/** The most `--to` flags. Each destination gets its own copy of the body in memory. */
const MAX_DESTINATIONS = 1_000;

/** @throws OutboxError `usage`, `data` */
export function givenAddress(args: Args, io: Io): Address {
  const to = args.list("to");
  if (to.length > MAX_DESTINATIONS)
    throw new OutboxError(
      "usage",
      `--to is given ${to.length} times; the limit is ${MAX_DESTINATIONS}`,
      'use enqueue --batch, with a line such as {"to": "DEST"} for each destination',
    );
  if (to.some((each) => each.includes("\ufffd"))) throw notUtf8("--to");

  const kind = exactText(args, "kind");
  const destinations = [...new Set(to)];
  for (const name of [kind ?? "", ...destinations]) {
    const hasCurlyQuote = name[0] === "“" || name[0] === "‘";
    if (hasCurlyQuote)
      warn(io, `the curly quotes of ${shortened(name)} are part of the name; use plain quotes`);
  }
  return { kind, destinations };
}

/**
 * Completes an address with the route that `--to` names, and with the settings' `defaults`.
 * @param report gets the warning if `--to` has the name of a route that it does not select
 */
export function completedAddress(
  { kind, destinations }: Address,
  loaded: SettingsReadResult,
  report?: (warning: string) => void,
): Address {
  const { defaults } = loaded.settings;
  const usual = defaults.to === undefined ? [] : [defaults.to];
  return {
    kind: kind ?? kindNamedBy(destinations, loaded, report) ?? defaults.kind,
    destinations: destinations.length === 0 ? usual : destinations,
  };
}
