import { expect, test } from "bun:test";
import { shownDestination } from "../../../src/core/destination.ts";

test.each([
  ["seat-1", "seat-1"],
  ["me@example.com", "me@example.com"],
  ["team/alice", "team/alice"],
  ["v1.2/x", "v1.2/x"],
  ["https://hooks.example.com/T01/secret", "https://hooks.example.com"],
  ["https://hooks.example.com:8443?token=secret", "https://hooks.example.com:8443"],
  ["https://me:secret@example.com/", "https://example.com"],
  [" https://hooks.example.com/secret\n", "https://hooks.example.com"],
  ["HTTP:/localhost\\secret", "HTTP://localhost"],
  ["hooks.example.com/T01/secret", "hooks.example.com"],
  ["http://[::1]:3000/secret", "http://[::1]:3000"],
  ["ssh://me@host.example.com/x", "ssh://host.example.com"],
  // A token stands where others have their host.
  ["tgram://123456:secret/42", "tgram://"],
  ["slack://secretA/secretB/#general", "slack://"],
])("of %s metrics show %s", (deliverTo, shown) => {
  expect(shownDestination(deliverTo)).toBe(shown);
});
