/**
 * Renders the view that the URL names, with the header, banners and dialog that all views share.
 */
import { useLayoutEffect, useState } from "preact/hooks";
import { type PageLocation, placeOf } from "./url.ts";
import { Dialog, type Done } from "./dialog.tsx";
import { Header } from "./header.tsx";
import { useKeys } from "./keys.tsx";
import { MessageView } from "./message/message.tsx";
import { MessagesView } from "./messages/messages.tsx";
import { focusContent, useBackClosesDialog, useSearch } from "./navigation.tsx";
import { OverviewView } from "./overview/overview.tsx";
import { Steering } from "./parts/fixes.tsx";
import { useConnection } from "./server/hooks.ts";
import { DoneBanner, NeedsToken, ReadOnlyNote, StoppedBanner } from "./states.tsx";
import type { OperatorStep } from "./steps.ts";

export function App() {
  const search = useSearch();
  const place = placeOf(search);
  const { state, readOnlyBy } = useConnection();
  const isReadOnly = readOnlyBy !== null;
  const [step, setStep] = useState<OperatorStep | null>(null);
  const [done, setDone] = useState<Done | null>(null);

  useKeys();
  useBackClosesDialog(step !== null);
  useLayoutEffect(() => setDone(null), [search]);

  const closeDialog = (result: Done | null) => {
    setStep(null);
    setDone(result);
    // The button that opened the dialog may disappear with its messages, so move the focus.
    if (result !== null) focusContent();
  };
  const closeBanner = () => {
    setDone(null);
    focusContent();
  };

  if (state === "refused") return <NeedsToken />;
  return (
    <Steering.Provider value={{ isReadOnly, propose: state === "open" ? setStep : null }}>
      <Header place={place} />
      {isReadOnly && <ReadOnlyNote by={readOnlyBy} />}
      {state === "stopped" && <StoppedBanner />}
      <div class={state}>
        <ViewOf place={place} />
      </div>
      <div role="status" class="report">
        {done && <DoneBanner done={done} onClose={closeBanner} />}
      </div>
      {step && <Dialog step={step} onClose={closeDialog} />}
    </Steering.Provider>
  );
}

function ViewOf({ place }: { place: PageLocation }) {
  if (place.view === "overview") return <OverviewView range={place.range} />;
  if (place.view === "message") return <MessageView key={place.id} {...place} />;
  return <MessagesView filter={place.filter} after={place.after} />;
}
