/** Shows the problems that the headline is about, and folds everything else into one line. */
import { useState } from "preact/hooks";
import type { ShownProblem } from "../../shapes.ts";
import { Problems } from "../parts/problems.tsx";
import { storage } from "../tab_storage.ts";
import { counted } from "../words.ts";

const UNFOLDED = `outbox unfolded ${location.pathname}`;

export function ProblemsByAttention({ of }: { of: readonly ShownProblem[] }) {
  const [isOpen, setOpen] = useState(() => storage()?.getItem(UNFOLDED) === "true");
  const remember = (open: boolean): void => {
    setOpen(open);
    storage()?.setItem(UNFOLDED, String(open));
  };

  const shown = of.filter((it) => it.needsAttention || it.explainsHeadline === true);
  const others = of.filter((it) => !shown.includes(it));
  const items = counted(others.length, shown.length === 0 ? "item" : "other item");

  return (
    <>
      <Problems of={shown} />
      {others.length > 0 && (
        <details
          class="other-items"
          open={isOpen}
          onToggle={(event) => remember(event.currentTarget.open)}
        >
          <summary>
            {items} that {others.length === 1 ? "needs" : "need"} no attention
          </summary>
          <Problems of={others} label="Items that need no attention" />
        </details>
      )}
    </>
  );
}
