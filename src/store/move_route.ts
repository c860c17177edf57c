/**
 * Names the two databases of a move. Two databases must never get one name: each would enter what
 * is set aside for that name. Two names for one database only leave dispatches where they are.
 */
import { addressIdentity, isLocal, parseAddress } from "../core/address.ts";
import { isAddress } from "../core/text.ts";
import type { Route } from "./move.ts";

/**
 * @param route with addresses, or absolute paths without symbolic links
 * @param host the name of this machine
 */
export function routeBetween({ from, into, name }: Route, host: string): Route {
  // Other machines use a server too, and each has its own files and its own localhost.
  const nameOf = (database: string, { knownTo }: { knownTo: string }): string => {
    const plain = isAddress(database) ? addressIdentity(database) : database;
    const isHere = !isAddress(database) || parseAddress(database).hosts.some(isLocal);
    return isHere && isAddress(knownTo) ? `${plain} on ${host}` : plain;
  };
  return { from: nameOf(from, { knownTo: into }), into: nameOf(into, { knownTo: from }), name };
}
