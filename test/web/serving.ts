/** Runs `outbox web` in the process of the test, and asks it as the page does. */
import { expect } from "bun:test";
import { hostClock } from "../../src/platform/host.ts";
import type { ChangeReport, Preview } from "../../src/web/change_shapes.ts";
import { inProcess } from "../support/in_process.ts";
import type { TestHome, Result } from "../support/home.ts";

/** Null leaves a header out. */
export type HeaderValues = Readonly<Record<string, string | null>>;

export class Serving implements AsyncDisposable {
  /** The line that the command printed. */
  address = "";
  /** How often the server has begun to sleep, and how many of these sleeps last. */
  readonly sleeps = { begun: 0, lasting: 0 };
  private socket: string | undefined;
  private readonly signal = new AbortController();
  private ended: Promise<Result> | undefined;

  static async start(place: TestHome, flags: readonly string[] = [], env = {}): Promise<Serving> {
    const web = new Serving();
    const printed = Promise.withResolvers<string>();
    const sleep: typeof hostClock.sleep = async (ms, signal) => {
      web.sleeps.begun += 1;
      web.sleeps.lasting += 1;
      await hostClock.sleep(ms, signal);
      web.sleeps.lasting -= 1;
    };
    web.ended = inProcess(["web", ...flags], {
      cwd: place.home,
      env: place.env(env),
      clock: { ...hostClock, sleep },
      stop: web.signal.signal,
      onOut: printed.resolve,
    });
    void web.ended.then(({ stderr }) => printed.reject(new Error(stderr)));
    web.address = (await printed.promise).trimEnd();
    web.socket = flags.find((_, at) => flags[at - 1] === "--socket");
    return web;
  }

  get token(): string {
    return this.address.split("#")[1] ?? "";
  }

  get origin(): string {
    return this.socket === undefined ? new URL(this.address).origin : "http://localhost";
  }

  ask(path: string, headers: HeaderValues = {}, init: RequestInit = {}): Promise<Response> {
    const all: HeaderValues = {
      authorization: `Bearer ${this.token}`,
      origin: this.origin,
      ...headers,
    };
    return fetch(`${this.origin}/${path}`, {
      headers: Object.entries(all).filter((each): each is [string, string] => each[1] !== null),
      redirect: "manual",
      ...(this.socket === undefined ? {} : { unix: this.socket }),
      ...init,
    });
  }

  async status(...request: Parameters<Serving["ask"]>): Promise<number> {
    return (await this.ask(...request)).status;
  }

  preview(query: string): Promise<Preview> {
    return this.json(`api/preview?${query}`, "GET");
  }

  change({ plan }: Preview): Promise<ChangeReport> {
    return this.json(`api/change?plan=${plan}`, "POST");
  }

  /** Does what Ctrl-C does. */
  async stop(): Promise<Result | undefined> {
    this.signal.abort("SIGINT");
    return this.ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  private async json<T>(path: string, method: string): Promise<T> {
    const response = await this.ask(path, {}, { method });
    const body: unknown = await response.json();
    expect({ status: response.status, body }).toEqual({ status: 200, body });
    return body as T;
  }
}
