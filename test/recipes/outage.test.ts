/** Settings that are saved from a recipe recover from an outage as those of `outbox init` do. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { blocksOf } from "../docs/markdown.ts";
import { textOf } from "../docs/pages.ts";
import { expectRecovery } from "./outage.ts";
import { recipeOf } from "./recipe.ts";

setDefaultTimeout(60_000);

/** apprise.test.ts and smtp.test.ts in test/system run these recipes with the real commands. */
const COMMANDS = ["Apprise", "Email over SMTP"].map((heading) => recipeOf(heading));

const RECIPES = ["chat", "push", "email", "webhooks"].flatMap((page) => {
  const blocks = blocksOf(textOf(`docs/${page}.md`)).filter(
    ({ text }) => !COMMANDS.some(({ sh, yaml }) => text === sh || text === yaml),
  );
  const secrets = blocks.filter(({ text }) => text.startsWith("umask")).map(({ text }) => text);
  return blocks
    .filter(({ language }) => language === "yaml")
    .map(({ text }, at) => ({ page, number: at + 1, sh: secrets.join(""), yaml: text }));
});

test.each(RECIPES)(
  "recipe $number of $page sends its backlog with the first success",
  async (recipe) => {
    expect((await expectRecovery(recipe)).arrived).toHaveLength(6);
  },
);
