/** Another time of day for the program: libfaketime, preloaded. */
import type { Database } from "bun:sqlite";
import { faketime } from "../../scripts/suites/faketime.ts";

const library = faketime();

/** Leases end by this clock alone then: the machine's own cannot be preloaded away. */
export const FORGET_LEASE_CLOCK = (db: Database): void =>
  void db.run("UPDATE dispatch_outbox SET lease_boot = NULL");

/**
 * The environment of a process whose wall clock is ahead, or behind where the number is negative.
 * Its monotonic clock is not.
 */
export function clockAt(seconds: number): Readonly<Record<string, string>> {
  if (library === null) throw new Error("libfaketime is missing");
  return {
    LD_PRELOAD: library,
    FAKETIME: `${seconds < 0 ? "" : "+"}${seconds}s`,
    FAKETIME_DONT_FAKE_MONOTONIC: "1",
    FAKETIME_DISABLE_SHM: "1",
  };
}
