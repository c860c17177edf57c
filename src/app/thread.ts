/**
 * Runs a command line for the page in a thread of its own. In a file, a hold marks all its messages
 * in one statement. That takes seconds for 100,000, in which the server would answer nobody.
 */
import { runParsed } from "../cli/command_line.ts";
import type { Io } from "../cli/terminal/io.ts";
import { Stdio } from "../cli/terminal/stdio.ts";
import { OutboxError } from "../core/errors.ts";
import { pageIo } from "../web/page_io.ts";

interface Orders extends Pick<Io, "env" | "cwd" | "uid"> {
  readonly argv: readonly string[];
}

type Report =
  | { readonly stream: "out" | "err"; readonly text: string }
  | { readonly code: number }
  | Pick<OutboxError, "kind" | "message" | "hint">;

/** Like `runParsed`, for a command on a file that handles no signals. */
export function runInThread(argv: readonly string[], io: Io): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  const thread = new Worker(new URL("./thread.ts", import.meta.url));
  thread.addEventListener("error", ({ message }) => reject(new Error(message)));
  thread.addEventListener("message", ({ data }: MessageEvent<Report>) => {
    if ("stream" in data) io[data.stream](data.text);
    else if ("code" in data) resolve(data.code);
    else reject(new OutboxError(data.kind, data.message, data.hint));
  });
  thread.postMessage({ argv, env: { ...io.env }, cwd: io.cwd, uid: io.uid } satisfies Orders, []);
  return promise.finally(() => thread.terminate());
}

async function run({ argv, ...given }: Orders): Promise<void> {
  const report = (what: Report): void => postMessage(what);
  const interrupts = (): never => {
    throw new Error("a thread gets no signals");
  };
  const { clock, entropy, zone } = new Stdio(interrupts);
  const io = pageIo(
    { ...given, clock, entropy, zone, interrupts },
    {
      out: (text) => report({ stream: "out", text }),
      err: (text) => report({ stream: "err", text }),
    },
  );
  try {
    report({ code: await runParsed(argv, io) });
  } catch (error) {
    const { kind, message, hint } =
      error instanceof OutboxError ? error : new OutboxError("bug", String(error));
    report({ kind, message, hint });
  }
}

if (!Bun.isMainThread) addEventListener("message", ({ data }) => void run(data as Orders));
