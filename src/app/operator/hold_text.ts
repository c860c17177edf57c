/** The sentences in which the CLI and the dashboard name a hold that somebody placed earlier. */
import type { Zone } from "../../core/clock.ts";
import { count } from "../../core/format.ts";
import { formatTime } from "../../core/time.ts";
import type { Hold } from "../../store/view.ts";
import { personOf } from "../status/surroundings.ts";
import { type PlannedHold, scopeOfHold } from "./holds.ts";
import { scopeText } from "./operation_text.ts";

/** @example earlierHoldText(hold, zone) === "the hold by anna (incident), which has no end" */
export function earlierHoldText({ actor, note, ends_at }: PlannedHold, zone: Zone): string {
  const reason = note === null ? "" : ` (${note})`;
  const end = ends_at === null ? "has no end" : `lasts until ${formatTime(ends_at, zone)}`;
  return `the hold by ${personOf(actor)}${reason}, which ${end}`;
}

export function keptHoldText(hold: PlannedHold, zone: Zone): string {
  return `This does not shorten ${earlierHoldText(hold, zone)}.`;
}

/** An application may have a hold for each of its customers. */
export const MOST_LEFT_NAMED = 5;

/** Names a hold that a `resume` leaves. */
export function leftHoldText(hold: Hold, zone: Zone): string {
  if (hold.moving_to !== null) return `the messages of a move to source ${hold.note} stay on hold`;
  return `${scopeText(scopeOfHold(hold))} stay under ${earlierHoldText(hold, zone)}`;
}

export function moreLeftText(more: number): string {
  return `${count(more, "more hold")} ${more === 1 ? "stays" : "stay"} in effect`;
}
