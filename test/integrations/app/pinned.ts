/**
 * Sends a webhook to each target, and prints how each has ended. A stand-in resolver gives every
 * name a public address, and requests to that address are turned to loopback before they are made.
 */
import assert from "node:assert/strict";
import dns from "node:dns";
import http from "node:http";
import https from "node:https";
import { createOutbox, webhook, type WebhookTarget } from "outbox";
import pg from "pg";

const PUBLIC = "11.0.0.1";
const [connectionString, json] = process.argv.slice(2);
const targets = JSON.parse(json) as WebhookTarget[];

const lookup = async (name: string) =>
  [PUBLIC, ...(name === "mixed.example" ? ["127.0.0.1"] : [])].map((address) => ({ address }));
Object.assign(dns.promises, { lookup });
for (const client of [http, https]) {
  const original = client.request.bind(client);
  const request = (href: string, options: object) => {
    const url = new URL(href);
    assert.ok([PUBLIC, "127.0.0.1"].includes(url.hostname));
    url.hostname = "127.0.0.1";
    url.port ||= process.env["HTTPS_PORT"] ?? assert.fail("no port");
    return original(url.href, options);
  };
  Object.assign(client, { request });
}

const event = webhook(({ dispatch }) => targets[Number(dispatch.deliver_to)]);
const pool = new pg.Pool({ connectionString });
const outbox = createOutbox(pool);
await outbox.install();
for (const at of targets.keys()) await outbox.enqueue(pool, "event", {}, { deliver_to: `${at}` });
await outbox.drain({ event }, { concurrency: 1, on_event() {} });
const messages = await outbox.list({ oldest_first: true });
console.log(JSON.stringify(messages.map(({ status, last_error }) => last_error ?? status)));
await pool.end();
