import { expect, test } from "bun:test";
import { ownName, usersIn } from "../../../src/platform/users.ts";

// A Mac keeps its people in Open Directory, so /etc/passwd has only system accounts.
const USERS = usersIn("root:*:0:0:System Administrator:/var/root:/bin/sh\n");

test.each([
  [0, { LOGNAME: "ann" }, "root"],
  [501, { LOGNAME: "ann", USER: "bob" }, "ann"],
  [501, { LOGNAME: "", USER: "bob" }, "bob"],
  [501, { LOGNAME: "a\u001b[2Jb", USER: "x".repeat(65) }, "uid 501"],
  [501, {}, "uid 501"],
])("user %d with %j is called %s", (uid, env, name) => {
  expect(ownName(uid, USERS, env)).toBe(name);
});
