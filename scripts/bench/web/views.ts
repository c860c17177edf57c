/** Measures how long `outbox web` takes to answer, with a million finished messages. */
import type { Place } from "../place.ts";
import { startLab } from "../postgres/lab.ts";
import type { Line } from "../report.ts";
import { median, shuffled, type Side } from "../rounds.ts";
import { fillFile, fillServer } from "./fill.ts";

const TO = "to=https://example.com/hooks/7";
const DEAD = "status=dead_letter";
const RARE = [
  "kind=rare",
  "to=nobody",
  "ordering-key=order-7",
  "dedup-key=once-700",
  "reason=rejected",
];
const COMMON = [
  "kind=kind-3",
  TO,
  "reason=max_attempts",
  "since=1h",
  "before=20h",
  "since=600m&before=599m",
];
const lists = (filters: readonly string[]): string[] => filters.map((each) => `messages?${each}`);

/** The requests of each line. The slowest of them counts. */
const VIEWS: Readonly<Record<string, readonly string[]>> = {
  overview: ["overview?range=hour", "overview?range=week"],
  "list, by status": lists(["", DEAD, "status=pending", "status=delivered", "status=cancelled"]),
  "list, many match": lists(COMMON),
  "list, few or none match": lists(RARE),
  "list of dead letters, filtered": lists([...RARE, ...COMMON].map((each) => `${DEAD}&${each}`)),
  "list, deep page": lists(["", DEAD, "kind=rare"].map((each) => `${each}&after=200000`)),
  "list, content search": lists([
    "search=order+305",
    "search=once-700",
    "search=xxx",
    "search=body",
    "search=注文",
    "search=absent&after=200000",
    `search=absent&${DEAD}`,
    "correlation-id=absent",
    "tenant-id=absent",
  ]),
  message: ["message?id=11", "message?id=1100550"],
  "preview, one message or those that wait": [
    "preview?verb=purge&id=11",
    "preview?verb=cancel&all",
    `preview?verb=hold&${TO}`,
  ],
  "preview, dead letters": [
    `preview?verb=retry&${DEAD}`,
    `preview?verb=purge&${DEAD}&${TO}`,
    "preview?verb=retry&ordering-key=order-7",
    "preview?verb=seen",
  ],
  "preview, delete all delivered": ["preview?verb=purge&status=delivered"],
  "preview, delete delivered by time": ["preview?verb=purge&status=delivered&before=10h"],
  "preview, delete delivered by destination": [`preview?verb=purge&status=delivered&${TO}`],
};

export function viewsOfFile(place: Place, rounds: number): Promise<Line[]> {
  const path = place.file("web.db");
  place.run(place.enqueue(path));
  fillFile(path);
  return views(place.outbox("web", "--db", path), { goal: 1, engine: "SQLite", rounds });
}

export async function viewsOfServer(place: Place, rounds: number): Promise<Line[]> {
  await using lab = await startLab({ max_wal_size: "4GB", shared_buffers: "128MB" });
  const address = await lab.database();
  place.run(place.outbox("migrate", "--install", "--db", address));
  await fillServer(address);
  return await views(place.outbox("web", "--db", address), {
    goal: 2,
    engine: "PostgreSQL",
    rounds,
  });
}

async function views(
  { argv, env }: Side,
  { goal, engine, rounds }: { goal: number; engine: string; rounds: number },
): Promise<Line[]> {
  await using server = Bun.spawn([...argv], { env, stderr: "ignore" });
  const printed = await server.stdout.getReader().read();
  const page = new URL(new TextDecoder().decode(printed.value).trim());
  const times = new Map(
    Object.values(VIEWS)
      .flat()
      .map((path) => [path, [] as number[]]),
  );
  for (let round = 0; round < rounds; round += 1)
    for (const [path, own] of shuffled([...times])) own.push(await tookMs(page, path));
  const usual = (path: string): number => median(times.get(path) ?? []);
  return Object.entries(VIEWS).map(([what, paths]) => {
    const [slowest = ""] = paths.toSorted((one, other) => usual(other) - usual(one));
    return {
      goal,
      what: `${engine}: ${what}`,
      value: usual(slowest),
      unit: "ms",
      atMost: 200,
      note: slowest,
    };
  });
}

async function tookMs({ origin, hash }: URL, path: string): Promise<number> {
  const began = performance.now();
  const headers = { authorization: `Bearer ${hash.slice(1)}` };
  const response = await fetch(`${origin}/api/${path}`, { headers });
  const text = await response.text();
  // A source that cannot be read is a problem on the page, and would be a quick answer.
  if (!response.ok || /"figures":null|"kinds":\[\]|"plan":null/.test(text))
    throw new Error(`${path}: ${text.slice(0, 500)}`);
  return performance.now() - began;
}
