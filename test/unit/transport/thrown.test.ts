/** The stack trace and the last error of a handler's attempt, when they are too long. */
import { expect } from "bun:test";
import { withoutSecrets } from "../../../src/app/messages/secrets.ts";
import { plainReport } from "../../../src/core/dispatch.ts";
import { errorLine } from "../../../src/core/error_line.ts";
import { cutError } from "../../../src/core/transition.ts";
import { handlerTransport } from "../../../src/transport/handler.ts";
import { handClock } from "../../support/basics.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";

/** Returns the two texts that are stored for an attempt that throws this value. */
async function stored(thrown: unknown): Promise<{ trace: string; lastError: string }> {
  const transport = handlerTransport(() => Promise.reject(thrown), handClock());
  const options = { abort: new AbortController().signal, timeoutMs: Infinity };
  const { report = plainReport(0), error } = await transport.send({ lock_token: "t" }, options);
  return { trace: report.head, lastError: cutError(error) };
}

/** An error whose stack does not depend on the runtime. */
function errorWith(message: string, cause?: unknown): Error {
  const stack = `Error: ${message}\n    at job (app.js:1:1)`;
  return Object.assign(new Error(message, { cause }), { stack });
}

const long = (start: string, filler = "x"): string => `${start} ${filler.repeat(20_000)}`;
const unreadable = (error: Error, name: string): Error =>
  Object.defineProperty(error, name, { get: () => JSON.parse("") });

test("a short chain is stored whole, and its last error is the message alone", async () => {
  const cause = Object.assign(errorWith("inner", "text"), { code: "23505" });
  expect(await stored(errorWith("outer", cause))).toEqual({
    trace:
      "Error: outer\n    at job (app.js:1:1)\nCaused by: " +
      "Error: inner\n    at job (app.js:1:1)\n    code: 23505\nCaused by: text",
    lastError: "outer",
  });
});

testMatrix(1, [
  ["a long message", () => errorWith(long("one"), errorWith("two", errorWith("three")))],
  ["long causes", () => errorWith(long("one"), errorWith(long("two"), errorWith(long("three"))))],
  ["emoji", () => errorWith(long("one", "😀"), errorWith(long("two.", "😀"), "three"))],
  ["NUL", () => errorWith(long("one", "x\0"), errorWith(long("two", "\0"), "three"))],
  ["a huge message", () => errorWith(long("one", "a://b:".repeat(200)), errorWith("two", "three"))],
  [
    "an AggregateError",
    () => new AggregateError([errorWith(long("two")), errorWith("three")], long("one")),
  ],
  [
    "a cycle",
    () => {
      const innermost = errorWith("three");
      innermost.cause = errorWith(long("one"), errorWith(long("two"), innermost));
      return innermost.cause;
    },
  ],
  [
    "a cause that cannot be read",
    () => errorWith(long("one"), errorWith("two", unreadable(errorWith("three"), "cause"))),
  ],
])("each error of a chain is kept: %s", async (_, make) => {
  const { trace, lastError } = await stored(make());
  for (const text of [trace, lastError]) {
    expect(text).toMatch(/one[^]*two[^]*three/);
    expect(text).not.toMatch(/[\0\ufffd]|\p{Surrogate}/u);
  }
  expect(trace.length).toBeWithin(8_000, 8_193);
  expect(errorLine(lastError)).toStartWith("three");
});

rareTest("a long cause under a short message keeps its frames, code and own cause", async () => {
  const query = Object.assign(errorWith(long("query"), errorWith("reason")), { code: "E_QUERY" });
  const { trace, lastError } = await stored(errorWith("sync failed", query));
  expect(trace).toContain(
    "x…\n    at job (app.js:1:1)\n    code: E_QUERY\nCaused by: Error: reason",
  );
  expect(lastError).toBe("sync failed");
});

rareTest("a long message without a cause is cut at the limit", async () => {
  expect((await stored(errorWith(long("one")))).lastError).toBe(long("one").slice(0, 2_000));
});

rareTest("a hostile cause costs only its own text", async () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const endless = Object.assign(new AggregateError([]), { errors: Array(2 ** 32 - 1) });
  const causes = [proxy, unreadable(new Error(), "message"), Object.create(null), endless];
  for (const cause of causes) {
    const { trace, lastError } = await stored(errorWith(long("one"), cause));
    expect([trace.slice(0, 10), lastError.slice(0, 3)]).toEqual(["Error: one", "one"]);
  }
});

rareTest(
  "the last error has neither the password of a cause nor the fields of an object",
  async () => {
    const cause = errorWith("no login at mysql://app:SESAME@db", { authorization: "SESAME" });
    const { lastError } = await stored(errorWith(long("one"), cause));
    expect(lastError).toEndWith("no login at mysql://[hidden]@db");
    expect(lastError).not.toContain("SESAME");
  },
);

rareTest.each([
  "mysql://app:ZZZZZZZZZZZZ@db/shop",
  "mysql://app:ZZZ ZZZ ZZZ@db/shop",
  "password='ZZZ ZZZ ZZZ'",
  "PGPASSWORD=ZZZ ZZZ ZZZ\n",
  // An ack token and the ID of its message. Cut to 40 digits, they would pass for a SHA-1.
  `${"f".repeat(32)}019b7a0000007000a000000000000000`,
])("a secret stays hidden wherever a cut falls: %p", async (secret) => {
  const repeated = `${secret} `.repeat(1_000);
  for (let shift = 0; shift <= secret.length; shift++) {
    const message = `${"-".repeat(shift)} ${repeated}`;
    const { trace, lastError } = await stored(errorWith(message, errorWith(message, "reason")));
    for (const text of [trace, lastError]) expect(withoutSecrets(text)).not.toMatch(/Z|f{16}/);
  }
});
