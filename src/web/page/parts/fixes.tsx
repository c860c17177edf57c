/** Shows a fix as a button if the page can apply it, and else as a command. */
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { ShownFix } from "../../shapes.ts";
import type { OperatorStep } from "../steps.ts";
import { Command } from "./command.tsx";
import { Text } from "./text.tsx";

export const Steering = createContext<{
  readonly isReadOnly: boolean;
  /** Opens the dialog. Null while the dashboard is disconnected, or a view is loading. */
  readonly propose: ((step: OperatorStep) => void) | null;
}>({ isReadOnly: true, propose: null });

/** @param subject the id of the element that tells a screen reader what the buttons are about */
export function StepButtons({ of, subject }: { of: readonly OperatorStep[]; subject: string }) {
  const { isReadOnly, propose } = useContext(Steering);
  if (isReadOnly || of.length === 0) return null;

  return (
    <div class="buttons">
      {of.map((step) => (
        <button
          type="button"
          key={step.label}
          disabled={propose === null}
          aria-haspopup="dialog"
          aria-describedby={subject}
          onClick={() => propose?.(step)}
        >
          {step.label}…
        </button>
      ))}
    </div>
  );
}

export function FixCommands({ of }: { of: readonly ShownFix[] }) {
  const { isReadOnly } = useContext(Steering);
  const fixes = of.filter(({ verb }) => isReadOnly || verb === null);
  if (fixes.length === 0) return null;

  return (
    <ul class="commands">
      {fixes.map(({ label, command, isCopyable }) => (
        <li key={command}>
          <Text as="span" class="soft" text={label} />
          <Command text={command} isCopyable={isCopyable} />
        </li>
      ))}
    </ul>
  );
}
