/** A command line, ready to be copied. */
import { useRef, useState } from "preact/hooks";
import { Stored } from "./text.tsx";

const FEEDBACK_MS = 1_500;

export function Command({ text, isCopyable = true }: { text: string; isCopyable?: boolean }) {
  const code = useRef<HTMLElement>(null);
  const [label, setLabel] = useState("Copy");
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
      setLabel("Copied");
    } catch {
      // Behind a proxy without TLS, the browser gives the page no clipboard.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current);
      setLabel("Selected");
    }
    setTimeout(() => setLabel("Copy"), FEEDBACK_MS);
  };

  return (
    <span class="command">
      <code ref={code}>
        <Stored text={text} />
      </code>
      {isCopyable ? (
        <button
          type="button"
          class="quiet"
          aria-label={`${label}: ${text}`}
          onClick={() => void copy()}
        >
          {label}
        </button>
      ) : (
        <span class="note">contains invisible characters</span>
      )}
    </span>
  );
}
