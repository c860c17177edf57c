/** Adds the dashboard's links and buttons to the problems of `status`. */
import type { Source } from "../../app/database/databases.ts";
import { shownError } from "../../app/messages/secrets.ts";
import type { DatabaseState } from "../../app/status/source_status.ts";
import type { StatusReport } from "../../app/status/status.ts";
import { copyable, escapeControls } from "../../core/text.ts";
import { byFilter, type Fix } from "../../diagnostics/fixes.ts";
import { needsAttention, type Problem, problemKey } from "../../diagnostics/problems.ts";
import { sizeOf } from "../../diagnostics/shares.ts";
import { breakdownIn } from "../../diagnostics/summary.ts";
import { gravestFlawed } from "../../diagnostics/verdict.ts";
import type * as Shape from "../shapes.ts";
import { looksOf } from "./links.ts";
import type { Reader } from "./reader.ts";

/** How many problems a summary expands to. */
const MOST_MEMBERS = 50;

/** @param exactIn returns what `exactLooks` found in a source */
export function problemsOf(
  { problems, sources, jobProblems = [] }: StatusReport,
  reader: Reader,
  exactIn: (content: DatabaseState | null) => ReadonlyMap<string, Shape.QueryParams> | undefined,
): readonly Shape.ShownProblem[] {
  const groups = sources.flatMap(({ content }) => content?.groups ?? []);
  const keys = sources.map((each) => new Set(each.problems.map(problemKey)));

  const single = (problem: Problem): Shape.ShownProblem => {
    const key = problemKey(problem);
    const [own, ...others] = sources.filter((_, at) => keys[at]?.has(key) === true);
    if (own === undefined) return shownProblem(problem);

    const scope = others.length === 0 ? scopeOf(own.source) : {};
    // `exactLooks` checks one source at a time, so a problem of several sources has no exact link.
    const exact = others.length === 0 ? exactIn(own.content)?.get(key) : undefined;
    const look = exact ?? looksOf(problem, own.source, groups)[0];

    const { cause, first } = problem;
    const isCircuit = cause?.is === "destination" && first !== null;
    const shown = {
      ...shownProblem(problem, scope),
      ...groupsIn(problem, sources),
      look: look === undefined ? null : within(scope, look),
      lookLabel: look === undefined || look === exact ? null : labelOf(look),
      resume: isCircuit && !problem.usualFixes ? resumeFix(first.deliver_to, own.source) : null,
    };

    if (!reader.isDenied([own, ...others].map(({ source }) => source))) return shown;
    return { ...shown, remedies: shown.remedies.map(inShellOnly), resume: null };
  };

  /** Each fix of a summary acts on one source. */
  const ofSummary = (fix: Fix): Shape.ShownFix => {
    const own = sources.find((each) => each.problems.some((it) => it.fixesForAll?.includes(fix)));
    const shown = shownFix(fix, own && scopeOf(own.source));
    if (own === undefined || reader.isDenied([own.source])) return inShellOnly(shown);
    const where = own.source.isOneOfSeveral === true ? ` in ${own.source.name}` : "";
    return { ...shown, namedLabel: shown.namedLabel + escapeControls(where) };
  };

  const headlined = problems.some(needsAttention)
    ? undefined
    : gravestFlawed([...problems, ...jobProblems]);
  return problems.map((problem) => {
    const mark = problem === headlined && { explainsHeadline: true };
    const { members, fixes } = problem;
    if (members === undefined) return { ...single(problem), ...mark };
    return {
      ...shownProblem(problem),
      ...mark,
      ...groupsIn(problem, sources),
      remedies: fixes.map(ofSummary),
      members: members.slice(0, MOST_MEMBERS).map(single),
    };
  });
}

function inShellOnly(fix: Shape.ShownFix): Shape.ShownFix {
  return { ...fix, verb: null, terms: {} };
}

function groupsIn(
  problem: Problem,
  sources: StatusReport["sources"],
): Pick<Shape.ShownProblem, "groups" | "more"> {
  const breakdown = breakdownIn(problem);
  if (breakdown === null) return {};

  const groups = breakdown.largest.map((share) => {
    const own = sources.find(({ source }) => source.naming.source === share.source);
    const look = share.to === null ? null : { to: share.to, ...(own && scopeOf(own.source)) };
    const name = escapeControls(share.name);
    return { count: sizeOf(share), name, said: shownError(share.errorOrNote), look };
  });
  return { groups, more: breakdown.more };
}

function labelOf({ id }: Shape.QueryParams): string {
  return id === undefined ? "Show related messages" : `Show message ${id}`;
}

export function shownProblem(
  { tone, why, whatNext, errorOrNote, fixes, count }: Problem,
  scope: Shape.QueryParams = {},
): Shape.ShownProblem {
  return {
    tone,
    needsAttention: needsAttention({ tone }),
    why: escapeControls(why),
    then: escapeControls(whatNext),
    said: shownError(errorOrNote),
    look: null,
    lookLabel: null,
    resume: null,
    remedies: fixes
      // A problem that counts its messages already links to them, and needs no fix that lists them.
      .filter(({ purpose }) => count === 0 || purpose !== "list")
      .map((fix) => shownFix(fix, scope)),
  };
}

export function shownFix(
  {
    label,
    namedLabel = label,
    command,
    verb,
    params,
    purpose,
    ids,
    owner,
  }: Omit<Fix, "verb"> & Pick<Shape.ShownFix, "verb">,
  scope: Shape.QueryParams = {},
): Shape.ShownFix {
  const shown = copyable(command);
  const offered = purpose === "seen" ? "seen" : ids ? "retry" : verb;
  // A button can end an application's hold alone, whereas `--force` ends an operator's too.
  const { force: _, ...unforced } = params;
  const terms = owner === undefined ? params : { ...unforced, owner };
  return {
    label: escapeControls(owner === undefined ? label : "Resume"),
    command: shown,
    isCopyable: shown === command,
    verb: offered,
    terms: offered === null ? {} : ids ? terms : within(scope, terms),
    ...(ids && { ids }),
    ...(purpose === "pause" && { only: "circuit" }),
    namedLabel: escapeControls(namedLabel),
  };
}

/** Returns the fix that closes the circuit breakers of a destination. */
export function resumeFix(to: string, source: Source): Shape.ShownFix {
  const fix = byFilter("Reset circuit breaker", "resume", { to }, source.naming);
  return { ...shownFix(fix, scopeOf(source)), only: "circuit" };
}

/** Returns the parameters that keep a filter to one source. Without them it means all sources. */
export function scopeOf({ name, isOneOfSeveral }: Source): Shape.QueryParams {
  return isOneOfSeveral === true ? { source: name } : {};
}

/** Limits a filter to a source. An ID needs no scope, because it includes its source. */
function within(scope: Shape.QueryParams, params: Shape.QueryParams): Shape.QueryParams {
  return "id" in params ? params : { ...params, ...scope };
}
