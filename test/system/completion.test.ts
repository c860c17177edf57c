/** Completion in the shells that not every machine has. `scripts/suites/system.ts` runs this. */
import { expect, test } from "bun:test";
import { TestHome } from "../support/home.ts";
import { TYPED, typeAll } from "../cli/typing.ts";

test.each(["zsh", "fish"] as const)(
  "%s completes commands, flags and known values",
  async (shell) => {
    expect(await typeAll(shell)).toEqual(TYPED);
  },
);

test("fish describes each status by what it means", async () => {
  using place = new TestHome();
  const { stdout } = await place.sh(
    `fish --no-config -c 'outbox completion fish | source; complete -C "outbox ls --status d"'`,
  );
  expect(stdout.split("\n")).toContainValues([
    "dead_letter\tFailed permanently",
    "delivered\tDelivered successfully",
    "delivering\tDelivery in progress",
  ]);
});
