/**
 * Finds the local time that `date` shows. The C library is fast. JavaScript's Date first loads the
 * zones of ICU, which takes longer than showing a message.
 */
import type { Zone } from "../core/clock.ts";
import type { Libc } from "./libc.ts";

/**
 * Returns the zone of the C library, or `runtimeZone` if the library is missing or does not know
 * the zone. The library accepts more values of TZ, such as `EST5EDT,M3.2.0,M11.1.0` or the path of
 * a file. But it silently uses UTC for an unknown name, and for every name on small images without
 * zone files. So if a zone seems to be UTC under another name, `runtimeZone` is used.
 * @param tz the variable TZ
 */
export function localZone(
  tz: string | undefined,
  libc: () => Pick<Libc, "utcOffsetS"> | null,
  runtimeZone: Zone,
): Zone {
  let chosen: Zone | undefined;
  const choose = (): Zone => {
    const c = libc();
    if (c === null) return runtimeZone;
    const zone: Zone = {
      utcOffsetS: (epochS) => c.utcOffsetS(epochS) ?? runtimeZone.utcOffsetS(epochS),
    };
    return NAMES_OF_UTC.has(tz ?? "") || !isUtc(zone) ? zone : runtimeZone;
  };
  return { utcOffsetS: (epochS) => (chosen ??= choose()).utcOffsetS(epochS) };
}

/** Returns TZ, or the IANA name of the system's zone if TZ does not name one. */
export function localZoneName(tz: string | undefined): string {
  const isSystemZone = tz === undefined || tz.endsWith("/localtime");
  return isSystemZone ? Intl.DateTimeFormat().resolvedOptions().timeZone : tz;
}

const NAMES_OF_UTC: ReadonlySet<string> = new Set(["", "UTC", "Etc/UTC"]);

/** The first days of these months in 2024, in epoch seconds. */
const JANUARY = 1_704_067_200;
const JULY = 1_719_792_000;

/** A zone that equals UTC in January and in July equals it all year. */
export function isUtc(zone: Zone): boolean {
  return zone.utcOffsetS(JANUARY) === 0 && zone.utcOffsetS(JULY) === 0;
}
