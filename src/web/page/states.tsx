/**
 * The dashboard's own notices: a missing token, a lost connection, read-only access and a completed
 * change.
 */
import type { Done } from "./dialog.tsx";
import { Command } from "./parts/command.tsx";
import { Lines, Linked } from "./parts/text.tsx";
import { useTitle } from "./parts/view.tsx";

export function NeedsToken() {
  useTitle("Token required");
  return (
    <>
      <header class="top">
        <b>outbox</b>
      </header>
      <main aria-busy={false}>
        <header class="lead">
          <h1>Access token required</h1>
          <p>
            Open the full URL printed by <code>outbox web</code>, including the part after #.
          </p>
          <p class="soft">
            The token changes on every restart. This tab reconnects once you open the new URL.
          </p>
        </header>
      </main>
    </>
  );
}

export function StoppedBanner() {
  return (
    <div class="banner" role="alert">
      <p>
        <b>Disconnected from the dashboard server.</b> This data may be out of date. Delivery is not
        affected.
      </p>
      <Command text="outbox web" />
    </div>
  );
}

export function ReadOnlyNote({ by }: { by: "flag" | "role" }) {
  return (
    <p class="read-only note" role="status">
      <b>Read-only:</b>{" "}
      {by === "flag" ? (
        <>
          the dashboard was started with <code>--read-only</code>.
        </>
      ) : (
        "this database role cannot make changes."
      )}
    </p>
  );
}

export function DoneBanner({ done, onClose }: { done: Done; onClose: () => void }) {
  return (
    <div class="banner">
      <b>Done.</b>
      <div>
        <Lines of={done.says} />
        {done.id && <Linked text={`Show message ${done.id}`} look={{ id: done.id }} />}
      </div>
      {done.command !== "" && <Command text={done.command} />}
      <button type="button" onClick={onClose}>
        Close
      </button>
    </div>
  );
}
