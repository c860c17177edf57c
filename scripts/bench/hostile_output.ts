/**
 * Shows that a job's report is built in linear time: `bun scripts/bench/hostile_output.ts`. Each
 * output is made to slow one rule, and is doubled beyond the 64 KiB that a run keeps. A linear rule
 * then needs twice the CPU time, and a quadratic one four times.
 */
import { excerptOfBoth } from "../../src/jobs/report/excerpt.ts";
import { withSecretsHidden } from "../../src/transport/secrets/output_secrets.ts";
import { withShortRandomWords } from "../../src/jobs/report/random_words.ts";

const SIZES_KIB = [64, 128, 256];
/** For one doubling, on average. */
const HIGHEST_GROWTH = 3;

/** Each function returns the piece of its output with the given number. */
const OUTPUTS: Readonly<Record<string, (at: number) => string>> = {
  "distinct secrets": (at) => `A_KEY=${at}-secret\n`,
  "secrets with one start": (at) => `A_KEY=sk_live_${at}\n`,
  "secrets within secrets": (at) => `A_KEY=${"a".repeat(8 + at)}\n`,
  "secrets with escapes": (at) => `A_KEY="é/${at}\\"%41'secret"\n`,
  "one long secret": () => "password=%2F",
  "labels on one line": () => "a=b c: ",
  "quotes that never end": () => '\\"key=a ',
  "logins of URLs": (at) => `ftp://me:password${at}@host `,
  "URLs without a login": () => "ftp://me:",
  "options of curl": (at) => `curl -u me:password${at} `,
  "options of mysql": (at) => `mysql '-ppassword${at} `,
  "paths of mysql": () => "a /mysql/mysql ",
  "flags with secrets": (at) => `--password secret${at} '--token', '`,
  "keys of YAML": (at) => `  - password: secret${at}\n`,
  "marks of a diff": () => "+ - ",
  "lines of a trace": (at) => `+ zip -P '${at}\n`,
  "quotes in a trace": (at) => (at === 0 ? "+ a" : ` '"'`),
  "traces within a line": (at) => (at === 0 ? "+ a\n" : "x+ a b "),
  "indented traces": (at) => (at === 0 ? "+ a\n" : " a: b+ c=d\n"),
  "checks in a trace": (at) => (at === 0 ? "+ [ " : "-f a ] -a "),
  "spaces in a check": (at) => (at === 0 ? "+ test 1" : " "),
  "spaces in arithmetic": (at) => (at === 0 ? "+ ((" : " "),
  "commands of Python": () => "Command '['a', ",
  "quotes in a command": (at) => (at === 0 ? "Command 'a" : ` 'b"c`),
  "ends of commands": () => "]' died with ",
  "failed commands": () => `:"Command failed: a '`,
  "one failed command": (at) => (at === 0 ? "Command failed: a" : " b' \\\n"),
  "one reason": (at) => (at === 0 ? "Command failed: a un" : "a"),
  "fields of commands": () => ", cmd: [ (',\n",
  "strings of commands": () => `, cmd: "\\", cmd: \``,
  "one list": (at) => (at === 0 ? "{cmd: [" : "'a',\n  "),
  "frames of PHP": () => "#1 a(1): {closure",
  "arguments of a frame": (at) => (at === 0 ? "#1 a(1): b(" : ")\\\\"),
  "frames of Perl": (at) => (at === 0 ? "\ta(" : ") /a"),
  "frames of Python": (at) => (at === 0 ? '  File "' : '", line 1, in a'),
  "logins of SMTP": (at) => `AUTH PLAIN ${btoa(`\0me\0password${at}`)}\n`,
  "one answer of SMTP": (at) => (at === 0 ? "AUTH PLAIN " : "YW5u\n0040: "),
  "decoded logins": () => "-> \\0a",
  "bare keys": (at) => `key=a.b.c.d.e-${at}!,`,
  "one path": () => "aB3dE5gH7/a.",
  "one word": () => "aB3",
  "random words": (at) => `aB3dE5gH7jK9mN1pQ${at}xYz `,
  "distinct errors": (at) => `error: ${at.toString(36)}\n`,
  "one complaint": () => "a: b",
};

function outputOf(piece: (at: number) => string, length: number): string {
  let output = "";
  for (let at = 0; output.length < length; at += 1) output += piece(at);
  return output.slice(0, length);
}

function cpuMs(output: string): number {
  const before = process.cpuUsage();
  const hidden = withSecretsHidden([output], { env: { A_TOKEN: "known value" }, cwd: "/" }, []);
  excerptOfBoth(
    hidden.map((text) => withShortRandomWords(text, "/")),
    900,
  );
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

for (const [name, piece] of Object.entries(OUTPUTS)) {
  const outputs = SIZES_KIB.map((size) => outputOf(piece, size * 1_024));
  const times = outputs.map((output) => Math.min(...[1, 2, 3, 4, 5].map(() => cpuMs(output))));
  const growth = ((times.at(-1) ?? 0) / (times[0] ?? 1)) ** (1 / (times.length - 1));

  const columns = times.map((ms) => `${ms.toFixed(0).padStart(5)} ms`).join("");
  console.log(`${name.padEnd(24)}${columns}  ${growth.toFixed(1)}x for each doubling`);
  if (growth > HIGHEST_GROWTH) process.exitCode = 1;
}
