/** The sentences in which the CLI and the dashboard name a hold that somebody placed earlier. */
import type { Zone } from "../../core/clock.ts";
import { formatTime } from "../../core/time.ts";
import { personOf } from "../status/surroundings.ts";
import type { PlannedHold } from "./holds.ts";

/** @example earlierHoldText(hold, zone) === "the hold by anna (incident), which has no end" */
export function earlierHoldText({ actor, note, ends_at }: PlannedHold, zone: Zone): string {
  const reason = note === null ? "" : ` (${note})`;
  const end = ends_at === null ? "has no end" : `lasts until ${formatTime(ends_at, zone)}`;
  return `the hold by ${personOf(actor)}${reason}, which ${end}`;
}

export function keptHoldText(hold: PlannedHold, zone: Zone): string {
  return `This does not shorten ${earlierHoldText(hold, zone)}.`;
}
