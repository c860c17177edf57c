/** Types one ping into a pane, and presses no key unless the screen shows that it is safe. */
import type { Clock } from "../../core/clock.ts";
import { shortened } from "../../core/format.ts";
import { sha256 } from "../../platform/hash.ts";
import { type Profile, readBox, recognise } from "./agents.ts";
import { readAnyProgram } from "./any_program.ts";
import { type Pane, unlessRefused } from "./pane.ts";
import { type Reading, type Screen, squash } from "./screen.ts";

/** The pane option that tells a retry about a paste that was not submitted. */
const PASTE = "@outbox-paste";
const NOT_OURS = "-";

/** A program gets this many looks to react. An Enter without a pause can count as part of a paste. */
const PATIENCE = { looks: 8, pauseMs: 500 };

/** After such a last word, Enter would pick a completion or add a line, unless a space follows. */
const COMPLETED = /^[/$#:]|@|\\$/;

interface Paste {
  /** The state before the paste; empty if there was no paste. */
  readonly before: string;
  /** A checksum of the message, agent and screen at that time, while the paste may still be read. */
  readonly unread: string;
  /** A checksum of the paste as an input box showed it; empty if none has. */
  readonly shown: string;
}

interface View extends Reading {
  readonly screen: Screen;
  readonly group: string;
}

export class Typist {
  private readonly pane: Pane;
  private readonly text: string;
  private readonly clock: Clock;
  private profile: Profile | null = null;
  private hasSeenBox = false;
  private paste: Paste = { before: "", unread: "", shown: "" };

  constructor(pane: Pane, text: string, clock: Clock) {
    [this.pane, this.text, this.clock] = [pane, text, clock];
  }

  /**
   * Returns the screen as it was before the ping. `isTaken` is false if the agent was told to try
   * again and shows its limit menu once more.
   * @param id the message, so that its retry does not paste a second time
   * @throws OutboxError `no`
   */
  async submit(id: string): Promise<{ readonly isTaken: boolean; readonly screen: Screen }> {
    using _ = this.pane.lock();
    const [sum, before = "", unread = "", shown = ""] = this.pane.format(`#{${PASTE}}`).split(" ");
    // A collapsed paste that no attempt has seen is the user's, unless the ping could be collapsed.
    const unseen = /\n|.{100}/.test(this.text) ? "" : NOT_OURS;
    if (sum === sumOf(this.text)) this.paste = { before, unread, shown: shown || unseen };
    let view = await this.until(() => true, 0);
    if (view.state === "limit") view = await this.leaveMenu(view);
    if (view.state === "limit") return { isTaken: false, screen: view.screen };
    if (view.state !== "typed") this.pasteText(view, id);
    await this.awaitText();
    this.pane.press("Enter");
    if (this.profile !== null) await this.awaitTaken();
    this.pane.set(PASTE, null);
    return { isTaken: true, screen: view.screen };
  }

  /** Escape is pressed only once, because a second one opens the history in some agents. */
  private async leaveMenu({ screen: { rows } }: View): Promise<View> {
    const dialog = rows.join("\n").split("\n╭").at(-1) ?? "";
    const retry = this.profile?.retryOption?.exec(dialog)?.groups;
    this.pane.press(retry?.["selected"] ? "Enter" : (retry?.["key"] ?? "Escape"));
    // The menu comes back if a retry meets the limit again, so the first looks prove nothing.
    const view = await this.until(({ state }, looks) => state !== "limit" && (!retry || looks > 4));
    if (view.state === "limit" && retry === undefined)
      throw this.pane.failure(`Escape did not close the limit menu: ${view.quote}`);
    return view;
  }

  private pasteText({ state, quote, screen, group }: View, id: string): void {
    if (state === "draft")
      throw this.pane.failure(`the prompt holds text that was not sent: ${shortened(quote)}`);
    // If nothing has changed since the last paste, the agent may still read that one.
    const unread = sumOf(`${id} ${group} ${this.profile === null ? quote : screen.rows.join("")}`);
    if (unread === this.paste.unread) return;
    this.remember({ before: state, unread, shown: "" });
    const mayComplete = this.profile !== null && COMPLETED.test(this.text.split(/\s/).at(-1) ?? "");
    this.pane.paste(mayComplete ? `${this.text} ` : this.text);
  }

  private async awaitText(): Promise<void> {
    const { state, quote } = await this.until((view) => /typed|limit/.test(view.state));
    const shown = state === "typed" ? sumOf(squash(quote)) : NOT_OURS;
    if (this.profile !== null && state !== "ready") this.remember({ unread: "", shown });
    if (state === "typed") return;
    if (state === "limit") this.remember({ unread: "" });
    const why = state === "limit" ? "a limit menu opened" : "the text did not appear at the prompt";
    const what = state === "draft" ? `the prompt holds other text (${shortened(quote)})` : why;
    throw this.pane.failure(`${what}, so Enter was not pressed`);
  }

  /** Two looks must agree, because one may fall into a redraw. */
  private async awaitTaken(): Promise<void> {
    const letters = (text: string): string => text.replace(/\P{L}/gu, "");
    const start = letters(this.text).slice(0, 4);
    for (let [looks, gone] = [1, 0]; gone < 2; looks++) {
      await this.clock.sleep(PATIENCE.pauseMs);
      // An agent may well exit after a ping.
      const { state, quote = "" } = unlessRefused(() => this.look()) ?? {};
      // Enter may have picked a completion or added a line. Other text is the user's next draft.
      const stays = state === "typed" || (state === "draft" && letters(quote).includes(start));
      gone = stays ? 0 : gone + 1;
      if (stays && looks >= PATIENCE.looks)
        throw this.pane.failure(
          `after Enter, the text is still at the prompt: ${shortened(quote)}`,
        );
    }
  }

  /** Pauses and looks until the view is the wanted one. Returns the last view in any case. */
  private async until(isWanted: (view: View, looks: number) => boolean, first = 1): Promise<View> {
    for (let looks = first; ; looks++) {
      if (looks > 0) await this.clock.sleep(PATIENCE.pauseMs);
      const view = this.look();
      // A box can vanish for a moment while it is redrawn.
      if (view.state === "elsewhere" && looks < PATIENCE.looks) continue;
      this.refuseIfUnsafe(view);
      if (isWanted(view, looks) || looks === PATIENCE.looks) return view;
    }
  }

  private refuseIfUnsafe({ state, quote }: View): void {
    if (state === "shell")
      throw this.pane.failure("the agent is in shell mode, and would run the text as a command");
    if (state !== "question" && state !== "elsewhere") return;
    // A dialog may have swallowed the paste.
    if (this.paste.before !== "") this.remember({ unread: "" });
    throw this.pane.failure(
      state === "question"
        ? `a question is waiting for you: ${quote}`
        : `${this.profile?.name} is not showing its prompt; return to the conversation`,
    );
  }

  private look(): View {
    const group = this.pane.requireAgent();
    const screen = this.pane.capture();
    // Once an agent has shown its box, its other screens are not those of another program.
    this.profile = recognise(screen) ?? (this.hasSeenBox ? this.profile : null);
    this.hasSeenBox ||= Boolean(this.profile?.findBox(screen));
    return { ...readScreen(screen, this.profile, this.text, this.paste), screen, group };
  }

  private remember(change: Partial<Paste>): void {
    const paste = (this.paste = { ...this.paste, ...change });
    this.pane.set(PASTE, [sumOf(this.text), paste.before, paste.unread, paste.shown].join(" "));
  }
}

/** Reads a screen by the agent's profile, or by the rules for any program. */
export function readScreen(
  screen: Screen,
  profile: Profile | null,
  text: string,
  { before, shown }: Omit<Paste, "unread">,
): Reading {
  if (profile === null) return readAnyProgram(screen, text, before);
  const box = profile.findBox(screen);
  if (box === null) {
    const { state, quote } = readAnyProgram(screen, text, "");
    return { state: state === "limit" || state === "question" ? state : "elsewhere", quote };
  }
  const reading = readBox(screen, profile, box, { text, isPasted: before !== "" });
  // The user may have replaced our paste with one that is collapsed too.
  const isSame = shown === "" || shown === sumOf(squash(reading.quote));
  return isSame ? reading : readBox(screen, profile, box, { text, isPasted: false });
}

function sumOf(text: string): string {
  return sha256(text).slice(0, 16);
}
