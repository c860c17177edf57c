/** The secrets that a job's report hides, and the errors that it leaves readable. */
import { expect } from "bun:test";
import { withSecretsHidden } from "../../../../src/transport/secrets/output_secrets.ts";
import { rareTest, test, testMatrix } from "../../../support/matrix.ts";

const hidden = (text: string, env = {}, command: string[] = []) =>
  withSecretsHidden([text], { env, cwd: `${import.meta.dir}/../..` }, command)[0];

test.each([
  [
    "at rest:https://me:s3cr3t@host:8000/repo/: 401",
    "at rest:https://[hidden]@host:8000/repo/: 401",
  ],
  [
    "fatal: 'https://ghp_s3cr3t@git.example/a.git/'",
    "fatal: 'https://[hidden]@git.example/a.git/'",
  ],
  ["https://s3cr3t:x-oauth-basic@host/a", "https://[hidden]@host/a"],
  ["redis://:s3cr3t@host:6379 refused", "redis://[hidden]@host:6379 refused"],
  ["s3://id:s3/c#r?3t@bucket/a", "s3://[hidden]@bucket/a"],
  ["smtps://me@mail.example:s3@cr3t@host", "smtps://[hidden]@host"],
  ["https://me:123456@host/@scope", "https://[hidden]@host/@scope"],
  [String.raw`"https:\/\/me:s3cr3t@host\/a"`, String.raw`"https:\/\/[hidden]@host\/a"`],
  [`https://aws:${"x".repeat(2_000)}@host`, "https://[hidden]@host"],

  ["> Authorization: Bearer s3cr3t\n> Accept: */*", "> Authorization: [hidden]\n> Accept: */*"],
  ["< set-cookie: id=s3cr3t; Path=/", "< set-cookie: [hidden]"],
  ["* h2h3 [authorization: Basic s3cr3t]", "* h2h3 [authorization: [hidden]"],
  ["curl -H 'X-Api-Key: s3cr3t' https://host", "curl -H 'X-Api-Key: [hidden]' https://host"],
  ["curl -H PRIVATE-TOKEN:s3cr3t https://host", "curl -H PRIVATE-TOKEN:[hidden]"],
  ["curl -H token: secret words", "curl -H token: [hidden]"],
  ["{'Authorization': 'token s3cr3t', 'a': 1}", "{'Authorization': '[hidden]', 'a': 1}"],
  ["sent authorization: bearer secret now", "sent authorization: [hidden]"],
  ["Authorization: Splunk s3cr3t", "Authorization: [hidden]"],
  ["proxy-authorization: Negotiate s3cr3t", "proxy-authorization: [hidden]"],
  ["X-Api-Key: secret was sent", "X-Api-Key: [hidden]"],
  ["HTTP_AUTHORIZATION: Negotiate s3cr3t", "HTTP_AUTHORIZATION: [hidden]"],
  ["Helix-Authorization: Bearer s3cr3t", "Helix-Authorization: [hidden]"],
  ["api-key: s3cr3t was sent", "api-key: [hidden]"],
  ["api-key: sEcReT was sent", "api-key: [hidden]"],
  ["Api-Key: Key abc123XYZ\nnext", "Api-Key: [hidden]\nnext"],
  ["Helix-Authorization: Splunk 9f2c-41d7-b0aa", "Helix-Authorization: [hidden]"],
  ["api-key: secret", "api-key: [hidden]"],
  ["Cookie: id=secret; a=b", "Cookie: [hidden]"],

  ["export AWS_SECRET_ACCESS_KEY=two words\nls", "export AWS_SECRET_ACCESS_KEY=[hidden]\nls"],
  ["SSH_KEY='BEGIN\ns3cr3t\nEND'\nls", "SSH_KEY=[hidden]\nls"],
  [String.raw`db_pass='it'\''s mine'`, "db_pass=[hidden]"],
  ['declare -x GH_TOKEN="s3cr3t"', "declare -x GH_TOKEN=[hidden]"],
  ["MYSQL_PWD=s3cr3t", "MYSQL_PWD=[hidden]"],
  ["aws_secret_access_key = s3cr3t", "aws_secret_access_key = [hidden]"],
  ["run --api-key=s3cr3t --all: failed", "run --api-key=[hidden] --all: failed"],
  ["run 'ClientSecret=two words' failed", "run 'ClientSecret=[hidden]' failed"],
  ['level=error token="a b" err=denied', "level=error token=[hidden] err=denied"],
  ['{"access_token":"s3cr3t","error":"expired"}', '{"access_token":"[hidden]","error":"expired"}'],
  ["with BORG_PASSPHRASE=two words", "with BORG_PASSPHRASE=[hidden]"],
  ['"password" : "s3cr3t",', '"password" : "[hidden]",'],
  ['{"Authorization"=>"Bearer s3cr3t"}', '{"Authorization"=>"[hidden]"}'],
  ["{ password: 's3cr3t',\n  token: 's3cr3t' }", "{ password: '[hidden]',\n  token: '[hidden]' }"],
  ["{\n  password: 's3cr3t',\n}", "{\n  password: '[hidden]',\n}"],
  ["HTTP_AUTHORIZATION=Bearer s3cr3t", "HTTP_AUTHORIZATION=[hidden]"],
  ["sent x-vault-token: s3cr3t", "sent x-vault-token: [hidden]"],
  ["sent Ocp-Apim-Subscription-Key: s3cr3t", "sent Ocp-Apim-Subscription-Key: [hidden]"],
  ['cut at token="s3cr3t', "cut at token=[hidden]"],
  ['A_PASSWORD="s3cr3t\nno matching `"\'', "A_PASSWORD=[hidden]\nno matching `\"'"],
  ["ssh_key=a.pem failed: AccessDenied", "ssh_key=[hidden] failed: AccessDenied"],
  ["GET /maps?key=s3cr3t failed", "GET /maps?key=[hidden] failed"],
  ["db.password=two words", "db.password=…"],
  ["PASS=12 FAIL=3", "PASS=[hidden] FAIL=3"],
  ["SECRET_KEY_BASE=s3cr3t", "SECRET_KEY_BASE=[hidden]"],
  ['{"webhook_url":"https://host/a"}', '{"webhook_url":"[hidden]"}'],
  [
    String.raw`"curl -H \"X-Api-Key: a b\" host"`,
    String.raw`"curl -H \"X-Api-Key: [hidden]\" host"`,
  ],

  ["curl -u me:pw host", "curl -u me:[hidden] host"],
  ["/usr/bin/curl -fsSume:p:w host", "/usr/bin/curl -fsSume:[hidden] host"],
  ["curl --user 'me:two words' host", "curl --user 'me:[hidden]' host"],
  ["curl --proxy-user me:'two words' host", "curl --proxy-user me:[hidden] host"],
  ['curl -s \\\n  -u "me":"two words" host', 'curl -s \\\n  -u "me":[hidden] host'],
  ["curl -u s3cr3t: host", "curl -u [hidden]: host"],
  ["['curl', '-u', 'me:two words', 'host']", "['curl', '-u', 'me:[hidden]', 'host']"],
  ['["curl","--user","me:pw"]', '["curl","--user","me:[hidden]"]'],
  [String.raw`"curl -u \"me:a b\" host"`, String.raw`"curl -u \"me:[hidden]\" host"`],
  ["mysqldump -P3306 -uapp -ppw shop", "mysqldump -P3306 -uapp -p[hidden] shop"],
  ["mariadb -e 'a; b' -p'two words' shop", "mariadb -e 'a; b' -p[hidden] shop"],
  ["['mariadb-dump', '-ptwo words', 'shop']", "['mariadb-dump', '-p[hidden]', 'shop']"],
  ["sudo /usr/local/mysql/bin/mysql -ppw", "sudo /usr/local/mysql/bin/mysql -p[hidden]"],
  ["sudo /opt/tools/mysqldump -ppw", "sudo /opt/tools/mysqldump -p[hidden]"],
  ["failed: /opt/tools/mysql -pprinter", "failed: /opt/tools/mysql -p[hidden]"],

  ["fetch --password pw host: refused", "fetch --password [hidden] host: refused"],
  ["rclone --webdav-pass 'two words' ls", "rclone --webdav-pass [hidden] ls"],
  ["tool --api-key \\\n  s3cr3t --all", "tool --api-key \\\n  [hidden] --all"],
  ["['wget', '--password', 'a b', 'host']", "['wget', '--password', '[hidden]', 'host']"],
  [`['wget', '--password', "it's"]`, `['wget', '--password', "[hidden]"]`],
  ["['wget', '--password', '-or this']", "['wget', '--password', '[hidden]']"],
  ["[\n  '--token',\n  's3cr3t'\n]", "[\n  '--token',\n  '[hidden]'\n]"],
  [String.raw`"[\"--token\",\"s3cr3t\"]"`, String.raw`"[\"--token\",\"[hidden]\"]"`],

  ["password: two words\nport: 1", "password: [hidden]\nport: 1"],
  ["DB_PASSWORD: s3cr3t", "DB_PASSWORD: [hidden]"],
  ["    pass: two words # mine", "    pass: [hidden] # mine"],
  ["  - password: 'a # b'", "  - password: '[hidden]'"],
  ["-password: old\n+password: new", "-password: [hidden]\n+password: [hidden]"],
  ["- password: old\n+ password: new", "- password: [hidden]\n+ password: [hidden]"],
  ["< db.passwd: old\n>   db.passwd: new", "< db.passwd: [hidden]\n>   db.passwd: [hidden]"],
  [" 3 |   passphrase: a: b", " 3 |   passphrase: [hidden]"],
  ["password: >-\n  s3cr3t\nport: 1", "password: >-\n  [hidden]\nport: 1"],
  ["  client_secret: hunter22", "  client_secret: [hidden]"],

  ["+ zip -P s3cr3t a.zip a\nzip error: 12", "+ zip …\nzip error: 12"],
  ["++ echo s3cr3t\n+ gzip\n+ P=s3cr3t", "++ echo …\n+ gzip\n+ P …"],
  ["+ P=two s3cr3t words psql", "+ P …"],
  ["+job.zsh:3> zip -P s3cr3t", "+job.zsh:3> zip …"],
  ["+ psql -c 'it'\\''s\n- s3cr3t\n' -v s3cr3t\nrefused", "+ psql …\nrefused"],
  [`+ A='it'"'"'s\ns3cr3t' job\nrefused`, "+ A …\nrefused"],
  ['+ list=("a\ns3cr3t" c)\nrefused', "+ list …\nrefused"],
  ['+ curl -d {\n  "a": 1\n} s3cr3t\n  0 0curl: (7)', "+ curl …\n  0 0curl: (7)"],
  ["+ tool -c select\n  from a -P s3cr3t\n error: bad -c", "+ tool …\n error: bad -c"],
  ["+job:1> curl host\nOK+job:2> zip -P s3cr3t", "+job:1> curl …\nOK+job:2> zip …"],
  ["+ echo 'tis\nls: cannot open 'a'", "+ echo …\nls: cannot open 'a'"],
  ["+ printf 'Wait '\nWait + zip -P s3cr3t", "+ printf …\nWait + zip …"],
  ["+ curl host\nOK+ P=s3cr3t\nNode 18+ is needed", "+ curl …\nOK+ P …\nNode 18+ is needed"],
  ["+ + gzip -9\nzip -P s3cr3t\nno space", "+ + …\nzip …\nno space"],
  ["+ zip -P+  s3cr3t\nzip -P s3cr3t\nno space", "+ zip …\nzip …\nno space"],
  ["+ grep 'a+ b'\ndisk is full", "+ grep …\ndisk is full"],
  ["+ grep a+ b\ngrep: b: missing", "+ grep …\ngrep: b: missing"],
  ["+ echo '- step'\n- step\n+ zip -P s3cr3t", "+ echo …\n- step\n+ zip …"],
  ["+job.sh:3: zip -P s3cr3t\n+(job.sh:4): zip -P s3cr3t", "+job.sh:3: zip …\n+(job.sh:4): zip …"],
  ["Jan 05 03:00:01 + zip -P s3cr3t", "Jan 05 03:00:01 + zip …"],
  ["+ make\ng++ main.cpp -o app", "+ make\ng++ main.cpp -o app"],
  ["@@ -1 +1 @@\n-a\n+b\n+ zip -P s3cr3t", "@@ -1 +1 @@\n-a\n+b\n+ zip …"],
  ["--primary-key customer_id\nno customer_id", "--primary-key [hidden]\nno customer_id"],
  ["--api-key s3cr3ts3cr3t\nbad s3cr3ts3cr3t", "--api-key [hidden]\nbad [hidden]"],
  ["  --password   s3cr3t \\", "  --password   [hidden] \\"],
  ["password: this is my phrase", "password: [hidden]"],
  ["+ tool -P s3cr3t\n- an item", "+ tool …\n- an item"],
  ["- a b\n+ a c\ndiffers\n+ zip -P s3cr3t", "- a b\n+ a c\ndiffers\n+ zip …"],
])("%s", (output, shown) => {
  expect(hidden(output)).toBe(shown);
});

test.each([
  'ERROR:  duplicate key value violates unique constraint "users_pkey"',
  "DETAIL:  Key (id)=(1) already exists.",
  "SyntaxError: Unexpected token: }",
  "KeyError: 'token'",
  "Fatal: wrong password or no key found",
  "git@git.example: Permission denied (publickey,password).",
  "failed to get authorization: permission denied",
  "invalid api-key: 401 Unauthorized",
  "Load key: invalid format",
  "SyntaxError: Unexpected token: '}'",
  "./refresh-token: line 2: jqx: command not found",
  "tar: secrets/api-key: Cannot stat: No such file or directory",
  "rotate-api-key: line 2: jqx: command not found",
  "get-cookie: missing config2.yaml",
  "get-cookie: missing /srv/app2/cookies",
  "get-cookie: host db-prod-01 is down",
  "get-cookie: 2: jqx: not found",
  "renew-api-key: error: the following arguments are required: user",
  "tar: api-key: Cannot open: No such file or directory",
  "failed to read api-key: open /etc/k: no such file or directory",
  "[ERROR] Renew-Token: can't reach the server",
  "check-authorization: ERROR: x is unset",
  "http://host|me@mail.example|500",
  "<a href=http://host>me@mail.example</a>",
  "gpg: deploy-key: encryption failed: No name",
  '{"url":"https://api.example","error":"timeout","to":"me@mail.example"}',
  "PWD=/srv/app\nOLDPWD=/srv",
  "API_KEY=",
  "assert key == 3",
  "docker run -u 1000:1000 -p8080:80 app",
  "curl -u me --user-agent a:b https://host",
  "mysql -p shop --port=3306",
  "['mysql', '-p', 'shop']",
  "mysql shop\nssh -p2222 host",
  "404 https://registry.example/@scope/name",
  "404 http://host:4873/@scope/name",
  "https://host?mail=me@mail.example",
  '{"url":"http://host:80","mail":"me@mail.example"}',
  '{"webhook_error":"connect ECONNREFUSED"}',
  "WEBHOOK_STATUS=500 WEBHOOK_PORT=8443",
  "key = customer_id\nno column customer_id",
  '{"key":"customer_id"}',
  "tool --key customer_id",
  "find /var/backups/mysql -print",
  "find . -name mysql -prune",
  "tar -C /var/lib/mysql -pxf a.tar",
  "option --password requires an argument",
  "option '--password' takes a value",
  "mysql --password --host db",
  "psql --no-password shop",
  "docker login --password-stdin registry.example",
  "wrong password for user me",
  "denied (using password: YES)",
  "passwd: Authentication token manipulation error",
  "sshpass: Failed to run command: No such file or directory",
  "Password: su: Authentication failure",
  "reset-password: line 2: jqx: command not found",
  "12:00:01 sshpass: Failed to run command",
  "PASS: test_backup",
  "  token: expired",
  "+ total is 118\n- total is 119",
  "- total is 119\n  unchanged\n+ total is 118",
  "1 + len -1",
  "usage: backup [--db-password DB_PASSWORD]\nerror: DB_PASSWORD is not set",
  "  --db-password  Password of the database\nError: Password is required",
  "Using --password via the CLI is insecure",
  "  password: This field is required.\n  email: This field is required.",
  "password: is too short (minimum is 12 characters)",
  "--- a.yml\t2027-01-01\n+++ b.yml\t2027-01-02\n@@ -1 +1,2 @@\n users:\n+ deploy ALL",
  "@@ -1 +1,2 @@\n users:\n+ deploy ALL",
  "- status is good\n?           ^^^\n+ status is broken",
  "+ 49 170 1234567 is not a valid number",
])("%s stays readable", (error) => {
  expect(hidden(error)).toBe(error);
});

test.each([
  ["B2_ACCOUNT_KEY", "12345678", true],
  ["B2_ACCOUNT_KEY", "1234567", false],
  ["npm_token", "long enough", true],
  ["DB_PASS", "long enough", true],
  ["MYSQL_PWD", "long enough", true],
  ["AWS_SECRET_ACCESS_KEY", "/JalrXUtnFEMI7K7MDENG/bPxRfiCYEXAMPLEKEY", true],
  ["PWD", "long enough", false],
  ["KEYBOARD", "long enough", false],
  ["SSH_KEY", "/home/me/.ssh/id_rsa", false],
  ["SSH_KEY", "~/.ssh/id_rsa", false],
  ["SSH_KEY", ".ssh/id_backup", false],
  ["SSH_KEY", "app/id_backup", false],
  ["DB_PASS", "no/such9directory", true],
  ["TLS_KEY", "certs/server.key", false],
  ["SECRETS_FILE", "secrets.yaml", false],
  ["GCS_KEY", "backup-2027-01-04.tar.gz", false],
  ["KEY", "customer_id", false],
  ["KEY", "backup-2027-01-04", false],
  ["KEY", "horse-battery-77", true],
  ["WEBHOOK_HOST", "localhost", false],
  ["SECRET_NAME", "production", false],
  ["WEBHOOK_URL", "long enough", true],
  ["WEBHOOK_REPORT", "long enough", true],
  ["SECRET_GHOST", "long enough", true],
  ["webhookHost", "localhost", false],
  ["DB_PASS", "blue.fish", true],
])("whether the value of %s=%s is hidden", (name, value, isHidden) => {
  const shown = `bad (${isHidden ? "[hidden]" : value})`;
  expect(hidden(`bad (${value})`, { [name]: value })).toBe(shown);
  expect(hidden(`bad (${value})`, {}, ["env", `${name}=${value}`, "job"])).toBe(shown);
});

testMatrix(2, [
  ["key = horse-battery-77", "key = [hidden]"],
  ["bad setting: key=horse-battery-77 in a.conf", "bad setting: key=[hidden] in a.conf"],
  ['  Key = "horse battery staple"', "  Key = [hidden]"],
  ["export KEY=horse_battery_77", "export KEY=[hidden]"],
  ["key = correct-horse", "key = [hidden]"],
  ["key = correcthorsebatterystaple", "key = [hidden]"],
  ["-key = hunter2\n+key = Summer2024!", "-key = [hidden]\n+key = [hidden]"],
  ["key = /JalrXUtnFEMI7K7MDENG/bPxRfiCYEXAMPLEKEY", "key = [hidden]"],
  ["tool --key=tulip-Garden7 failed", "tool --key=[hidden] failed"],
  ["key = horse-battery-77\nbad horse-battery-77", "key = [hidden]\nbad [hidden]"],
])("the value of a bare key in %j is hidden", (output, shown) => {
  expect(hidden(output)).toBe(shown);
});

testMatrix(2, [
  "key = 42",
  "Duplicate key = order-12345, skipping",
  "key = 1234567890",
  "key = customerId",
  "key = /etc/ssl/private/site-2027.pem",
  "NoSuchKey: Bucket=backups Key=db/2027-01-08/dump-v2.sql.gz",
  "cache miss key=user:42:profile",
  "msg=upload key=backups2027\nbucket backups2027 not found",
  "no row with key=2027-01-08T03:00:00Z",
  "failed (key=1234567,table=orders)",
  "LINE 1: SELECT * FROM settings WHERE key = 'site-title';",
  "The duplicate key = (1234, 5678).",
  "WHERE key = :setting",
  '    key = row["id2"]',
  "    rows.sort(key=operator.itemgetter(1))",
  "sort --key=2,2n",
])("the bare key in %j stays readable", (error) => {
  expect(hidden(error)).toBe(error);
});

test("JSON stays JSON, and keeps its IDs", () => {
  expect(hidden('{"webhook_id":"wh_12345678","token":"s3cr3t"}')).toBe(
    '{"webhook_id":"wh_12345678","token":"[hidden]"}',
  );
});

rareTest("JSON stays JSON in any layout, also within a string", () => {
  const layouts = [
    (fields) => JSON.stringify(fields),
    (fields) => JSON.stringify(fields, null, 2),
    (fields) => JSON.stringify({ response: JSON.stringify(fields), status: 400 }),
  ];
  for (const [name, value, shown] of [
    ["password", 's3"cr3t\\', "[hidden]"],
    ["webhook_timestamp", 1_800_000_000, 1_800_000_000],
    ["X-Api-Key", 1_234, "[hidden]"],
    ["known", 87_654_321, "[hidden]"],
    ["known", 1_876_543_210, "[hidden]"],
    ["Authorization", null, null],
    ["has_secret", false, false],
    ["max_token", 4_096, 4_096],
    ["url", "https://host/?key=s3cr3t", "https://host/?key=[hidden]"],
    ["url", "https://host/?token=s3cr3t", "https://host/?token=…"],
  ])
    for (const layout of layouts)
      for (const around of [(field) => ({ ...field, n: 1 }), (field) => ({ a: [field], n: 1 })])
        expect(hidden(layout(around({ [name]: value })), { A_TOKEN: "87654321" })).toBe(
          layout(around({ [name]: shown })),
        );
});

/** Returns a text for each rule that reads a name, and the variable for those that need one. */
function placesOf(name: string, value: string): [text: string, env?: object][] {
  return [
    [`{"${name}":"${value}"}`],
    [`> ${name}: ${value}`],
    [`${name}: ${value}`],
    [`${name}=${value}`],
    [`tool --${name} ${value}`],
    [`A_TOKEN=x ${name}=${value}\nbad (${value})`],
    [`bad (${value})`, { [name]: value }],
  ];
}

rareTest("the name of an identifier hides nothing, in any spelling or place", () => {
  for (const name of [
    ["webhook_id", "webhookId", "webhookID", "WEBHOOK_ID", "Webhook-Id", "webhook_delivery_id"],
    ["webhook_event", "webhookEvent", "WEBHOOK_EVENT", "X-Webhook-Event"],
    ["idempotency_key", "idempotencyKey", "Idempotency-Key", "X-Idempotency-Key"],
    ["cache_key", "CACHE_KEY", "partition_key", "PartitionKey", "s3_key", "s3Key", "S3_KEY"],
  ].flat())
    for (const [text, env] of placesOf(name, "order-12345"))
      expect(hidden(text, env)?.split("\n").at(-1)).toBe(text.split("\n").at(-1));
  expect(hidden("job.cache_key=a token=s3cr3t")).toBe("job.cache_key=a token=[hidden]");
});

rareTest("a secret with a similar name, or under the name of an identifier, is hidden", () => {
  const names = [
    ["VAULT_SECRET_ID", "secretId", "s3_secret_key", "AWS_SECRET_ACCESS_KEY", "s3_access_key"],
    ["WEBHOOK_ANDROID", "webhookPaid", "webhook_uuid", "webhook_event_token", "webhook_id_key"],
    ["MEMCACHE_KEY", "NIX_CACHE_KEY", "LUKS_PARTITION_KEY", "AWS_S3_KEY"],
  ].flat();
  for (const [name, value] of [
    ...names.map((each) => [each, "my-s3cr3t"]),
    ["WEBHOOK_ID", "https://chat.example/hooks/s3cr3t"],
    ["S3_KEY", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMs3cr3t"],
  ])
    for (const [text, env] of placesOf(name, value))
      expect(hidden(text, env)).not.toContain("s3cr3t");
  expect(hidden('{"db_id":"redis://me:s3cr3t@db"}')).toBe('{"db_id":"redis://[hidden]@db"}');
});

rareTest("a quote within a password in a connection string or in YAML does not end it", () => {
  for (const password of ['a"s3cr3t', 'a",s3cr3t', 'a"}s3cr3t'])
    for (const text of [`db?password=${password} failed`, `  password: "${password}"`])
      expect(hidden(text)).not.toContain("s3cr3t");
});

test("a value is hidden if it is escaped, or if only one of its lines is printed", () => {
  const env = { A_TOKEN: "s3/cr3t+x", A_KEY: "first line\nsecond line\n" };
  expect(hidden(String.raw`test 'it'\''s mine'`, { A_PASS: "it's mine" })).toBe("test '[hidden]'");
  expect(hidden("/s3%2Fcr3t%2Bx: second line", env)).toBe("/[hidden]: [hidden]");
});

test("a value that is also a scheme or a name uncovers no other secret", () => {
  const env = { POSTGRES_PASSWORD: "postgres", DB_PASSWORD: "password" };
  expect(hidden("postgres://postgres:s3/cr3t@db my_password=s3cr3t", env)).not.toContain("cr3t");
  for (const text of [
    `{"password":"s3cr3t"}`,
    `{"new_password": "s3cr3t"}`,
    "{ user: 'bob', password: 's3cr3t' }",
    "> X-Password: s3cr3t",
  ])
    expect(hidden(text, env)).not.toContain("cr3t");
});

test.each([
  ["+ DB_PASSWORD=hunter22", "hunter22"],
  ["+ PGPASSWORD=huntress pg_dump", "huntress"],
  [String.raw`+ A_PASS='it'\''s mine'`, "it's mine"],
  ["+ A_KEY='first line\nsecond line'", "second line"],
  ["+ A_PASS='a/b c\"d e'", "a%2Fb%20c%22d%20e"],
  ["+ A_PASS='a/b c\"d e'", String.raw`a/b c\"d e`],
  ["Client(token=hunter22, retries=1)", "hunter22"],
  ["GET /a?api_key=hunter22&q=1", "hunter22"],
  ["GET /a?api_key=a&token=hunter22", "hunter22"],
  ["+ env A_PASSWORD=a B_TOKEN='hunter 22' job", "hunter 22"],
  ['{"token": "hunter22"}', "hunter22"],
  ["Server=db;Uid=me; PWD=hunter22;", "hunter22"],
  ["> Authorization: Negotiate hunter22", "hunter22"],
  ["redis://me:hunter%4022@host", "hunter@22"],
  ["https://hunter22@host", "hunter22"],
  ["curl -u me:hunter22 host", "hunter22"],
  ["mysql -phunter22", "hunter22"],
  ["+ fetch --password hunter22 host", "hunter22"],
  ["+ A_KEY=hunter 22", "hunter 22"],
  ["  password: hunter22", "hunter22"],
  ["+ WEBHOOK=https://host/hooks/plain", "/hooks/plain"],
])("after %j, %j is hidden in both streams", (label, repeat) => {
  const streams = [`(${repeat})`, `(${repeat})\n${label}\n(${repeat})`];
  const [stdout, stderr] = withSecretsHidden(streams, { env: {}, cwd: "/" }, []);
  expect(stdout).toBe("([hidden])");
  expect(stderr).toMatch(/^\(\[hidden\]\)\n.*\n\(\[hidden\]\)$/);
});

test.each([
  ["+ SSH_KEY=/home/me/.ssh/id_rsa", "/home/me/.ssh/id_rsa"],
  ["+ A_PASS=refused", "refused"],
  ["https://operator:pw@host", "operator"],
  ["curl -u operator:pw host", "operator"],
  ["> Authorization: Negotiate hunter22", "Negotiate"],
  ["usage: tool --password PASSWORD", "PGPASSWORD is not set"],
  ["connect(password=password)", "password authentication failed"],
])("after %j, %j stays readable", (label, other) => {
  expect(hidden(`${label}\n${other}`)).toEndWith(`\n${other}`);
});

test.each([
  [["mysqldump", "-pit's mine"]],
  [["curl", "-u", "me:it's mine"]],
  [["wget", "--password", "it's mine"]],
  [["sh", "-c", `mysql -p"it's mine"`]],
])("the password in the job's own arguments %j is known", (command) => {
  expect(hidden("bad (it's mine)", {}, command)).toBe("bad ([hidden])");
});

test("secrets that overlap or contain each other leave no part", () => {
  const labels = ["abcdefgh", "efghijkl", "xxabcdefghyy"]
    .map((value) => `A_KEY=${value}\n`)
    .join("");
  expect(hidden(`${labels}abcdefghijkl xxabcdefghy xxabcdefghyy`)).toEndWith(
    "\n[hidden] xx[hidden]y [hidden]",
  );
});

test("each of thousands of secrets is hidden everywhere", () => {
  const values = Array.from({ length: 2_000 }, (_, at) => `sk_live_${at}`);
  const output = values.map((value) => `A_KEY=${value}\n${value}\n`).join("");
  expect(hidden(output)).toBe("A_KEY=[hidden]\n[hidden]\n".repeat(2_000));
});
