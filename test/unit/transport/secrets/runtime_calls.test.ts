/** The calls that runtimes print in their errors. The texts are those of the real runtimes. */
import { expect } from "bun:test";
import { withSecretsHidden } from "../../../../src/transport/secrets/output_secrets.ts";
import { rareTest, test, testMatrix } from "../../../support/matrix.ts";

const hidden = (text: string) => withSecretsHidden([text], { env: {}, cwd: "/" }, [])[0];

const EXIT = "returned non-zero exit status 2.";
const FRAME = '  File "/srv/job.py", line 3, in <module>';

testMatrix(4, [
  [`Command '['zip', '-P', 's3cr3t']' ${EXIT}`, `Command '['zip', '…']' ${EXIT}`],
  [`Command 'zip -P s3cr3t' ${EXIT}`, `Command 'zip …' ${EXIT}`],
  ["#0 /a.php(3): connect('db', 's3cr3t')\n#1 {main}", "#0 /a.php(3): connect(…)\n#1 {main}"],
  ["Error: Command failed: zip -P s3cr3t\nno space", "Error: Command failed: zip …\nno space"],

  // Python
  [`Command '('zip', 's3cr3t')' ${EXIT}`, `Command '('zip', '…')' ${EXIT}`],
  [`Command '['zip -P s3cr3t']' ${EXIT}`, `Command '['zip', '…']' ${EXIT}`],
  [`Command '[PosixPath('/bin/zip'), 's3cr3t']' ${EXIT}`, `Command '['/bin/zip', '…']' ${EXIT}`],
  [`Command '[b'zip', b's3cr3t']' ${EXIT}`, `Command '['zip', '…']' ${EXIT}`],
  [`Command '['zip', "a']' s3cr3t"]' ${EXIT}`, `Command '['zip', '…']' ${EXIT}`],
  [`Command 'P='s3cr3t' a\nzip s3cr3t' ${EXIT}`, `Command 'P …' ${EXIT}`],
  [`Command '\n  cd /srv\n  zip s3cr3t\n' ${EXIT}`, `Command 'cd …' ${EXIT}`],
  [`Command 'zip -P 's3cr3t' a\nsync' ${EXIT}`, `Command 'zip …' ${EXIT}`],
  [`Command 'a -p's3cr3t' b' ${EXIT}`, `Command 'a …' ${EXIT}`],
  ["Command 'a s3cr3t' timed out after 5 seconds", "Command 'a …' timed out after 5 seconds"],
  [
    "Command '['a', 's3cr3t']' died with <Signals.SIGKILL: 9>.",
    "Command '['a', '…']' died with <Signals.SIGKILL: 9>.",
  ],
  ["Command '['zip', 's3cr3t']' failed: no space", "Command '['zip', '…']' failed: no space"],
  [
    `Command 'db -p 's3cr3t' "a"' failed: user 'me' is locked`,
    "Command 'db …' failed: user 'me' is locked",
  ],
  [`Command 'a -p's3cr3t' b\nc s3cr3t' ${EXIT}`, `Command 'a …' ${EXIT}`],
  [`Command 'psql -c "a\nb" s3cr3t' ${EXIT}`, `Command 'psql …' ${EXIT}`],
  [`Command '[ -f a ] && zip s3cr3t\nsync' ${EXIT}`, `Command '[ …' ${EXIT}`],
  [
    `    ${FRAME}\n        run("a", "s3cr3t")\n    OSError: an indented reason`,
    `    ${FRAME}\n        run(…)\n    OSError: an indented reason`,
  ],
  ["Command '['zip', '-P', 's3cr\nno space", "Command '['zip', '…']\nno space"],
  ["Error: Command 'zip -P s3cr\nno space", "Error: Command 'zip …\nno space"],
  [`a', '-P', 's3cr3t']' ${EXIT}`, `…]' ${EXIT}`],
  [
    String.raw`Error('Command \'[\'zip\', \'s3cr3t\']\' ${EXIT}')`,
    String.raw`Error('Command \'[\'zip\', \'…\']\' ${EXIT}')`,
  ],
  ["CalledProcessError(-9, ['zip', 's3cr3t'])", "CalledProcessError(-9, ['zip', '…'])"],
  [`CalledProcessError(1, "zip 's3cr3t'")`, `CalledProcessError(1, "zip …")`],
  ["TimeoutExpired(('zip', 's3cr3t'), 5)", "TimeoutExpired(('zip', '…'), 5)"],
  [
    "CompletedProcess(args=['zip', 's3cr3t'], returncode=1, stderr=b'no space')",
    "CompletedProcess(args=['zip', '…'], returncode=1, stderr=b'no space')",
  ],
  ["<Popen: returncode: 1 args: ['zip', 's3cr3t']>", "<Popen: returncode: 1 args: ['zip', '…']>"],
  [
    `${FRAME}\n    smtp.login("me", "s3cr3t")\n    ~~~~^^^^\nOSError: refused`,
    `${FRAME}\n    smtp.login(…)\nOSError: refused`,
  ],
  [
    `${FRAME}\n    run(\n        ["zip", "s3cr3t"],\n    )\n${FRAME}\n    main()`,
    `${FRAME}\n    run(…)\n${FRAME}\n    main()`,
  ],

  // PHP and Perl
  ["#0 [internal function]: D::{closure}('s3cr3t')", "#0 [internal function]: D::{closure}(…)"],
  ["#0 /a.php(2): {closure:D::s():2}('s3cr3t', 4711)", "#0 /a.php(2): {closure:D::s():2}(…)"],
  [
    String.raw`#12 /my app/a.php(2): A\B->c(Object(D), 'a)', 's3cr3t')`,
    String.raw`#12 /my app/a.php(2): A\B->c(…)`,
  ],
  [
    "#0 /a.php(2): a('s3cr3t') #1 /a.php(3): b('s3cr3t') #2 {main} Next Error: refused",
    "#0 /a.php(2): a(…) #1 /a.php(3): b(…) #2 {main} Next Error: refused",
  ],
  ["#0 /a.php(2): a('s3cr3t')#012#1 {main}", "#0 /a.php(2): a(…)#012#1 {main}"],
  ["#0  connect(db, s3cr3t) called at [/a.php:3]", "#0  connect(…) called at [/a.php:3]"],
  ["PHP   2. connect($p = 's3cr3t') /a.php:3", "PHP   2. connect(…) /a.php:3"],
  ['\tmain::c("s3cr3t", HASH(0x5)) called at a.pl line 1', "\tmain::c(…) called at a.pl line 1"],
  [`The command "'zip' '-P' 's3cr3t'" failed.`, `The command "'zip' …" failed.`],
  [
    'The process "zip -P s3cr3t" exceeded the timeout of 60 seconds.',
    'The process "zip …" exceeded the timeout of 60 seconds.',
  ],

  // Node and Ruby
  ["Command failed: login me s3cr3t", "Command failed: login …"],
  [
    "Command failed: sqlite3 a.db update u set pw = 's3cr3t' where pw is null",
    "Command failed: sqlite3 …",
  ],
  [
    "Error: Command failed: db create user if not exists bob s3cr3t\n    at genericNodeError (node:internal/errors:1:1)",
    "Error: Command failed: db …\n    at genericNodeError (node:internal/errors:1:1)",
  ],
  [`${FRAME}\n    sh("zip -P s3cr3t a.zip")\nOSError`, `${FRAME}\n    sh(…)\nOSError`],
  ["Command failed: db create user if not exists a by 'Sup3rS3cret'", "Command failed: db …"],
  ["Command failed: Rscript job.R s3cr3t", "Command failed: Rscript …"],
  ["Command failed: ./job.sh failed s3cr3t", "Command failed: ./job.sh …"],
  ["Command failed: echo failed | zip -P s3cr3t", "Command failed: echo …"],
  [String.raw`Command failed: printf "a\n" s3cr3t`, "Command failed: printf …"],
  ["Command failed: a \\\n  -P s3cr3t &&\n  b s3cr3t\nfull", "Command failed: a …\nfull"],
  ["Command failed: psql -c 'a\nb' s3cr3t\nfull", "Command failed: psql …\nfull"],
  [
    "Command failed: cd a\nsync\nzip -P s3cr3t\nzip: no space\nTry zip --help",
    "Command failed: cd …\nzip: no space\nTry zip --help",
  ],
  ["Command failed: a s3cr3t\nunknown option -x", "Command failed: a …\nunknown option -x"],
  ["Command failed: a s3cr3t\nCommand failed: b -p c", "Command failed: a …\nCommand failed: b …"],
  ["Command failed:\n  cd a\n  zip s3cr3t\n\nfull", "Command failed:\n  cd …\n\nfull"],
  ["Command failed with exit code 2: zip s3cr3t", "Command failed with exit code 2: zip …"],
  [
    "Command timed out after 50 milliseconds: zip s3cr3t",
    "Command timed out after 50 milliseconds: zip …",
  ],
  [
    "Command failed with SIGKILL (signal 9): zip s3cr3t",
    "Command failed with SIGKILL (signal 9): zip …",
  ],
  ["Command failed with status (1): [zip -P s3cr3t...]", "Command failed with status (1): [zip …"],
  ["  code: 1,\n  cmd: 'zip -P s3cr3t',\n}", "  code: 1,\n  cmd: 'zip …',\n}"],
  ["  cmd: 'a\\n' +\n    'zip s3cr3t',\n  code: 1", "  cmd: 'a …',\n  code: 1"],
  ["  cmd: `a 's3cr3t' \"b\"`,", "  cmd: `a …`,"],
  ["  spawnargs: [ '-P', 's3cr3t' ],", "  spawnargs: ['…'],"],
  ["  spawnargs: [\n    's3cr3t',\n    'a'\n  ]\n}", "  spawnargs: ['…']\n}"],
])("%j loses its arguments", (output, shown) => {
  expect(hidden(output)).toBe(shown);
  expect(hidden(shown)).toBe(shown);
});

testMatrix(3, [
  "Command failed: connection refused",
  `Command '['false']' ${EXIT}`,
  "#0 /a.php(3): main()\n#1 {main}",

  "Command 'jq' not found, did you mean:\nno space\nTask 'sync' timed out after 5 seconds",
  "Command failed: connect ECONNREFUSED 10.0.0.1:5432",
  "Command failed: connection reset by peer",
  "Command failed: 404 Not Found",
  "Command failed: make",
  "Command failed: No space left on device",
  "Command failed: could not connect to db:5432",
  "Command failed: disk /dev/sda1 is full",
  "Command failed: unknown option --all",
  "Command failed: exit status 1",
  "Command failed: quota reached",
  "Command failed: HTTP 500",
  "Command failed: checksum mismatch",
  "Command failed: input/output error",
  "Command failed: read-only file system",
  "Command failed with exit code 1: bucket photos already exists",
  "Command failed: tar: a.txt: Datei fehlt",
  "Command failed: [Errno 28] No space left on device",
  "Command failed with error 18 (AuthenticationFailed): 'Authentication failed.' on server db",
  "Command failed:\n    at main (/srv/job.js:1:1)",
  "error Command failed with exit code 1.",
  "unknown command: 'db migrate'",
  "PHP Warning:  fopen(/srv/a.csv): Failed to open stream",
  "#12 0.5 src/a.ts(3,5): error TS2304: Cannot find name 'f(a)'.",
  `${FRAME}\n    rows = open("a.csv")\nOSError: full`,
  `${FRAME}\n    assert count(rows, "paid") > 0\nAssertionError`,
  `${FRAME}\n    total = add(a, b)\nTypeError: no`,
])("%j stays readable", (error) => {
  expect(hidden(error)).toBe(error);
});

rareTest("a call within JSON leaves the JSON valid, and the reason in it", () => {
  const fields = (args: string, list: string[], frame: string) => ({
    message: `Command failed: zip ${args}\nzip error: no space`,
    stack: `Error: Command failed: zip ${args}`,
    python: `Command 'zip ${args}' ${EXIT}`,
    php: `refused\n#0 /a.php(3): connect(${frame})\n#1 {main}`,
    cmd: `zip ${args}`,
    ansible: { cmd: ["zip", ...list], rc: 2 },
  });
  for (const indent of [0, 2]) {
    const json = JSON.stringify(fields('-P "s3cr3t"', ["-P", "s3]cr3t"], "'s3cr3t'"), null, indent);
    expect(JSON.parse(hidden(json))).toEqual(fields("…", ["…"], "…"));
  }
});

test("a labelled argument of a call is still hidden where it is repeated", () => {
  expect(hidden(`bad tulip-Garden7\nCommand '['a', '--token', 'tulip-Garden7']' ${EXIT}`)).toBe(
    `bad [hidden]\nCommand '['a', '…']' ${EXIT}`,
  );
});
