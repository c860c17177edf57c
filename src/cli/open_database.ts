/** Adapts callers that have no context yet. */
import type { Io } from "./terminal/io.ts";
import { withDatabase as open } from "../app/settings.ts";
import * as app from "../app/open.ts";
import { adapt, bare, type Database } from "./database.ts";
export { withStore } from "../app/open.ts";
export const withDatabase = adapt(open);
export const existingTerms = (d: Database, io: Io) => app.existingTerms(d, bare(io));
export const readOnlyTerms = (d: Database, io: Io, n: boolean) => app.readOnlyTerms(d, bare(io), n);
export const submitTerms = (d: Database, io: Io, n: boolean) => app.submitTerms(d, bare(io), n);
