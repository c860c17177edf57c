/**
 * Submits the messages of `enqueue` and `revive`. Commits them in one transaction, prints their
 * ids, and warns of likely mistakes.
 */
import { ELEMENT_LIMIT, overlongElement } from "../core/template.ts";
import type { Answer } from "../core/dispatch.ts";
import { invariant, OutboxError } from "../core/errors.ts";
import { type CheckedRequest, lifetimeS } from "../core/request.ts";
import { policyFor, type Settings } from "../settings/settings.ts";
import { type Ending, type Entry, openEntry } from "../store/entry.ts";
import type { Args } from "../cli/args/args.ts";
import { databaseOf, namingOf } from "../cli/database.ts";
import { exitCode, OK } from "../cli/exit.ts";
import { type Io, StdoutClosed } from "../cli/terminal/io.ts";
import { submitTerms } from "../cli/open_database.ts";
import { count, jsonLine, warn } from "../cli/terminal/output.ts";
import type { Requests } from "../cli/args/request.ts";

export interface SubmitContext {
  readonly args: Args;
  readonly io: Io;
  readonly settings: Settings;
}

/** Requests, and the answer to each. */
export interface Submitted {
  readonly requests: readonly CheckedRequest[];
  readonly answers: readonly Answer[];
  /**
   * For duplicates: how the first message with the same dedup key ended, by its id. Has no entry
   * for a message that has not ended.
   */
  readonly endings: ReadonlyMap<string, Ending>;
  /** The time of the database just before the commit, epoch seconds. */
  readonly now: number;
}

/** Commits the requests, all or none, and prints an id for each. */
export async function submit(
  requests: readonly CheckedRequest[],
  context: SubmitContext,
): Promise<number> {
  const submitted = await withEntry(context, async (entry, now) => {
    const answers = await entry.enqueue(requests);
    return { requests, answers, now, endings: await entry.endings(answers) };
  });
  const code = await printAnswers(submitted, context);
  await printEndings(submitted, context);
  await printHint(submitted.answers, context);
  return code;
}

/** On a terminal, prints a hint if nothing would send the message. */
async function printHint(answers: readonly Answer[], { args, io }: SubmitContext): Promise<void> {
  if (!io.terminal().stderr) return;
  const { printEnqueueHint } = await import("../cli/screens/enqueue_hint.ts");
  await printEnqueueHint(answers, args, io);
}

/**
 * Commits the requests if every dedup key is new, and prints an id for each.
 * @throws OutboxError `no` when a dedup key is taken: nothing is stored
 */
export async function submitNew(
  { requests, lines }: Requests,
  context: SubmitContext,
): Promise<number> {
  const { result, ...known } = await withEntry(context, async (entry, now) => {
    const result = await entry.enqueueNew(requests);
    const duplicates = result.outcome === "known" ? [result.answer] : [];
    return { result, now, endings: await entry.endings(duplicates) };
  });
  if (result.outcome === "created") {
    const code = await printAnswers({ requests, answers: result.answers, ...known }, context);
    await printHint(result.answers, context);
    return code;
  }
  const { at, answer } = result;
  const request = requests[at];
  invariant(request !== undefined, "a duplicate was asked for");
  await printEndings({ requests: [request], answers: [answer], ...known }, context);
  if (lines === null) refuseDuplicate(request, answer, context.io);
  const earlier = requests.slice(0, at).findIndex((each) => each.dedup_key === request.dedup_key);
  const owner =
    earlier === -1
      ? `is taken by ${answer.id} (${answer.status})`
      : `is that of line ${lines[earlier]}`;
  throw new OutboxError(
    "no",
    `batch line ${lines[at]}: the dedup key "${request.dedup_key}" ${owner}; nothing was stored`,
    "leave --on-duplicate fail out to get the first id of a known key",
  );
}

/** Opens the database only to submit, and closes it after the work. */
async function withEntry<T>(
  { args, io, settings }: SubmitContext,
  work: (entry: Entry, now: number) => Promise<T>,
): Promise<T> {
  const database = databaseOf(args, io, settings);
  const entry = await openEntry(submitTerms(database, io, args.on("allow-network-fs")), io);
  try {
    return await work(entry, await entry.now());
  } finally {
    await entry.close();
  }
}

/**
 * Refuses a message whose dedup key had to be new. Warns if the first message differs.
 * @throws OutboxError `no`
 */
export function refuseDuplicate(request: CheckedRequest, answer: Answer, io: Io): never {
  for (const text of duplicateWarnings(request, answer)) warn(io, text);
  throw new OutboxError(
    "no",
    `the dedup key is taken by ${answer.id} (${answer.status})`,
    "leave --on-duplicate fail out to get its id",
  );
}

/**
 * Prints the ids and the warnings. The warnings do not wait until the ids are read.
 * @param write writes the ids; by default it blocks until they are written
 * @returns the exit code, once the ids are written
 */
export function printAnswers(
  { requests, answers, now }: Submitted,
  { args, io, settings }: SubmitContext,
  write: (text: string) => void | Promise<void> = (text) => io.out(text),
): Promise<number> {
  const lines = answers.map((answer) => (args.on("json") ? jsonLine(answer) : `${answer.id}\n`));
  const code = args.on("quiet")
    ? Promise.resolve(OK)
    : printIds(lines.join(""), answers, io, write);
  // On a terminal, the hint says the same about a single message.
  const isHinted = io.terminal().stderr && requests.length === 1;
  const warnings = requests.flatMap((request, at) => {
    const answer = answers[at];
    if (answer === undefined) return [];
    return answer.outcome === "created"
      ? createdWarnings(settings, request, now, isHinted)
      : duplicateWarnings(request, answer);
  });
  // Many lines of a batch may cause the same warning.
  for (const text of new Set(warnings)) warn(io, text);
  return code;
}

/**
 * Prints the ids on stdout. If that fails, prints the first id on stderr, because the messages are
 * stored all the same.
 */
async function printIds(
  text: string,
  answers: readonly Answer[],
  io: Io,
  write: (text: string) => void | Promise<void>,
): Promise<number> {
  try {
    await write(text);
    return OK;
  } catch (error) {
    if (!(error instanceof StdoutClosed) && !(error instanceof OutboxError)) throw error;
    const [first] = answers;
    const what =
      answers.length === 1
        ? `the message is stored as ${first?.id}`
        : `${count(answers.length, "message")} are stored, the first as ${first?.id}`;
    warn(io, `${error.message}; ${what}`);
    return exitCode("io");
  }
}

/**
 * Says that a duplicate is not sent if the first message with its dedup key has ended.
 * @returns whether anything was printed
 */
export async function printEndings(
  submitted: Submitted,
  { args, io, settings }: SubmitContext,
): Promise<boolean> {
  const endings = [...submitted.endings.values()];
  const isUnsent = endings.some(({ status }) => status === "dead_letter" || status === "expired");
  // A heartbeat is often a duplicate of a delivered message. Only a person wants to read that.
  if (!isUnsent && (endings.length === 0 || !io.terminal().stderr)) return false;
  const { printEndedDuplicates } = await import("../cli/screens/ended_duplicates.ts");
  const { path } = databaseOf(args, io, settings);
  return printEndedDuplicates(submitted, namingOf(args, io, settings, path), io);
}

/**
 * A duplicate that differs in these fields causes a warning. Body and times are not compared,
 * because they differ in every heartbeat.
 */
const COMPARED = ["kind", "deliver_to", "ack_required", "ordering_key"];

function duplicateWarnings(request: CheckedRequest, answer: Answer): readonly string[] {
  const differing = answer.differs.filter((field) => COMPARED.includes(field));
  if (differing.length === 0) return [];
  return [
    `dedup key "${request.dedup_key}" belongs to ${answer.id}, ` +
      `which has another ${differing.join(" and ")}; the first one stands`,
  ];
}

function createdWarnings(
  settings: Settings,
  request: CheckedRequest,
  now: number,
  isHinted: boolean,
): readonly string[] {
  const warnings: string[] = [];
  const leftS = lifetimeS(request, now);
  if (leftS !== null && leftS <= 0)
    warnings.push("the expiry has passed already; the message will end expired and not be sent");
  const policy = policyFor(settings, request.kind);
  const isLeftToOthers = settings.dispatch.routes.get(request.kind) === null;
  if (policy === null && !isLeftToOthers && !isHinted)
    warnings.push(
      `no command is set for kind "${request.kind}", so the message is not sent; ` +
        "name one in dispatch.routes or dispatch.notify_template",
    );
  const tooLong = overlongElement(policy?.notifyTemplate ?? [], request);
  if (tooLong !== null)
    warnings.push(
      `the message is longer than {${tooLong}} may be in an argument (${ELEMENT_LIMIT} bytes), ` +
        "so its command cannot start; let the command read it from stdin",
    );
  return warnings;
}
