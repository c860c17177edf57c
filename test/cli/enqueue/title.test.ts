/** `--title` sets the body's title, and `{title}` sends it. */
import { describe, expect } from "bun:test";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

/** Appends each argument and then the body to `got`. */
const noting = (...args: readonly string[]) => ({
  notify_template: ["sh", "-c", 'printf "%s\\n" "$@" "$(cat)" >> got', "sh", ...args],
  stdin: "body",
});
const defaults = { kind: "alarm", to: "me" };

test.each([
  [["--title", "Backup", "--text", "a"], "Backup", '{"text":"a","title":"Backup"}'],
  [["--title", "Backup", "--text-file", "-"], "Backup", '{"text":"piped","title":"Backup"}'],
  [["--title", "Backup"], "Backup", '{"text":"","title":"Backup"}'],
  [["--title", "", "--text", "a"], "alarm", '{"text":"a"}'],
  [["--body", '{"title":" a\\r\\nb\\u0000{id}"}'], "a b {id}", '{"title":" a\\r\\nb\\u0000{id}"}'],
  [["--body", '{"title":" "}'], "alarm", '{"title":" "}'],
  [["--body", '{"title":7}'], "alarm", '{"title":7}'],
])("enqueue %j has the title %s", async (flags, title, body) => {
  using home = new Workstation().settings({ defaults, dispatch: noting("{title}") });
  await home.runInProcess(["enqueue", "--now", "--quiet", ...flags], {}, { stdin: "piped" });
  expect(home.lines("got")).toEqual([title, body]);
});

test("test takes a title too, and neither command takes one beside a body", async () => {
  using home = new Workstation().settings({ defaults, dispatch: noting("{title}") });
  await home.runLine("test --title Hi --text a");
  expect(home.lines("got")).toEqual(["Hi", '{"text":"a","title":"Hi"}']);
  for (const line of ["test --body {}", "enqueue --body {}", "enqueue --batch -"])
    expect(await home.runLine(`${line} --title Hi`, { code: 2 })).toContain("cannot be combined");
});

describe("in an HTTP route", () => {
  async function sent(http: object, title = "Backup") {
    const requests: { path: string; header: string | null; body: string }[] = [];
    using server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      async fetch(request) {
        const { url, headers } = request;
        const body = await request.text();
        requests.push({ path: new URL(url).pathname, header: headers.get("x-a"), body });
        return new Response("ok");
      },
    });
    const url = server.url.href + ("path" in http ? String(http.path) : "");
    using home = new Workstation();
    const dispatch = { http: { ...http, url, path: undefined } };
    home.settings({ defaults, dispatch, alerts: { on: [] } });
    await home.runInProcess(["enqueue", "--now", "--quiet", "--title", title, "--text", "hi"]);
    return { ...requests[0], check: await home.runLine("config check") };
  }

  test("it is replaced inside any text, without max_title", async () => {
    const body = { a: "[{title}] {text}", b: "see {title}", c: "{schedule}/{scheduled_at}" };
    const headers = { "X-A": "{title}!" };
    const request = await sent({ body, headers, path: "to/{title}" });
    expect(JSON.parse(request.body ?? "")).toEqual({ a: "[Backup] hi", b: "see Backup", c: "/" });
    expect(request).toMatchObject({ header: "Backup!", path: "/to/Backup" });
    expect(request.check).toEndWith(": ok");
    expect((await sent({ body: "{title}: {text}" })).body).toBe("Backup: hi");
    expect((await sent({ form: { a: "{title} {text}" } })).body).toBe("a=Backup+hi");
  });

  rareTest("it stays literal in a key", async () => {
    const body = { c: { title: null }, "{title}": 1 };
    const request = await sent({ body });
    expect(JSON.parse(request.body ?? "")).toEqual(body);
  });

  test("a whole value is replaced", async () => {
    const request = await sent({ body: { a: "{title}" }, headers: { "X-A": "{title}" } }, '"\n"');
    expect(request).toMatchObject({ body: '{"a":"\\" \\""}', header: '" "' });
  });

  test("max_title cuts it, also inside a longer text", async () => {
    const body = { a: "[{title}] {text}", b: "see {title}", c: "{title}" };
    const request = await sent({ body, path: "to/{title}", max_title: 4 }, "a/cde");
    expect(JSON.parse(request.body ?? "")).toEqual({ a: "[a/c…] hi", b: "see a/c…", c: "a/c…" });
    expect(request.path).toBe("/to/a%2Fc%E2%80%A6");
    expect(request.check).toEndWith(": ok");
  });
});

rareTest.each([
  ["{title}", '{"title":"Fire","text":"a"}', "Fire", '{"title":"Fire","text":"a"}'],
  ["{title}", '{"n":9007199254740993}', "alarm", '{"n":9007199254740993,"title":"alarm"}'],
  ["{title}", '{"title":"","text":"a"}', "alarm", '{"text":"a","title":"alarm"}'],
  ["{title}", '{"title":null}', "alarm", '{"title":"alarm"}'],
  ["{title}", "{}", "alarm", '{"title":"alarm"}'],
  ["{kind}", '{"text":"a"}', "mail", '{"text":"a"}'],
])("a fallback whose route sends %s gets %s as %s", async (placeholder, body, subject, copy) => {
  const alarm = {
    notify_template: ["false"],
    max_attempts: 1,
    fallback: { kind: "mail" },
  };
  const routes = { alarm, mail: noting(placeholder) };
  using home = new Workstation().settings({ defaults, dispatch: { routes } });
  await home.runLine(`enqueue --body ${body}`);
  await home.runLine("run --once");
  await home.runLine("run --once");
  expect(home.lines("got")).toEqual([subject, copy]);
});

test("ls previews a long text with a title as text", async () => {
  using home = new Workstation().settings({ defaults });
  await home.runLine(`enqueue --title T --text ${"word".repeat(5_000)}`);
  expect(await home.runLine("ls")).toMatch(/ wordword/);
});
