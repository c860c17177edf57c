/** The real pg_dump as a job of `outbox exec`, whose reports must have none of its rows. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { freshDatabase } from "../fixtures/postgres/database.ts";
import { findPrograms } from "../fixtures/postgres/programs.ts";
import { Workstation } from "../support/workstation.ts";

setDefaultTimeout(120_000);
const { bin } = await findPrograms();

test.each(["plain", "tar", "custom"])("no report quotes a row of a %s dump", async (format) => {
  await using app = await freshDatabase();
  await app.db.run(`CREATE TABLE a AS SELECT n, 'private ' || n FROM generate_series(1, 200000) n`);
  using home = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  const dump = `${bin}/pg_dump --format ${format} ${app.address}`;
  // Without a terminal, as under cron.
  const exec = "setsid -w outbox exec --name dump --remind 0 --";
  const reportOf = async (line: string) => {
    const count = home.lines("reports").length;
    await home.sh(`${line}; outbox ls --json > reports`);
    expect(home.rows()).toHaveLength(count + 1);
    return JSON.parse(home.rows().at(-1)?.payload ?? "").body;
  };

  const refused = await reportOf(`${exec} ${dump}_missing | gzip > f`);
  expect(refused.output).toContain("does not exist");
  expect(await reportOf(`${exec} ${dump} | gzip > f`)).toMatchObject({ event: "recovered" });
  expect((await home.sh("zcat f | wc -c")).stdout.trim()).toMatch(/^\d{6,}$/);

  // The reader stops in the middle of the rows, and makes timeout's own timer go off.
  const timed = `sh -c 'echo $$ > pid; exec timeout 600 ${dump}'`;
  const stalling = "{ head -c 200000; kill -ALRM $(cat pid); cat; } > /dev/null";
  expect(await reportOf(`${exec} ${timed} | ${stalling}`)).toMatchObject({ exit_code: 124 });

  const smallDisk = `mkdir d; unshare --mount sh -c 'mount -t tmpfs -o size=256k none d; ${exec} ${dump} > d/f'`;
  expect(await reportOf(smallDisk)).toMatchObject({ output_error: "no space left on device" });
  const unmounted = await reportOf(`${exec} ${dump} | gzip > unmounted/f`);
  expect(unmounted).toMatchObject({ event: "failed", output_error: "broken pipe" });

  for (const { payload } of home.rows()) expect(payload).not.toMatch(/private|PostgreSQL database/);
});
