/** The table of `outbox jobs`. It is left out if there are no jobs. */
import type { ShownJob } from "../../shapes.ts";
import { Stored } from "../parts/text.tsx";
import { Section } from "../parts/view.tsx";

const TONES = { overdue: "lost", failing: "blocked", unknown: "soft", ok: undefined };

export function Jobs({ of }: { of: readonly ShownJob[] }) {
  if (of.length === 0) return null;
  return (
    <Section title="Jobs" aside={String(of.length)}>
      <table class="jobs">
        <thead>
          <tr>
            <th>Name</th>
            <th>State</th>
            <th>Last success</th>
            <th class="timing">Took</th>
            <th class="timing">Overdue in</th>
            <th class="recent">Recent runs</th>
          </tr>
        </thead>
        <tbody>
          {of.map((job) => (
            <tr key={job.name}>
              <th scope="row">
                <Stored text={job.name} />
              </th>
              <td class={TONES[job.state]}>{job.state}</td>
              <td>{job.lastSuccess}</td>
              <td class="timing">{job.took}</td>
              <td class={job.isDisarmed ? "timing disarmed" : "timing"}>{job.overdueIn}</td>
              <td class="recent">
                {job.marks !== "" && (
                  <span class="runs" role="img" aria-label={inWords(job.results)}>
                    {job.marks}
                  </span>
                )}
                {job.ending}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Section>
  );
}

function inWords(results: ShownJob["results"]): string {
  return `Oldest first: ${results.join(", ").replaceAll("_", " ")}`;
}
