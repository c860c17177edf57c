/** The two tables below the chart: the destinations and the dead letters. */
import { useId } from "preact/hooks";
import type { ShownDeadLetters, Destination, QueryParams } from "../../shapes.ts";
import { StepButtons } from "../parts/fixes.tsx";
import { useSteadyRows } from "../parts/steady_rows.ts";
import { Linked, Source, Stored, Text } from "../parts/text.tsx";
import { Section } from "../parts/view.tsx";
import { shortUrls } from "../short_urls.ts";
import { retryFailing, stepsOfFixes } from "../steps.ts";
import { cappedCount, counted, formatCount } from "../words.ts";

const keyOf = ({ source, to }: Destination) => `${source}:${to}`;

export function Destinations({ of, hasMore }: { of: readonly Destination[]; hasMore: boolean }) {
  const { rows, handlers } = useSteadyRows(of, keyOf);
  const urls = shortUrls(rows.map(({ row }) => row.to));
  if (of.length === 0)
    return (
      <Section title="Destinations">
        <p class="soft">No activity in this period.</p>
      </Section>
    );

  const isSampled = of.some((row) => row.isSampled);
  const distinct = new Set(of.map(({ to }) => to)).size;
  const aside = isSampled ? counted(distinct, "example") : `${hasMore ? "top " : ""}${distinct}`;
  return (
    <Section title="Destinations" aside={aside}>
      <table class="destinations">
        <thead>
          <tr>
            <th class="to">Destination</th>
            <th class="numeric">Pending</th>
            <th class="numeric running">Delivering</th>
            <th class="numeric">Delivered</th>
            <th class="numeric failed">Failed attempts</th>
            <th class="numeric wide">Latency</th>
            <th class="state">State</th>
          </tr>
        </thead>
        <tbody {...handlers}>
          {rows.map(({ row }) => (
            <DestinationRow key={keyOf(row)} row={row} url={urls.get(row.to)} />
          ))}
        </tbody>
      </table>
      <p class="note">
        Delivered, failed attempts and latency cover each destination's recent messages.
        {isSampled && " The backlog is too large to count, so destinations may be missing."}
      </p>
    </Section>
  );
}

function DestinationRow({ row, url }: { row: Destination; url: string | undefined }) {
  // Zero is a dash, so that the other numbers stand out.
  const dash = <span class="soft">–</span>;
  const cell = (count: number, look: QueryParams | null = null) =>
    count === 0 ? dash : <Linked text={formatCount(count)} look={look} />;
  const sampledCell = (count: number, look: QueryParams | null = null) => {
    if (!row.isSampled) return cell(count, look);
    if (count === 0) return <span class="soft">?</span>;
    return <Linked text={cappedCount({ count, isMore: true })} look={look} />;
  };
  // The destination's link covers all sources, but the numbers of a row are those of one.
  const own: QueryParams = { ...row.look, ...(row.source !== null && { source: row.source }) };
  const lookOf = (status: string) => (row.hasAbandoned ? null : { ...own, status });

  const retry = row.failing > 0 ? [retryFailing(Object.entries(own))] : [];
  const steps =
    row.resume && !(row.resume.only === "circuit" && row.failing > 0)
      ? stepsOfFixes([{ ...row.resume, label: row.resume.namedLabel }])
      : retry;

  const id = useId();
  return (
    <tr>
      <th id={id} scope="row" class={url === undefined ? "to" : "to url"} title={row.to}>
        <Source name={row.source} />
        <Linked text={url ?? row.to} look={row.look} />
      </th>
      <td class="numeric">{sampledCell(row.waiting, lookOf("pending"))}</td>
      <td class="numeric running">{cell(row.running, lookOf("delivering"))}</td>
      <td class="numeric">{cell(row.delivered)}</td>
      <td class="numeric">{sampledCell(row.failed)}</td>
      <td class="numeric wide">{row.delay ?? dash}</td>
      <td class={`state ${row.tone}`}>
        <Stored text={row.state} />
        {row.mayChange && <StepButtons of={steps} subject={id} />}
      </td>
    </tr>
  );
}

export function DeadLetters({ of }: { of: readonly ShownDeadLetters[] }) {
  if (of.length === 0)
    return (
      <Section title="Dead letters">
        <p class="soft">No dead letters.</p>
      </Section>
    );
  const total = formatCount(of.reduce((sum, { count }) => sum + count, 0));
  return (
    <Section title="Dead letters" aside={<Linked text={total} look={{ status: "dead_letter" }} />}>
      <ul class="dead-letters">
        {of.map(({ why, count, newest, example, look }) => (
          <li key={JSON.stringify(look)}>
            <b class="numeric">{formatCount(count)}</b>
            <div>
              <Linked text={why} look={look} />
              <span class="soft">, latest {newest}</span>
              {example !== null && <Text as="p" class="soft" title={example} text={example} />}
            </div>
          </li>
        ))}
      </ul>
    </Section>
  );
}
