/** The line above every view. */
import { useState } from "preact/hooks";
import { listUrl, type PageLocation, searchUrl } from "./url.ts";
import { Skip } from "./keys.tsx";
import { focusContent, go, Link } from "./navigation.tsx";

export function Header({ view, isReadOnly }: { view: PageLocation["view"]; isReadOnly: boolean }) {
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
      {isReadOnly && <span class="note wide">Read-only</span>}
      <Search />
    </header>
  );
}

function Search() {
  const [typed, setTyped] = useState("");
  const find = (event: Event) => {
    event.preventDefault();
    if (typed.trim() === "") return;
    focusContent();
    go(searchUrl(typed.trim()));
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
