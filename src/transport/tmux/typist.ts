/** Types one ping into a pane, and presses no key unless the screen shows that it is safe. */
import type { Clock } from "../../core/clock.ts";
import { shortened } from "../../core/format.ts";
import { sha256 } from "../../platform/hash.ts";
import { type Profile, readBox, recognise } from "./agents.ts";
import { readAnyProgram } from "./any_program.ts";
import type { Pane } from "./pane.ts";
import { pageOf } from "./questions.ts";
import { type Reading, type Screen, squash } from "./screen.ts";

/** The pane option that tells a retry about a paste that was not submitted. */
const PASTE = "@outbox-paste";

/** A program gets this many looks to react. An Enter without a pause can count as part of a paste. */
const PATIENCE = { looks: 8, pauseMs: 500 };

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
    if (sum === sumOf(this.text)) this.paste = { before, unread, shown };
    let view = this.lookOrRefuse();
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
  private async leaveMenu(menu: View): Promise<View> {
    const label = this.profile?.retryOption;
    if (label === undefined) this.pane.press("Escape");
    else await this.choose(label, menu);
    // The menu comes back if the retry meets the limit again, so the first looks prove nothing.
    const view = await this.until(({ state }, looks) => state !== "limit" && (!label || looks > 4));
    if (view.state === "limit" && label === undefined)
      throw this.pane.failure(`Escape did not close the limit menu: ${view.quote}`);
    return view;
  }

  private async choose(label: RegExp, menu: View): Promise<void> {
    let view = menu;
    for (let moves = 0; view.state === "limit" && moves < PATIENCE.looks; moves++) {
      const distance = distanceTo(label, view.screen);
      if (distance === null) break;
      this.pane.press(distance === 0 ? "Enter" : distance < 0 ? "Up" : "Down");
      if (distance === 0) return;
      view = await this.until(({ screen }) => distanceTo(label, screen) !== distance);
      if (distanceTo(label, view.screen) === distance) break;
    }
    throw this.pane.failure(
      `no option to try again can be chosen in the limit menu: ${view.quote}`,
    );
  }

  private pasteText({ state, quote, screen, group }: View, id: string): void {
    if (state === "draft")
      throw this.pane.failure(`the prompt holds text that was not sent: ${shortened(quote)}`);
    // If nothing has changed since the last paste, the agent may still read that one.
    const unread = sumOf(`${id} ${group} ${this.profile === null ? quote : screen.rows.join("")}`);
    if (unread === this.paste.unread) return;
    this.remember({ before: state, unread, shown: "" });
    // A final space closes the completion of a file or command, which would swallow Enter.
    const mayComplete =
      this.profile !== null &&
      /[@$/\\#:]/.test(
        this.text
          .split(/\s/)
          .at(-1)
          ?.replace(/(?<=.)[$#:]/g, "") ?? "",
      );
    this.pane.paste(mayComplete ? `${this.text} ` : this.text);
  }

  private async awaitText(): Promise<void> {
    const { state, quote } = await this.until(
      (view) => view.state === "typed" || view.state === "limit",
    );
    if (this.profile !== null && (state === "typed" || state === "draft"))
      this.remember({
        ...this.paste,
        unread: "",
        shown: state === "typed" ? sumOf(squash(quote)) : "none",
      });
    if (state === "typed") return;
    if (state === "limit") this.forgetUnread();
    if (state === "limit") throw this.pane.failure("a limit menu opened during the paste");
    const what =
      state === "draft"
        ? `the prompt holds other text (${shortened(quote)})`
        : "the text did not appear at the prompt";
    throw this.pane.failure(`${what}, so Enter was not pressed`);
  }

  /** Two looks must agree, because a box can vanish for a moment while it is redrawn. */
  private async awaitTaken(): Promise<void> {
    const letters = (text: string): string => text.replace(/\P{L}/gu, "");
    let [quote, gone] = ["", 0];
    for (let looks = 0; gone < 2; looks++) {
      if (gone === 0 && looks >= PATIENCE.looks)
        throw this.pane.failure(
          `Enter was pressed, but the text is still at the prompt: ${shortened(quote)}`,
        );
      await this.clock.sleep(PATIENCE.pauseMs);
      const box = this.boxOrNull();
      // Enter may have picked a completion or added a line. Other text is the user's next draft.
      const isEdited =
        box?.state === "draft" && letters(box.quote).includes(letters(this.text).slice(0, 4));
      [quote, gone] = box?.state === "typed" || isEdited ? [box.quote, 0] : [quote, gone + 1];
    }
  }

  /** An agent may well exit after a ping. */
  private boxOrNull(): Reading | null {
    try {
      return this.look();
    } catch {
      return null;
    }
  }

  /** Pauses and looks until the view is the wanted one. Returns the last view in any case. */
  private async until(isWanted: (view: View, looks: number) => boolean): Promise<View> {
    for (let looks = 1; ; looks++) {
      await this.clock.sleep(PATIENCE.pauseMs);
      const view = this.lookOrRefuse();
      if (isWanted(view, looks) || looks === PATIENCE.looks) return view;
    }
  }

  private lookOrRefuse(): View {
    const view = this.look();
    const { state, quote } = view;
    if (state === "shell")
      throw this.pane.failure("the agent is in shell mode, and would run the text as a command");
    if (state !== "question" && state !== "elsewhere") return view;
    this.forgetUnread();
    throw this.pane.failure(
      state === "question"
        ? `a question is waiting for you: ${quote}`
        : `${this.profile?.name} is not showing its prompt; return to the conversation`,
    );
  }

  private look(): View {
    const group = this.pane.requireAgent();
    const screen = this.pane.capture();
    this.profile = recognise(screen) ?? this.profile;
    return { ...readScreen(screen, this.profile, this.text, this.paste), screen, group };
  }

  /** A dialog may have swallowed the paste. */
  private forgetUnread(): void {
    if (this.paste.before !== "") this.remember({ ...this.paste, unread: "" });
  }

  private remember(paste: Paste): void {
    this.paste = paste;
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

/** Returns how many rows the option with this label is below the selected one of the lowest menu. */
function distanceTo(label: RegExp, screen: Screen): number | null {
  const { at } = pageOf(screen);
  const options = screen.rows.map((_, y) => /^(● )?\d\. (.*)/.exec(at(y + 1).text));
  const wanted = options.findLastIndex((option) => label.test(option?.[2] ?? ""));
  const selected = options.findLastIndex((option) => option?.[1] !== undefined);
  const span = screen.rows.slice(Math.min(wanted, selected), Math.max(wanted, selected));
  return wanted === -1 || selected === -1 || span.some((row) => !row.startsWith("│"))
    ? null
    : wanted - selected;
}

function sumOf(text: string): string {
  return sha256(text).slice(0, 16);
}
