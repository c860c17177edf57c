/** Says which fields a search covers, and links to matching destinations, kinds and errors. */
import { searchInErrors } from "../../../core/filters.ts";
import type { QueryParams, Suggestion } from "../../shapes.ts";
import { type FilterParameters, listUrl, urlOf, withValue } from "../url.ts";
import { Link } from "../navigation.tsx";
import { Stored } from "../parts/text.tsx";

export function SearchNotes({
  filter,
  suggestions,
}: {
  filter: FilterParameters;
  suggestions: readonly Suggestion[];
}) {
  const inErrors = searchInErrors(filter);
  const onlySearch = filter.filter(([name]) => name === "search");
  return (
    <div class="search-notes">
      {onlySearch.length < filter.length && (
        <p class="soft">
          The other filters apply to this search.{" "}
          <Link to={listUrl(onlySearch)}>Search all messages</Link>
        </p>
      )}
      {suggestions.length > 0 && (
        <ul aria-label="Other matches">
          {suggestions.map(({ label, text, look }) => (
            <li key={JSON.stringify(look)}>
              <b>{label}:</b>{" "}
              <Link to={urlWithin(filter, look)}>
                <Stored text={text} />
              </Link>
            </li>
          ))}
        </ul>
      )}
      <p class="soft">
        The list below covers the body, correlation ID, tenant ID, dedup key and ordering key.
        Matching destinations, kinds and recent errors appear as links, up to five of each.{" "}
        {inErrors !== null && <Link to={listUrl(inErrors)}>Search the last errors instead</Link>}
      </p>
    </div>
  );
}

/** A destination or kind takes the place of the search, and the other filters stay. */
function urlWithin(filter: FilterParameters, look: QueryParams): string {
  if ("id" in look) return urlOf(look);
  const others = withValue(filter, "search", "").filter(([name]) => !(name in look));
  return listUrl([...others, ...Object.entries(look)]);
}
