/**
 * An entry point of the executable that never runs. Bun embeds bytecode only for built-in modules
 * that the bundle imports. One that is loaded only by `process.getBuiltinModule` would be parsed at
 * every start, which takes about 1 ms each.
 */
export { dlopen } from "bun:ffi";
export { Database } from "bun:sqlite";
export { hostname } from "node:os";
