/** The rows of the list. The arrows, j and k move the focus through them, and Enter opens one. */
import type { Messages, Row } from "../../shapes.ts";
import { addressOf } from "../address.ts";
import { go, hasModifier, Link } from "../navigation.tsx";
import type { Placed } from "../parts/in_place.ts";
import { useSteadyRows } from "../parts/steady_rows.ts";
import { Clipped, Stored, Time } from "../parts/text.tsx";
import { age, statusWord, withoutAge } from "../words.ts";

const KEY_STEPS: Readonly<Record<string, number>> = { ArrowDown: 1, j: 1, ArrowUp: -1, k: -1 };

export function Table({ rows: latest, now }: Messages) {
  const { rows, handlers } = useSteadyRows(latest, (row) => row.ref);
  // A colour that every row has points at nothing.
  const isAlike = latest.every(({ tone }) => tone === "lost");
  const longestRef = Math.max(...rows.map(({ row }) => row.ref.length));
  return (
    <table
      class={isAlike ? "messages alike" : "messages"}
      style={{ "--ref-width": `${longestRef}ch` }}
      aria-labelledby="total"
    >
      <thead>
        <tr>
          <th class="ref figure">ID</th>
          <th class="status">Status</th>
          <th class="kind">Kind</th>
          <th class="to">Destination</th>
          <th class="attempt figure">Attempt</th>
          <th class="brief">Details</th>
          <th class="age figure">Updated</th>
        </tr>
      </thead>
      <tbody {...handlers} onKeyDown={moveFocus}>
        {rows.map((placed) => (
          <MessageRow key={placed.row.ref} {...placed} now={now} />
        ))}
      </tbody>
    </table>
  );
}

function MessageRow({ row, isGone, now }: Placed<Row> & { now: number }) {
  const address = addressOf({ id: row.ref });
  const open = (event: MouseEvent) => {
    const isSelecting = getSelection()?.isCollapsed === false;
    if (!event.defaultPrevented && !hasModifier(event) && !isSelecting) go(address);
  };
  return (
    <tr class={isGone || row.tone === "over" ? "soft" : undefined} onClick={open}>
      <th scope="row" class="ref figure">
        <Link to={address}>{row.ref}</Link>
      </th>
      <td class={`status ${row.tone}`}>{!isGone && statusWord(row.status)}</td>
      <td class="kind">
        <Clipped text={row.kind} />
      </td>
      <td class="to">
        <Clipped text={row.to} />
      </td>
      <td class="attempt figure">
        {row.attempt}
        <span class="soft">/{row.maxAttempts}</span>
      </td>
      <td class="brief" title={`${row.brief}\n${row.said ?? ""}`.trim()}>
        <Stored text={isGone ? "no longer in this list" : withoutAge(row)} />
        {!isGone && row.said !== null && (
          <span class="output soft">
            {" "}
            <Stored text={row.said} />
          </span>
        )}
      </td>
      <td class="age figure">
        <Time at={row.updatedAt} text={age(now - row.updatedAt)} />
      </td>
    </tr>
  );
}

function moveFocus(event: KeyboardEvent): void {
  const step = KEY_STEPS[event.key];
  if (step === undefined || hasModifier(event)) return;
  event.preventDefault();
  const links = [...(event.currentTarget as Element).querySelectorAll("a")];
  links[links.findIndex((link) => link === event.target) + step]?.focus();
}
