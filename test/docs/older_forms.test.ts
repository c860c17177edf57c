/** The README, the guides and the examples teach only `OutboxClient`. */
import { expect, test } from "bun:test";
import * as library from "../../src/index.ts";
import { found, GUIDES, textOf } from "./pages.ts";

/** The exports that go with the class. Every other export is an older form. */
const CURRENT = [
  "installSql",
  "OutboxClient",
  "OutboxError",
  "Permanent",
  "RetryAfter",
  "Snooze",
  "SQLITE_TABLES",
  "typed",
  "webhook",
];
const OLDER = Object.keys(library).filter((name) => !CURRENT.includes(name));

/** An older form may share its name with a method, which a page can mention by that name alone. */
const isMember = (name: string): boolean =>
  name === "inbox" || name in library.OutboxClient.prototype;

const OLDER_FORMS = [
  // A name that the class lacks, wherever it stands.
  new RegExp(`\\b(?:${OLDER.filter((name) => !isMember(name)).join("|")})\\b`, "g"),
  // A free function that is given the outbox, a database or a message.
  new RegExp(`(?<![.\\w])(?:${OLDER.join("|")})\\((?:outbox|db|message|await)\\b`, "g"),
  /(?<![.\w])inbox\.\w+\(db\b/g,
];

function olderFormsIn(text: string): string[] {
  const imports = text.matchAll(/\{([^{}]*)\} (?:from |= require\()"outbox"/g);
  const imported = [...imports].flatMap(([, names = ""]) => names.match(/\w+/g) ?? []);
  return [
    ...imported.filter((name) => OLDER.includes(name)),
    ...OLDER_FORMS.flatMap((pattern) => text.match(pattern) ?? []),
  ];
}

const FILES = [
  "README.md",
  // This guide is for programs that were written with the older forms.
  ...GUIDES.filter((page) => page !== "docs/upgrading.md"),
  "examples/README.md",
  ...found("examples/*/*.{js,md}"),
];

test.each(FILES)("%s uses no older form of the library", (file) => {
  expect(olderFormsIn(textOf(file))).toEqual([]);
});

test.each([
  "const outbox = createOutbox(pool);",
  "Serve `prometheusMetrics` from your application.",
  "`cancelByKey(outbox, tx, key)`",
  "attempts(await own.get(id))",
  "install(db);",
  "inbox.begin(db, id);",
  'import {\n  OutboxClient,\n  revive as wake,\n} from "outbox";',
  'const { enqueue } = require("outbox");',
])("an older form is noticed in %j", (text) => {
  expect(olderFormsIn(text)).not.toEqual([]);
});

test("methods are not taken for older forms", () => {
  const text = "outbox.enqueue(db, kind, body); outbox.inbox.record(db, id); `cancelByKey`";
  expect(olderFormsIn(text)).toEqual([]);
});
