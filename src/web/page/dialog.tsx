/** Asks before a change: how many messages, to whom, and which command does the same. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { ChangeReport, Preview, Verb } from "../change_shapes.ts";
import { queryOf } from "./url.ts";
import { Command } from "./parts/command.tsx";
import { Clipped, Lines, Stored } from "./parts/text.tsx";
import { connection } from "./server/connection.ts";
import { isNumberOf, needsNumber, type Step } from "./steps.ts";
import { capitalized, counted, formatCount } from "./words.ts";

export interface Done {
  readonly says: readonly string[];
  readonly command: string;
}

type Stage =
  | { readonly is: "counting" }
  | { readonly is: "asking" | "working"; readonly preview: Preview }
  | { readonly is: "failed"; readonly title: string; readonly says: readonly string[] };

export function Dialog({ step, onClose }: { step: Step; onClose: (done: Done | null) => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [stage, setStage] = useState<Stage>({ is: "counting" });

  // The preview is asked for once, so that its number does not change while somebody reads it.
  useLayoutEffect(() => void previewOf(step).then(setStage), [step]);
  // Whoever opens the dialog with Enter and presses Enter again has changed nothing.
  useLayoutEffect(() => {
    if (dialog.current?.open === false) dialog.current.showModal();
    dialog.current?.querySelector<HTMLElement>("input, .buttons button")?.focus();
  }, [stage.is]);

  const close = (done: Done | null) => {
    dialog.current?.close();
    onClose(done);
  };
  const leave = () => close(null);
  // Escape cannot call back a change that has begun, and must not hide how it ends.
  const escape = (event: Event) => {
    event.preventDefault();
    if (stage.is !== "working") leave();
  };
  const confirm = async (preview: Preview) => {
    setStage({ is: "working", preview });
    const path = `api/change?${queryOf([["plan", preview.plan ?? ""]])}`;
    const { value, failure } = await connection.ask<ChangeReport>(path, "POST");
    connection.refreshViews();
    if (failure)
      setStage({
        is: "failed",
        title: "Could not confirm the change",
        says: [capitalized(failure.text)],
      });
    else if (value.isDone) close({ says: value.says, command: preview.command });
    else setStage({ is: "failed", title: "Some changes were not applied", says: value.says });
  };

  return (
    <dialog
      ref={dialog}
      class={stage.is}
      onCancel={escape}
      aria-labelledby="question"
      aria-describedby="consequence"
    >
      {stage.is === "counting" && <Counting onLeave={leave} />}
      {stage.is === "failed" && <Failed title={stage.title} says={stage.says} onLeave={leave} />}
      {"preview" in stage && (
        <Question
          verb={step.verb}
          preview={stage.preview}
          isWorking={stage.is === "working"}
          onConfirm={() => void confirm(stage.preview)}
          onLeave={leave}
        />
      )}
    </dialog>
  );
}

async function previewOf({ verb, params }: Step): Promise<Stage> {
  const path = `api/preview?${queryOf([["verb", verb], ...params])}`;
  const { value, failure } = await connection.ask<Preview>(path);
  if (failure)
    return { is: "failed", title: "Could not load the preview", says: [capitalized(failure.text)] };
  return { is: "asking", preview: value };
}

function Counting({ onLeave }: { onLeave: () => void }) {
  return (
    <>
      <p id="question">Counting messages…</p>
      <div class="buttons">
        <button type="button" onClick={onLeave}>
          Close
        </button>
      </div>
    </>
  );
}

function Failed(props: { title: string; says: readonly string[]; onLeave: () => void }) {
  return (
    <div role="alert">
      <h2 id="question">{props.title}</h2>
      <div id="consequence">
        <Lines of={props.says} />
      </div>
      <div class="buttons">
        <button type="button" onClick={props.onLeave}>
          Close
        </button>
      </div>
    </div>
  );
}

interface QuestionProps {
  readonly verb: Verb;
  readonly preview: Preview;
  readonly isWorking: boolean;
  readonly onConfirm: () => void;
  readonly onLeave: () => void;
}

function Question({ verb, preview, isWorking, onConfirm, onLeave }: QuestionProps) {
  const [typed, setTyped] = useState("");
  const hasPlan = preview.plan !== null;
  const mustType = hasPlan && needsNumber(preview);
  const isReady = !isWorking && (!mustType || isNumberOf(typed, preview.count));
  const submit = (event: Event) => {
    event.preventDefault();
    if (isReady) onConfirm();
  };
  return (
    <form onSubmit={submit}>
      <h2 id="question">
        <Stored text={preview.title} />
      </h2>
      <p id="consequence">
        <Stored text={preview.what} />
      </p>
      {preview.destinations.length > 0 && <Recipients {...preview} />}
      <div class="blocked">
        <Lines of={preview.notes} />
      </div>
      {preview.command !== "" && <Command text={preview.command} />}
      {mustType && (
        <label>
          Type the number of messages to confirm
          <input
            name="count"
            inputMode="numeric"
            autocomplete="off"
            aria-describedby="question consequence"
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </label>
      )}
      <div class="buttons">
        <button
          type="button"
          disabled={isWorking}
          aria-describedby="question consequence"
          onClick={onLeave}
        >
          Close
        </button>
        {hasPlan && (
          <button type="submit" class={preview.isFinal ? "final" : "primary"} disabled={!isReady}>
            {isWorking ? "Applying…" : confirmation(verb, preview.count)}
          </button>
        )}
      </div>
    </form>
  );
}

function Recipients({ destinations, moreDestinations }: Preview) {
  return (
    <ul class="recipients soft" aria-label="Destinations">
      {destinations.map(({ to, count }) => (
        <li key={to}>
          <span class="numeric">{formatCount(count)} to </span>
          <Clipped text={to} />
        </li>
      ))}
      {moreDestinations > 0 && (
        <li>
          <span class="numeric">and </span>
          {counted(moreDestinations, "more destination")}
        </li>
      )}
    </ul>
  );
}

/** A hold also covers messages that come later, so its button names no number. */
function confirmation(verb: Verb, count: number): string {
  const messages = counted(count, "message");
  const labels = {
    retry: `Retry ${messages}`,
    cancel: `Cancel ${messages}`,
    purge: `Purge ${messages}`,
    hold: "Hold",
    resume: "Resume",
    seen: "Mark as seen",
  };
  return labels[verb];
}
