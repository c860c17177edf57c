/** The secrets that a job's report hides, and the errors that it leaves readable. */
import { expect, test } from "bun:test";
import { withSecretsHidden } from "../../../src/app/jobs/output_secrets.ts";

const hidden = (text: string, env = {}, command: string[] = []) =>
  withSecretsHidden([text], { env, cwd: `${import.meta.dir}/..` }, command)[0];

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
  ["+ curl -H 'X-Api-Key: s3cr3t' https://host", "+ curl -H 'X-Api-Key: [hidden]' https://host"],
  ["+ curl -H PRIVATE-TOKEN:s3cr3t https://host", "+ curl -H PRIVATE-TOKEN:[hidden]"],
  ["+ curl -H token: secret words", "+ curl -H token: [hidden]"],
  ["{'Authorization': 'token s3cr3t', 'a': 1}", "{'Authorization': [hidden], 'a': 1}"],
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

  [
    "+ export AWS_SECRET_ACCESS_KEY=two words\n+ ls",
    "+ export AWS_SECRET_ACCESS_KEY=[hidden]\n+ ls",
  ],
  ["+ SSH_KEY='BEGIN\ns3cr3t\nEND'\n+ ls", "+ SSH_KEY=[hidden]\n+ ls"],
  [String.raw`+ db_pass='it'\''s mine'`, "+ db_pass=[hidden]"],
  ['declare -x GH_TOKEN="s3cr3t"', "declare -x GH_TOKEN=[hidden]"],
  ["MYSQL_PWD=s3cr3t", "MYSQL_PWD=[hidden]"],
  ["aws_secret_access_key = s3cr3t", "aws_secret_access_key = [hidden]"],
  ["run --api-key=s3cr3t --all: failed", "run --api-key=[hidden] --all: failed"],
  ["run 'ClientSecret=two words' failed", "run 'ClientSecret=[hidden]' failed"],
  ['level=error token="a b" err=denied', "level=error token=[hidden] err=denied"],
  ['{"access_token":"s3cr3t","error":"expired"}', '{"access_token":[hidden],"error":"expired"}'],
  ["with BORG_PASSPHRASE=two words", "with BORG_PASSPHRASE=[hidden]"],
  ['"password" : "s3cr3t",', '"password" : [hidden],'],
  ['{"Authorization"=>"Bearer s3cr3t"}', '{"Authorization"=>[hidden]}'],
  ["{ password: 's3cr3t',\n  token: 's3cr3t' }", "{ password: [hidden],\n  token: [hidden] }"],
  ["HTTP_AUTHORIZATION=Bearer s3cr3t", "HTTP_AUTHORIZATION=[hidden]"],
  ["sent x-vault-token: s3cr3t", "sent x-vault-token: [hidden]"],
  ["sent Ocp-Apim-Subscription-Key: s3cr3t", "sent Ocp-Apim-Subscription-Key: [hidden]"],
  ['cut at token="s3cr3t', "cut at token=[hidden]"],
  ['A_PASSWORD="s3cr3t\nno matching `"\'', "A_PASSWORD=[hidden]\nno matching `\"'"],
  ["key=a.csv failed: AccessDenied", "key=[hidden] failed: AccessDenied"],
  ["db.password=two words", "db.password=…"],
  ["PASS=12 FAIL=3", "PASS=[hidden] FAIL=3"],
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
  "+ API_KEY=",
  "assert key == 3",
  "404 https://registry.example/@scope/name",
  "404 http://host:4873/@scope/name",
  "https://host?mail=me@mail.example",
  '{"url":"http://host:80","mail":"me@mail.example"}',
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
])("whether the value of %s=%s is hidden", (name, value, isHidden) => {
  const shown = `bad (${isHidden ? "[hidden]" : value})`;
  expect(hidden(`bad (${value})`, { [name]: value })).toBe(shown);
  expect(hidden(`bad (${value})`, {}, ["env", `${name}=${value}`, "job"])).toBe(shown);
});

test("a value is hidden if it is escaped, or if only one of its lines is printed", () => {
  const env = { A_TOKEN: "s3/cr3t+x", A_KEY: "first line\nsecond line\n" };
  expect(hidden(String.raw`+ test 'it'\''s mine'`, { A_PASS: "it's mine" })).toBe(
    "+ test '[hidden]'",
  );
  expect(hidden("/s3%2Fcr3t%2Bx: second line", env)).toBe("/[hidden]: [hidden]");
});

test("a value that is also a scheme or a name uncovers no other secret", () => {
  const env = { POSTGRES_PASSWORD: "postgres", DB_PASSWORD: "password" };
  expect(hidden("postgres://postgres:s3/cr3t@db my_password=s3cr3t", env)).not.toContain("cr3t");
});
