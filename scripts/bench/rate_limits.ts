/** A backlog for real servers that limit its rate without Retry-After (goal 17). */
import { Database } from "bun:sqlite";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BINARY, type Place } from "./place.ts";
import type { Line } from "./report.ts";

interface Receiver {
  readonly name: string;
  readonly messages: number;
  readonly goals: { readonly seconds: number; readonly refusals?: number };
  /** Writes the server's configuration to a file, and returns its command. */
  readonly command: (config: string, address: string) => string[];
}

const NTFY: Receiver = {
  name: "ntfy",
  messages: 90,
  goals: { seconds: 240, refusals: 60 },
  command(config, address) {
    writeFileSync(config, JSON.stringify({ "listen-http": address }));
    return ["ntfy", "serve", "--config", config];
  },
};

const NGINX: Receiver = {
  name: "nginx",
  messages: 20,
  goals: { seconds: 30 },
  command(config, address) {
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
    // A `return` in the first location would answer before the limit is checked.
    writeFileSync(
      config,
      `daemon off; master_process off; pid nginx.pid; events {}
       http {
         access_log off; ${paths.map((name) => `${name}_temp_path ${name};`).join(" ")}
         limit_req_zone $server_port zone=all:1m rate=2r/s; limit_req_status 429;
         server {
           listen ${address};
           location / { limit_req zone=all; try_files /none @ok; }
           location @ok { return 200; }
           location /v1/health { return 200; }
         }
       }`,
    );
    return ["nginx", "-p", join(config, ".."), "-e", "stderr", "-c", config];
  },
};

/** Both runs are mostly waiting, so they take place together. */
export async function rateLimits(place: Place): Promise<readonly Line[]> {
  const measure = async (receiver: Receiver): Promise<Line[]> => {
    const result = await deliver(place, receiver);
    return Object.entries(receiver.goals).map(([key, atMost]) => ({
      goal: 17,
      what: `${receiver.messages} messages to ${receiver.name}: ${key}`,
      value: result[key as keyof typeof result],
      unit: "",
      atMost,
      note: "one run",
    }));
  };
  return (await Promise.all([NTFY, NGINX].map(measure))).flat();
}

async function deliver(
  place: Place,
  { name, messages, command }: Receiver,
): Promise<Record<"seconds" | "refusals", number>> {
  const directory = place.file(name);
  mkdirSync(directory);
  const file = (base: string): string => join(directory, base);
  const address = freeAddress();
  await using server = start(place, command(file("server.conf"), address));
  while ((await fetch(`http://${address}/v1/health`).catch(() => null))?.ok !== true) {
    if (server.exitCode !== null) throw new Error(`${name} exited with ${server.exitCode}`);
    await Bun.sleep(50);
  }
  const dispatch = { http: { url: `http://${address}/topic`, body: "text" } };
  writeFileSync(file("settings.yaml"), JSON.stringify({ dispatch }), { mode: 0o600 });
  const line = JSON.stringify({ kind: "k", deliver_to: "me", body: { text: "hello" } });
  writeFileSync(file("batch"), `${line}\n`.repeat(messages));
  const flags = ["--db", file("outbox.db"), "--config", file("settings.yaml")];
  const argv = [BINARY, "enqueue", "--batch", file("batch"), ...flags];
  place.run({ name: "enqueue", argv, env: place.env });

  using db = new Database(file("outbox.db"));
  db.run("PRAGMA busy_timeout = 5000");
  const count = (from: string): number =>
    db.query<{ n: number }, []>(`SELECT count(*) AS n FROM ${from}`).get()?.n ?? 0;
  const startMs = performance.now();
  await using runner = start(place, [BINARY, "run", ...flags]);
  while (count("dispatch_outbox WHERE status = 'delivered'") < messages) {
    if (runner.exitCode !== null || performance.now() - startMs > 600_000)
      throw new Error(`not all messages reached ${name}`);
    await Bun.sleep(200);
  }
  return {
    seconds: Math.round((performance.now() - startMs) / 1_000),
    refusals: count(`status_transitions WHERE metadata ->> 'status' = 429`),
  };
}

function start(place: Place, argv: string[]): Bun.Subprocess {
  return Bun.spawn(argv, { env: place.env, stdio: ["ignore", "ignore", "ignore"] });
}

function freeAddress(): string {
  using probe = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => undefined } });
  return `127.0.0.1:${probe.port}`;
}
