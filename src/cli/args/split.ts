/**
 * In the executable, citty imports this module instead of `node:util` (see
 * scripts/build/compile.ts). Loading `node:util` would add about 6% to every `enqueue`.
 */

/** Node's `parseArgs` for the only form that citty receives: `--flag --name=value -- WORD...`. */
export function parseArgs({ args }: { readonly args: readonly string[] }): {
  values: Record<string, string | boolean | undefined>;
  positionals: string[];
} {
  const end = args.indexOf("--");
  const values: Record<string, string | boolean> = {};
  for (const arg of args.slice(0, end)) {
    const equals = arg.indexOf("=");
    if (equals === -1) values[arg.slice(2)] = true;
    else values[arg.slice(2, equals)] = arg.slice(equals + 1);
  }
  return { values, positionals: args.slice(end + 1) };
}
