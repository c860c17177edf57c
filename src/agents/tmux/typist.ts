/**
 * Types one ping into a pane, and presses no key unless the screen shows that it is safe. `submit`
 * locks the pane, waits until the program has read its earlier input, and leaves any limit menu. It
 * then pastes the text, waits until that stands alone at the prompt, presses Enter, and waits until
 * the program has taken it. A draft, an open question or shell mode fails the attempt. A
 * conditional ping is checked again before the paste and before Enter, and erased if it is no
 * longer needed. An attempt can end at any step, so the paste is first recorded in a pane option: a
 * retry continues from there instead of typing the text twice.
 */
import type { Clock } from "../../core/clock.ts";
import { shortened } from "../../core/format.ts";
import { discardUnread } from "../../platform/terminal.ts";
import type { Agent } from "../screen/agent.ts";
import { agentNamed, boxOf, recognise } from "../screen/agents.ts";
import { hasInputBehindCursor } from "../screen/any_program.ts";
import { conversationOn } from "../screen/conversation.ts";
import { type Pasted, readScreen, sumOf } from "../screen/reading.ts";
import { type PromptState, type Screen, squash } from "../screen/screen.ts";
import { nullIfRefused } from "./client.ts";
import type { Pane, Sight } from "./pane.ts";

/** The pane option that tells a retry about a paste that was not submitted. */
const PASTE = "@outbox-paste";
/** A value of `shown` that matches no checksum, so a collapsed paste counts as the user's. */
const NOT_OURS = "-";

/**
 * How many looks a program gets to react, and the pause before each. Without a pause, Enter could
 * count as part of the paste.
 */
const PATIENCE = { looks: 8, pauseMs: 500 };

/** After such a last word, Enter would pick a completion or add a line, unless a space follows. */
const COMPLETED = /^[/$#:]|@|\\$/;

const NOT_READING = "the program is not reading its input";

interface Paste extends Pasted {
  /**
   * Set while the program may still read the paste: a checksum of the message, the agent and its
   * screen at that time. If the line is left waiting after Enter, the checksum omits the screen.
   */
  readonly unread: string;
}

type View = PromptState & Sight;

/** For a ping that is sent only while it is needed. */
interface Condition<Objection> {
  readonly objection: () => Promise<Objection | null>;
  /** Without a text of its own, a ping is complete once a menu has resumed the work. */
  readonly hasOwnText: boolean;
  /** Why the text must not be typed, although a menu may resume the work. */
  readonly veto: string | null;
}

interface WayOut {
  readonly key: string;
  readonly isRetry: boolean;
  /** False for a retry whose request has been cancelled. */
  readonly resumes: boolean;
}

interface Submitted<Objection> {
  readonly isTaken: boolean;
  readonly screen: Screen;
  readonly objection?: Objection;
}

export class Typist {
  private readonly pane: Pane;
  private readonly text: string;
  private readonly clock: Clock;
  /** The agent whose profile fits the screen. */
  private agent: Agent | null = null;
  private hasSeenBox = false;
  /** Whether a menu was told to try again. */
  private hasResumed = false;
  private paste: Paste = { before: "", unread: "", shown: "" };

  constructor(pane: Pane, text: string, clock: Clock) {
    this.pane = pane;
    this.text = text;
    this.clock = clock;
  }

  /**
   * Returns the screen as it was before the ping. `isTaken` is false if the agent was told to try
   * again and shows its limit menu once more.
   * @param id the message, so that its retry does not paste a second time
   * @throws OutboxError `no`
   */
  async submit<Objection>(
    id: string,
    condition?: Condition<Objection>,
  ): Promise<Submitted<Objection>> {
    await using _ = await this.pane.lock();
    const [sum, before = "", unread = "", shown = ""] = (
      await this.pane.format(`#{${PASTE}}`)
    ).split(" ");
    // A collapsed paste that no attempt has seen is the user's, unless the ping could be collapsed.
    const unseen = /\n|.{100}/.test(this.text) ? "" : NOT_OURS;
    if (sum === sumOf(this.text)) this.paste = { before, unread, shown: shown || unseen };

    let view = await this.look();
    // An earlier attempt may have pressed Enter, and left the line for a busy program to read.
    const isEntered = this.paste.unread === sumOf(`${id} ${view.group}`);
    if (!isEntered) {
      view = await this.until(({ hasUnread }) => !hasUnread, 0);
      if (view.hasUnread) throw this.pane.failure(NOT_READING);

      if (condition?.veto && !this.wayOut(view).resumes) throw this.pane.failure(condition.veto);
      if (view.state === "limit")
        view = await this.leaveMenu(view, condition?.hasOwnText === false);
      if (view.state === "limit") return { isTaken: false, screen: view.screen };
      if (this.hasResumed && condition?.hasOwnText === false)
        return { isTaken: true, screen: view.screen };

      const stopped = await this.stopIfUnneeded(view, condition);
      if (stopped !== null) return stopped;
      if (view.state !== "typed") await this.pasteText(view, id);
    }

    const typed = isEntered ? view : await this.awaitText(id);
    const stopped = isEntered ? null : await this.stopIfUnneeded(typed, condition);
    if (stopped !== null) return stopped;
    if (!isEntered) await this.pane.press("Enter");

    await this.awaitTaken(typed, id);
    await this.pane.set(PASTE, null);
    return { isTaken: true, screen: view.screen };
  }

  /**
   * Returns null if the ping is still needed. Otherwise erases our paste, if it is at the prompt.
   */
  private async stopIfUnneeded<T>(
    { state, screen }: View,
    condition?: Condition<T>,
  ): Promise<Submitted<T> | null> {
    const objection = this.hasResumed ? null : await condition?.objection();
    if (objection == null) return null;
    if (state === "typed" && this.paste.before !== "")
      await this.pane.press(`-N ${this.text.length + 1} BSpace`);
    await this.pane.set(PASTE, null);
    return { isTaken: false, screen, objection };
  }

  /** Returns the key that closes a limit menu, and whether it has the agent try again. */
  private wayOut({ screen: { rows }, agent }: View): WayOut {
    const dialog = rows.join("\n").split("\n╭").at(-1) ?? "";
    const menu = this.agent?.menu ?? agentNamed(agent?.program)?.menu;
    const retry = menu?.retry.exec(dialog)?.groups;
    const option = retry ?? menu?.stop.exec(dialog)?.groups;
    const key = option?.["selected"] ? "Enter" : (option?.["key"] ?? "Escape");
    const isRetry = retry !== undefined;
    return { key, isRetry, resumes: isRetry && !menu?.cancelled.test(squash(rows.join(""))) };
  }

  /** Escape is pressed only once, because a second one opens the history in some agents. */
  private async leaveMenu(menu: View, mayEndHere: boolean): Promise<View> {
    const { key, isRetry, resumes } = this.wayOut(menu);
    await this.pane.press(key);
    this.hasResumed = resumes;

    // The menu comes back if a retry meets the limit again, so the first looks prove nothing.
    if (this.hasResumed && mayEndHere) {
      await this.clock.sleep(5 * PATIENCE.pauseMs);
      return this.look();
    }

    // An option that gives up the request brings its spinner back for a moment. That is no work.
    const givesUp = key !== "Escape" && !resumes;
    const isStopping = ({ screen, agent }: View): boolean =>
      givesUp && conversationOn(screen, agent?.program ?? "").state === "working";

    const view = await this.until(
      (next, looks) => next.state !== "limit" && !isStopping(next) && (!isRetry || looks > 4),
    );
    if (isStopping(view)) throw this.pane.failure("the agent has not yet stopped its request");
    if (view.state === "limit" && !isRetry)
      throw this.pane.failure(`${key} did not close the limit menu: ${view.quote}`);
    return view;
  }

  private async pasteText(view: View, id: string): Promise<void> {
    const { state, quote, isKnown, screen } = view;
    // Text at the cursor is a draft if the agent has a profile, because the placeholders of those
    // agents are faint, or keep a distance from the cursor.
    if (state === "draft" || (state === "unsure" && (isKnown || hasInputBehindCursor(screen))))
      throw this.pane.failure(`the prompt holds text that was not sent: ${shortened(quote)}`);

    // If nothing has changed since the last paste, the agent may still read that one.
    const unread = this.sumOfView(view, id);
    if (unread === this.paste.unread) return;
    await this.remember({ before: state, unread, shown: "" });
    const mayComplete = isKnown && COMPLETED.test(this.text.split(/\s/).at(-1) ?? "");
    await this.pane.paste(mayComplete ? `${this.text} ` : this.text);
  }

  private sumOfView({ group, quote, screen, hasReader }: View, id: string): string {
    const shown = this.agent === null ? quote : screen.rows.join("");
    return sumOf(`${id} ${group} ${screen.isLineMode && hasReader} ${shown}`);
  }

  private async awaitText(id: string): Promise<View> {
    const view = await this.until(({ state }) => /typed|limit/.test(state));
    const { state, quote, screen, hasReader } = view;
    const shown = state === "typed" ? sumOf(squash(quote)) : NOT_OURS;
    if (state !== "ready" && state !== "unsure") await this.remember({ unread: "", shown });
    if (state === "typed") return view;

    if (state === "ready" && screen.isLineMode && !hasReader) {
      // Output has buried the unfinished line, which would be joined with the next one.
      await this.withdraw(view, id);
      throw this.pane.failure(NOT_READING);
    }

    const why = state === "limit" ? "a limit menu opened" : "the text did not appear at the prompt";
    const what = state === "draft" ? `the prompt holds other text (${shortened(quote)})` : why;
    throw this.pane.failure(`${what}, so Enter was not pressed`);
  }

  /**
   * Waits until the ping has left the prompt and been read. Two looks in a row must agree, because
   * one may catch a redraw.
   */
  private async awaitTaken(typed: View, id: string): Promise<void> {
    const letters = (text: string): string => text.replace(/\P{L}/gu, "");
    const start = letters(this.text).slice(0, 4);
    const { cursor, rows, isLineMode } = typed.screen;
    let isUnread = isLineMode === true && typed.isUnderShell && !typed.hasReader;

    let looksGone = 0;
    for (let looks = 1; looksGone < 2; looks++) {
      await this.clock.sleep(PATIENCE.pauseMs);
      const view = await this.look().catch(nullIfRefused);
      if (this.pane.tmux.timeout !== null) throw this.pane.tmux.timeout;

      // An agent may well exit after a ping, but not before it has read it.
      if (view === null && isUnread) throw this.pane.failure("the program ended without reading");
      if (view === null) return;

      const { state, quote, screen } = view;
      // Enter may have picked a completion or added a line. Other text is the user's next draft.
      const showsPing = state === "typed" || (state === "draft" && letters(quote).includes(start));
      // A line-based program leaves the text on the screen, and only the cursor moves on.
      const isUnchanged = Bun.deepEquals([screen.cursor, screen.rows], [cursor, rows]);
      const clearsItsPrompt = view.isKnown || view.isBoxed;
      const isAtPrompt = showsPing && (clearsItsPrompt || (isUnchanged && state === "typed"));

      // If the terminal cannot be examined, only the screen shows whether the line was read.
      const showsNoPrompt = quote === "" && !view.isBoxed;
      const seemsUnread = !view.isKnown && (showsPing || showsNoPrompt);
      isUnread = view.hasUnread ?? seemsUnread;

      looksGone = isAtPrompt || isUnread ? 0 : looksGone + 1;
      const hasTimedOut = looksGone === 0 && looks >= PATIENCE.looks;
      if (!hasTimedOut) continue;

      if (isUnread) throw await this.leaveUnread(view, id);
      await this.remember({ unread: "" });
      throw this.pane.failure(`after Enter, the text is still at the prompt: ${shortened(quote)}`);
    }
  }

  /** The line may wait for a busy program, unless a shell would run it when that program ends. */
  private async leaveUnread(view: View, id: string): Promise<Error> {
    const mayWait = !view.isUnderShell || !view.screen.isLineMode;
    if (mayWait) await this.remember({ unread: sumOf(`${id} ${view.group}`) });
    else await this.withdraw(view, id);
    return this.pane.failure(
      `${NOT_READING}, so the ping ${mayWait ? "is unread" : "was withdrawn"}`,
    );
  }

  /**
   * Discards the unread input. A retry then pastes nothing until the program is reading. Where that
   * cannot be seen, as on macOS, the retry must type to find out.
   */
  private async withdraw(view: View, id: string): Promise<void> {
    view.terminals.forEach(discardUnread);
    await this.remember({ unread: view.hasReader === undefined ? "" : this.sumOfView(view, id) });
  }

  /** Pauses and looks until the view is the wanted one. Returns the last view in any case. */
  private async until(isWanted: (view: View, looks: number) => boolean, first = 1): Promise<View> {
    for (let looks = first; ; looks++) {
      if (looks > 0) await this.clock.sleep(PATIENCE.pauseMs);
      const view = await this.look();
      // A box can vanish for a moment while it is redrawn.
      if (view.state === "elsewhere" && looks < PATIENCE.looks) continue;
      await this.refuseIfUnsafe(view);
      if (isWanted(view, looks) || looks === PATIENCE.looks) return view;
    }
  }

  private async refuseIfUnsafe({ state, quote }: View): Promise<void> {
    if (state === "shell")
      throw this.pane.failure("the agent is in shell mode, and would run the text as a command");
    if (state !== "question" && state !== "elsewhere") return;
    // A dialog may have swallowed the paste.
    if (this.paste.before !== "") await this.remember({ unread: "" });
    throw this.pane.failure(
      state === "question"
        ? `a question is waiting for you: ${quote}`
        : `${this.agent?.name} is not showing its prompt; return to the conversation`,
    );
  }

  private async look(): Promise<View> {
    const sight = await this.pane.requireAgent();
    const { screen } = sight;
    // Once an agent has shown its box, its other screens are not those of another program.
    this.agent = recognise(screen) ?? (this.hasSeenBox ? this.agent : null);
    this.hasSeenBox ||= boxOf(this.agent, screen) !== null;
    const isKnown = sight.isKnown || this.agent !== null;
    return { ...readScreen(screen, this.agent, this.text, this.paste), ...sight, isKnown };
  }

  private async remember(change: Partial<Paste>): Promise<void> {
    const paste = (this.paste = { ...this.paste, ...change });
    await this.pane.set(
      PASTE,
      [sumOf(this.text), paste.before, paste.unread, paste.shown].join(" "),
    );
  }
}
