/** The recipe for Apprise, with the real command. `scripts/suites/system.ts` runs this. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { expectRecovery } from "../recipes/outage.ts";
import { deliver, follow, recipeOf } from "../recipes/recipe.ts";
import { Workstation } from "../support/workstation.ts";

setDefaultTimeout(120_000);

test("the recipe names the cause of an outage, and sends its backlog afterwards", async () => {
  const { error, arrived } = await expectRecovery(recipeOf("Apprise"), "gotify");
  expect(error).toContain("503");
  expect(arrived.map((body) => JSON.parse(body))).toMatchObject(
    Array.from({ length: 6 }, () => ({ title: "ping", message: "hi" })),
  );
});

const ODD = `-b --help $(echo no) \`a\` $HOME "q" 'q' * %s \\n; é`;

test.each([
  ["only a title", { title: "Disk", text: "" }, "Disk", "Disk"],
  ["only a text", { text: "full" }, "ping", "full"],
  ["a title and a text", { title: "Disk", text: "a\n\n  b" }, "Disk", "a\n\n  b"],
  ["an empty title and text", { title: "", text: "" }, "ping", ""],
  ["an empty body", {}, "ping", "{}"],
  ["a blank text", { title: "Disk", text: " \r\n\t" }, "Disk", "Disk"],
  ["dashes and shell characters", { title: ODD, text: ODD }, ODD, ODD],
  ["only such a title", { title: ODD, text: "" }, ODD, ODD],
  ["an option of echo as its text", { title: "-", text: "-n" }, "-", "-n"],
])("a message with %s arrives", async (_, body, title, message) => {
  const arrived: unknown[] = [];
  const fetch = async (request: Request): Promise<Response> => {
    arrived.push(await request.json());
    return Response.json({});
  };
  using receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  using place = new Workstation();
  await follow(place, recipeOf("Apprise"), `gotify://${receiver.url.host}`);
  await place.enqueue({ body });
  expect(await deliver(place)).toEqual(["delivered"]);
  expect(arrived).toMatchObject([{ title, message }]);
});
