/** The controls above the list. Every part of the filter shows in one of them, or as a chip. */
import { useLayoutEffect, useState } from "preact/hooks";
import { isPendingFilter, narrowedTo } from "../../../core/filters.ts";
import { capitalized, escapeControls } from "../../../core/text.ts";
import type { FilterChoice, Messages } from "../../shapes.ts";
import {
  type FilterParameters,
  listUrl,
  onlyValue,
  pendingFilterOf,
  statusOf,
  withStatus,
  withValue,
} from "../url.ts";
import { KeyHints } from "../keys.tsx";
import { go, Link } from "../navigation.tsx";
import { Clipped } from "../parts/text.tsx";
import { cappedCount, momentOf, statusWord } from "../words.ts";

const STATUSES = ["pending", "delivering", "delivered", "acked", "dead_letter", "expired"];

const SPANS: readonly FilterChoice[] = [
  { label: "Last hour", value: "1h" },
  { label: "Last day", value: "1d" },
  { label: "Last week", value: "7d" },
];

const PENDING: readonly FilterChoice[] = [
  { label: "Failing", value: "failing" },
  { label: "Scheduled", value: "scheduled" },
];

/** Labels are cut, because a browser makes a dropdown as wide as its longest entry. */
const MAX_LABEL_LENGTH = 80;

export function StatusTabs({
  filter,
  counts,
}: {
  filter: FilterParameters;
  counts: Messages["counts"];
}) {
  const current = statusOf(filter) || (filter.some(([name]) => name === "status") ? "" : "all");
  return (
    <nav class="tabs statuses" aria-label="Status">
      {["all", ...STATUSES].map((status) => {
        const address = listUrl(withStatus(filter, status === "all" ? "" : status));
        const count = counts[status];
        return (
          <Link key={status} to={address} isCurrent={status === current}>
            {capitalized(statusWord(status))} <span>{count ? cappedCount(count) : 0}</span>
          </Link>
        );
      })}
    </nav>
  );
}

interface Control {
  readonly name: string;
  readonly label: string;
  /** Null if the value must be typed, because it is free text or has too many choices. */
  readonly choices: readonly FilterChoice[] | null;
}

export function Filters({ filter, list }: { filter: FilterParameters; list: Messages }) {
  // A control that cannot show its filter's value would say "Any", so a chip replaces it.
  const controls = controlsOf(filter, list).filter((control) => canShow(control, filter));
  const isShown = (name: string) =>
    name === "status"
      ? STATUSES.includes(onlyValue(filter, name))
      : isPendingFilter(name) || controls.some((control) => control.name === name);
  const chips = filter.filter(([name]) => !isShown(name));

  const statuses = filter.filter(([name]) => name === "status");
  const mayBePending = statuses.length === 0 || statuses.some(([, value]) => value === "pending");
  const anyPending = withValue(withValue(filter, pendingFilterOf(filter), ""), "status", "pending");
  const narrow = (value: string) =>
    go(listUrl(isPendingFilter(value) ? narrowedTo(value, filter) : anyPending));

  return (
    <div class="filters">
      {controls.map((control) => {
        const Field = control.choices === null ? TextField : ChoiceField;
        const change = (value: string) => go(listUrl(withValue(filter, control.name, value)));
        return (
          <label key={control.name}>
            <span class="note">{control.label}</span>
            <Field {...control} value={onlyValue(filter, control.name)} onChange={change} />
          </label>
        );
      })}
      {mayBePending && (
        <label>
          <span class="note">Pending</span>
          <ChoiceField
            name="waiting"
            choices={PENDING}
            value={pendingFilterOf(filter)}
            onChange={narrow}
          />
        </label>
      )}
      {chips.map((param) => (
        <Chip
          key={param.join("=")}
          text={paramText(param, list)}
          onRemove={() => go(listUrl(filter.filter((other) => other !== param)))}
        />
      ))}
      {list.rows.length > 0 && <KeyHints />}
    </div>
  );
}

function controlsOf(
  filter: FilterParameters,
  { sources, kinds, destinations, reasons }: Messages,
): Control[] {
  const controls: Control[] = [
    { name: "kind", label: "Kind", choices: kinds },
    { name: "to", label: "Destination", choices: destinations },
    { name: "since", label: "Updated", choices: SPANS },
    { name: "error", label: "Last error", choices: null },
  ];
  if (sources.length > 1) {
    const choices = sources.map((value) => ({ label: value, value }));
    controls.push({ name: "source", label: "Source", choices });
  }
  if (["dead_letter", "expired"].includes(statusOf(filter)) || onlyValue(filter, "reason") !== "")
    controls.push({ name: "reason", label: "Reason", choices: reasons });
  return controls;
}

function canShow({ name, choices }: Control, filter: FilterParameters): boolean {
  const value = onlyValue(filter, name);
  if (value === "") return filter.every(([each]) => each !== name);
  return choices?.some((choice) => choice.value === value) ?? escapeControls(value) === value;
}

function paramText([name, value]: FilterParameters[number], { now }: Messages): string {
  const label = name === "to" ? "destination" : name.replace("-", " ");
  if (value === "") return label;
  const isEpoch =
    ["since", "before", "due-before"].includes(name) && /^\d{9,11}(\.\d{1,9})?$/.test(value);
  return `${label}: ${isEpoch ? momentOf(Number(value), now) : escapeControls(value)}`;
}

interface FieldProps extends Omit<Control, "label"> {
  readonly value: string;
  readonly onChange: (value: string) => void;
}

function ChoiceField({ name, choices, value, onChange }: FieldProps) {
  return (
    <select name={name} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      <option value="">Any</option>
      {choices?.map((choice) => (
        <option key={choice.value} value={choice.value}>
          {choice.label.slice(0, MAX_LABEL_LENGTH)}
        </option>
      ))}
    </select>
  );
}

/** Keeps the typed text in its own state until Enter, so that a refresh cannot erase it. */
function TextField({ name, value, onChange }: FieldProps) {
  const [typed, setTyped] = useState(value);
  useLayoutEffect(() => setTyped(value), [value]);
  return (
    <input
      name={name}
      placeholder="Any"
      spellcheck={false}
      value={typed}
      onInput={(event) => setTyped(event.currentTarget.value)}
      onChange={({ currentTarget: { value: text } }) => onChange(text.trim() === "" ? "" : text)}
    />
  );
}

function Chip({ text, onRemove }: { text: string; onRemove: () => void }) {
  return (
    <button type="button" class="chip" onClick={onRemove}>
      <span class="spoken">Remove filter </span>
      <Clipped text={text} />
      <span aria-hidden="true">×</span>
    </button>
  );
}
