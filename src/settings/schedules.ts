/** The schema of the setting `schedules`, and the message that each schedule enqueues. */
import * as v from "valibot";
import { MAX_DURATION_MS } from "../core/duration.ts";
import { OutboxError } from "../core/errors.ts";
import { errorText } from "../core/format.ts";
import { checkCron, checkZone } from "../core/recurrence.ts";
import { checkRequest } from "../core/request.ts";
import { conflictIn, EVERY_MS, MAX_SCHEDULES } from "../core/schedule.ts";
import { nearest } from "../core/text.ts";
import { limitsFor, type ReportProblem, type Settings } from "./settings.ts";
import * as is from "./validators.ts";
import { isMapping } from "./yaml.ts";

let built: ReturnType<typeof build> | undefined;

/** Builds the schema at its first use, so that settings without schedules do not pay for it. */
export const scheduleSchema = (): ReturnType<typeof build> => (built ??= build());

const build = () =>
  is.section({
    cron: v.optional(v.pipe(is.text, is.parsedBy(checkCron))),
    every: v.optional(is.duration(EVERY_MS.min, EVERY_MS.max)),
    timezone: v.optional(v.pipe(is.text, is.parsedBy(checkZone))),
    kind: v.optional(is.kindName),
    to: v.optional(is.destination),
    text: v.optional(is.text),
    body: v.optional(
      v.pipe(
        v.custom<object>(isMapping, "must be a mapping such as { report: daily }"),
        v.check(
          (body) => isExact(body),
          "has a number that JSON cannot hold exactly; put it in quotes",
        ),
        v.metadata({ json: { type: "object" }, show: () => "a mapping" }),
      ),
    ),
    source: v.optional(is.text, "default"),
    missed: v.optional(is.oneOf(["latest", "skip"]), "latest"),
    paused: v.optional(is.boolean, false),
    replace: v.optional(is.boolean, false),
    expires_in: v.optional(is.duration(1, MAX_DURATION_MS / 2)),
    ordering_key: v.optional(is.text),
  });

function isExact(value: unknown): boolean {
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  return typeof value !== "object" || Object.values(value ?? {}).every(isExact);
}

export type WrittenSchedule = v.InferOutput<ReturnType<typeof scheduleSchema>>;

/** Returns the schedules with their messages, and reports what is wrong with them. */
export function schedulesOf(
  written: ReadonlyMap<string, WrittenSchedule>,
  settings: Omit<Settings, "schedules">,
  report: ReportProblem,
): Settings["schedules"] {
  const { defaults, sources } = settings;
  const refuse = (message: string, ...path: string[]): [] => {
    report(["schedules", ...path], message);
    return [];
  };

  if (written.size > MAX_SCHEDULES) refuse(`has more than ${MAX_SCHEDULES} entries`);
  return [...written].flatMap(([name, each]) => {
    const { text, source, ordering_key } = each;
    const conflict = conflictIn(each);
    if (conflict !== null) return refuse(conflict, name);

    const kind = each.kind ?? defaults.kind;
    if (kind === undefined) return refuse("needs a kind, because defaults.kind is not set", name);
    const goesToItsKind = each.kind !== undefined && hasOwnRoute(settings, kind);
    const to = each.to ?? (goesToItsKind ? undefined : defaults.to);

    if (!sources.has(source)) {
      const meant = nearest(source, sources.keys());
      const hint = meant === null ? "add it there" : `did you mean ${meant}?`;
      return refuse(`is not listed under sources; ${hint}`, name, "source");
    }

    try {
      const body = text === undefined ? each.body : { ...each.body, text };
      const fields = { kind, deliver_to: to ?? kind, body, ordering_key };
      const request = checkRequest(fields, limitsFor(settings, kind));
      return { ...each, kind, to, name, request };
    } catch (error) {
      if (!(error instanceof OutboxError)) throw error;
      return refuse(`is invalid: ${errorText(error)}`, name);
    }
  });
}

/** Whether the settings name a kind under `routes`, or give a URL to a destination of that name. */
function hasOwnRoute({ dispatch }: Pick<Settings, "dispatch">, kind: string): boolean {
  return dispatch.routes.has(kind) || dispatch.default.http?.has(kind) === true;
}
