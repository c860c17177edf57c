/**
 * Refuses an old runtime when the library loads. Package managers at most warn about `engines`, and
 * such a runtime would fail much later, in the middle of a delivery. This is the first import of
 * the library's first module, `database.ts`, so that no other module can fail before it.
 */

const bun: string | undefined = process.versions.bun;
const [major = 0, minor = 0] = bun?.split(".").map(Number) ?? [];

if (bun !== undefined && (major < 1 || (major === 1 && minor < 5)))
  throw new Error(`outbox needs Bun >=1.5, but this is ${bun}; upgrade Bun, as with "bun upgrade"`);

if (!("withResolvers" in Promise))
  throw new Error(`outbox needs Node >=26.1, but this is ${process.version}; upgrade Node`);
