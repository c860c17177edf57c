/** The frame of a view: its title, its sections, and its loading and error states. */
import type { ComponentChildren } from "preact";
import { useContext, useId, useLayoutEffect } from "preact/hooks";
import { capitalized } from "../../../core/text.ts";
import { listUrl } from "../url.ts";
import { arrive, Link } from "../navigation.tsx";
import type { RequestFailure } from "../server/answer.ts";
import { type Live, useConnection } from "../server/hooks.ts";
import { Steering } from "./fixes.tsx";
import { Stored } from "./text.tsx";

export function useTitle(title: string): void {
  useLayoutEffect(() => {
    document.title = `${title} – outbox`;
  }, [title]);
}

interface ViewProps<T> {
  readonly title: string;
  readonly live: Live<T>;
  readonly children: (value: T) => ComponentChildren;
}

export function View<T>({ title, live, children }: ViewProps<T>) {
  const { path, value, failure, isLoading } = live;
  const isOpen = useConnection().state === "open";
  // Until the new data arrives, the buttons would act on something else than the view shows.
  const steering = useContext(Steering);
  const propose = isLoading ? null : steering.propose;
  useTitle(title);
  useLayoutEffect(arrive, [path]);

  return (
    <main tabIndex={-1} aria-label={title} aria-busy={isLoading}>
      {value !== null && failure !== null && isOpen && (
        <p class="outdated blocked" role="alert">
          Could not refresh: <Stored text={failure.text} />
        </p>
      )}
      <Steering.Provider value={{ ...steering, propose }}>
        {value === null ? <NoContent failure={failure} /> : children(value)}
      </Steering.Provider>
    </main>
  );
}

function NoContent({ failure }: { failure: RequestFailure | null }) {
  if (failure === null) return <p class="loading soft">Loading…</p>;

  const reason = <Stored text={capitalized(failure.text)} />;
  const isMissing = failure.status === 404;
  return (
    <header class="lead">
      <h1>{isMissing ? reason : "Could not load this page"}</h1>
      <p>
        {isMissing
          ? "The message may have been purged, or its retention period may have ended."
          : reason}
      </p>
      <p>
        <Link to={listUrl([])}>Show all messages</Link>
      </p>
    </header>
  );
}

interface SectionProps {
  readonly title: string;
  /** Stands beside the title. */
  readonly aside?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Section({ title, aside, children }: SectionProps) {
  const id = useId();
  return (
    <section aria-labelledby={id}>
      <div class="title">
        <h2 id={id}>{title}</h2>
        {aside}
      </div>
      {children}
    </section>
  );
}
