/** `outbox help webhooks`. */
import type { Terminal } from "../terminal/io.ts";
import { type HelpEntry, Page, type HelpStep } from "./help_page.ts";

/** Each piece of YAML is a whole settings file. */
export const WEBHOOK_STEPS: readonly HelpStep[] = [
  [
    "To POST the JSON body of each message to a URL, set dispatch.http. Create the settings with `outbox init`, open them with `outbox config edit`, and put http in place of notify_template and stdin. Each example is also a complete settings file.",
    `dispatch:
  http:
    url: https://example.com/hook`,
  ],
  [
    "Check the settings and send a test request. Then enqueue a message and deliver it:",
    `outbox config check
outbox test shop
outbox enqueue --kind order --to shop --body '{"id":7}'
outbox run --once`,
  ],
  [
    "To sign requests, create a key and give it to the receiver, which can verify them with a Standard Webhooks library. File names are relative to the settings file.",
    `umask 077; cd "$(dirname "$(outbox config path)")"
echo "whsec_$(head -c 32 /dev/urandom | base64)" >hook.key`,
    `dispatch:
  http:
    url: https://example.com/hook
    sign: { file: hook.key }`,
  ],
  [
    "`outbox config route` connects Slack, ntfy and other common services. To send your own JSON, write it under body. {text} is the message's --text, and {body.id} is a field of its body. Slack interprets markup in text. A chat URL is a secret, so keep it in a file:",
    `umask 077; cd "$(dirname "$(outbox config path)")"
echo 'https://example.com/services/TOKEN' >slack.url`,
    `dispatch:
  pace: 1/s
  http:
    url: { file: slack.url }
    body: { text: "[{kind}] {text}" }`,
  ],
  [
    "To send each kind of message to its own receiver, add a route for it. Other kinds use dispatch.http or dispatch.notify_template, and wait if neither is set.",
    `dispatch:
  routes:
    order:
      http:
        url: https://example.com/hook
        sign: { file: hook.key }
    alert:
      http:
        url: { file: slack.url }
        body: { text: "{text}" }`,
    `outbox test ops --kind alert
outbox send --kind alert --to ops 'disk full'`,
  ],
];

const RESPONSES: readonly HelpEntry[] = [
  [
    "2xx",
    'The message is delivered, unless the response fails expect, or a 200 reports an error with "ok": false or an errcode',
  ],
  ["410, 413, 415, 422", "The message is dead-lettered"],
  ["429", "Delivery to the destination pauses, then resumes"],
  ["anything else", "The attempt failed and is retried; redirects are not followed"],
];

const KEYS: readonly HelpEntry[] = [
  ["url", 'A URL, "${VAR}", { file: PATH } or "{deliver_to}"'],
  ["method", "POST (default), PUT or PATCH"],
  [
    "body",
    'body (default), text, payload (the envelope), a text such as "[{kind}] {text}", or a mapping or list to send as JSON',
  ],
  ["form", "A mapping to send as a URL-encoded form, instead of body"],
  ["max_text", "Cut the middle of {text} to this many characters (2000) or bytes (4KiB)"],
  ["max_title", "The same for {title}"],
  ["headers", "Extra headers, such as { Authorization: { file: api.auth } }"],
  ["sign", "A Standard Webhooks key (whsec_...), or a list of keys"],
  ["to", "These keys for each destination, such as { crm: { url: URL } }"],
  ["tls", "PEM files: ca, cert and key"],
  ["expect", "Values that a JSON response must contain, such as { ok: true }"],
  ["success_statuses", "Statuses besides 2xx that mean delivered, such as [302]"],
  ["permanent_statuses", "Statuses that dead-letter the message, instead of those above"],
  ["allow_private", "Let {deliver_to} be a private address"],
];

export function webhooks(terminal: Pick<Terminal, "columns" | "color">): string {
  const page = new Page(terminal);
  return page.text([
    ...page.steps(WEBHOOK_STEPS),
    page.section("Responses", RESPONSES),
    page.section("Keys of http", KEYS),
    page.paragraph(
      "Placeholders work in headers, in body and form, and in the path and query of a URL; `outbox help transport` lists them. A value in body or form can be { secret_file: PATH }. A request can arrive twice, so receivers should deduplicate on the webhook-id header.",
    ),
  ]);
}
