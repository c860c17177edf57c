/** `config route`: writes the recipe of a service into the settings, and its secrets into files. */
import { readFileSync, realpathSync } from "node:fs";
import { dirname } from "node:path";
import { DEFAULT_ADDRESS } from "../../core/built_in_kinds.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { checkRequest, DEFAULT_LIMITS } from "../../core/request.ts";
import { replaceFile, writeNewFile } from "../../platform/write_file.ts";
import type { SettingChange } from "../../settings/changes.ts";
import { attempt, decode } from "../../settings/contents.ts";
import {
  homeOf,
  isVisible,
  locate,
  namedFile,
  openSource,
  placeOf,
  portablePath,
  userFile,
} from "../../settings/file.ts";
import { readSettings } from "../../settings/load.ts";
import { explain } from "../../settings/mistakes.ts";
import { withoutParameters } from "../../settings/recipe_inputs.ts";
import type { Recipe } from "../../settings/recipes.ts";
import {
  type EditedRoute,
  hasHttp,
  isWrittenRoute,
  type OriginalSettings,
  withRoute,
} from "../../settings/route_edit.ts";
import type { SettingsReadResult } from "../../settings/settings.ts";
import { skeleton } from "../../settings/skeleton.ts";
import type { Context } from "../context.ts";
import { keepOutOfGit } from "./gitignore.ts";
import { lossWarnings, recipeWarnings } from "./route_warnings.ts";
import {
  chooseFiles,
  filesOfOthers,
  filesOfRoute,
  isNamedAfter,
  type SecretFile,
  withFilesSaved,
} from "./secret_files.ts";
import { prepareSettingsPath } from "./settings_file.ts";
import { lockSettings } from "./settings_lock.ts";

export interface RouteOptions {
  readonly recipe: Recipe;
  /** Null for the default route. */
  readonly kind: string | null;
  /** Whether a route that the user has written may be replaced. */
  readonly force: boolean;
  /** Returns the checked value of each input of the recipe, by its name and in its order. */
  readonly values: () => Promise<ReadonlyMap<string, string>>;
}

export type RouteResult = {
  readonly file: string;
  /** The file of each input of the recipe. */
  readonly secretFiles: readonly string[];
} & (
  | { readonly outcome: "created" | "changed" | "unchanged"; readonly loaded: SettingsReadResult }
  | {
      readonly outcome: "refused";
      readonly error: OutboxError;
      readonly changes: readonly SettingChange[];
    }
);

export async function addRoute(context: Context, options: RouteOptions): Promise<RouteResult> {
  const { recipe, kind, force } = options;
  if (kind !== null) checkRequest({ kind, deliver_to: DEFAULT_ADDRESS.to }, DEFAULT_LIMITS);

  // Refuse before asking for secrets, so that nobody types them in vain. If the route already goes
  // to this service, the command may be a harmless repeat, which only the values can show.
  const first = await openWhole(context);
  const goesToService = ({ settings }: Opened): boolean =>
    filesOfRoute(settings, kind).some((path) => isNamedAfter(recipe.name, path));
  if (!goesToService(first)) refuseReplacing(first, options);
  const values = await options.values();

  if (first.isNew) prepareSettingsPath(context);
  using _ = await lockSettings(settingsPath(context), context.clock);
  // The file may have changed while the user was typing.
  const original = openSettings(context);
  const { file, isNew } = original;
  const url = withoutParameters(values.get("url") ?? "", recipe.droppedParameters);
  const wanted = transportFor(original, options, new Map(values).set("url", url));

  // A repeat leaves the route alone, even if an earlier release wrote it with other limits or
  // another body, or saved the URL with all its parameters.
  const repeated = force
    ? undefined
    : ([wanted, transportFor(original, options, values)].find(({ isInUse }) => isInUse) ??
      outdatedTransport(context, original, options, values));
  if (repeated === undefined) refuseReplacing(original, options);

  const { secrets, http, isInUse } = repeated ?? wanted;
  const secretFiles = secrets.map(({ path }) => path);
  const edited: EditedRoute = repeated
    ? { text: original.text, changes: [] }
    : withRoute(original, { recipe, kind, http, isSameService: goesToService(original) });

  const refusal = (error: OutboxError): RouteResult => {
    return { file, secretFiles, outcome: "refused", error, changes: edited.changes };
  };
  if (edited.text === null)
    return refusal(new OutboxError("no", `cannot edit ${file}: ${edited.problem}`));

  const ignored = keepOutOfGit(secrets, context.env);
  try {
    withFilesSaved(secrets, () => {
      if (isNew) writeNewFile(file, edited.text);
      else if (edited.text !== original.text) replaceFile(file, edited.text, context.entropy.id());
    });
  } catch (error) {
    ignored.undo();
    if (isNew || !(error instanceof OutboxError)) throw error;
    return refusal(new OutboxError(error.kind, error.message));
  }

  for (const warning of ignored.warnings) context.warn(warning);
  const loaded = await readSettings(context);
  warnOfResult(context, options, original, { ...loaded, text: edited.text, secretFiles });

  const isSame = isInUse && edited.text === original.text;
  const outcome = isNew ? "created" : isSame ? "unchanged" : "changed";
  return { file, secretFiles, outcome, loaded };
}

interface RecipeTransport {
  readonly secrets: readonly SecretFile[];
  /** The YAML below `http`. */
  readonly http: string;
  /** Whether the route already has this YAML and these secrets. */
  readonly isInUse: boolean;
}

function transportFor(
  original: Opened,
  { recipe, kind }: Pick<RouteOptions, "recipe" | "kind">,
  values: ReadonlyMap<string, string>,
): RecipeTransport {
  const { settings, directory } = original;
  const secrets = chooseFiles(settings, { service: recipe.name, kind, directory }, values);
  const http = recipe.http((input) =>
    pathText(secrets[[...values.keys()].indexOf(input)]?.path ?? "", original),
  );
  const isInUse = secrets.every(({ isSaved }) => isSaved) && hasHttp(original, kind, http);
  return { secrets, http, isInUse };
}

/** Returns the route's transport if an earlier recipe wrote it, and warns of its flaw. */
function outdatedTransport(
  context: Context,
  original: Opened,
  { recipe, kind }: RouteOptions,
  values: ReadonlyMap<string, string>,
): RecipeTransport | undefined {
  if (recipe.earlier === undefined) return undefined;
  const { http, flaw } = recipe.earlier;
  const transport = transportFor(original, { kind, recipe: { ...recipe, http } }, values);
  if (!transport.isInUse) return undefined;

  context.warn(`${flaw}; to fix that, add --force`);
  return transport;
}

function warnOfResult(
  context: Context,
  options: RouteOptions,
  original: Opened,
  written: SettingsReadResult & { readonly text: string; readonly secretFiles: readonly string[] },
): void {
  const { kind } = options;
  const { settings } = original;
  const warnings: string[] = [];

  // The next command would refuse a new file if, for example, others can write to its directory.
  if (written.wrong !== null) warnings.push(errorText(written.wrong));
  else {
    warnings.push(...recipeWarnings(written.settings, options));
    if (isWrittenRoute(settings, kind)) warnings.push(...lossWarnings(original, written, kind));
  }
  for (const warning of warnings) context.warn(warning);

  const inUse = new Set([...written.secretFiles, ...filesOfOthers(settings, kind)]);
  for (const path of new Set(filesOfRoute(settings, kind)).difference(inUse))
    context.warn(`the route no longer reads ${path}; delete that file unless something else does`);
}

interface Opened extends OriginalSettings {
  /** The path with all links followed. */
  readonly file: string;
  /** Where the secrets go: beside a symlink, because its target is often in a repository. */
  readonly directory: string;
}

function settingsPath(context: Context): string {
  return namedFile(context)?.path ?? locate(context)?.path ?? userFile(context.env);
}

/** Reads the settings under the lock: a file that another command is creating is empty at first. */
async function openWhole(context: Context): Promise<Opened> {
  using _ = await lockSettings(settingsPath(context), context.clock);
  return openSettings(context);
}

/** Returns the settings of `init` if there is no file. */
function openSettings(context: Context): Opened {
  const { env } = context;
  const path = settingsPath(context);
  const isNew = !isVisible(path);
  const directory = isNew ? dirname(path) : realpathSync(dirname(path));
  const place = placeOf(directory, homeOf(env), env);
  const found = isNew ? { file: path, origin: "user" as const, place } : openSource(context);

  const file = found.file ?? path;
  const bytes = isNew ? Buffer.from(skeleton()) : attempt(file, () => readFileSync(file));
  const source = { ...found, text: decode(bytes, file) };
  const { wrong, settings } = explain(source);
  if (wrong !== null) throw wrong;
  return { file, directory, isNew, source, text: bytes.toString(), settings };
}

function refuseReplacing({ file, settings }: Opened, { kind, force }: RouteOptions): void {
  if (force || !isWrittenRoute(settings, kind)) return;
  throw new OutboxError(
    "no",
    `${file} already has ${kind === null ? "a default route" : `a route for ${kind}`}`,
    `add --force to replace it, or ${kind === null ? "--kind KIND to add a route" : "choose another kind"}`,
  );
}

/** Returns the path of a secret file as YAML. */
function pathText(path: string, { source: { place } }: Opened): string {
  const text = portablePath(path, place).replace(/^\.\//, "");
  return /^[\w.-]+$/.test(text) ? text : JSON.stringify(text);
}
