/** Answers in the four model APIs that the agents use, and records what users said. */

export type Api = "responses" | "gemini" | "messages" | "chat";

/**
 * `tool` asks to run a command, `slow` streams for a while, and `hang` never answers. Each of them
 * applies to one request.
 */
export type Mode = "ok" | "limit" | "error" | "cut" | "events" | "tool" | "slow" | "hang";

interface Turn {
  readonly role?: string;
  readonly content?: string | readonly { readonly text?: string }[];
  readonly parts?: readonly { readonly text?: string }[];
}

interface Body {
  readonly input?: readonly Turn[];
  readonly contents?: readonly Turn[];
  readonly messages?: readonly Turn[];
  readonly tools?: readonly unknown[];
  readonly text?: { readonly format?: unknown };
}

type Events = AsyncIterable<object | string> | Iterable<object>;
type Words = AsyncIterable<string>;

export const COMMAND = "touch approved.txt";

/** On its default model, Gemini CLI first asks how hard the task is. */
const ROUTING = JSON.stringify({
  reasoning: "Hard.",
  model_choice: "pro",
  complexity_reasoning: "Hard.",
  complexity_score: 99,
});

export class MockApi implements Disposable {
  mode: Mode = "ok";
  /** The mode after the next answer. */
  next: Mode = "ok";
  reply = "All done.";
  command = COMMAND;
  /** The answer in the mode `error`. */
  error = { code: 400, message: "The request is not valid." };
  /** The stream in the mode `events`. */
  events: readonly object[] = [];
  /** How long a refusal takes. */
  refusalMs = 0;
  /** When the limit ends, in epoch seconds. It is in the middle of a minute. */
  resetsAt = Math.floor(Date.now() / 60_000) * 60 + 7_230;
  /** What the user has said, according to each request for a turn of the conversation. */
  readonly requests: (readonly string[])[] = [];
  readonly #api: Api;
  #server = this.#listen(0);
  readonly url = this.#server.url.origin;

  constructor(api: Api) {
    this.#api = api;
  }

  /** Refuses connections. Codex would wait for the network for ever, so its streams are cut. */
  async disconnect(): Promise<void> {
    if (this.#api === "responses") this.mode = "cut";
    else await this.#server.stop(true);
  }

  async reconnect(): Promise<void> {
    await this.#server.stop(true);
    this.mode = "ok";
    this.#server = this.#listen(Number(new URL(this.url).port));
  }

  #listen(port: number) {
    const fetch = (request: Request) => this.#answer(request);
    return Bun.serve({ hostname: "127.0.0.1", port, idleTimeout: 0, fetch });
  }

  [Symbol.dispose](): void {
    void this.#server.stop(true);
  }

  async #answer(request: Request): Promise<Response> {
    if (request.method !== "POST") return Response.json({}, { status: 404 });
    if (/count_?tokens/i.test(request.url))
      return Response.json({ totalTokens: 1, input_tokens: 1 });
    const body = (await request.json()) as Body;
    // Agents also ask for titles and suggestions, without tools or with a format.
    const isTurn = this.#api === "responses" ? !body.text?.format : (body.tools?.length ?? 0) > 0;
    const mode = isTurn ? this.mode : "ok";
    if (isTurn) this.requests.push(userTexts(body));
    if (mode === "limit")
      return Bun.sleep(this.refusalMs).then(() => refusal(this.#api, this.resetsAt));
    if (mode === "cut") return streamed([]);
    if (mode === "events") return streamed(this.events);
    if (mode === "error")
      return Response.json(
        { type: "error", error: this.error },
        { status: this.error.code, headers: { "x-should-retry": "false" } },
      );
    if (isTurn) [this.mode, this.next] = [this.next, "ok"];
    if (mode === "hang") return new Promise(() => {});
    if (this.#api === "gemini" && !request.url.includes("stream"))
      return Response.json(candidate({ text: ROUTING }, "STOP"));
    const events = STREAMS[this.#api](
      mode === "tool" ? null : words(isTurn ? this.reply : "{}", mode),
      this.command,
    );
    return streamed(events);
  }
}

function streamed(events: Events): Response {
  return new Response(ReadableStream.from(serverSent(events)), {
    headers: { "content-type": "text/event-stream" },
  });
}

function userTexts({ input, contents, messages }: Body): string[] {
  return (input ?? contents ?? messages ?? [])
    .filter(({ role }) => role === "user" || role === "system")
    .flatMap(({ content, parts }) =>
      typeof content === "string"
        ? [content]
        : (content ?? parts ?? []).map(({ text }) => text ?? ""),
    );
}

async function* words(reply: string, mode: Mode): Words {
  for (let step = 1; step <= (mode === "slow" ? 8 : 0); step++) {
    yield `Step ${step} is done.\n\n`;
    await Bun.sleep(1_000);
  }
  yield reply;
}

async function* serverSent(events: Events): AsyncIterable<Uint8Array> {
  for await (const event of events) {
    const name =
      typeof event === "object" && "type" in event ? `event: ${String(event.type)}\n` : "";
    yield Buffer.from(
      `${name}data: ${typeof event === "string" ? event : JSON.stringify(event)}\n\n`,
    );
  }
}

export function candidate(part: object, finishReason?: string): object {
  return { candidates: [{ content: { role: "model", parts: [part] }, finishReason }] };
}

/** Streams a reply, or a call of the shell tool if there are no words. */
const STREAMS: Readonly<Record<Api, (reply: Words | null, command: string) => Events>> = {
  async *responses(reply, command) {
    const id = crypto.randomUUID();
    yield { type: "response.created", response: { id } };
    const message = { type: "message", role: "assistant", id, content: [] };
    let text = "";
    if (reply !== null) yield { type: "response.output_item.added", item: message };
    for await (const delta of reply ?? []) {
      text += delta;
      yield { type: "response.output_text.delta", delta };
    }
    const call = {
      cmd: command,
      sandbox_permissions: "require_escalated",
      justification: "May I?",
    };
    const item =
      reply === null
        ? {
            type: "function_call",
            call_id: id,
            name: "exec_command",
            arguments: JSON.stringify(call),
          }
        : { ...message, content: [{ type: "output_text", text }] };
    yield { type: "response.output_item.done", item };
    yield { type: "response.completed", response: { id } };
  },
  async *gemini(reply, command) {
    for await (const text of reply ?? []) yield candidate({ text });
    const functionCall = { name: "run_shell_command", args: { command } };
    yield candidate(reply === null ? { functionCall } : { text: " " }, "STOP");
  },
  async *messages(reply, command) {
    const [id, usage] = [crypto.randomUUID(), { input_tokens: 1, output_tokens: 1 }];
    const message = { id, type: "message", role: "assistant", model: "mock", content: [], usage };
    const delta = (more: object): object => ({
      type: "content_block_delta",
      index: 0,
      delta: more,
    });
    const block =
      reply === null
        ? { type: "tool_use", id, name: "Bash", input: {} }
        : { type: "text", text: "" };
    yield { type: "message_start", message };
    yield { type: "content_block_start", index: 0, content_block: block };
    for await (const text of reply ?? []) yield delta({ type: "text_delta", text });
    if (reply === null)
      yield delta({ type: "input_json_delta", partial_json: JSON.stringify({ command }) });
    yield { type: "content_block_stop", index: 0 };
    yield { type: "message_delta", delta: { stop_reason: reply ? "end_turn" : "tool_use" }, usage };
    yield { type: "message_stop" };
  },
  async *chat(reply, command) {
    const chunk = (delta: object, finish_reason: string | null = null): object => ({
      id: "mock",
      choices: [{ index: 0, delta, finish_reason }],
    });
    for await (const content of reply ?? []) yield chunk({ content });
    const call = {
      name: "bash",
      arguments: JSON.stringify({ command, description: "Touch" }),
    };
    if (reply === null)
      yield chunk({
        tool_calls: [{ index: 0, id: crypto.randomUUID(), type: "function", function: call }],
      });
    yield chunk({}, reply === null ? "tool_calls" : "stop");
    yield "[DONE]";
  },
};

function refusal(api: Api, resetsAt: number): Response {
  // Gemini CLI shows no time for a wait of zero.
  const inS = Math.max(Math.round(resetsAt - Date.now() / 1_000), 1);
  const rpc = "type.googleapis.com/google.rpc";
  const unified = "anthropic-ratelimit-unified";
  const answers: Record<Api, readonly [error: object, headers?: Record<string, string>]> = {
    responses: [{ type: "usage_limit_reached", plan_type: "plus", resets_at: resetsAt }],
    gemini: [
      {
        code: 429,
        message: "Quota exceeded.",
        details: [
          {
            "@type": `${rpc}.ErrorInfo`,
            reason: "QUOTA_EXHAUSTED",
            domain: "cloudcode-pa.googleapis.com",
          },
          { "@type": `${rpc}.RetryInfo`, retryDelay: `${inS}s` },
        ],
      },
    ],
    messages: [
      { type: "rate_limit_error", message: "Rate limited." },
      {
        "x-should-retry": "false",
        [`${unified}-status`]: "rejected",
        [`${unified}-reset`]: String(resetsAt),
        [`${unified}-representative-claim`]: "five_hour",
        [`${unified}-5h-utilization`]: "1.0",
        [`${unified}-5h-reset`]: String(resetsAt),
      },
    ],
    chat: [
      { message: `Rate limit reached. Please try again in ${inS}s.` },
      { "retry-after": String(inS) },
    ],
  };
  const [error, headers = {}] = answers[api];
  return Response.json({ type: "error", error }, { status: 429, headers });
}
