/** The ways to a server: a socket, IPv6, and TLS with and without checks. Needs openssl and psql. */
import { afterAll, expect, test } from "bun:test";
import { chownSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import pg from "pg";
import { ownConnections } from "../../src/store/postgres/drivers/application.ts";
import { Workstation } from "../support/workstation.ts";
import { clientAt, logIn } from "../fixtures/postgres/connecting.ts";
import { SERVER_USER } from "../fixtures/postgres/programs.ts";
import { serverUrl, startServer } from "../fixtures/postgres/server.ts";

const directory = mkdtempSync("/tmp/outbox-transport-");
for (const name of ["own", "other"])
  await Bun.$`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=${name} -addext subjectAltName=DNS:localhost -keyout ${name}.key -out ${name}.pem`
    .cwd(directory)
    .quiet();
writeFileSync(`${directory}/index`, "");
writeFileSync(
  `${directory}/ca.cnf`,
  "[ca]\ndefault_ca=a\n[a]\ndatabase=index\ndefault_md=sha256\n",
);
const ca = "ca -config ca.cnf -cert own.pem -keyfile own.key -crldays 1".split(" ");
await Bun.$`openssl req -new -key own.key -subj /CN=localhost -out server.csr
  openssl x509 -req -in server.csr -CA own.pem -CAkey own.key -set_serial 2 -out server.pem
  openssl ${ca} -gencrl -out empty.crl
  openssl ${ca} -revoke server.pem
  openssl ${ca} -gencrl -out revoked.crl
  openssl pkey -in other.key -aes256 -passout pass:sesame -out locked.key
  mkdir .postgresql crls
  cp revoked.crl crls/
  openssl rehash crls
  cp other.pem .postgresql/root.crt`
  .cwd(directory)
  .quiet();
writeFileSync(
  `${directory}/hba`,
  `local all all trust
   hostssl all other all cert
   hostssl all scram all scram-sha-256
   hostssl all clear all password
   hostnossl all plain all trust
   host all postgres all trust
  `,
);
if (SERVER_USER !== null)
  for (const name of [".", ...readdirSync(directory)])
    chownSync(`${directory}/${name}`, SERVER_USER.uid, SERVER_USER.gid);
const server = await startServer({
  settings: {
    listen_addresses: "127.0.0.1,::1",
    unix_socket_directories: directory,
    hba_file: `${directory}/hba`,
    ssl: "on",
    ssl_ca_file: `${directory}/other.pem`,
    ssl_max_protocol_version: "TLSv1.2",
    ssl_cert_file: `${directory}/server.pem`,
    ssl_key_file: `${directory}/own.key`,
  },
});
{
  await using client = clientAt(`${server.url}/postgres`);
  for (const role of ["other", "scram", "clear", "plain"])
    await client.run(`CREATE ROLE ${role} LOGIN PASSWORD 'sesame'`);
}
afterAll(async () => {
  await server[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

/** This leads to 127.0.0.1, but an address counts it as another machine. */
const REMOTE = "[::ffff:127.0.0.1]";

function addressOf(host: string, query: string, url = server.url): string {
  const address = `postgres://postgres@${host}:${new URL(url).port}/postgres?${query}`;
  return address.replaceAll("DIR", encodeURIComponent(directory));
}

test.each([
  ["DIR", "", false],
  ["DIR", "sslmode=require", false],
  ["[::1]", "", false],
  [REMOTE, "", true],
  [REMOTE, "sslmode=disable", false],
  ["localhost", "sslmode=prefer", true],
  ["localhost", "sslrootcert=DIR/own.pem", true],
  ["127.0.0.1", "sslmode=verify-ca&sslrootcert=DIR/own.pem", true],
])("%s?%s is encrypted: %p", async (host, query, isEncrypted) => {
  await using client = clientAt(addressOf(host, query));
  const sql = `SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()`;
  expect(await client.value<boolean>(sql)).toBe(isEncrypted);
});

test.each([
  ["localhost", "sslmode=verify-full", /^permission.*untrusted/],
  ["localhost", "sslmode=verify-ca&sslrootcert=DIR/other.pem", /^permission.*untrusted/],
  ["127.0.0.1", "sslrootcert=DIR/own.pem", /^permission.*untrusted/],
  ["localhost", "sslrootcert=DIR/hba", /^permission.*untrusted/],
  ["localhost", "sslrootcert=DIR/none.pem", /^settings.*no such file/],
  ["%2Fnowhere", "", /^busy.*cannot be reached/],
])("%s?%s is refused", async (host, query, why) => {
  expect(await logIn(addressOf(host, query))).toMatch(why);
});

test("a remote server without TLS is refused, unless the URL allows that", async () => {
  const plain = await serverUrl();
  expect(await logIn(addressOf(REMOTE, "", plain))).toMatch(/^permission.*does not support TLS/);
  expect(await logIn(addressOf(REMOTE, "sslmode=prefer", plain))).toBe("ok");
});

const CLIENT = "user=other&sslcert=DIR/other.pem&sslkey=DIR";

test.each<[string, Record<string, string>, RegExp]>([
  ["user=scram", {}, /^ok/],
  ["user=scram&sslmode=allow", {}, /^ok/],
  ["user=plain&sslmode=prefer", {}, /^ok/],
  ["user=plain&sslmode=require", {}, /^permission/],
  ["user=plain", { PGSSLMODE: "require" }, /^permission/],
  ["user=plain", { PGREQUIRESSL: "1" }, /^permission/],
  ["user=scram&sslmode=disable", {}, /unencrypted/],
  ["user=scram&sslmode=require&channel_binding=require", {}, /^ok/],
  ["user=scram&channel_binding=require", {}, /^ok/],
  ["user=clear&channel_binding=require", {}, /^permission.*channel binding/],
  ["sslmode=disable&channel_binding=require", {}, /^permission.*channel binding/],
  ["", { PGCHANNELBINDING: "require" }, /^permission.*channel binding/],
  [`${CLIENT}/other.key`, {}, /^ok/],
  [`${CLIENT}/other.key&sslmode=verify-full&sslrootcert=DIR/own.pem`, {}, /^ok/],
  [`${CLIENT}/own.key`, {}, /^settings.*client certificate/],
  [
    "user=other&sslmode=require&sslcert=DIR/own.pem&sslkey=DIR/own.key",
    {},
    /^permission.*client cert/,
  ],
  ["user=other", { PGSSLCERT: "DIR/other.pem", PGSSLKEY: "DIR/other.key" }, /^ok/],
  ["user=other", {}, /^permission.*client certificate/],
  ["", { PGSSLMODE: "verify-full", PGSSLROOTCERT: "DIR/own.pem" }, /^ok/],
  ["", { PGSSLMODE: "verify-full", PGSSLROOTCERT: "DIR/other.pem" }, /untrusted/],
  ["", { PGSSLMODE: "verify_full" }, /PGSSLMODE/],
  ["", { PGGSSENCMODE: "require" }, /PGGSSENCMODE/],
  ["sslmode=require&sslrootcert=DIR/own.pem", {}, /^ok/],
  ["sslmode=require", { PGSSLROOTCERT: "DIR/other.pem" }, /untrusted/],
  ["sslmode=require", { HOME: "DIR" }, /untrusted/],
  ["sslmode=verify-ca&sslrootcert=/dev/null", {}, /empty/],
  ["sslmode=verify-ca&sslrootcert=DIR/own.pem&sslcrl=DIR/empty.crl", {}, /^ok/],
  ["sslmode=verify-ca&sslrootcert=DIR/own.pem&sslcrl=DIR/revoked.crl", {}, /untrusted/],
  ["sslmode=verify-ca&sslrootcert=DIR/own.pem&sslcrldir=DIR/crls", {}, /untrusted/],
  ["sslmode=verify-full&sslrootcert=DIR/own.pem&hostaddr=127.0.0.1", {}, /^ok/],
  [
    "sslmode=verify-full&sslrootcert=DIR/own.pem&hostaddr=127.0.0.1&host=a.invalid",
    {},
    /untrusted/,
  ],
  ["sslmode=require&ssl_min_protocol_version=TLSv1.2", {}, /^ok/],
  ["sslmode=require&ssl_min_protocol_version=TLSv1.3", {}, /^permission.*TLS version/],
  ["keepalives=1&connect_timeout=60&client_encoding=UTF8&gssencmode=disable", {}, /^ok/],
])("?%s with %j connects exactly if psql does", async (query, variables, expected) => {
  const env: Record<string, string> = { PGPASSWORD: "sesame", HOME: "/nonexistent" };
  for (const [name, value] of Object.entries(variables))
    env[name] = value.replace("DIR", directory);
  const url = addressOf("localhost", query);
  const result = await logIn(url, { env });
  expect(result).toMatch(expected);
  const psql = Bun.spawn([Bun.which("psql") ?? "psql", "-Xwc", "", url], { env, stderr: "ignore" });
  expect(await psql.exited).toBe(result === "ok" ? 0 : 2);
});

test.each([
  ["user=scram&require_auth=scram-sha-256", /^ok/],
  ["user=clear&require_auth=scram-sha-256", /^permission/],
  [`${CLIENT}/locked.key`, /^ok/],
  ["sslaccept=strict&sslcert=DIR/own.pem", /^ok/],
  ["sslcert=DIR/other.pem", /untrusted/],
])("?%s, which psql 15 does not read this way, gives %p", async (query, expected) => {
  const env = { PGPASSWORD: "sesame", PGSSLPASSWORD: "sesame" };
  expect(await logIn(addressOf("localhost", query), { env })).toMatch(expected);
});

test("a client certificate in the environment does not rule out a local server without TLS", async () => {
  const env = { PGSSLCERT: `${directory}/other.pem`, PGSSLKEY: `${directory}/other.key` };
  expect(await logIn(await serverUrl(), { env })).toBe("ok");
});

test("a relative path in OUTBOX_DB starts at the working directory", async () => {
  using host = new Workstation();
  await Bun.write(host.file("ca.pem"), Bun.file(`${directory}/own.pem`));
  const OUTBOX_DB = addressOf("localhost", "user=scram&password=sesame&sslrootcert=ca.pem");
  // Exit code 1: logged in, but found no outbox.
  expect(await host.runLine("ls", { env: { OUTBOX_DB }, code: 1 })).toContain(host.file("ca.pem"));
});

test.each([
  ["own", /^ok/],
  ["other", /untrusted/],
])("an application's client passes on its CA: %s", async (name, expected) => {
  const url = addressOf("localhost", "").replace("postgres@", "scram:sesame@");
  const tls = { ca: await Bun.file(`${directory}/${name}.pem`).text() };
  for (const handle of [
    new pg.Pool({ connectionString: url, ssl: tls }),
    new Bun.SQL(url, { tls }),
  ]) {
    const own = ownConnections(handle);
    expect(own && (await logIn(own.path, { driver: own.postgresDriver }))).toMatch(expected);
  }
});
