/** Adapts callers that have no context yet. */
import * as app from "../app/databases.ts";
import { adapt } from "./database.ts";
export { identityOf } from "../app/databases.ts";
export const sourcesOf = adapt(app.sourcesOf);
export const sourcesToLookAt = adapt(app.sourcesToLookAt);
