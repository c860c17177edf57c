/** A wrong placeholder stops its own route, whose messages wait until it is corrected. */
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { sh, Workstation } from "../../support/workstation.ts";
import { receiver } from "../../unit/transport/http/receiver.ts";

const UNKNOWN = "http.body.text has the unknown placeholder {message}; write {text} for";
const INSIDE = "notify_template[2] has {title} inside a longer text";

const posting = (url: string, text: string) => ({ url, body: { text } });

testMatrix(2, [
  ["a URL", "SQLite"],
  ["a command", "SQLite"],
  ["a URL", "PostgreSQL"],
  ["a command", "PostgreSQL"],
])("a mistake in the route to %s stops only that route, on %s", async (transport, engine) => {
  await using schema = engine === "SQLite" ? null : await reusedSchema();
  using server = receiver();
  using home = new Workstation();
  const useRoute = (alarm: object) =>
    home.settings({
      database: schema?.address,
      dispatch: { http: posting(server.url, "{text}"), routes: { alarm } },
    });
  const [route, why] =
    transport === "a URL"
      ? [{ http: posting(server.url, "Alert: {message}") }, UNKNOWN]
      : [{ notify_template: ["sh", "-c", "echo {title} > ran"] }, INSIDE];
  useRoute(route);

  for (const kind of ["alarm", "note"])
    await home.runInProcess(["enqueue", "--quiet", "--kind", kind, "--to", "me", "--text", kind]);
  expect(await home.runLine("config check", { code: 78 })).toContain(`routes.alarm.${why}`);
  expect(await home.runLine("status", { code: 1 })).toContain(why);
  expect(await home.runLine("run --dry-run", { code: 78 })).toContain(why);
  expect(await home.runLine("test me --kind alarm", { code: 1 })).toContain(why);
  expect(await home.runLine("run --once", { code: 78 })).toContain(why);
  expect(server.requests.map(({ body }) => body)).toEqual(['{"text":"note"}']);
  expect(await home.jsonInProcess(["ls", "--kind", "alarm"])).toMatchObject([
    { status: "pending", attempt: 0 },
  ]);

  useRoute({ http: posting(server.url, "Alert: {text}") });
  await home.runLine("run --once");
  expect(server.requests.at(-1)?.body).toBe('{"text":"Alert: alarm"}');
});

rareTest("a mistake under http.to stops only that destination", async () => {
  using server = receiver();
  const to = { ann: posting(server.url, "Alert: {message}"), bob: posting(server.url, "{text}") };
  using home = new Workstation().settings({ dispatch: { http: { to } } });
  for (const name of ["bob", "ann", "bob"])
    await home.runLine(`enqueue --kind k --to ${name} --text ${name}`);

  const why = "dispatch.http.to.ann.body.text has the unknown placeholder {message}";
  expect(await home.runLine("status", { code: 1 })).toContain(why);
  expect(await home.runLine("run --dry-run", { code: 78 })).toContain(why);
  await home.runLine("run --once", { code: 78 });
  expect(home.rows().map(({ status }) => status)).toEqual(["delivered", "pending", "delivered"]);
});

test("GraphQL's braces are sent as they are beside the text", async () => {
  using server = receiver();
  const query = "mutation($t: String!) { send(text: $t) { id } mark {ok} }";
  const http = { url: server.url, body: { query, variables: { t: "{text}" } } };
  using home = new Workstation().settings({ dispatch: { http } });
  await home.runLine("enqueue --kind k --to me --text hi --now");
  expect(JSON.parse(server.requests[0]?.body ?? "")).toEqual({ query, variables: { t: "hi" } });
});

test("a script can have variables that are named like placeholders", async () => {
  const notify_template = sh('title=a kind=b; echo "${title}${kind}" > got');
  using home = new Workstation().settings({ dispatch: { notify_template } });
  await home.runLine("enqueue --kind k --to me --now");
  expect(home.lines("got")).toEqual(["ab"]);
});

rareTest("config check names an inherited mistake once, with its line", async () => {
  using home = new Workstation().settingsText(
    "dispatch:\n  routes: { a: {}, b: {} }\n  notify_template: [sh, -c, 'echo {title}']\n",
  );
  const lines = (await home.runLine("config check", { code: 78 })).split("\n");
  expect(lines).toEqual([expect.stringContaining(`settings.yaml:3: dispatch.${INSIDE}`)]);
});

rareTest("config edit does not save a mistake, and config route replaces one", async () => {
  const text = "dispatch:\n  notify_template: [sh, -c, 'echo Title']\n";
  using home = new Workstation().settingsText(text);
  const env = { EDITOR: "sed -i.old s/Title/{title}/" };
  expect(await home.runLine("config edit", { code: 78, env })).toContain(INSIDE);
  expect(readFileSync(home.settingsFile, "utf8")).toBe(text);

  home.settingsText(text.replace("Title", "{title}"));
  await home.runLine("config route ntfy https://ntfy.example/builds --force");
  await home.runLine("config check");
});
