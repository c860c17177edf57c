/** Checks that a recipe recovers from an outage as the settings of `outbox init` do. */
import { expect } from "bun:test";
import { Workstation } from "../support/workstation.ts";
import { deliver, follow, type Recipe } from "./recipe.ts";

/** Returns the error that the outage left, and the bodies that arrived after it. */
export async function expectRecovery(recipe: Recipe, scheme = "http") {
  let status = 503;
  const arrived: string[] = [];
  const fetch = async (request: Request): Promise<Response> => {
    if (status === 200) arrived.push(await request.text());
    return Response.json({ ok: true }, { status });
  };
  using receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  using place = new Workstation();
  const yaml = recipe.yaml.replaceAll(/pace: \w+/g, "pace: 1ms");
  await follow(place, { sh: recipe.sh, yaml }, `${scheme}://${receiver.url.host}`);
  const message = { body: { text: "hi", to: "me@mail.example" } };
  await place.enqueue(...Array.from({ length: 5 }, () => message));
  expect(await deliver(place)).toEqual(Array(5).fill("pending"));
  const { max_attempts: attempts, last_error: error } = place.row(1);
  expect(attempts).toBeGreaterThan(100);

  status = 200;
  place.sql("UPDATE dispatch_destinations SET open_until = 0 WHERE open_until IS NOT NULL");
  await place.enqueue(message);
  expect(await deliver(place)).toEqual(Array(6).fill("delivered"));
  return { error, arrived };
}
