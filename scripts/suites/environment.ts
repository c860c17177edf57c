/** The environment of the tests, which is the same for every caller. */

export type Env = Readonly<Record<string, string | undefined>>;

/** Where programs and temporary files are, and the options of the tests. */
const KEPT = /^(?:PATH|HOME|TMPDIR|LIBFAKETIME|UPDATE_GOLDEN|TEST_\w+)$/;

/** The variable that holds the caller's environment as JSON. */
const FOR_DOWNLOADS = "TEST_DOWNLOAD_ENV";

/**
 * Returns only the variables that the tests need. Any other could change a result: a proxy would
 * get their requests, `NODE_ENV` changes builds, and `OUTBOX_DB` names the caller's own outbox.
 */
export function testEnv(caller: Env = process.env): Env {
  return {
    ...Object.fromEntries(Object.entries(caller).filter(([name]) => KEPT.test(name))),
    LANG: "C.UTF-8",
    TZ: "UTC",
    [FOR_DOWNLOADS]: JSON.stringify(downloadEnv(caller)),
  };
}

/** Returns the caller's environment, also in a test: downloads need its proxy and certificates. */
export function downloadEnv(env: Env = process.env): Env {
  const stored = env[FOR_DOWNLOADS];
  return stored === undefined ? env : (JSON.parse(stored) as Env);
}
