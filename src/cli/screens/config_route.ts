/** The output of `config route`: the services, the new route, or the lines to add by hand. */
import { addRoute, type RouteResult } from "../../app/setup/add_route.ts";
import { hasRunner } from "../../app/setup/has_runner.ts";
import { ALERT_KIND } from "../../core/alert.ts";
import { DEFAULT_ADDRESS } from "../../core/built_in_kinds.ts";
import { OutboxError } from "../../core/errors.ts";
import { jsonLine } from "../../core/format.ts";
import { copyable, escapeControls, quoted } from "../../core/text.ts";
import { flagsOf } from "../../diagnostics/fixes.ts";
import { withSetting } from "../../settings/insert.ts";
import { type Recipe, RECIPES } from "../../settings/recipes.ts";
import { settingName } from "../../settings/validators.ts";
import { type Args, placeFlags } from "../args/args.ts";
import { contextOf } from "../args/context.ts";
import { neededText, recipeValues, Unanswered } from "../args/recipe_values.ts";
import { exactText } from "../args/values.ts";
import { OK, SIGNALLED } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { table } from "./text_table.ts";

export async function configRoute(args: Args, io: Io): Promise<number> {
  const [, service, url] = args.words;
  const recipe = RECIPES.find(({ name }) => name === service);
  if (recipe === undefined) return listServices(args, io);

  const kind = exactText(args, "kind") ?? null;
  const context = contextOf(args, io);
  const values = () => recipeValues(recipe, url, io, context.entropy);
  const options = { recipe, kind, force: args.on("force"), values };
  const result = await addRoute(context, options).catch((error: unknown) => {
    if (error instanceof Unanswered) return null;
    throw error;
  });
  if (result === null) return SIGNALLED.SIGINT;

  const { file, secretFiles } = result;
  if (result.outcome === "refused") {
    const add = linesToAdd(recipe, result);
    io.out(args.on("json") ? jsonLine({ file, outcome: result.outcome, add }) : add);
    const hint = "nothing was changed; merge the printed lines into the settings yourself";
    throw new OutboxError(result.error.kind, result.error.message, hint);
  }

  const { outcome, loaded } = result;
  const destination = loaded.settings.defaults.to ?? DEFAULT_ADDRESS.to;
  const flags = flagsOf({ ...(kind !== null && { kind }), ...placeFlags(args) });
  // Without an argument, the test goes to defaults.to.
  const test = `outbox test${destination.startsWith("-") ? "" : ` ${quoted(destination)}`}${flags}`;
  if (args.on("json")) {
    io.out(jsonLine({ file, outcome, service, kind, secret_files: secretFiles, test }));
    return OK;
  }

  const route = kind === null ? "The default route" : `The route for ${kind}`;
  const lines = [
    ...(outcome === "created" ? [`Created ${file}`] : []),
    `${route} in ${file} ${outcome === "unchanged" ? "already" : "now"} sends to ${recipe.title}.`,
    ...secretFiles.map((path, at) => `The ${recipe.inputs[at]?.label} is in ${path}`),
  ].map(escapeControls);

  const carriesAlerts = kind === null || kind === ALERT_KIND;
  const { alerts } = loaded.settings;
  if (carriesAlerts && alerts.to === undefined && alerts.on.length > 0) {
    const { config } = placeFlags(args);
    const edit = copyable(`outbox config edit${flagsOf(config === undefined ? {} : { config })}`);
    lines.push(`To get an alert for a dead letter, set alerts.to with: ${edit}`);
  }
  if (!(await hasRunner(context, loaded))) {
    const install = copyable(`outbox service cron --install${flagsOf(placeFlags(args))}`);
    lines.push(`Retries and rate-limited messages need a runner. Start one with: ${install}`);
  }

  io.out(`${lines.join("\n")}\nSend a test message with: ${copyable(test)}\n`);
  return OK;
}

function listServices(args: Args, io: Io): number {
  if (args.text("kind") !== undefined || args.on("force"))
    throw new OutboxError(
      "usage",
      "config route requires SERVICE",
      "outbox config route lists them",
    );

  const services = RECIPES.map(({ name, inputs }) => ({
    service: name,
    needs: neededText(inputs),
  }));
  if (args.on("json")) io.out(services.map((each) => jsonLine(each)).join(""));
  else {
    const rows = services.map(({ service, needs }) => [service, needs]);
    io.out(table([{ title: "SERVICE" }, { title: "NEEDS" }], rows, io.terminal()));
    if (io.terminal().stderr) io.err("\nConnect one with: outbox config route SERVICE [URL]");
  }
  return OK;
}

function linesToAdd(
  { inputs }: Recipe,
  { secretFiles, changes }: RouteResult & { outcome: "refused" },
): string {
  const steps = [
    ...inputs.map(
      ({ label, example }, at) =>
        `Save the ${label} in ${secretFiles[at]}, with mode 600, in this form: ${example}`,
    ),
    ...changes.flatMap(({ path, yaml }) => (yaml === null ? `Remove ${settingName(path)}` : [])),
    "Set these keys:",
  ];
  return changes.reduceRight(
    (text, { path, yaml }) => (yaml === null ? text : withSetting(text, path, yaml)),
    steps.map((step) => `# ${escapeControls(step)}\n`).join(""),
  );
}
