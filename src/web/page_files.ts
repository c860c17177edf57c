/**
 * The files that the browser gets. `Bun.serve` could serve them by itself, but then none of our
 * checks and headers would apply to them.
 */
import { basename } from "node:path";
import page from "./page/index.html";

/** Returns each file by its name. The name of the page itself is empty. */
export async function pageFiles(): Promise<ReadonlyMap<string, Blob>> {
  const files = new Map<string, Blob>();
  for (const [path, file] of await bundled()) {
    const isPage = path.endsWith(".html");
    const content = isPage ? withRelativeLinks(await file.text()) : await file.arrayBuffer();
    files.set(isPage ? "" : basename(path), new Blob([content], { type: file.type }));
  }
  return files;
}

/** The executable contains the bundle. When outbox runs from its sources, it is built here. */
async function bundled(): Promise<readonly (readonly [path: string, file: Blob])[]> {
  if (page.files !== undefined) return page.files.map(({ path }) => [path, Bun.file(path)]);
  const { outputs } = await Bun.build({ entrypoints: [page.index], minify: true });
  return outputs.map((output) => [output.path, output]);
}

/** Makes the links relative, because a proxy may serve the page under any path. */
function withRelativeLinks(html: string): string {
  return html.replaceAll(/ (src|href)="[./][^"]*"/g, (link, name: string) => {
    return ` ${name}="./${basename(link)}`;
  });
}
