/** The keys that work anywhere on the page, and the buttons that save tab stops. */
import { useLayoutEffect } from "preact/hooks";
import { focusContent, hasModifier } from "./navigation.tsx";

const ROW_STEPS: Readonly<Record<string, number>> = { ArrowDown: 1, j: 1, ArrowUp: -1, k: -1 };
const ROWS = ".messages tbody";

export function useKeys(): void {
  useLayoutEffect(() => {
    addEventListener("keydown", press);
    return () => removeEventListener("keydown", press);
  }, []);
}

function press(event: KeyboardEvent): void {
  const target = event.target as Element;
  if (target.matches("select, input:not([type=checkbox])")) return;
  if (document.querySelector("dialog[open]") !== null) return;

  // Shift is allowed, because many keyboards need it for the slash.
  if (event.key === "/" && !event.metaKey && !event.ctrlKey && !event.altKey) {
    event.preventDefault();
    return document.querySelector<HTMLElement>("[type=search]")?.focus();
  }

  const step = ROW_STEPS[event.key];
  const isInRows = target.closest(ROWS) !== null;
  // Outside the rows, the arrows scroll.
  if (step === undefined || hasModifier(event) || (!isInRows && event.key.length > 1)) return;

  event.preventDefault();
  const stops = rowStops(isInRows && target.matches("input") ? "input" : "a");
  stops[isInRows ? stops.findIndex((stop) => stop === target) + step : 0]?.focus();
}

function rowStops(tag: "a" | "input"): readonly HTMLElement[] {
  return [...document.querySelectorAll<HTMLElement>(`${ROWS} ${tag}`)];
}

/**
 * A button instead of the usual skip link, because the URL's fragment is reserved for the token.
 */
export function Skip({ toRows }: { toRows: boolean }) {
  const skip = () => {
    const [first] = rowStops("a");
    if (first === undefined) focusContent();
    else first.focus();
  };
  return (
    <button type="button" class="skip" onClick={skip}>
      {toRows ? "Skip to the first message" : "Skip to content"}
    </button>
  );
}

export function KeyHints() {
  return (
    <p class="keys note wide">
      <kbd>/</kbd> search <kbd>j</kbd> next message <kbd>k</kbd> previous <kbd>Enter</kbd> open
    </p>
  );
}
