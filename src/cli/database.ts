/** Adapts callers that have no context yet. */
import type { Context } from "../app/context.ts";
import * as app from "../app/databases.ts";
import type { Args } from "./args/args.ts";
import { contextOf } from "./args/context.ts";
import type { Io } from "./terminal/io.ts";
export { type Database, type Source, namingByPath, sourceAt } from "../app/databases.ts";
export type GivenDatabase = NonNullable<ReturnType<typeof app.givenDatabase>>;
export const adapt =
  <A extends unknown[], R>(f: (context: Context, ...rest: A) => R) =>
  (args: Args, io: Io, ...rest: A): R =>
    f(contextOf(args, io), ...rest);
export const bare = (io: Io): Context => contextOf({ text: () => undefined, on: () => false }, io);
export const givenDatabase = (args: Args, io: Io) => app.givenDatabase(contextOf(args, io, {}));
export const databaseOf = adapt(app.databaseOf);
export const sourceOfId = adapt(app.sourceOfId);
export const sourceNamed = adapt(app.sourceNamed);
export const namedDatabase = adapt(app.namedDatabase);
export const namingOf = adapt(app.namingOf);
