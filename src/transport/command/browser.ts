/** Opens a URL in the user's browser. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { refusedWords } from "../../core/errors.ts";
import { find } from "./look_up.ts";

/**
 * Every user of the machine can read the arguments of a process, and the URL holds a secret. So the
 * browser gets a private file that redirects to the URL.
 * @param onFailure called with the reason if no browser opens
 * @returns a function that removes the file
 */
export function openBrowser(
  address: string,
  env: Readonly<Record<string, string | undefined>>,
  onFailure: (why: string) => void,
): () => void {
  const name = env["BROWSER"] || (process.platform === "darwin" ? "open" : "xdg-open");
  const opener = find(name, env);
  if (opener.kind !== "found") {
    onFailure(opener.error);
    return () => undefined;
  }

  let directory: string | null = null;
  try {
    directory = mkdtempSync(join(env["TMPDIR"] || "/tmp", "outbox-web-"));
    const file = join(directory, "open.html");
    const refresh = `<meta http-equiv="refresh" content="0; url=${Bun.escapeHTML(address)}">`;
    writeFileSync(file, `<!doctype html><title>outbox</title>${refresh}\n`, { mode: 0o600 });

    Bun.spawn([opener.path, file], {
      env,
      stdio: ["ignore", "ignore", "ignore"],
      // Ctrl-C ends the server, and must not end the browser.
      detached: true,
      onExit: (_, code) => {
        if (code !== null && code !== 0) onFailure(`${name} exited with code ${code}`);
      },
    }).unref();
  } catch (error) {
    onFailure(refusedWords(error));
  }

  return () => {
    if (directory !== null) rmSync(directory, { recursive: true, force: true });
  };
}
