/** Goes from view to view without loading the page again. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";

/** Opens a view, and saves the scroll position for the Back button. */
export function go(address: string, { keepsScroll = false } = {}): void {
  if (new URL(address, location.href).href === location.href) return;
  history.replaceState({ top: scrollY }, "");
  history.pushState({ top: keepsScroll ? scrollY : 0 }, "", address);
  dispatchEvent(new PopStateEvent("popstate"));
}

/** Replaces the current history entry, so that Back skips it. */
export function redirect(address: string): void {
  history.replaceState({ top: 0 }, "", address);
  dispatchEvent(new PopStateEvent("popstate"));
}

/**
 * Gives an open dialog a history entry, so that Back closes the dialog and keeps the view. Back
 * acts like Escape, which the dialog may ignore.
 */
export function useBackClosesDialog(isOpen: boolean): void {
  useLayoutEffect(() => {
    // The entry outlives its dialog, also after a reload, and Forward can return to it.
    const leaveEntry = () => {
      if ((history.state as { isDialog?: true } | null)?.isDialog) history.back();
    };
    const cancel = () => document.querySelector("dialog")?.dispatchEvent(new Event("cancel"));

    if (isOpen) history.pushState({ top: scrollY, isDialog: true }, "");
    else leaveEntry();

    const onMove = isOpen ? cancel : leaveEntry;
    addEventListener("popstate", onMove);
    return () => removeEventListener("popstate", onMove);
  }, [isOpen]);
}

/**
 * Restores the scroll position and focus, as a browser does after loading a page. The browser
 * cannot know when a view's data has arrived.
 */
export function arrive(): void {
  const state = history.state as { top: number } | null;
  if (state === null) return;
  scrollTo(0, state.top);
  if (document.activeElement === document.body) focusContent();
}

export function focusContent(): void {
  document.querySelector("main")?.focus({ preventScroll: true });
}

/** Returns the query of the URL, and renders the component again when it changes. */
export function useSearch(): string {
  const [search, setSearch] = useState(location.search);
  useLayoutEffect(() => {
    const read = () => setSearch(location.search);
    addEventListener("popstate", read);
    return () => removeEventListener("popstate", read);
  }, []);
  return search;
}

/** With a modifier, a key or a click is left to the browser, as with Ctrl-click for a new tab. */
export function hasModifier(event: MouseEvent | KeyboardEvent): boolean {
  return event.metaKey || event.ctrlKey || event.shiftKey || event.altKey;
}

interface LinkProps {
  readonly to: string;
  readonly isCurrent?: boolean;
  readonly keepsScroll?: boolean;
  readonly children: ComponentChildren;
}

export function Link({ to, isCurrent = false, keepsScroll = false, children }: LinkProps) {
  const follow = (event: MouseEvent) => {
    if (hasModifier(event)) return;
    event.preventDefault();
    go(to, { keepsScroll });
  };
  return (
    <a href={to} onClick={follow} aria-current={isCurrent ? "page" : undefined}>
      {children}
    </a>
  );
}
