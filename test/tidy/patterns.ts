/**
 * Regular expressions that go back over what they have read: the time of such a one grows with the
 * square of the text, or worse.
 */

const LITERAL =
  /(?<=(?:[(=,:[!&|?{};]|\breturn)\s*)\/(?![*/])((?:[^/\\\n[]|\\.|\[(?:[^\]\\\n]|\\.)*\])+)\/([dgimsuvy]*)(?!\w)/g;

const LENGTH = 10_000;
/**
 * Of the processor. One look at each character takes 0.1 ms, a second one at all that follow it 130
 * ms.
 */
const MOST_MS = 20;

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

/** Twice, because the time may have gone into collecting garbage. */
function isSlow(pattern: RegExp, text: string): boolean {
  return [1, 2].every(() => {
    const before = process.cpuUsage();
    text.replace(pattern, "");
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1_000 > MOST_MS;
  });
}
