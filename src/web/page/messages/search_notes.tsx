/** Says what a search covers, and offers what matches its text elsewhere. */
import type { Suggestion } from "../../shapes.ts";
import { Linked } from "../parts/text.tsx";

export function SearchNotes({ suggestions }: { suggestions: readonly Suggestion[] }) {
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
        Matching destinations, kinds and recent errors appear as links, up to five of each. For more
        errors, see the <Linked text="failing messages" look={{ failing: "" }} /> and the{" "}
        <Linked text="dead letters" look={{ status: "dead_letter" }} />.
      </p>
    </div>
  );
}
