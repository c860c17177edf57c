/**
 * Gives each request the time zone of its browser. The page shows times in that zone, so the
 * server must use it too for the times that it writes into sentences.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import type { Zone } from "../core/clock.ts";
import { namedZone } from "../core/time_zones.ts";
import type { ApiHandler } from "./server.ts";

/** Intl throws for a later time, which a row that was written with SQL may have. */
const LAST_DATE_S = 8.64e12;

const ofRequest = new AsyncLocalStorage<Zone | null>();

/** Returns a zone that follows the current request, and is `own` if that names no known zone. */
export function browserZone(own: Zone): Zone {
  return {
    utcOffsetS(epochS) {
      const zone = Math.abs(epochS) <= LAST_DATE_S ? ofRequest.getStore() : null;
      return (zone ?? own).utcOffsetS(epochS);
    },
  };
}

export function inBrowserZone(handler: ApiHandler): ApiHandler {
  return (query, request) => {
    const name = request.headers.get("x-time-zone");
    return ofRequest.run(name === null ? null : namedZone(name), handler, query, request);
  };
}
