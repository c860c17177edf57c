/** Chooses and writes the private files of a recipe. No other route loses its secret. */
import { lstatSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { secretsOf } from "../../core/http.ts";
import { orNull } from "../../platform/system.ts";
import { replaceFile, writeNewFile } from "../../platform/write_file.ts";
import { otherRoutes } from "../../settings/route_edit.ts";
import { hasOwnTransport, type RoutePolicy, type Settings } from "../../settings/settings.ts";

export interface SecretFile {
  readonly path: string;
  readonly value: string;
  /** What the file contains now; null if it does not exist. */
  readonly old: string | null;
}

/** Returns the secret files of a route itself, without those that it inherits. */
export function filesOfRoute({ dispatch }: Settings, kind: string | null): string[] {
  const route = kind === null ? dispatch.default : dispatch.routes.get(kind);
  return route != null && (kind === null || hasOwnTransport(route)) ? filesOf(route) : [];
}

function filesOf({ http }: RoutePolicy): string[] {
  const secrets = Array.from(http?.values() ?? []).flatMap(secretsOf);
  return secrets.flatMap((secret) => ("file" in secret ? secret.file : []));
}

/**
 * Returns a file for each value, such as ntfy.url or ntfy-2.url. An existing file is used only if
 * it is private and belongs to the replaced route, and if no other route would lose its value.
 * @param values by the extension of their file
 */
export function chooseFiles(
  settings: Settings,
  { service, kind, directory }: { service: string; kind: string | null; directory: string },
  values: ReadonlyMap<string, string>,
): SecretFile[] {
  const own = filesOfRoute(settings, kind);
  const others = otherRoutes(settings, kind).flatMap(([, policy]) => filesOf(policy));
  const stem = /^[\w-]{1,64}$/.test(kind ?? "") ? `${service}-${kind}` : service;
  const usable = (path: string, value: string): SecretFile[] => {
    const stats = orNull(() => lstatSync(path));
    if (stats === null) return others.includes(path) ? [] : [{ path, value, old: null }];
    const isPrivate = stats.isFile() && (stats.mode & 0o077) === 0;
    const old = isPrivate ? orNull(() => readFileSync(path, "utf8")) : null;
    const isFree = own.includes(path) && (old?.trim() === value || !others.includes(path));
    return old !== null && isFree ? [{ path, value, old }] : [];
  };
  for (let number = 1; ; number++) {
    const name = join(directory, number === 1 ? stem : `${stem}-${number}`);
    const files = [...values].flatMap(([extension, value]) =>
      usable(`${name}.${extension}`, value),
    );
    if (files.length === values.size) return files;
  }
}

export function isSaved({ value, old }: SecretFile): boolean {
  return old?.trim() === value;
}

/** Writes the files, and then calls `finish`. If anything fails, the files are as before. */
export function withFilesSaved(
  files: readonly SecretFile[],
  suffix: string,
  finish: () => void,
): void {
  const written: SecretFile[] = [];
  try {
    for (const file of files.filter((each) => !isSaved(each))) {
      if (file.old === null) writeNewFile(file.path, `${file.value}\n`);
      else replaceFile(file.path, `${file.value}\n`, suffix);
      written.push(file);
    }
    finish();
  } catch (error) {
    for (const { path, old } of written)
      if (old === null) rmSync(path, { force: true });
      else replaceFile(path, old, suffix);
    throw error;
  }
}
