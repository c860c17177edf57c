/** The first view: what `status` prints, with metrics by time and by destination. */
import { withAgents } from "../../agents/status.ts";
import { unlessDenied } from "../../app/database/denied.ts";
import { shownError } from "../../app/messages/secrets.ts";
import type { DatabaseState } from "../../app/status/source_status.ts";
import {
  deadByReason,
  type StatusReport,
  firstSteps,
  getStatus,
  headlineOf,
  whoDelivers,
} from "../../app/status/status.ts";
import { createInspector } from "../../app/status/surroundings.ts";
import { OutboxError } from "../../core/errors.ts";
import { shortened } from "../../core/format.ts";
import { escapeControls } from "../../core/text.ts";
import { needsAttention } from "../../diagnostics/problems.ts";
import { scheduleWords } from "../../diagnostics/schedules.ts";
import { jobWords, SHOWN_RUNS, worstFirst } from "../../jobs/problems.ts";
import { type StatusWithJobs, withJobs } from "../../jobs/status.ts";
import type { DeadExample } from "../../store/search/search.ts";
import type { ShownDeadLetters, ShownJob, Overview, QueryParams, Range } from "../shapes.ts";
import { destinationsOf, type Ranked, worst } from "./destinations.ts";
import { exactLooks, linkedTotals } from "./links.ts";
import { looksIn, metricsOf, RANGES, type Timed, totalsIn } from "./metrics.ts";
import type { Reader } from "./reader.ts";
import { shownFix, problemsOf } from "./problems.ts";

/** What the page shows of a source, which is more than `status` has room for. */
interface Detailed extends Timed {
  readonly destinations: readonly Ranked[];
  readonly examples: readonly DeadExample[];
  readonly exact: ReadonlyMap<string, QueryParams>;
  /** Null if the role may not count them. */
  readonly storedSchedules: number | null;
}

export async function overviewView(reader: Reader, query: URLSearchParams): Promise<Overview> {
  const range = query.get("range") ?? "day";
  if (range !== "hour" && range !== "day" && range !== "week" && range !== "auto") {
    const hint = "use hour, day, week or auto";
    throw new OutboxError("usage", `invalid range "${shortened(range)}"`, hint);
  }

  const overview = await overviewOf(reader, range === "auto" ? "day" : range);
  if (range !== "auto" || overview.figures === null) return overview;
  const { from, firstBucket, stepS } = overview.figures;
  const isYoung = from + firstBucket * stepS >= overview.now - RANGES.hour.spanS;
  return isYoung ? overviewOf(reader, "hour") : overview;
}

async function overviewOf(reader: Reader, range: Range): Promise<Overview> {
  const { context } = reader;
  const looks = looksIn(range, context.clock.now());
  const inspector = createInspector(context);

  const details = new Map<DatabaseState | null, Detailed>();
  const status = await getStatus(context, {
    read: (source, work) =>
      reader.read(source, async (open) => {
        const found = await work(open.store);
        const { content } = found;
        const searcher = await open.store.searcher();
        details.set(content, {
          ...content,
          aheadS: open.aheadS,
          shifts: await searcher.shifts(),
          arrivals: await searcher.arrivals(RANGES[range]),
          destinations: await destinationsOf(open, content, RANGES[range].spanS, inspector),
          examples: await searcher.deadExamples(),
          linked: await linkedTotals(totalsIn([content], range), looks, open, context),
          exact: await exactLooks(found.problems, content, open, context),
          storedSchedules: await unlessDenied(open.store.countStoredSchedules({})),
        });
        return found;
      }),
  });

  const facts = await withJobs(await withAgents(status, context), context);
  const read = facts.sources.flatMap(({ content }) => details.get(content) ?? []);
  const frame = reader.frame(facts.sources.map(({ source }) => source));
  const [headline, rest] = headlineOf(facts);
  const storedSchedules = read.reduce((sum, each) => sum + (each.storedSchedules ?? 0), 0);
  return {
    ...frame,
    state: stateOf(facts),
    headline,
    line: [rest, ...whoDelivers(read)].join(" "),
    firstSteps: facts.isFresh ? firstSteps(facts).map((step) => shownFix(step)) : [],
    troubles: problemsOf(facts, reader, (content) => details.get(content)?.exact),
    figures: read.length === 0 ? null : metricsOf(read, range, frame.now),
    ...worst(read.flatMap(({ destinations }) => destinations)),
    dead: deadOf(read),
    schedules: facts.sources.flatMap(({ schedules = [], content, source }) =>
      schedules.map((state) => {
        const aheadS = details.get(content)?.aheadS ?? 0;
        const { when, next, note, last, lastRef } = scheduleWords(state, frame.now + aheadS);
        return {
          name: escapeControls(state.name),
          source: facts.sources.length > 1 ? state.source : null,
          when: escapeControls(when),
          nextAt: next === null ? state.next_at - aheadS : null,
          next,
          note: note && escapeControls(note),
          mayRun: state.in_settings && !reader.frame([source]).isReadOnly,
          last,
          look: lastRef === null ? null : { id: lastRef },
        };
      }),
    ),
    ...(storedSchedules > 0 && { storedSchedules }),
    jobs: jobsOf(facts, frame.now),
  };
}

function jobsOf({ jobsBySource }: StatusWithJobs, now: number): readonly ShownJob[] {
  return worstFirst([...(jobsBySource?.values() ?? [])].flat()).map((job) => {
    const { name, ending, running, muted, ...words } = jobWords(job, now);
    const results = job.runs.slice(-SHOWN_RUNS).map(({ result }) => result);
    return {
      ...words,
      name: escapeControls(name),
      ending: escapeControls([ending, running, muted].filter(Boolean).join(", ")),
      results,
      isDisarmed: job.isDisarmed,
      isInStatus: job.isInStatus,
    };
  });
}

function stateOf({ isFresh, problems }: StatusReport): Overview["state"] {
  if (isFresh) return "fresh";
  if (problems.some(({ weight }) => weight === "stops")) return "stopped";
  return problems.some(needsAttention) ? "troubled" : "well";
}

function deadOf(read: readonly Detailed[]): readonly ShownDeadLetters[] {
  const examples = read.flatMap((each) => each.examples);
  return deadByReason(read).map(({ reason, why, count, newest }) => {
    const row = examples.find((each) => each.reason === reason);
    const example = row === undefined ? null : exampleText(row);
    const look = { status: "dead_letter", reason };
    return { why: escapeControls(why), count, newest, example, look };
  });
}

function exampleText({ deliver_to, last_error }: DeadExample): string {
  const said = shownError(last_error);
  return `${escapeControls(deliver_to)}${said === null ? "" : `: ${said}`}`;
}
