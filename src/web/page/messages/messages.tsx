/** Lists messages by the filters of `ls`. The filters are in the URL, so a view can be shared. */
import { useRef } from "preact/hooks";
import { type FilterParameters, isSearch, listUrl, onlyValue, withValue } from "../url.ts";
import { Skip } from "../keys.tsx";
import { focusContent, go, Link } from "../navigation.tsx";
import { StepButtons } from "../parts/fixes.tsx";
import { Problems } from "../parts/problems.tsx";
import { View } from "../parts/view.tsx";
import { useLive } from "../server/hooks.ts";
import { stepsFor, stepsForRows, stepsWithoutMatches } from "../steps.ts";
import { cappedCount, lastPageOf, totalOf } from "../words.ts";
import { Filters, StatusTabs } from "./filters.tsx";
import { listPath, listReader } from "./reader.ts";
import { SearchNotes } from "./search_notes.tsx";
import {
  type CheckedList,
  type RowSelection,
  useRowSelection,
  withChecked,
  withUnlisted,
} from "./selection.ts";
import { Table } from "./table.tsx";

export function MessagesView({
  filter,
  after,
}: {
  filter: FilterParameters;
  after: string | null;
}) {
  const page = withValue(filter, "after", after ?? "");
  const live = useLive(listPath(page), withUnlisted(listReader(page)));
  const selection = useRowSelection(filter, live.value);
  const showNewer = () => {
    if (after === null) live.restart();
    else go(listUrl(filter));
    focusContent();
  };

  return (
    <View title="Messages" live={live}>
      {(list) => (
        <>
          <h1 class="spoken">Messages</h1>
          {list.rows.length + selection.rows.length > 0 && <Skip toRows />}
          <StatusTabs filter={filter} counts={list.counts} />
          <Filters filter={filter} list={list} />
          <Problems of={[...list.troubles, ...list.blockers]} />
          {onlyValue(filter, "search") !== "" && after === null && (
            <SearchNotes filter={filter} suggestions={list.suggestions} />
          )}
          <Results
            key={live.path}
            filter={filter}
            list={list}
            selection={selection}
            isLastOfSeveral={after !== null && list.next === null}
            onNewer={showNewer}
          />
          {matchesNothing(list) && selection.rows.length === 0 && <NoMatch filter={filter} />}
          {isSearch(filter) && list.next !== null && (
            <p class="no-match soft">Older messages have not been searched yet.</p>
          )}
          {after !== null &&
            list.next === null &&
            list.rows.length === 0 &&
            list.total.isMore &&
            list.troubles.length === 0 && <p class="no-match">No older messages match.</p>}
          <nav class="pages" aria-label="Pagination">
            {after !== null && <Link to={listUrl(filter)}>Newest</Link>}
            {list.next !== null && (
              <Link key={after} to={listUrl(withValue(filter, "after", list.next))}>
                {isSearch(filter) ? "Search older messages" : "Older"}
              </Link>
            )}
          </nav>
        </>
      )}
    </View>
  );
}

function matchesNothing({ total, troubles }: CheckedList): boolean {
  return total.count === 0 && !total.isMore && troubles.length === 0;
}

interface ResultsProps {
  readonly filter: FilterParameters;
  readonly list: CheckedList;
  readonly selection: RowSelection;
  /** Whether this page is the last, and not the first. */
  readonly isLastOfSeveral: boolean;
  readonly onNewer: () => void;
}

function Results({ filter, list, selection, isLastOfSeveral, onNewer }: ResultsProps) {
  const { total, newer, unlisted } = list;
  const heading = isLastOfSeveral && total.isMore ? lastPageOf(list.rows.length) : totalOf(total);

  const rows = withChecked(list.rows, selection);
  const selected = selection.rows.length;
  const changeable = selection.rows.filter((row) => unlisted.get(row.ref) !== null);
  const rowSteps = stepsForRows(changeable, selection);
  const listSteps = total.count > 0 ? stepsFor(filter, list) : stepsWithoutMatches(filter);

  // Rows must not move when the first one is checked, even if its buttons need fewer lines.
  const actions = useRef<HTMLDivElement>(null);
  const minHeight = selected > 0 ? actions.current?.offsetHeight : undefined;

  return (
    <>
      <div class={selected > 0 ? "title summary selecting" : "title summary"}>
        <h2 id="total">{heading}</h2>
        {newer.count > 0 && (
          <button type="button" class="quiet" onClick={onNewer}>
            {cappedCount(newer)} newer
          </button>
        )}
        <span id="selected" aria-live="polite">
          {selected > 0 && `${selected} selected`}
        </span>
        <div class="actions" ref={actions} style={{ minHeight: minHeight && `${minHeight}px` }}>
          {selected > 0 && <StepButtons of={rowSteps} subject="selected" />}
          {selected === 0 && listSteps.length > 0 && <StepButtons of={listSteps} subject="total" />}
        </div>
      </div>
      {rows.length > 0 && <Table {...list} rows={rows} selection={selection} />}
    </>
  );
}

function NoMatch({ filter }: { filter: FilterParameters }) {
  if (filter.length === 0) return <p class="no-match">No messages.</p>;
  const isOnlySearch = onlyValue(filter, "search") !== "" && filter.length === 1;
  return (
    <p class="no-match">
      No messages match {isOnlySearch ? "in their body or keys" : "these filters"}.{" "}
      <Link to={listUrl([])}>Clear filters</Link>
    </p>
  );
}
