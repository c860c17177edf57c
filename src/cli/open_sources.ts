/** Adapts callers that have no context yet. */
import type { Io } from "./terminal/io.ts";
import * as app from "../app/open.ts";
import { bare, type Source } from "./database.ts";
import { withSources as run } from "./screens/sources.ts";
export type { OpenSource, Unopened } from "../app/open.ts";
export const openSources = (s: readonly Source[], io: Io) => app.openSources(s, bare(io));
export const withSources = (
  s: readonly Source[],
  io: Io,
  o: Parameters<typeof run>[3],
  w: Parameters<typeof run>[4],
) => run(s, bare(io), io, o, w);
