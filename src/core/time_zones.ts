/** Resolves the time zone written in a time: an offset, an IANA name or an abbreviation. */
import type { Zone } from "./clock.ts";

export function fixedZone(offsetS: number): Zone {
  return { utcOffsetS: () => offsetS };
}

/** Creating a formatter is slow, and a batch may name the same zone in every message. */
const namedZones = new Map<string, Zone>();

/** Returns the zone with this IANA name, or null if the runtime does not know it. */
export function namedZone(timeZone: string): Zone | null {
  const known = namedZones.get(timeZone);
  if (known !== undefined) return known;

  let format: Intl.DateTimeFormat;
  try {
    format = new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" });
  } catch {
    return null;
  }

  const utcOffsetS = (epochS: number): number => {
    const [, sign, hours = 0, minutes = 0, seconds = 0] =
      /GMT(\D)(\d+):(\d+)(?::(\d+))?/.exec(format.format(epochS * 1_000)) ?? [];
    const offsetS = Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds);
    return sign === "+" ? offsetS : 0 - offsetS;
  };
  namedZones.set(timeZone, { utcOffsetS });
  return { utcOffsetS };
}

/**
 * The abbreviations that the tz database uses today, each group followed by its offset in hours.
 * Intl cannot replace this list: it rejects CEST, and takes BST for Bangladesh.
 */
const ABBREVIATIONS =
  " Z UT UTC GMT WET 0 BST CET MET WAT WEST 1 CAT CEST EET MEST SAST 2 EAT EEST IDT MSK 3 PKT 5" +
  " WIB 7 AWST HKT WITA 8 JST KST WIT 9 ACST 9.5 AEST CHST 10 ACDT 10.5 AEDT 11 NZST 12 NZDT 13" +
  " NDT -2.5 ADT -3 NST -3.5 EDT -4 CDT EST -5 MDT -6 MST PDT -7 AKDT PST -8 AKST HDT -9 HST -10";

/** Abbreviations whose offset depends on where they are used, by the name of the local zone. */
const REGIONAL: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  AST: { "America/|Atlantic/|Canada/|US/": -4 },
  CDT: { "Havana|Cuba": -4 },
  CST: {
    "Havana|Cuba": -5,
    "America/|Canada/|Mexico/|US/|CST6": -6,
    "Shanghai|Chongqing|Chungking|Harbin|Taipei|Maca[ou]|PRC|ROC|CST-8": 8,
  },
  IST: { "Kolkata|Calcutta|IST-5:30": 5.5, "Dublin|Eire": 1, "Jerusalem|Tel_Aviv|Israel": 2 },
  PST: { Manila: 8 },
  SST: { "Pago_Pago|Midway|Samoa": -11 },
};

/** North American names that cover both standard and daylight saving time. */
const GENERIC: Readonly<Record<string, string>> = {
  ET: "America/New_York",
  CT: "America/Chicago",
  MT: "America/Denver",
  PT: "America/Los_Angeles",
};

/**
 * Returns the zone of an abbreviation in capital letters; null if it is unknown or ambiguous.
 * @param localName returns the name of the local zone
 */
export function abbreviatedZone(name: string, localName?: () => string): Zone | null {
  const generic = GENERIC[name];
  if (generic !== undefined) return namedZone(generic);
  for (const [places, hours] of Object.entries(REGIONAL[name] ?? {}))
    if (new RegExp(places).test(localName?.() ?? "")) return fixedZone(hours * 3_600);
  const hours = new RegExp(` ${name} [A-Z ]*(\\S+)`).exec(ABBREVIATIONS)?.[1];
  return hours === undefined ? null : fixedZone(Number(hours) * 3_600);
}

/** Returns the IANA zone that people may mean when they write this abbreviation all year. */
export function colloquialZoneName(abbreviation: string): string | undefined {
  const generic = abbreviation.replace(/(?<=.)[SD]T$/, "T");
  return EUROPEAN[generic] ?? GENERIC[generic];
}

const EUROPEAN: Readonly<Record<string, string>> = {
  WET: "Europe/Lisbon",
  CET: "Europe/Berlin",
  MET: "Europe/Berlin",
  EET: "Europe/Athens",
};
