/** The line above every view. */
import { useState } from "preact/hooks";
import { listUrl, type Place, searchUrl } from "./url.ts";
import { focusContent, go, Link } from "./navigation.tsx";

export function Header({ view, isReadOnly }: { view: Place["view"]; isReadOnly: boolean }) {
  return (
    <header class="top">
      {/* This is no link, because whatever stands behind the # counts as a token. */}
      <button type="button" class="skip" onClick={focusContent}>
        Skip to content
      </button>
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
        aria-label="Search messages by ID, key or text"
        placeholder="ID, key or text"
        autocomplete="off"
        spellcheck={false}
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
    </form>
  );
}
