/**
 * Regular expressions that go back over what they have read: the time of such a one grows with the
 * square of the text, or worse.
 */

const LITERAL =
  /(?<=(?:[(=,:[!&|?{};]|\breturn)\s*)\/(?![*/])((?:[^/\\\n[]|\\.|\[(?:[^\]\\\n]|\\.)*\])+)\/([dgimsuvy]*)(?!\w)/g;

const LENGTH = 10_000;
/** It takes a thousand times as long as one look at each character. */
const QUADRATIC = { pattern: /a+$/, text: `${"a".repeat(LENGTH)}!` };
/** A pattern is slow if it needs more than this share of the time of `QUADRATIC`. */
const SHARE = 1 / 6;

const BEFORE = ["", "a", '"', "a: ", "-"];
const REPEATED = [
  ...Array.from(" a0-_./:'\"\\\n\t[{(#,@=%*é"),
  "a ",
  "1s",
  "a.",
  "://",
  '\\"',
  "--",
];
const AFTER = ["", "!", "\n", "a", " "];
const TEXTS = REPEATED.flatMap((piece) => {
  const many = piece.repeat(LENGTH / piece.length);
  return BEFORE.flatMap((before) => AFTER.map((after) => before + many + after));
});

/** @param code without comments */
export function slowPatterns(code: string): readonly string[] {
  return [...code.matchAll(LITERAL)].flatMap(([literal, source = "", flags]) => {
    const pattern = new RegExp(source, flags);
    const slow = TEXTS.find((text) => isSlow(pattern, text));
    return slow === undefined
      ? []
      : [
          `${literal} takes long over ${JSON.stringify(slow.slice(0, 10))}…${JSON.stringify(slow.slice(-3))}`,
        ];
  });
}

let firstLimit: number | undefined;

/**
 * Compares with a pattern that is known to be slow, so that the machine's speed does not matter. A
 * suspect gets more turns, each beside a new limit, because the load may have changed meanwhile.
 */
function isSlow(pattern: RegExp, text: string): boolean {
  const limit = (): number => SHARE * cpuTime(QUADRATIC.pattern, QUADRATIC.text);
  if (cpuTime(pattern, text) <= (firstLimit ??= Math.min(limit(), limit()))) return false;
  return [1, 2, 3].every(() => cpuTime(pattern, text) > limit());
}

function cpuTime(pattern: RegExp, text: string): number {
  const before = process.cpuUsage();
  text.replace(pattern, "");
  const { user, system } = process.cpuUsage(before);
  return user + system;
}
