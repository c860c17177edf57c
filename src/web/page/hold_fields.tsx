/** The duration and the note in the dialog of a hold. */
import type { FilterParameters } from "./url.ts";

/** The keys are the flags of `outbox hold`. */
export type HoldOptions = Readonly<Record<"for" | "note", string>>;

export function holdParams(options: HoldOptions): FilterParameters {
  return Object.entries(options)
    .map(([name, value]) => [name, value.trim()] as const)
    .filter(([, value]) => value !== "");
}

interface Props {
  readonly options: HoldOptions;
  /** Why the server has refused these options; null if it has not. */
  readonly error: string | null;
  readonly onChange: (options: HoldOptions) => void;
}

const FIELDS = [
  { name: "for", label: "Duration (optional)", placeholder: "such as 30m, 2h or 1d" },
  { name: "note", label: "Note (optional)", placeholder: "the reason for the hold" },
] as const;

export function HoldFields({ options, error, onChange }: Props) {
  return (
    <div class="hold-fields">
      {FIELDS.map(({ name, label, placeholder }) => (
        <label key={name}>
          <span class="note">{label}</span>
          <input
            name={name}
            placeholder={placeholder}
            autocomplete="off"
            aria-describedby="hold-error"
            value={options[name]}
            onInput={(event) => onChange({ ...options, [name]: event.currentTarget.value })}
          />
        </label>
      ))}
      <p id="hold-error" class="lost" aria-live="polite">
        {error?.replace(/^--for\b/, "Duration")}
      </p>
    </div>
  );
}
