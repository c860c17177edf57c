/** What the page says about itself: it lacks its token or its server, or it has made a change. */
import type { Done } from "./dialogue.tsx";
import { Command } from "./parts/command.tsx";
import { Lines } from "./parts/text.tsx";
import { useTitle } from "./parts/view.tsx";

export function NeedsToken() {
  useTitle("Token needed");
  return (
    <>
      <header class="top">
        <b>outbox</b>
      </header>
      <main aria-busy={false}>
        <header class="lead">
          <h1>This page needs its token</h1>
          <p>
            Open the address that <code>outbox web</code> has printed, with all that follows the #.
          </p>
          <p class="soft">
            The token is new at every start. Once another tab has it, this one goes on by itself.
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
        <b>The server of this page has stopped.</b> What you see is as it was then. Runners deliver
        without it.
      </p>
      <Command text="outbox web" />
    </div>
  );
}

export function DoneBanner({ done, onClose }: { done: Done; onClose: () => void }) {
  return (
    <div class="banner">
      <b>Done.</b>
      <div>
        <Lines of={done.says} />
      </div>
      <Command text={done.command} />
      <button type="button" onClick={onClose}>
        Close
      </button>
    </div>
  );
}
