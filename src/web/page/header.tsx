/** The line above every view. */
import { useState } from "preact/hooks";
import { type FilterParameters, listUrl, type PageLocation, searchUrl } from "./url.ts";
import { Skip } from "./keys.tsx";
import { focusContent, go, Link } from "./navigation.tsx";

export function Header({ place }: { place: PageLocation }) {
  const { view } = place;
  return (
    <header class="top">
      <Skip toRows={view === "messages"} />
      <b>outbox</b>
      <nav class="tabs" aria-label="Main">
        <Link to="./" isCurrent={view === "overview"}>
          Overview
        </Link>
        <Link to={listUrl([])} isCurrent={view !== "overview"}>
          Messages
        </Link>
      </nav>
      <Search filter={view === "messages" ? place.filter : []} />
    </header>
  );
}

function Search({ filter }: { filter: FilterParameters }) {
  const [typed, setTyped] = useState("");
  const find = (event: Event) => {
    event.preventDefault();
    if (typed.trim() === "") return;
    focusContent();
    go(searchUrl(typed.trim(), filter));
    setTyped("");
  };

  return (
    <form role="search" onSubmit={find}>
      <input
        type="search"
        name="search"
        aria-label="Search messages"
        aria-keyshortcuts="/"
        placeholder="Search"
        autocomplete="off"
        spellcheck={false}
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
      <kbd class="wide" aria-hidden="true">
        /
      </kbd>
    </form>
  );
}
