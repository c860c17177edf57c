/** The login in the debug output of a mail client. The transcripts are those of real clients. */
import { expect } from "bun:test";
import { withSecretsHidden } from "../../../../src/transport/secrets/output_secrets.ts";
import { testMatrix } from "../../../support/matrix.ts";

const hidden = (text: string) => withSecretsHidden([text], { env: {}, cwd: "/" }, [])[0];

/** Each takes what the client sends for PLAIN, and the user and the password for LOGIN. */
const CLIENTS: [string, (plain: string, user: string, password: string) => string][] = [
  [
    "smtplib",
    (plain, user, password) => String.raw`reply: b'250 AUTH PLAIN LOGIN\r\n'
send: 'AUTH PLAIN ${plain}\r\n'
reply: b'535 5.7.8 Authentication failed\r\n'
send: 'AUTH LOGIN ${user}\r\n'
reply: b'334 UGFzc3dvcmQ6\r\n'
reply: retcode (334); Msg: b'UGFzc3dvcmQ6'
send: '${password}\r\n'
reply: b'535 5.7.8 Authentication failed\r\n'`,
  ],
  [
    "curl -v",
    (plain, user, password) => `> AUTH PLAIN\n< 334\n} [5 bytes data]\n> ${plain}\n< 535 no
> AUTH LOGIN\n< 334 VXNlcm5hbWU6\n> ${user}\n< 334 UGFzc3dvcmQ6\n> ${password}
curl: (67) Login denied`,
  ],
  [
    "curl --trace-ascii",
    (plain) => `0000: AUTH PLAIN\n<= Recv header, 6 bytes (0x6)\n0000: 334
=> Send header, 26 bytes (0x1a)\n0000: ${plain.replace(/.{64}(?=.)/g, "$&\n0040: ")}
<= Recv header, 33 bytes (0x21)\n0000: 535 5.7.8 Authentication failed`,
  ],
  [
    "swaks",
    (plain, user, password) => ` -> AUTH PLAIN ${plain}\n<** 535 no\n ~> AUTH LOGIN
<~  334 VXNlcm5hbWU6\n ~> ${user}\n<~  334 UGFzc3dvcmQ6\n ~> ${password}\n<~* 535 no`,
  ],
  [
    "msmtp",
    (plain, _, password) =>
      `--> AUTH PLAIN ${plain}\r\n<-- 535 no\r\n<-- 334 UGFzc3dvcmQ6\r\n--> ${password}\r\n`,
  ],
  [
    "Ruby",
    (_, user, password) => String.raw`<- "AUTH LOGIN\r\n"
-> "334 VXNlcm5hbWU6\r\n"
<- "${user}\r\n"
-> "334 UGFzc3dvcmQ6\r\n"
<- "${password}\r\n"`,
  ],
  ["a plain transcript", (_, user, password) => `auth login\n${user}\n${password}\n535 no`],
  ["a log whose start is cut", (_, __, password) => `S: 334 UGFzc3dvcmQ6\nC: ${password}`],
  ["a sentence", (plain) => `command AUTH PLAIN ${plain} was refused`],
  ["JSON", (_, user, password) => JSON.stringify({ log: `AUTH LOGIN\n${user}\n${password}\n` })],
];

testMatrix(2, CLIENTS)("the login that %s prints is hidden", (_, transcript) => {
  for (const password of ["pw", "hunter2", "Summer2024", "Käse und Brot", "correct".repeat(9)]) {
    const sent = [`\0ann\0${password}`, "ann", password].map((text) =>
      Buffer.from(text).toString("base64"),
    );
    expect(hidden(transcript(...sent))).toBe(transcript("[hidden]", "[hidden]", "[hidden]"));
  }
});

testMatrix(0, [
  [String.raw` -> AUTH PLAIN \0ann\0two words`, String.raw` -> AUTH PLAIN \0ann\0[hidden]`],
  ["<-  334 Password:\n -> two words\n<** 535 no", "<-  334 Password:\n -> [hidden]\n<** 535 no"],
  ["> AUTH PLAIN AGFubgB0dWxpcC1HYX...", "> AUTH PLAIN [hidden]..."],
  [`> AUTH XOAUTH2 ${btoa("user=ann\x01auth=Bearer a\x01\x01")}`, "> AUTH XOAUTH2 [hidden]"],
  [`> AUTH PLAIN ${btoa("\0ann\0K\xe4se")}`, "> AUTH PLAIN [hidden]"],
])("%j is hidden", (output, shown) => {
  expect(hidden(output)).toBe(shown);
});

testMatrix(2, [
  "< 250-AUTH PLAIN LOGIN XOAUTH2\n< 250-STARTTLS\n< 250 8BITMIME",
  "AUTH LOGIN failed\nreason: disk\nstatus: Rejected\nport: 2525",
  "250 AUTH LOGIN PLAIN",
  "504 AUTH PLAIN unsupported",
  "AUTH PLAIN authentication failed: 535",
  "rows: 334\nid: YW5u",
])("%j stays readable", (error) => {
  expect(hidden(error)).toBe(error);
});
