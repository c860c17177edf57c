/** The rows of the list. `keys.tsx` moves the focus through them. */
import { useRef } from "preact/hooks";
import type { ListRow, Messages } from "../../shapes.ts";
import { urlOf } from "../url.ts";
import { go, hasModifier, Link } from "../navigation.tsx";
import type { Placed } from "../parts/in_place.ts";
import { useSteadyRows } from "../parts/steady_rows.ts";
import { Clipped, Stored, Text, Time } from "../parts/text.tsx";
import { shortUrls } from "../short_urls.ts";
import { age, inOwnZone, statusWord } from "../words.ts";
import type { RowSelection } from "./selection.ts";

export function Table({ rows: latest, now, selection }: Messages & { selection: RowSelection }) {
  const { rows, handlers, isAiming } = useSteadyRows(latest, (row) => row.ref);
  // If every row is a loss, the colour would highlight nothing, so it is left out.
  const isAlike = latest.every(({ tone }) => tone === "lost");

  const urls = shortUrls(rows.map(({ row }) => row.to));
  const longest = (textOf: (row: ListRow) => string) =>
    Math.max(...rows.flatMap(({ row }) => textOf(row).split("\n")).map(({ length }) => length));
  const bodyLength = longest((row) => row.preview);
  const detailsLength = longest((row) => row.undated);
  const isBodyWide = bodyLength > detailsLength && rows.every(({ row }) => row.said === null);

  const selectable = latest.filter((row) => row.mayChange);
  const canSelect = selectable.length > 0;
  const isAll = selection.rows.length === selectable.length;

  return (
    <table
      class={`messages${isAlike ? " alike" : ""}${canSelect ? " selectable" : ""}${isBodyWide ? " wide-body" : ""}`}
      style={{
        "--ref-width": `${longest(({ ref }) => ref)}ch`,
        "--kind-width": `${longest(({ kind }) => kind)}ch`,
        "--to-width": `${longest(({ to }) => urls.get(to) ?? to)}ch`,
        "--preview-width": `${bodyLength}ch`,
        "--brief-width": `${detailsLength}ch`,
      }}
      aria-labelledby="total"
    >
      <thead>
        <tr>
          {canSelect && (
            <th class="select">
              <label>
                <input
                  type="checkbox"
                  checked={isAll}
                  indeterminate={!isAll && selection.rows.length > 0}
                  onChange={() => selection.set(selectable, !isAll)}
                />
                <span>Select all on this page</span>
              </label>
            </th>
          )}
          <th class="ref numeric">ID</th>
          <th class="status">Status</th>
          <th class="kind">Kind</th>
          <th class="to">Destination</th>
          <th class="attempt numeric">Attempt</th>
          <th class="preview">Body</th>
          <th class="brief">Details</th>
          <th class="age numeric">Updated</th>
        </tr>
      </thead>
      <tbody {...handlers}>
        {rows.map((placed) => (
          <MessageRow
            key={placed.row.ref}
            {...placed}
            now={now}
            isAiming={isAiming}
            url={urls.get(placed.row.to)}
            selection={canSelect ? selection : null}
          />
        ))}
      </tbody>
    </table>
  );
}

interface RowProps extends Placed<ListRow> {
  readonly now: number;
  readonly isAiming: boolean;
  /** The shortened destination, if it is a URL. */
  readonly url: string | undefined;
  readonly selection: RowSelection | null;
}

function MessageRow({ row, isGone, now, isAiming, url, selection }: RowProps) {
  // An error adds a line, but a row must keep its height while the user is pointing at the table.
  const hasErrorLine = useRef(row.said !== null);
  if (!isAiming) hasErrorLine.current = row.said !== null;
  const hasDetails = isGone || row.undated !== "" || hasErrorLine.current;
  const isDimmed = isGone || row.tone === "over";

  const preview = row.isPing ? inOwnZone(row.preview, now) : row.preview;

  const address = urlOf({ id: row.ref });
  const open = (event: MouseEvent) => {
    const isSelectingText = getSelection()?.isCollapsed === false;
    const isPlainClick = !event.defaultPrevented && !hasModifier(event);
    if (isPlainClick && !isSelectingText) go(address);
  };

  return (
    <tr class={isDimmed ? "soft" : undefined} onClick={open}>
      {selection !== null && <CheckboxCell row={row} isGone={isGone} selection={selection} />}
      <th scope="row" class="ref numeric">
        <Link to={address}>{row.ref}</Link>
      </th>
      <td class={`status ${row.tone}`}>{!isGone && statusWord(row.status)}</td>
      <td class="kind">
        <Clipped text={row.kind} />
      </td>
      <DestinationCell to={row.to} url={url} />
      <td class="attempt numeric">
        {row.attempt}
        <span class="soft">/{row.maxAttempts}</span>
      </td>
      <td class="preview" colSpan={hasDetails ? 1 : 2}>
        {preview.split("\n").map((line, index) => (
          <Clipped key={index} text={line} />
        ))}
      </td>
      {hasDetails && <DetailsCell row={row} isGone={isGone} hasErrorLine={hasErrorLine.current} />}
      <td class="age numeric">
        <Time at={row.updatedAt} text={age(now - row.updatedAt)} />
      </td>
    </tr>
  );
}

function CheckboxCell({ row, isGone, selection }: Placed<ListRow> & { selection: RowSelection }) {
  const isSelectable = row.mayChange && !isGone;
  return (
    <td class="select" onClick={(event) => event.stopPropagation()}>
      {isSelectable && (
        <label>
          <input
            type="checkbox"
            aria-label={`Select message ${row.ref}`}
            checked={selection.rows.includes(row)}
            onChange={(event) => selection.set([row], event.currentTarget.checked)}
          />
        </label>
      )}
    </td>
  );
}

function DestinationCell({ to, url }: { to: string; url: string | undefined }) {
  return (
    <td class="to">
      {url === undefined ? (
        <Clipped text={to} />
      ) : (
        <Text as="span" class="url" title={to} text={url} />
      )}
    </td>
  );
}

function DetailsCell({ row, isGone, hasErrorLine }: Placed<ListRow> & { hasErrorLine: boolean }) {
  const lastError = row.said ?? "";
  return (
    <td class="brief" title={`${row.brief}\n${lastError}`.trim()}>
      <Stored text={isGone ? "no longer in this list" : row.undated} />
      {hasErrorLine && (
        <Text as="span" class="output soft clipped" text={isGone ? "" : lastError} />
      )}
    </td>
  );
}
