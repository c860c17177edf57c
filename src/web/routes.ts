/** What the page can ask. `shapes.ts` describes the answers. */
import type { Args } from "../cli/args.ts";
import type { Io } from "../cli/io.ts";
import type { Route } from "./server.ts";

export function routesOf(_args: Args, _io: Io): ReadonlyMap<string, Route> {
  return new Map<string, Route>([]);
}
