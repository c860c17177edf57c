/** Hosting providers offer psql commands and connection strings, which name no SQLite file. */
import { expect } from "bun:test";
import { readdirSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Result } from "../../support/home.ts";
import { inProcess } from "../../support/in_process.ts";
import { Workstation } from "../../support/workstation.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";

const ENQUEUE = ["enqueue", "--kind", "a", "--to", "me", "--quiet"];
const DISPATCH = { notify_template: ["true"] };

const PASTED = [
  "psql 'postgresql://me:hunter2@db.example/app?sslmode=require'",
  'psql "postgres://me:hunter2@db.example/app"',
  "psql -h db.example -U me -d app",
  "psql --host=db.example app",
  "psql -h /run/postgresql app",
  "psql app",
  " $ psql app",
  "PGPASSWORD=hunter2 psql -h db.example -U me app",
  "PGHOST=db.example PGPASSWORD='hunter2' psql",
  "sudo -u postgres psql -d app",
  "pgsql/bin/psql -h db.example",
  "psql.exe -h db.example",
  "pgcli -h db.example",
  "DATABASE_URL=postgres://me:hunter2@db.example/app",
  "Server=db;Database=app;User Id=app;",
  " user id = app ; DATABASE = app ; server = db",
  '"Host=db;Username=app"',
  "Pooling=true;SSL Mode=Require;Host=db.example",
  "Server=db;",
  "Host=/run/postgresql;Password=hunter2",
  "Server=db;Password=my hunter2;",
  "Pwd =  hunter2;Server=db",
  "Server=tcp:db,1433;Initial Catalog=app",
  "Driver={PostgreSQL Unicode};Server=db;Uid=app;Pwd={a; hunter2}",
  "Driver=SQLite3;Database=app.db",
  "DSN=app",
  "Filename=app.db",
  "app:hunter2@db:5432/app",
  "app:hunter2@tcp(db:3306)/app",
  "Data Source=data/app.db",
  "pgsql:host=db",
  "pgsql:host=/run/postgresql;dbname=app",
  "ConnectionStrings__Default=Host=db;Database=app",
  "user=app host=db",
];

testMatrix(4, PASTED)("%s is refused, and creates nothing", async (text) => {
  using host = new Workstation().settings({ dispatch: DISPATCH });
  const files = () => new Set(readdirSync(host.home, { recursive: true }));
  const before = files();
  const run = (args: string[], env: Record<string, string> = {}): Promise<Result> =>
    inProcess(args, { cwd: host.home, env: host.env(env) });
  const errors = [
    await host.runUnchecked([...ENQUEUE, "--db", text]),
    await run(ENQUEUE, { OUTBOX_DB: text }),
  ];
  host.settings({ sources: { team: text }, dispatch: DISPATCH });
  errors.push(await run([...ENQUEUE, "--source", "team"]));
  host.settings({ database: "${URL}", dispatch: DISPATCH });
  errors.push(await run(ENQUEUE, { URL: text }));
  expect(errors.map(({ code }) => code)).toEqual([2, 2, 78, 78]);
  for (const { stderr } of errors) {
    expect(stderr).toContain("postgres://");
    expect(stderr).not.toContain("hunter2");
  }
  expect(files()).toEqual(before);
});

rareTest.each([
  "psql",
  "psql.db",
  "my psql notes.db",
  "psql-h.db",
  "old psql - copy.db",
  "./psql -h db",
  "a=b",
  "a;b.db",
  "env=prod;shard=2",
  "user=42",
  "host=web1.db",
  "host=web1;shard=2.sqlite3",
  "ghost=a;report=b",
  "./Server=db;Database=app",
])("%s is the name of a file", async (name) => {
  using host = new Workstation().settings({ dispatch: DISPATCH });
  await host.runInProcess([...ENQUEUE, "--db", name]);
  expect(readdirSync(host.home)).toContain(name.replace("./", ""));
});

rareTest.each(["psql -h db", "Server=db;User Id=app;"])(
  "an existing %p still opens",
  async (name) => {
    using host = new Workstation().settings({ dispatch: DISPATCH });
    await host.runInProcess([...ENQUEUE, "--db", `./${name}`]);
    await host.runInProcess([...ENQUEUE, "--db", name]);
    renameSync(host.file(name), join(dirname(host.settingsFile), name));
    host.settings({ database: name, dispatch: DISPATCH });
    expect(await host.jsonInProcess(["ls"])).toHaveLength(2);
  },
);

test("a psql command with keywords gets the advice for commands, not for files", async () => {
  using host = new Workstation().settings({ dispatch: DISPATCH });
  const args = [...ENQUEUE, "--db", 'psql "host=db dbname=app"'];
  await host.runInProcess(args, { code: 2, stderr: /without psql or quotes/ });
});

test.each(["jdbc:postgresql://db/app", " postgres://db/app"])(
  "%p is refused as a URL, not as a command",
  async (text) => {
    using host = new Workstation().settings({ dispatch: DISPATCH });
    await host.runInProcess([...ENQUEUE, "--db", text], { code: 2, stderr: /must start with/ });
    host.settings({ database: text, dispatch: DISPATCH });
    await host.runInProcess(ENQUEUE, { code: 78, stderr: /must be a file path or/ });
  },
);
