/** The README's two commands reach each service that `config route` knows. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { RECIPES } from "../../src/settings/recipes.ts";
import { Workstation } from "../support/workstation.ts";
import { Receiver } from "./receiver.ts";
import { recipeOf } from "./recipe.ts";
import { sampleOf, standInOf } from "./services.ts";

setDefaultTimeout(60_000);

describe.concurrent.each(RECIPES)("$name", ({ name, title }) => {
  test("two commands deliver a titled message with the manual's recipe", async () => {
    using receiver = new Receiver(standInOf(title));
    using home = new Workstation();
    const { path, stdin = "", to } = sampleOf(name);
    const connect = `printf -- '${stdin}' | outbox config route ${name} '${receiver.origin}${path}'`;
    expect(await home.sh(connect)).toMatchObject({ code: 0, stderr: "" });
    expect(receiver.calls).toEqual([]);
    const send = "echo 'disk full' | outbox enqueue --title Backup --text-file - --now";
    expect(await home.sh(send)).toMatchObject({ code: 0, stderr: "" });
    const [post] = receiver.posts;
    expect(`${post?.title ?? ""} ${post?.text}`).toMatch(/Backup.* disk full/);
    expect(post?.to).toBe(to);
    if (name === "discord") expect(receiver.calls[0]?.url.href).toMatch(/\/v10\/.*\?wait=true$/);
    const written = parse(readFileSync(home.settingsFile, "utf8"));
    expect(written).toMatchObject(parse(recipeOf(title).yaml));
  });
});
