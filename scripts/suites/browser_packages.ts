/** Installs the packages that only the tests in a browser need. */
import { join } from "node:path";
import { dependencies } from "../../test/browser/package.json";
import { installPackages } from "../../test/fixtures/postgres/programs.ts";

const FOLDER = join(import.meta.dir, "../../test/browser");

export async function installBrowserPackages(): Promise<void> {
  for (const [name, version] of Object.entries(dependencies)) {
    const manifest = Bun.file(join(FOLDER, "node_modules", name, "package.json"));
    const found = (await manifest.json().catch(() => null)) as { version: string } | null;
    if (found?.version !== version) await installPackages(FOLDER);
  }
}
