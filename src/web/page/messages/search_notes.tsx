/** Says which fields a search covers, and links to matching destinations, kinds and errors. */
import { searchInErrors } from "../../../core/filters.ts";
import type { Suggestion } from "../../shapes.ts";
import { type FilterParameters, listUrl } from "../url.ts";
import { Link } from "../navigation.tsx";
import { Linked } from "../parts/text.tsx";

export function SearchNotes({
  filter,
  suggestions,
}: {
  filter: FilterParameters;
  suggestions: readonly Suggestion[];
}) {
  const inErrors = searchInErrors(filter);
  return (
    <div class="search-notes">
      {suggestions.length > 0 && (
        <ul aria-label="Other matches">
          {suggestions.map(({ label, text, look }) => (
            <li key={JSON.stringify(look)}>
              <b>{label}:</b> <Linked text={text} look={look} />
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
