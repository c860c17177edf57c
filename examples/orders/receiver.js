/** A customer of the order service, which subscribes to its webhooks and verifies them. */
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { Webhook } from "standardwebhooks";

const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());

const service = `http://127.0.0.1:${process.env["PORT"] || 3000}`;
const body = JSON.stringify({ url: `http://127.0.0.1:${port}` });
const subscribed = await fetch(`${service}/endpoints`, { method: "POST", body });
const verifier = new Webhook((await subscribed.text()).trim());
console.log("subscribed");

/** @param {import("node:http").IncomingMessage} request */
async function receive(request) {
  const headers = /** @type {Record<string, string>} */ (request.headers);
  console.log(`verified ${JSON.stringify(verifier.verify(await text(request), headers))}`);
}

server.on("request", (request, response) => {
  receive(request).then(
    () => response.writeHead(204).end(),
    () => response.writeHead(401).end("bad signature\n"),
  );
});
