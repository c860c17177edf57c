import { expect, test } from "bun:test";
import { checkRequest } from "../../../src/core/request.ts";
import { checkKinds } from "../../../src/library/kinds.ts";
import { requestOf } from "../../../src/library/request.ts";
import { policyFor } from "../../../src/settings/settings.ts";
import { problems, quick } from "./scratch.ts";

const withRoute = (route: string): string =>
  `dispatch: { notify_template: [cat], routes: { reset: { ${route} } } }`;

test("a route that sets only its priority uses the default command and its circuit", () => {
  const settings = quick(withRoute("priority: high"));
  expect(policyFor(settings, "reset")).toEqual({ ...settings.dispatch.default, priority: "high" });
  expect(policyFor(settings, "other")?.priority).toBeUndefined();
});

test.each(["1", "urgent", "true"])("priority: %s is refused with the valid values", (value) => {
  expect(problems(withRoute(`priority: ${value}`)).join()).toContain("high, normal or low");
  expect(() => checkKinds({ reset: { priority: value as never } })).toThrow(
    'priority must be "high", "normal" or "low"',
  );
});

test.each([
  "priority: high",
  "dispatch: { priority: 5 }",
  "dispatch: { priorities: { reset: high } }",
  "schedules: { daily: { every: 1d, kind: k, to: me, priority: high } }",
])("the hint for %s names the setting of a route", (text) => {
  expect(problems(text).join()).toContain("set dispatch.routes.KIND.priority");
});

test("a message cannot have its own priority", () => {
  expect(() => checkRequest({ kind: "k", deliver_to: "d", priority: 1 } as never)).toThrow(
    expect.objectContaining({ hint: expect.stringContaining("dispatch.routes.KIND.priority") }),
  );
  expect(() => requestOf({ kind: "k", deliver_to: "d", priority: "high" } as never)).toThrow(
    expect.objectContaining({ hint: expect.stringContaining("kinds.KIND.priority") }),
  );
});
