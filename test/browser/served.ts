/** Runs `outbox web` in a home. */
import { BINARY, type TestHome } from "../support/home.ts";

export interface Served extends AsyncDisposable {
  /** The address that the command printed, with the query of a view. */
  address(query?: string): string;
  stop(): Promise<void>;
}

export function serve(home: TestHome, ...flags: readonly string[]): Promise<Served> {
  return serveBy(home, [BINARY, "web", ...flags]);
}

export async function serveBy(home: TestHome, command: readonly string[]): Promise<Served> {
  const child = Bun.spawn([...command], { cwd: home.home, env: home.env(), stderr: "pipe" });
  const { value } = await child.stdout.getReader().read();
  if (value === undefined)
    throw new Error(`the page is not served: ${await new Response(child.stderr).text()}`);
  const printed = new TextDecoder().decode(value).trim();
  const stop = async (): Promise<void> => {
    child.kill("SIGTERM");
    await child.exited;
  };
  return {
    address: (query = "") => printed.replace(/(?=#)|$/, () => query),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
