/** A local npm registry with the dependencies of outbox, so that installs need no network. */
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { dependencies, optionalDependencies } from "../../package.json" with { type: "json" };
import { quoted } from "../../src/core/text.ts";
import { ROOT } from "./user.ts";

/**
 * Serves the packages in node_modules. Bun's package contains a script that starts the running Bun
 * instead of a 160 MB copy; test/release installs the real package.
 */
export async function startRegistry(directory: string): Promise<Bun.Server<undefined>> {
  const routes: Record<string, (request: Request) => Response> = {};
  for (const [name, version] of Object.entries({ ...dependencies, ...optionalDependencies })) {
    const manifest = Bun.file(join(ROOT, "node_modules", name, "package.json"));
    // Bun for other platforms is not installed.
    if (!(await manifest.exists())) continue;
    const cwd = join(directory, name);
    cpSync(join(ROOT, "node_modules", name), join(cwd, "package"), { recursive: true });
    if (name in optionalDependencies) {
      mkdirSync(join(cwd, "package/bin"), { recursive: true });
      const script = `#!/bin/sh\nexec ${quoted(process.execPath)} "$@"\n`;
      writeFileSync(join(cwd, "package/bin/bun"), script, { mode: 0o755 });
    }
    const tar = Bun.spawnSync(["tar", "-cf", "-", "package"], { cwd }).stdout;
    const tarball = Bun.gzipSync(new Uint8Array(tar), { level: 1 });
    const fields = (await manifest.json()) as Record<string, unknown>;
    routes[`/${name}.tgz`] = () => new Response(tarball);
    routes[`/${name}`] = ({ url }) =>
      Response.json({
        name,
        "dist-tags": { latest: version },
        versions: { [version]: { ...fields, dist: { tarball: `${url}.tgz` } } },
      });
  }
  return Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: (request) =>
      routes[decodeURIComponent(new URL(request.url).pathname)]?.(request) ??
      new Response(null, { status: 404 }),
  });
}
