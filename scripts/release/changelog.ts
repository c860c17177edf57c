/** Finds the entry of a version in CHANGELOG.md, which becomes the notes of its release. */
import manifest from "../../package.json" with { type: "json" };
import { placeOf } from "./place.ts";

export interface Entry {
  /** For example 2026-12-24. */
  readonly date: string;
  readonly text: string;
}

/**
 * Returns null if this version has no entry, or an entry without a date. The notes are read apart
 * from the manual, so their links lead to the files at the release's tag.
 * @param repository as in package.json; if it is empty, the links stay relative
 */
export function entryOf(
  changelog: string,
  version: string,
  repository: string = manifest.repository,
): Entry | null {
  const [, ...entries] = `\n${changelog}`.split("\n## ");
  for (const entry of entries) {
    const [heading = "", ...lines] = entry.split("\n");
    const date = /^\[(.+)\] - (\d{4}-\d{2}-\d{2})$/.exec(heading);
    if (date?.[1] !== version) continue;
    const text = lines.join("\n").trim();
    const page = placeOf(repository, version)?.page;
    return {
      date: date[2] ?? "",
      text: page === undefined ? text : withAbsoluteLinks(text, `${page}/blob/v${version}/`),
    };
  }
  return null;
}

function withAbsoluteLinks(text: string, files: string): string {
  // The first alternative skips code, in which `](` begins no link.
  return text.replaceAll(/`[^`]*`|\]\(([^()\s]+)\)/g, (match, target?: string) =>
    target === undefined ? match : `](${new URL(target, `${files}CHANGELOG.md`).href})`,
  );
}
