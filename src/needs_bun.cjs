// What a program gets that imports the library and does not run in Bun. An import by name fails
// before any file is run, with a sentence of its own, unless the name is there: so they are.
exports.OutboxError = exports.ack = exports.cancel = exports.countPending = exports.deliver = undefined;
exports.enqueue = exports.get = exports.inbox = exports.install = exports.list = undefined;
exports.purge = exports.retry = exports.revive = undefined;
throw new Error(
  "outbox: this library works in Bun, on a bun:sqlite database. From Node, and from any other " +
    "language, enqueue with an INSERT INTO dispatch_enqueue (kind, deliver_to, body) in your own " +
    "transaction: docs/sql.md in this package shows it",
);
