/** Prints the recipes that `outbox config route` writes, as whole settings files for the guides. */
import { limitText, type Recipe, RECIPES } from "../../src/settings/recipes.ts";

/** Returns the sections of these services, by their markers. */
export function recipeSections(...names: readonly string[]): Record<string, () => string> {
  const recipes = RECIPES.filter(({ name }) => names.includes(name));
  return Object.fromEntries(recipes.map((recipe) => [recipe.name, () => recipeSection(recipe)]));
}

function recipeSection({ name, inputs, limit, http }: Recipe): string {
  return [
    "```sh",
    "umask 077 && cd ~/.config/outbox",
    ...inputs.map((input) => `echo '${input.example}' > ${name}.${input.name}`),
    "```",
    "",
    "```yaml",
    "# ~/.config/outbox/settings.yaml",
    "dispatch:",
    "  catch_up: true",
    ...(limit === undefined ? [] : [`  ${limit.name}: ${limitText(limit)}`]),
    "  http:",
    http((input) => `${name}.${input}`).replace(/^/gm, "    "),
    "```",
  ].join("\n");
}
