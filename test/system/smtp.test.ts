/** The recipe for SMTP, with the real curl and aiosmtpd. `scripts/suites/system.ts` runs this. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { blockWith } from "../docs/pages.ts";
import { deliver, recipeOf } from "../recipes/recipe.ts";
import { Workstation } from "../support/workstation.ts";

setDefaultTimeout(120_000);

const SERVER = join(import.meta.dir, "../fixtures/smtp_server.py");
const PASSWORD = String.raw`s3cret "a\b" $HOME:#`;
const TO = "me@mail.example";
const HEADERS =
  "From To Subject Date Message-ID MIME-Version Content-Type Content-Transfer-Encoding";

type Mode = "starttls" | "smtps" | "plain";

async function startServer(place: Workstation, mode: Mode, port = "0", password = PASSWORD) {
  const argv = ["/usr/bin/python3", SERVER, port, password, mode];
  const server = Bun.spawn(argv, { cwd: place.home, stderr: "ignore" });
  const { value } = await server.stdout.getReader().read();
  const stop = () => (server.kill(), server.exited.then(() => undefined));
  return { port: new TextDecoder().decode(value).trim(), [Symbol.asyncDispose]: stop };
}

async function withCertificate(): Promise<Workstation> {
  const place = new Workstation();
  const { code } = await place.sh(`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test \
    -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem`);
  expect(code).toBe(0);
  return place;
}

/** The runner's PATH leads to a curl that notes its arguments, and then becomes the real one. */
async function follow(place: Workstation, port: string, scheme = "smtp"): Promise<void> {
  const { sh, yaml } = recipeOf("Email over SMTP");
  const env = { PATH: `${place.home}:/usr/bin:/bin`, CURL_CA_BUNDLE: place.file("cert.pem") };
  place.settingsText(`${yaml}  env: ${JSON.stringify(env)}\n`);
  const local = sh
    .replace("smtp://smtp.example:587", `${scheme}://127.0.0.1:${port}`)
    .replace("PASSWORD", () => PASSWORD.replaceAll(/["\\]/g, "\\$&"));
  expect(await place.sh(local)).toEqual({ code: 0, stdout: "", stderr: "" });
  const script = blockWith("docs/email.md", "--mail-rcpt").text;
  writeFileSync(place.file(".config/outbox/send-email"), script);
  const curl = '#!/bin/sh\necho "$@" >> argv.txt\nexec /usr/bin/curl "$@"\n';
  writeFileSync(place.file("curl"), curl, { mode: 0o700 });
}

const mailOf = (place: Workstation) => place.lines("mail.jsonl").map((line) => JSON.parse(line));

test("a backlog outlasts a server that is down and then busy, and arrives once", async () => {
  using place = await withCertificate();
  const first = await startServer(place, "starttls");
  await follow(place, first.port);
  await first[Symbol.asyncDispose]();
  const message = (text: string) => ({ deliver_to: TO, body: { text } });
  await place.enqueue(message("1"), message("2"));
  expect(await deliver(place)).toEqual(["pending", "pending"]);
  expect(place.row(1).last_error).toContain("connect");
  expect(place.row(1).max_attempts).toBeGreaterThan(100);

  writeFileSync(place.file("busy"), "");
  await using _ = await startServer(place, "starttls", first.port);
  await place.enqueue(message("3"), message("4"), message("5"));
  expect(await deliver(place)).toEqual(Array(5).fill("pending"));

  rmSync(place.file("busy"));
  place.sql("UPDATE dispatch_destinations SET open_until = 0 WHERE open_until IS NOT NULL");
  await place.enqueue(message("6"));
  expect(await deliver(place)).toEqual(Array(6).fill("delivered"));
  const texts: string[] = mailOf(place).map(({ text }) => text);
  expect(texts.toSorted()).toEqual(["1", "2", "3", "4", "5", "6"]);
  expect(place.lines("argv.txt").join()).toContain("--mail-rcpt");
  expect(place.lines("argv.txt").join()).not.toContain("s3cret");
});

test.each(["starttls", "smtps"] as const)("%s: no text or kind adds a header", async (mode) => {
  using place = await withCertificate();
  await using server = await startServer(place, mode);
  await follow(place, server.port, mode === "smtps" ? "smtps" : "smtp");
  const texts = [
    "Bcc: other@mail.example\n\nhello",
    "a\r\n.\r\nRCPT TO:<other@mail.example>\n.\nEND\n",
    "$(echo no) `echo no` $HOME \\ %s Grüße 🎉 \0",
    "x".repeat(200_000),
    "",
  ];
  const kind = "disk\r\nBcc: other@mail.example";
  for (const text of texts) {
    await place.enqueue({ kind, deliver_to: TO, body: { text } });
    await deliver(place);
  }
  const mail = mailOf(place);
  expect(mail.map(({ text }) => text)).toEqual(texts);
  for (const [at, { recipients, headers, defects }] of mail.entries()) {
    expect({ recipients, defects }).toEqual({ recipients: [TO], defects: 0 });
    expect(headers.map(([name]: string[]) => name).join(" ")).toBe(HEADERS);
    expect(Object.fromEntries(headers)).toMatchObject({
      Subject: "disk  Bcc: other@mail.example",
      "Message-ID": `<${place.row(at + 1).id}@mail.example>`,
    });
  }
});

test("the title is the subject", async () => {
  using place = await withCertificate();
  await using server = await startServer(place, "starttls");
  await follow(place, server.port);
  const titles = ["-s $(echo no) `a` %s", "Grüße 🎉", "=?UTF-8?Q?a?=", "é".repeat(300)];
  for (const title of titles) {
    await place.enqueue({ deliver_to: TO, body: { title, text: "hi" } });
    await deliver(place);
  }
  expect(mailOf(place).map(({ headers }) => Object.fromEntries(headers).Subject)).toEqual(titles);
});

test("a destination with a line break or a space is dead-lettered unsent", async () => {
  using place = await withCertificate();
  await using server = await startServer(place, "starttls");
  await follow(place, server.port);
  const tails = ["\nBcc: other@mail.example", ">\rRSET", "> NOTIFY=NEVER"];
  await place.enqueue(...tails.map((tail) => ({ deliver_to: TO + tail })));
  expect(await deliver(place)).toEqual(Array(3).fill("dead_letter"));
  expect(place.lines("argv.txt")).toEqual([]);
});

test.each([
  ["a server without TLS", "plain", PASSWORD, "STARTTLS"],
  ["a wrong password", "starttls", "another", "Login denied"],
] as const)("with %s, the message waits", async (_, mode, password, error) => {
  using place = await withCertificate();
  await using server = await startServer(place, mode, "0", password);
  await follow(place, server.port);
  await place.enqueue({ deliver_to: TO });
  expect(await deliver(place)).toEqual(["pending"]);
  expect(place.row(1).last_error).toContain(error);
  expect(mailOf(place)).toEqual([]);
});

test.each(["base64", "fold"])("if %s fails, no empty email is sent", async (program) => {
  using place = await withCertificate();
  await using server = await startServer(place, "starttls");
  await follow(place, server.port);
  writeFileSync(place.file(program), "#!/bin/sh\nexit 1\n", { mode: 0o700 });
  await place.enqueue({ deliver_to: TO, body: { text: "hello" } });
  expect(await deliver(place)).toEqual(["pending"]);
  expect(mailOf(place)).toEqual([]);
});
