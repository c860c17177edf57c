/** The table of schedules. It is left out if there are none. */
import type { Schedule } from "../../shapes.ts";
import { Linked, Source, Time } from "../parts/text.tsx";
import { Section } from "../parts/view.tsx";
import { momentOf } from "../words.ts";

export function Schedules({ of, now }: { of: readonly Schedule[]; now: number }) {
  if (of.length === 0) return null;
  return (
    <Section title="Schedules" aside={String(of.length)}>
      <table class="schedules">
        <thead>
          <tr>
            {["Schedule", "When", "Next", "Last result"].map((title) => (
              <th key={title}>{title}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {of.map(({ name, source, when, nextAt, last, look }) => (
            <tr key={`${source}:${name}`}>
              <th scope="row">
                <Source name={source} />
                {name}
              </th>
              <td>{when}</td>
              <td>
                {nextAt === null ? "due now" : <Time at={nextAt} text={momentOf(nextAt, now)} />}
              </td>
              <td>
                <Linked text={last || "–"} look={look} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Section>
  );
}
