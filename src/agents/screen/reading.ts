/** Says what a screen means for a ping. */
import { sha256 } from "../../platform/hash.ts";
import type { Agent } from "./agent.ts";
import { boxOf, recognise } from "./agents.ts";
import { readAnyProgram } from "./any_program.ts";
import { readBox } from "./input_box.ts";
import { type PromptState, type Screen, squash } from "./screen.ts";

export interface Pasted {
  /** The state before the paste; empty if there was no paste. */
  readonly before: string;
  /** A checksum of the paste as an input box showed it; empty if none has. */
  readonly shown: string;
}

/** Reads a screen by the agent's profile, or by the rules for any program. */
export function readScreen(
  screen: Screen,
  agent: Agent | null,
  text: string,
  { before, shown }: Pasted,
): PromptState {
  const box = boxOf(agent, screen);
  const read = (before: string): PromptState => {
    if (agent?.profile && box)
      return readBox(screen, agent.profile, box, { text, isPasted: before !== "" });
    const { state, quote } = readWithoutBox(screen, agent, text, before);
    // A sparse layout may be recognised only by its placeholder, which the paste has replaced.
    const isSparse = state === "typed" && recognise(screen) === null;
    const isTrusted = agent === null || isSparse || state === "limit" || state === "question";
    return { state: isTrusted ? state : "elsewhere", quote };
  };

  const reading = read(before);
  // The user may have replaced our paste with another that is collapsed too. So if the prompt shows
  // something else than before, it is read as if nothing had been pasted.
  const isSame = shown === "" || shown === sumOf(squash(reading.quote));
  return isSame || squash(reading.quote).endsWith(squash(text)) ? reading : read("");
}

/** Reads a screen by the rules for any program, and knows the agent's own limit menu too. */
export function readWithoutBox(
  screen: Screen,
  agent: Agent | null,
  text: string,
  before: string,
): PromptState {
  const reading = readAnyProgram(screen, text, before);
  const isLimit =
    reading.state === "question" && agent?.limitMenu?.test(squash(screen.rows.join("")));
  return isLimit ? { ...reading, state: "limit" } : reading;
}

export function sumOf(text: string): string {
  return sha256(text).slice(0, 16);
}
