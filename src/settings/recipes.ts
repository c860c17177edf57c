/** The recipes of the services. `config route` writes them, and `npm run docs` prints them. */
import type { Entropy } from "../core/clock.ts";
import { formatDuration } from "../core/duration.ts";
import * as read from "./recipe_inputs.ts";

/** A value that the user supplies. Each is saved in a private file. */
export interface RecipeInput {
  /** The extension of its file. */
  readonly name: "url" | "token" | "user" | "chat";
  readonly label: string;
  /** Sample content of the file, with a host in `.example` and placeholders in capitals. */
  readonly example: string;
  /** The hint that follows the error for an invalid value. It starts in lower case. */
  readonly hint: string;
  /** A value with a default is never asked for. */
  readonly byDefault?: string;
  /** Returns why the text must be refused even if it is valid, or null. It must not quote it. */
  readonly problem?: (text: string, entropy: Entropy) => string | null;
  /** Returns the content of the file, or null if the text is not valid. */
  readonly read: (text: string) => string | null;
}

export interface RecipeLimit {
  readonly name: "pace" | "per_destination";
  /** In milliseconds for `pace`. */
  readonly value: number;
  readonly comment?: string;
}

/** Returns the value of a limit as YAML. */
export function limitText({ name, value, comment }: RecipeLimit): string {
  const text = name === "pace" ? formatDuration(value) : String(value);
  return comment === undefined ? text : `${text}   # ${comment}`;
}

export interface Recipe {
  readonly name: string;
  readonly title: string;
  /** Replaces `title` where the help lists all services. */
  readonly shortTitle?: string;
  /** The first one is the URL. */
  readonly inputs: readonly RecipeInput[];
  readonly limit?: RecipeLimit;
  /** Applies instead, with a warning, to settings in which `limit` cannot be set safely. */
  readonly looserLimit?: RecipeLimit;
  /** The parameters that are dropped from the URL, because they would override the body. */
  readonly droppedParameters?: readonly string[];
  /** Returns why a valid URL is probably a mistake, or null. It must not quote the URL. */
  readonly warning?: (url: URL) => string | null;
  /** Returns the YAML below `http`. `file` returns the path of an input, as YAML. */
  readonly http: (file: (input: RecipeInput["name"]) => string) => string;
  /** What earlier releases wrote. A repeat leaves such a route alone, and says what it lacks. */
  readonly earlier?: { readonly http: Recipe["http"]; readonly flaw: string };
}

export const RECIPES: readonly Recipe[] = [
  {
    name: "ntfy",
    title: "ntfy",
    inputs: [
      {
        name: "url",
        label: "topic URL",
        example: "https://ntfy.example/TOPIC",
        hint: "use the server and the topic, as in https://ntfy.sh/TOPIC",
        problem: read.ntfyProblem,
        read: read.ntfyUrl,
      },
    ],
    limit: { name: "pace", value: 5_000 },
    warning: read.ntfyWarning,
    http: (file) => `url: { file: ${file("url")} }
headers: { Title: "{title}" }
body: text
max_text: 4095B
max_title: 250`,
  },
  {
    name: "slack",
    title: "Slack",
    inputs: [
      {
        name: "url",
        label: "incoming webhook URL",
        example: "https://slack.example/services/T000/B000/TOKEN",
        hint: "copy the whole URL, which starts with https://hooks.slack.com/services/",
        read: read.webhookUrl,
      },
    ],
    limit: { name: "pace", value: 1_000 },
    warning: read.slackWarning,
    // A phone's notification shows only the outer text. Slack parses that for mentions even with
    // `mrkdwn: false`, so it must be escaped, and would fetch a preview of each URL in it.
    http: (file) => `url: { file: ${file("url")} }
body:
  text: "{slack_summary}"
  blocks: [{ type: section, text: { type: plain_text, text: "[{title}] {text}" } }]
  unfurl_links: false
  unfurl_media: false
max_text: 3000
max_title: 250
permanent_statuses: []   # an archived channel is answered with 410`,
    earlier: {
      flaw: "a phone's notification shows only the kind of each message",
      http: (file) => `url: { file: ${file("url")} }
body:
  text: "{kind}"
  blocks: [{ type: section, text: { type: plain_text, text: "[{title}] {text}" } }]
max_text: 3000
max_title: 250
permanent_statuses: []`,
    },
  },
  {
    name: "discord",
    title: "Discord",
    inputs: [
      {
        name: "url",
        label: "webhook URL",
        example: "https://discord.example/api/v10/webhooks/ID/TOKEN?wait=true",
        hint: "copy the whole URL, as in https://discord.com/api/webhooks/ID/TOKEN",
        read: read.discordUrl,
      },
    ],
    http: (file) => `url: { file: ${file("url")} }
headers: { User-Agent: "DiscordBot (outbox, 1)" }
body: { content: "[{title}] {text}", allowed_mentions: { parse: [] } }
max_text: 2000
max_title: 250`,
  },
  {
    name: "teams",
    title: "Microsoft Teams",
    shortTitle: "Teams",
    inputs: [
      {
        name: "url",
        label: "workflow URL",
        example: "https://teams.example/workflows/ID/triggers/manual/paths/invoke?sig=TOKEN",
        hint: "let anyone trigger the workflow, and put its whole URL in quotes, including sig=",
        read: read.teamsUrl,
      },
    ],
    limit: {
      name: "pace",
      value: 12_000,
      comment: "a workflow's bot may post 25 times in five minutes",
    },
    // The webhook itself accepts this rate.
    looserLimit: { name: "pace", value: 1_000 },
    http: (file) => `url: { file: ${file("url")} }
body:
  type: message
  attachments:
    - contentType: application/vnd.microsoft.card.adaptive
      content:
        type: AdaptiveCard
        version: "1.2"
        body: [{ type: RichTextBlock, inlines: [{ type: TextRun, text: "[{title}] {text}" }] }]
max_text: 4000
max_title: 250
permanent_statuses: []   # a refusal is a problem of the workflow, not of the message`,
  },
  {
    name: "telegram",
    title: "Telegram",
    inputs: [
      {
        name: "url",
        label: "bot token",
        example: "https://telegram.example/botTOKEN/sendMessage",
        hint: "use the token from @BotFather, or https://api.telegram.org/botTOKEN",
        read: read.telegramUrl,
      },
      {
        name: "chat",
        label: "chat ID",
        example: "123456",
        hint: "use a number such as 123456 or -100123, or a channel's @name",
        read: read.telegramChat,
      },
    ],
    limit: {
      name: "pace",
      value: 1_000,
      comment: "use 3s for a group, which takes 20 messages a minute",
    },
    droppedParameters: ["chat_id", "text"],
    warning: read.telegramWarning,
    http: (file) => `url: { file: ${file("url")} }
body: { chat_id: { secret_file: ${file("chat")} }, text: "[{title}] {text}" }
max_text: 4096
max_title: 250`,
  },
  {
    name: "pushover",
    title: "Pushover",
    inputs: [
      {
        name: "url",
        label: "URL",
        example: "https://pushover.example/1/messages.json",
        hint: "omit it, and give the token and the key when you are asked or on stdin",
        byDefault: "https://api.pushover.net/1/messages.json",
        read: read.pushoverUrl,
      },
      {
        name: "token",
        label: "application token",
        example: "TOKEN",
        hint: "copy the letters and digits from your application's page",
        read: read.pushoverKey,
      },
      {
        name: "user",
        label: "user key",
        example: "USER",
        hint: "copy the letters and digits from your dashboard",
        read: read.pushoverKey,
      },
    ],
    limit: { name: "per_destination", value: 2, comment: "Pushover allows two connections" },
    // Pushover refuses an empty message.
    http: (file) => `url: { file: ${file("url")} }
form:
  token: { secret_file: ${file("token")} }
  user: { secret_file: ${file("user")} }
  title: "{title}"
  message: "[{kind}] {text}"
max_text: 1024
max_title: 250
permanent_statuses: []   # the status does not say whether the message is at fault`,
  },
];
