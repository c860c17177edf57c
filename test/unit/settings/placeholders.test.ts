/** A wrong placeholder leaves the file valid, and is a mistake of its own route. */
import { afterAll, expect, test } from "bun:test";
import { advice } from "../../../src/settings/advice.ts";
import { endpointsOf } from "../../../src/settings/settings.ts";
import { careful, problems, removeAll } from "./scratch.ts";

afterAll(removeAll);

const URL = 'url: "https://a.example"';

function commandMistakes(template: string): string[] {
  const { settings } = careful(`dispatch: { notify_template: ${template} }`);
  return settings.dispatch.default.commandMistakes.map(({ message }) => message);
}

function httpMistakes(http: string): string[] {
  const { settings } = careful(`dispatch: { http: { ${http} } }`);
  return endpointsOf(settings).flatMap(({ mistakes }) => mistakes.map(({ message }) => message));
}

test.each(["kind", "title", "created_at", "schedule", "scheduled_at"])(
  "{%s} is a mistake inside an argument, but not after a dollar sign",
  (name) => {
    expect(commandMistakes(`[a, "SECRET={${name}}"]`)).toEqual([
      `dispatch.notify_template[1] has {${name}} inside a longer text, where it is not replaced; make it a separate argument`,
    ]);
    const shell = `\${${name}}`;
    expect(commandMistakes(`[sh, -c, "echo ${shell}", "${shell}", "{${name}}"]`)).toEqual([]);
  },
);

test.each([
  ["['{deliver_to}']", "[0] is the program to run and cannot contain a placeholder; pass it as"],
  ["['{cmd}']", "[0] is the program to run"],
  ["['bin/{title}']", "[0] is the program to run"],
  ["[a, '{delivr_to}']", "[1] has the unknown placeholder {delivr_to}; did you mean {deliver_to}?"],
  ["[a, '{ payload }']", "[1] has the unknown placeholder { payload }; did you mean {payload}?"],
  ["[a, '{zzzzzzz}']", "[1] has the unknown placeholder {zzzzzzz}; use one of {payload} {deliver"],
  ["[a, '${id} {title}']", "[1] has {title} inside"],
])("the command %s has a mistake", (template, text) => {
  expect(commandMistakes(template)).toEqual([expect.stringContaining(text)]);
});

const scriptMistakes = (script: string): string[] =>
  commandMistakes(JSON.stringify(["sh", "-c", script]));

test.each(["text", "body", "payload"])("${%s} is a mistake, because it sends nothing", (name) => {
  expect(scriptMistakes(`echo "SECRET: \${${name}}"`)).toEqual([
    `dispatch.notify_template[2] has \${${name}}, which is not a placeholder; pass {${name}} as a separate argument, or rename the script's own variable`,
  ]);
});

test.each([
  "${text}",
  "text=${text}",
  "--text=Alert: ${text}",
  '{"text": "${text}"}',
  "curl -d text=${text} localhost",
  'curl -d "text=Alert; ${text}" localhost',
  'curl "localhost?to=me&text=${text}"',
  'text="Alert: ${text}"; echo "$text"',
  "process.argv.forEach((line) => console.log(`${text}`))",
  'context=$1; echo "${text}"',
  'read -r text_id; echo "${text}"',
  'echo "Please read this text: ${text}"',
  'text=$1; echo "${text} ${body}"',
  'curl localhost \\\n  -d text=Alert \\\n  -d "details=${text}"',
  'curl -d text="$1" -d "details=${text}" localhost',
  'echo "Alert text => ${text}"',
  'const text = "${text}"; send({ text })',
  'my $text = "${text}"; print $text',
])("%j does not set the variable that it sends", (script) => {
  expect(scriptMistakes(script)).toEqual([expect.stringContaining("is not a placeholder")]);
});

test.each([
  'text=$(cat); curl -d "text=${text}" localhost',
  'set -e\nbody="$1"\nbody="[${body}]"\necho "${body}"',
  'export payload="$(cat | jq -c .)" && echo "${payload}"',
  'send() { echo "${text}"; }; title=$1 text=$2; send',
  'IFS= read -r title text; echo "${title}: ${text}"',
  'jq -r .body | while read -r body; do echo "${body}"; done',
  'for text in "$@"; do echo "${text}"; done',
  'printf -v text "%s" "$1"; echo "${text}"',
  ': "${text:=$1}"; echo "${text}"',
  "const text = process.argv[1]; console.log(`${text}`)",
  "const { id, body } = JSON.parse(process.argv[1]); console.log(`${body}`)",
  'process.stdin.on("data", body => console.log(`got ${body}`))',
  "process.argv.forEach((text, at) => console.log(`${at}: ${text}`))",
  "function show(text) { console.log(`${text}`) }",
  `eval "$(jq -r '@sh "text=\\(.body.text)"')"; echo "\${text}"`,
  "const {\n  kind,\n  body: { text },\n} = JSON.parse(input);\nconsole.log(`${text}`);",
  "for await (const text of process.stdin) console.log(`${text}`)",
  "const send = async text => console.log(`${text}`)",
  `env text="$1" sh -c 'echo "\${text}"'`,
  "const mail = { send(text) { console.log(`${text}`) } }",
  'my ($text, $to) = @ARGV; print "${text}_$to"',
  'for my $text (@ARGV) { print "${text}" }',
  'while (my $text = <STDIN>) { print "${text}" }',
  'case $1 in *)text=$(cat);; esac; echo "${text}"',
  'read -r \\\n  text; echo "${text}"',
  `echo '\${text}' | text="$1" envsubst`,
  'text=Alert; echo "${text}"',
  'echo "${title} ${HOME} $text ${TEXT} ${text_id}"',
])("the variables of %j are the script's", (script) => {
  expect(scriptMistakes(script)).toEqual([]);
});

test.each(["text=Job failed\n${text}", "text=Alert; ${text}"])(
  "the field %j of a form sets no variable",
  (field) => {
    expect(commandMistakes(JSON.stringify(["curl", "-d", field, "localhost"]))).toEqual([
      expect.stringContaining("is not a placeholder"),
    ]);
  },
);

test.each([
  ["ssh", "pager", 'text=$(cat); echo "${text}"'],
  ["bash", "-ec", 'text=Alert; echo "${text}"'],
  ["node", "--eval", "text=process.argv[1]; console.log(`${text}`)"],
])("%s %s takes a script that begins like the field of a form", (...command) => {
  expect(commandMistakes(JSON.stringify(command))).toEqual([]);
});

test("a script may have braces of its own", () => {
  expect(commandMistakes("[sh, -c, \"awk '{print}' | xargs -I {} echo {a,b}\"]")).toEqual([]);
});

test("a command line is not offered as a list that has a mistake", () => {
  expect(problems('dispatch: { notify_template: "a --id={id}" }').join()).not.toContain("[a, ");
});

test.each([
  ...["{message}", "{ message }", "{{message}}", "{{ .Message }}", "{alert.text}", "{Text}", "{0}"]
    .concat("{größe}", "{text|upper}", "{body.items[0]}")
    .map((braced) => [".body.a", `${URL}, body: { a: "SECRET: ${braced}" }`]),
  ...["{kind}", "{title}", "{body.title}", "{id}", "${text}"].map((other) => [
    ".body.a",
    `${URL}, body: { a: "SECRET {message}", b: "${other}" }`,
  ]),
  [".body", `${URL}, body: "SECRET {message}"`],
  [".body", `${URL}, body: "{message}"`],
  [".body.a", `${URL}, body: { a: {message} }`],
  [".body.a", `${URL}, body: { a: "mutation { send(text: \\"{message}\\") { id } }" }`],
  [".form.a", `${URL}, form: { a: "SECRET {message}" }`],
  [".headers.A", `${URL}, headers: { A: "SECRET {message}" }, body: {}`],
  [".url", 'url: "https://a.example/SECRET?q={alert.text}", body: {}'],
  [".to.a.body.c", `${URL}, to: { a: { body: { c: "x {message}" } }, b: { body: text } }`],
  // These are never meant literally, whatever else the route sends.
  [".headers.A", `${URL}, headers: { A: "{txet}" }`],
  [".body.a[0]", `${URL}, body: { a: ["{txet}"], b: "{text}" }`],
  [".form.a", `${URL}, form: { a: "{txet}", b: "{text}" }`],
  [".url", 'url: "https://a.example/{txet}SECRET"'],
  [".body[0]", `${URL}, body: [{text}]`],
  ...["text", "title", "body.title"].map((name) => [
    ".body.a",
    `${URL}, body: { a: {${name}}, b: "{text}" }`,
  ]),
  ...["id", "title"].map((name) => [".expect.a", `${URL}, expect: { a: "SECRET {${name}}" }`]),
])("http%s has a mistake in %s", (name, http) => {
  const found = httpMistakes(http);
  expect(found).toEqual([expect.stringContaining(`dispatch.http${name} `)]);
  expect(found.join()).not.toContain("SECRET");
});

test.each([
  ...["{text}", "a {text}", "{body}", "{payload}", "{body.text}", "{body.order.id}"].map(
    (content) => `${URL}, body: { a: "x {name}", b: "${content}" }`,
  ),
  ...["body", "text", "payload"].map((body) => `${URL}, headers: { A: "x {name}" }, body: ${body}`),
  `${URL}, headers: { A: "x {name}" }`,
  `${URL}, headers: { A: "{text}" }, body: "x {name}"`,
  'url: "https://a.example/?q={text}", form: { a: "x {name}" }',
  `${URL}, body: { a: "\${message} $\${message} $\${title}" }`,
  `${URL}, body: { a: 'p {color: red} {} {"a": 1}', b: "{title}" }`,
])("%s has no mistake", (http) => {
  expect(httpMistakes(http)).toEqual([]);
});

test("a GraphQL selection with spaces needs no text beside it, and gets no warning", () => {
  const http = `${URL}, body: { query: "mutation($t: String!) { add(title: $t) { id } }", variables: { t: "{title}" } }`;
  expect(httpMistakes(http)).toEqual([]);
  const read = careful(`dispatch: { http: { ${http} } }`);
  expect(advice(read, read.lineOf)).toEqual([]);
});

test.each([
  "mutation{refresh{ok}}",
  "# nightly\nmutation { refresh { ok } }",
  "{ refresh { ok } }",
])("the selections of %j are no placeholders", (query) =>
  expect(httpMistakes(`${URL}, body: { query: ${JSON.stringify(query)} }`)).toEqual([]),
);

test("an unknown word that is sent beside a field gets a warning", () => {
  const read = careful(
    `dispatch: { http: { ${URL}, body: { a: "Alert: {message}", b: "{body.x}" } } }`,
  );
  expect(advice(read, read.lineOf)).toMatchObject([
    { message: expect.stringContaining("sends {message} literally") },
  ]);
});

test("a null that is written out is no unquoted placeholder", () => {
  const http = `${URL}, body: { a: { title: null }, b: { owner: ~ }, c: [null] }`;
  const [endpoint] = endpointsOf(careful(`dispatch: { http: { ${http} } }`).settings);
  expect(endpoint?.mistakes).toEqual([]);
  const literals = endpoint?.body.filter((part) => typeof part === "string");
  expect(literals?.join("")).toBe('{"a":{"title":null},"b":{"owner":null},"c":[null]}');
});
