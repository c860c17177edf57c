/** The rows of the list. `keys.tsx` moves the focus through them. */
import { useRef } from "preact/hooks";
import type { ListRow } from "../../shapes.ts";
import { urlOf } from "../url.ts";
import { go, hasModifier, Link } from "../navigation.tsx";
import type { Placed } from "../parts/in_place.ts";
import { useSteadyRows } from "../parts/steady_rows.ts";
import { Clipped, Text, Time } from "../parts/text.tsx";
import { shortUrls } from "../short_urls.ts";
import { age, inOwnZone, statusWord } from "../words.ts";
import type { CheckedList, RowSelection } from "./selection.ts";

type TableProps = CheckedList & { readonly selection: RowSelection };

export function Table({ rows: latest, unlisted, now, selection }: TableProps) {
  const { rows, handlers, keepsHeights } = useSteadyRows(latest, (row) => row.ref);
  // If every row is a loss, the colour would highlight nothing, so it is left out.
  const isAlike = latest.every(({ tone }) => tone === "lost");

  const urls = shortUrls(rows.map(({ row }) => row.to));
  const longest = (textOf: (row: ListRow) => string) =>
    Math.max(...rows.flatMap(({ row }) => textOf(row).split("\n")).map(({ length }) => length));
  const bodyLength = longest((row) => row.preview);
  const detailsLength = longest((row) => row.undated);
  const isBodyWide = bodyLength > detailsLength && rows.every(({ row }) => row.said === null);

  const selectable = rows.map(({ row }) => row).filter((row) => row.mayChange);
  const canSelect = selectable.length > 0;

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
          {canSelect && <SelectAllCell rows={selectable} selection={selection} />}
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
        {rows.map(({ row, isGone }) => (
          <MessageRow
            key={row.ref}
            row={row}
            isGone={isGone || unlisted.get(row.ref) === null}
            now={now}
            keepsHeight={keepsHeights}
            url={urls.get(row.to)}
            selection={canSelect ? selection : null}
          />
        ))}
      </tbody>
    </table>
  );
}

function SelectAllCell({ rows, selection }: { rows: readonly ListRow[]; selection: RowSelection }) {
  const unarmed = rows.filter(({ alertState }) => alertState !== "armed");
  const isAll = unarmed.length > 0 && unarmed.every(({ ref }) => selection.has(ref));

  return (
    <th class="select">
      <label>
        <input
          type="checkbox"
          checked={isAll}
          indeterminate={!isAll && selection.rows.length > 0}
          disabled={unarmed.length === 0}
          onChange={() => (isAll ? selection.uncheck(rows) : selection.checkAll(unarmed))}
        />
        <span>Select all on this page</span>
      </label>
    </th>
  );
}

interface RowProps extends Placed<ListRow> {
  readonly now: number;
  readonly keepsHeight: boolean;
  /** The shortened destination, if it is a URL. */
  readonly url: string | undefined;
  readonly selection: RowSelection | null;
}

function MessageRow({ row, isGone, now, keepsHeight, url, selection }: RowProps) {
  const summary = isGone ? "no longer in this list" : row.undated;
  const error = isGone ? "" : (row.said ?? "");
  // Only the details can change the height of a row, by their number of lines.
  const neededLines = [summary, error].filter(Boolean).length;
  const lines = useRef(neededLines);
  if (!keepsHeight) lines.current = neededLines;
  const hasDetails = neededLines > 0 || lines.current > 0;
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
      {selection !== null && <CheckboxCell row={row} selection={selection} />}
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
      {hasDetails && (
        <DetailsCell
          summary={summary}
          error={error}
          title={`${row.brief}\n${row.said ?? ""}`.trim()}
          lines={lines.current}
        />
      )}
      <td class="age numeric">
        <Time at={row.updatedAt} text={age(now - row.updatedAt)} />
      </td>
    </tr>
  );
}

function CheckboxCell({ row, selection }: { row: ListRow; selection: RowSelection }) {
  return (
    <td class="select" onClick={(event) => event.stopPropagation()}>
      {row.mayChange && (
        <label>
          <input
            type="checkbox"
            aria-label={`Select message ${row.ref}`}
            checked={selection.has(row.ref)}
            onChange={(event) =>
              event.currentTarget.checked ? selection.checkByHand(row) : selection.uncheck([row])
            }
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

interface DetailsProps {
  readonly summary: string;
  readonly error: string;
  readonly title: string;
  /** With fewer than two, the error follows the summary in its line. */
  readonly lines: number;
}

function DetailsCell({ summary, error, title, lines }: DetailsProps) {
  return (
    <td class="brief" title={title} data-lines={lines}>
      <Text as="span" class="summary-line" text={summary} />{" "}
      <Text as="span" class="output soft" text={error} />
    </td>
  );
}
