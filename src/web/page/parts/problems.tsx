/** Lists problems, each with its reason and its main fix. The other fixes are collapsed. */
import { useId, useState } from "preact/hooks";
import type { ShownProblemGroup, ShownProblem } from "../../shapes.ts";
import { fixesOn, stepsOfFixes } from "../steps.ts";
import { FixCommands, StepButtons } from "./fixes.tsx";
import { Linked, Source, Text } from "./text.tsx";

export function Problems({
  of,
  label = "Problems",
}: {
  of: readonly ShownProblem[];
  label?: string;
}) {
  if (of.length === 0) return null;
  return (
    <ul class="problems" aria-label={label}>
      {of.map((problem) => (
        <Item key={identityOf(problem)} problem={problem} />
      ))}
    </ul>
  );
}

/**
 * Returns a problem's key, without the numbers in its sentence. If the key changed with them, the
 * item would be rebuilt and its button would lose the focus.
 */
function identityOf({ look, why }: ShownProblem): string {
  return JSON.stringify([look, why.replaceAll(/\d[\w.]*/g, "")]);
}

function Item({ problem }: { problem: ShownProblem }) {
  const { tone, why, then, said, look, lookLabel, groups, more = "", members = [] } = problem;
  // Each label names its message: beside "6 messages are waiting", "Cancel it" would be unclear.
  const fixes = fixesOn(null, problem);
  const main = fixes.slice(0, 1);
  const others = fixes.slice(1);
  const id = useId();

  return (
    <li class={tone}>
      <div class="reason">
        <h2 id={id}>
          <Source name={look?.["source"] ?? null} />
          <Linked text={why} look={lookLabel === null ? look : null} />
        </h2>
        {groups !== undefined && <Groups of={groups} more={more} />}
        {then !== "" && <Text as="p" class="soft" text={then} />}
        {said !== null && groups === undefined && (
          <Text as="p" class="output soft" title={said} text={said} />
        )}
        {lookLabel !== null && <Linked text={lookLabel} look={look} />}
        <FixCommands of={main} />
      </div>
      <StepButtons of={stepsOfFixes(main)} subject={id} />
      {others.length > 0 && (
        <details>
          <summary aria-describedby={id}>Other options</summary>
          <FixCommands of={others} />
          <StepButtons of={stepsOfFixes(others)} subject={id} />
        </details>
      )}
      {members.length > 0 && <Members of={members} subject={id} />}
    </li>
  );
}

function Groups({ of, more }: { of: readonly ShownProblemGroup[]; more: string }) {
  return (
    <ul class="groups">
      {of.map(({ count, name, said, look }) => (
        <li key={`${name} ${said}`}>
          <b class="numeric">{count}</b>
          <div>
            <Linked text={name} look={look} />{" "}
            {said !== null && <Text as="span" class="output soft" title={said} text={said} />}
          </div>
        </li>
      ))}
      {more !== "" && <li class="more soft">{more}</li>}
    </ul>
  );
}

/** The problems in a summary. They are rendered only when expanded, as there may be hundreds. */
function Members({ of, subject }: { of: readonly ShownProblem[]; subject: string }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary aria-describedby={subject}>Show {of.length} one by one</summary>
      {isOpen && <Problems of={of} label="Problems of this sort" />}
    </details>
  );
}
