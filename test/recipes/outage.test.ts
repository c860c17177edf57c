/** Settings that are saved from a recipe recover from an outage as those of `outbox init` do. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { Workstation } from "../cli/running.ts";
import { blocksOf } from "../docs/markdown.ts";
import { textOf } from "../docs/pages.ts";
import { deliver, follow } from "./recipe.ts";

setDefaultTimeout(60_000);

const RECIPES = ["chat", "push", "email", "webhooks"].flatMap((page) => {
  const blocks = blocksOf(textOf(`docs/${page}.md`));
  const secrets = blocks.filter(({ text }) => text.startsWith("umask")).map(({ text }) => text);
  return blocks
    .filter(({ language }) => language === "yaml")
    .map(({ text }, at) => ({ page, number: at + 1, sh: secrets.join(""), yaml: text }));
});

test.each(RECIPES)(
  "recipe $number of $page sends its backlog with the first success",
  async (recipe) => {
    let status = 503;
    const fetch = (): Response => Response.json({ ok: true }, { status });
    using receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
    using place = new Workstation();
    const yaml = recipe.yaml.replaceAll(/pace: \w+/g, "pace: 1ms");
    await follow(place, { sh: recipe.sh, yaml }, receiver.url.origin);
    const message = { body: { text: "hi", to: "me@mail.example" } };
    await place.enqueue(...Array.from({ length: 5 }, () => message));
    expect(await deliver(place)).toEqual(Array(5).fill("pending"));
    expect(place.row(1).max_attempts).toBeGreaterThan(100);

    status = 200;
    place.sql("UPDATE dispatch_destinations SET open_until = 0 WHERE open_until IS NOT NULL");
    await place.enqueue(message);
    expect(await deliver(place)).toEqual(Array(6).fill("delivered"));
  },
);
