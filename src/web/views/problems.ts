/** Gives the problems of `status` what a page has and a terminal lacks: links and buttons. */
import type { Source } from "../../app/databases.ts";
import { shownError } from "../../app/secrets.ts";
import type { StatusReport } from "../../app/status.ts";
import { refOf } from "../../core/ref.ts";
import { copyable, escapeControls } from "../../core/text.ts";
import type { Fix } from "../../diagnostics/fixes.ts";
import { MANY_FAILURES, type Problem, problemKey } from "../../diagnostics/problems.ts";
import type * as Shape from "../shapes.ts";

export function problemsOf(
  { problems, sources }: StatusReport,
  isDenied: (sources: readonly Source[]) => boolean,
): readonly Shape.Problem[] {
  const groups = sources.flatMap(({ content }) => content?.groups ?? []);
  const keys = sources.map((each) => new Set(each.problems.map(problemKey)));
  return problems.map((problem) => {
    const [own, ...others] = sources.filter((_, at) => keys[at]?.has(problemKey(problem)) === true);
    if (own === undefined) return shownProblem(problem);
    const scope = others.length === 0 ? scopeOf(own.source) : {};
    const isOneGroup = groups.some(
      ({ first, count }) => first === problem.first && count === problem.count,
    );
    const look = lookOf(problem, own.source, isOneGroup);
    const shown = shownProblem(problem, scope);
    const fixes = isDenied([own, ...others].map(({ source }) => source))
      ? shown.remedies.map((fix) => ({ ...fix, verb: null, terms: {} }))
      : shown.remedies;
    return { ...shown, remedies: fixes, look: look === null ? null : within(scope, look) };
  });
}

export function shownProblem(
  { tone, why, then, said, fixes, count }: Problem,
  scope: Shape.Params = {},
): Shape.Problem {
  return {
    tone,
    why: escapeControls(why),
    then: escapeControls(then),
    said: shownError(said),
    look: null,
    remedies: fixes
      // A problem that counts its messages is itself the link to that list.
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
  }: Omit<Fix, "verb"> & Pick<Shape.Fix, "verb">,
  scope: Shape.Params = {},
): Shape.Fix {
  const shown = copyable(command);
  const offered = purpose === "seen" ? "seen" : verb;
  return {
    label: escapeControls(label),
    command: shown,
    isCopyable: shown === command,
    verb: offered,
    terms: offered === null ? {} : within(scope, params),
    namedLabel: escapeControls(namedLabel),
  };
}

/** Returns the parameters that keep a filter to one source. Without them it means all sources. */
export function scopeOf({ name, isOneOfSeveral }: Source): Shape.Params {
  return isOneOfSeveral === true ? { source: name } : {};
}

/** An ID names its source itself. */
function within(scope: Shape.Params, params: Shape.Params): Shape.Params {
  return "id" in params ? params : { ...params, ...scope };
}

/**
 * Returns the message that explains a problem, or the narrowest filter for its messages.
 * @param isOneGroup whether all of them wait for the very same thing as the first one
 */
function lookOf(problem: Problem, { naming }: Source, isOneGroup: boolean): Shape.Params | null {
  const { cause, first, count, fixes } = problem;
  const flags = Object.entries(fixes[0]?.params ?? {});
  const filter = Object.fromEntries(
    flags.filter(([flag]) => flag !== "all" && flag !== "expires-in"),
  );
  if (cause === null || first === null) return count === 0 ? null : filter;
  if (cause.is === "key") return { id: refOf(first.waits_for ?? first.seq, naming) };
  if (count === 1) return { id: refOf(first.seq, naming) };
  const { status, kind, deliver_to: to } = first;
  if (cause.is === "held") return { ...filter, status };
  if (cause.is === "no command" && isOneGroup) return { kind, status };
  if (cause.is === "destination" || cause.is === "unacknowledged") return { to, status };
  if (cause.is !== "failing") return { status };
  return { ...(first.attempt >= MANY_FAILURES && { to }), status, reason: "retry_backoff" };
}
