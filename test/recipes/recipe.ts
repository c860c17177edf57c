/** Takes a recipe from the manual, and follows it with a loopback server as its host. */
import { expect } from "bun:test";
import type { Workstation } from "../support/workstation.ts";
import { blocksOf } from "../docs/markdown.ts";
import { textOf } from "../docs/pages.ts";

export interface Recipe {
  /** Writes the files with the secrets. */
  readonly sh: string;
  readonly yaml: string;
}

const PAGES = ["docs/chat.md", "docs/push.md", "docs/email.md", "docs/reference/http.md"];

export function sectionOf(heading: string): string {
  const sections = PAGES.flatMap((page) => textOf(page).split(/^#+ (?!~)/m));
  const section = sections.find((each) => each.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`the manual has no section ${heading}`);
  return section;
}

export function recipeOf(heading: string): Recipe {
  const [sh, ...later] = blocksOf(sectionOf(heading));
  const yaml = later.find(({ language }) => language === "yaml");
  if (sh?.language !== "sh" || yaml === undefined)
    throw new Error(`the section ${heading} must have an sh block and then a yaml block`);
  return { sh: sh.text, yaml: yaml.text };
}

/** Returns the recipe with a part of its settings replaced. */
export function edited({ sh, yaml }: Recipe, part: string | RegExp, replacement = ""): Recipe {
  const changed = yaml.replace(part, replacement);
  if (changed === yaml) throw new Error(`the recipe has no ${String(part)}`);
  return { sh, yaml: changed };
}

export async function follow(place: Workstation, recipe: Recipe, origin: string): Promise<void> {
  const local = (text: string): string => {
    const replaced = text.replaceAll(/\w+:\/\/\w+\.example(?=\/)/g, origin);
    if (replaced.replaceAll(origin, "").includes("://")) throw new Error(`a real host: ${text}`);
    return replaced;
  };
  place.settingsText(local(recipe.yaml));
  expect(await place.sh(local(recipe.sh))).toEqual({ code: 0, stdout: "", stderr: "" });
}

/** Sends what is due, and returns the status of each message. */
export async function deliver(place: Workstation): Promise<string[]> {
  await place.runInProcess(["run", "--once"], { stdout: /^/, stderr: /^/ });
  return place.rows().map(({ status }) => status);
}
