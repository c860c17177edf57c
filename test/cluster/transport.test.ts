/** The ways to a server: a socket, IPv6, and TLS with and without checks. Needs `openssl`. */
import { afterAll, expect, test } from "bun:test";
import { chownSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { clientAt, logIn } from "../fixtures/postgres/connecting.ts";
import { SERVER_USER } from "../fixtures/postgres/programs.ts";
import { serverUrl, startServer } from "../fixtures/postgres/server.ts";

const directory = mkdtempSync("/tmp/outbox-transport-");
for (const name of ["own", "other"])
  await Bun.$`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=${name} -addext subjectAltName=DNS:localhost -keyout ${name}.key -out ${name}.pem`
    .cwd(directory)
    .quiet();
writeFileSync(`${directory}/hba`, "local all all trust\nhost all all all trust\n");
if (SERVER_USER !== null)
  for (const name of [".", ...readdirSync(directory)])
    chownSync(`${directory}/${name}`, SERVER_USER.uid, SERVER_USER.gid);
const server = await startServer({
  settings: {
    listen_addresses: "127.0.0.1,::1",
    unix_socket_directories: directory,
    hba_file: `${directory}/hba`,
    ssl: "on",
    ssl_cert_file: `${directory}/own.pem`,
    ssl_key_file: `${directory}/own.key`,
  },
});
afterAll(async () => {
  await server[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

/** This leads to 127.0.0.1, but an address counts it as another machine. */
const REMOTE = "[::ffff:127.0.0.1]";

function addressOf(host: string, query: string, url = server.url): string {
  const address = `postgres://postgres@${host}:${new URL(url).port}/postgres?${query}`;
  return address.replace("DIR", encodeURIComponent(directory));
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

test("another machine without TLS is refused, unless the address allows that", async () => {
  const plain = await serverUrl();
  expect(await logIn(addressOf(REMOTE, "", plain))).toMatch(/^permission.*does not support TLS/);
  expect(await logIn(addressOf(REMOTE, "sslmode=prefer", plain))).toBe("ok");
});
