/**
 * Runs a shell script on a terminal of 80 columns, where outbox prints what a person would see.
 * As a program, `bun scripts/docs/terminal.ts SCRIPT` prints that screen and returns its exit code.
 */

export interface Screen {
  readonly code: number;
  /** Both streams, without colours. */
  readonly text: string;
}

export async function onTerminal(
  script: string,
  cwd: string,
  env: Readonly<Record<string, string | undefined>>,
): Promise<Screen> {
  const chunks: Uint8Array[] = [];
  const closed = Promise.withResolvers<void>();
  const child = Bun.spawn(["/bin/sh", "-ec", script], {
    cwd,
    // A dumb terminal gets no progress lines, which a person would not see afterwards.
    env: { ...env, NO_COLOR: "1", TERM: "dumb" },
    terminal: {
      cols: 80,
      rows: 24,
      data: (_, bytes) => void chunks.push(bytes.slice()),
      exit: () => closed.resolve(),
    },
  });
  const [code] = await Promise.all([child.exited, closed.promise]);
  child.terminal?.close();
  return { code, text: Buffer.concat(chunks).toString().replaceAll("\r\n", "\n") };
}

if (import.meta.main) {
  const { code, text } = await onTerminal(process.argv[2] ?? "", process.cwd(), process.env);
  process.stdout.write(text);
  process.exitCode = code;
}
