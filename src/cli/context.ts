/** Adapts callers that have no context yet. */
import type { Io } from "./terminal/io.ts";
import type { Args } from "./args/args.ts";
import { contextOf } from "./args/context.ts";
import * as app from "../app/settings.ts";
import { adapt, bare } from "./database.ts";
export const readAndWarn = adapt(app.readAndWarn);
export const strictSettings = adapt(app.strictSettings);
export const lenientSettings = adapt(app.lenientSettings);
export const isDatabaseKnown = adapt(app.isDatabaseKnown);
export const lenientRunnerSettings = lenientSettings;
export const choiceOf = (args: Args, io: Io) => contextOf(args, io, {});
export const tellMistake = (a: Parameters<typeof app.tellMistake>[0], io: Io) =>
  app.tellMistake(a, bare(io));
export const warnOfIgnoredFiles = (a: Parameters<typeof app.warnOfIgnoredFiles>[0], io: Io) =>
  app.warnOfIgnoredFiles(a, bare(io));
