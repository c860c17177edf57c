/**
 * Finds libfaketime, which changes the clock of a program from outside. The system tests and the
 * torture need it.
 */
import { Glob } from "bun";

/**
 * Returns the path of the library: LIBFAKETIME, or where distributions install it. Null if there is
 * none.
 */
export function faketime(): string | null {
  const named = process.env["LIBFAKETIME"];
  if (named !== undefined && named !== "") return Bun.file(named).size > 0 ? named : null;
  const roots = ["usr/lib", "usr/lib64", "usr/local/lib", "opt/homebrew/lib"].flatMap((lib) => [
    lib,
    `${lib}/*`,
  ]);
  const files = roots.flatMap((lib) => [
    `${lib}/faketime/libfaketime.so.1`,
    `${lib}/faketime/libfaketime.1.dylib`,
  ]);
  const found = files.flatMap((file) =>
    Array.from(new Glob(file).scanSync({ cwd: "/", absolute: true })),
  );
  return found[0] ?? null;
}
