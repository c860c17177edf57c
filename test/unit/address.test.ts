/** Addresses of PostgreSQL, their passwords, and the password file. */
import { expect, test } from "bun:test";
import fc from "fast-check";
import { addressIdentity, parseAddress } from "../../src/core/address.ts";
import { isAddress, splitPassword } from "../../src/core/text.ts";
import { passwordIn } from "../../src/store/postgres/connection/password.ts";

test("only the two schemes make an address", () => {
  const names = [
    "postgres://h/d",
    "postgresql://h/d",
    "postgres.db",
    "./postgres://h",
    "mysql://h",
  ];
  expect(names.filter(isAddress)).toEqual(names.slice(0, 2));
});

test.each([
  ["DB.example/d", "db.example 5432 require"],
  ["localhost,127.0.0.2:1,[::1]:2/d", "localhost 5432 disable,127.0.0.2 1 disable,::1 2 disable"],
  ["127.0.0.1.example,[fd00::1]/d", "127.0.0.1.example 5432 require,fd00::1 5432 require"],
  ["h/d?sslmode=disable", "h 5432 disable"],
  ["h:7/d?sslrootcert=/a@b.pem", "h 7 verify-full"],
  ["/d?host=/run/Pg&port=7", "/run/Pg 7 disable"],
  ["u@%2Frun%2Fpg:7/d", "/run/pg 7 disable"],
])("postgres://%s leads to %s", (rest, expected) => {
  const { hosts } = parseAddress(`postgres://${rest}`);
  expect(hosts.map((host) => Object.values(host).join(" ")).join()).toBe(expected);
});

test("names are decoded, and the schema has a default", () => {
  expect(parseAddress("postgres://a%40b:x@h/c%20d")).toMatchObject({
    user: "a@b",
    database: "c d",
    schema: "outbox",
  });
});

test.each([
  ["u:secret@h", "no database"],
  ["u:secret/d", "invalid port"],
  ["u:secret@h:65536/d", "invalid port"],
  ["u:secret@/d", "no valid host"],
  ["u:secret@[::1/d", "no valid host"],
  ["h/d?host=i", "host twice"],
  ["h/d%00secret", "malformed"],
  ["h/d?pasword=secret", "unknown parameter"],
  ["h/d?password=a&secret=b", "unknown parameter"],
  ["h/d?sslmode=require&sslmode=disable", "exactly one value"],
  ["h/d?password=secret&sslmode=on", "unknown sslmode"],
  ["h/d?sslmode=require&sslrootcert=/a", "ignores"],
  ["h/d?sslrootcert=a", "relative path"],
  ['h/d?schema=a"b', "invalid schema"],
  ["h/d?schema=public", "invalid schema"],
])("postgres://%s is refused without its password: %s", (rest, why) => {
  expect(() => parseAddress(`postgres://${rest}`)).toThrow(new RegExp(`^(?!.*secret).*${why}`));
});

test("a password is split off whole wherever it stands, even if nobody escaped it", () => {
  const address = "postgres://u@[::1]:7/d?schema=s";
  const signs = fc.string({ unit: fc.constantFrom(..."X@:/?#&=[ ü".split("")), minLength: 1 });
  fc.assert(
    fc.property(signs, (password) => {
      const coded = encodeURIComponent(password);
      for (const text of [
        address.replace("@", `:${password}@`),
        address.replace("@", `:${coded}@`),
        address.replace("?", `?password=${coded}&`),
        `${address}&password=${coded}`,
      ])
        expect(splitPassword(text)).toEqual({ address, password });
    }),
    { seed: 1 },
  );
  expect(splitPassword(address)).toEqual({ address, password: null });
});

test("an outbox is identified by its hosts, database and schema", () => {
  const one = addressIdentity("postgres://a,localhost/d");
  expect(addressIdentity("postgresql://u:p@127.0.0.1,A:5432/d?schema=outbox")).toBe(one);
  for (const other of ["a:1,localhost/d", "a,localhost/e", "a,localhost/d?schema=s"])
    expect(addressIdentity(`postgres://${other}`)).not.toBe(one);
});

test.each([
  ["h", "#h:*:*:*:no\nh:8:*:*:no\nh:7:e:*:no\nh:7:d:v:no\nh:7:d:u:yes\r\n*:*:*:*:no", "yes"],
  ["::1", String.raw`\:\:1:*:*:*:a\:b\\`, "a:b\\"],
  ["/run/pg", "localhost:*:*:*:yes", "yes"],
  ["h", "localhost:*:*:*:no\nh:7", ""],
])("the first line of a password file that fits %s counts", (name, text, password) => {
  expect(passwordIn(text, { host: { name, port: 7 }, database: "d", user: "u" })).toBe(password);
});
