/** The key lists in the help and the rows of `config show` agree with the schema. */
import { expect, test } from "bun:test";
import { httpSchema } from "../../../src/settings/http.ts";
import { childrenOf, metadataOf } from "../../../src/settings/reference.ts";
import { FILE, ROUTE } from "../../../src/settings/schema.ts";
import { inProcess } from "../../support/in_process.ts";
import { Workstation } from "../../support/workstation.ts";

const HTTP_KEYS = [...childrenOf(httpSchema()).keys()];

async function shownFor(route: object): Promise<string[]> {
  using place = new Workstation().settings({ dispatch: { routes: { a: route } } });
  const where = { cwd: place.home, env: place.env() };
  const { stdout } = await inProcess(["config", "show", "--json"], where);
  return stdout.match(/(?<="name":"dispatch\.routes\.a\.)[^"]+/g) ?? [];
}

test.each([
  ["http", HTTP_KEYS],
  ["routes", [...childrenOf(ROUTE).keys()]],
])("the description of dispatch.%s names every key", (name, keys) => {
  const dispatch = childrenOf(childrenOf(FILE).get("dispatch") ?? FILE);
  const words = metadataOf(dispatch.get(name) ?? FILE).about.split(/\W+/);
  expect(keys.length).toBeGreaterThan(10);
  expect(keys.filter((key) => !words.includes(key))).toEqual([]);
});

test("config show has a row for every key of an endpoint", async () => {
  const shown = await shownFor({ http: { url: "https://app.example/" } });
  expect(HTTP_KEYS.filter((key) => !shown.includes(`http.${key}`))).toEqual(["to"]);
});

test("config show lists a route's optional settings only if they are set", async () => {
  const always = [
    "notify_template",
    "stdin",
    "timeout",
    "max_attempts",
    "backoff.base",
    "backoff.max",
    "backoff.jitter",
    "permanent_exit_codes",
    "env",
  ];
  expect(await shownFor({})).toEqual(always);
  expect(await shownFor({ priority: "low", pace: "1s" })).toEqual([...always, "pace", "priority"]);
});
