/** The recipes of the manual on a bad day, against the receivers of services.ts. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { Workstation } from "../support/workstation.ts";
import { blocksOf } from "../docs/markdown.ts";
import { Receiver } from "./receiver.ts";
import { deliver, edited, follow, type Recipe, recipeOf, sectionOf } from "./recipe.ts";
import { type ServiceName, SERVICES, standInOf } from "./services.ts";

setDefaultTimeout(60_000);

const NAMES = Object.keys(SERVICES) as ServiceName[];

/** The services whose requests name the destination. Any name will do for the others. */
const DESTINATIONS: Partial<Record<ServiceName, (n: number) => string>> = {
  "Slack Web API": (n) => `C${n}`,
  Matrix: (n) => `!a/b#${n}:matrix.example`,
  "Email with Resend": (n) => `me+${n}@mail.example`,
};

/** A home that has followed a recipe, and the service that the recipe sends to. */
class Trial implements Disposable {
  readonly place = new Workstation();
  readonly receiver: Receiver;
  readonly #name: ServiceName;

  private constructor(name: ServiceName) {
    this.#name = name;
    this.receiver = new Receiver(SERVICES[name]);
  }

  static async of(name: ServiceName, recipe: Recipe = recipeOf(name)): Promise<Trial> {
    const trial = new Trial(name);
    await follow(trial.place, recipe, trial.receiver.origin);
    return trial;
  }

  /** Each message has its own destination, so that `pace` does not slow the test down. */
  async send(...bodies: readonly object[]): Promise<string[]> {
    const to = DESTINATIONS[this.#name] ?? ((n: number): string => `ops-${n}`);
    const requests = bodies.map((body, n) => ({ kind: "büro", deliver_to: to(n), body }));
    await this.place.enqueue(...requests);
    return deliver(this.place);
  }

  /** Skips the backoff and any pause, and delivers again. */
  retry(): Promise<string[]> {
    this.place.ageWaits();
    this.place.sql("UPDATE dispatch_destinations SET throttled_until = 0, paced_until = NULL");
    return deliver(this.place);
  }

  /** The seconds for which the last rate limit paused the destination. */
  pause(): number | undefined {
    const sql = "SELECT round(throttled_until - throttled_at) AS s FROM dispatch_destinations";
    return this.place.sql<{ s: number }>(sql)[0]?.s;
  }

  texts(): string[] {
    return this.receiver.posts.map(({ text }) => text ?? "");
  }

  [Symbol.dispose](): void {
    this.receiver[Symbol.dispose]();
    this.place[Symbol.dispose]();
  }
}

const HI = { text: "hi" };
const MARKUP = '@everyone <!channel> @room *a* <b>"é"</b> \\ {id} ${A} a&b=c+d%\n日 👩‍👩‍👧';
/** Characters that take 1, 2, 3, 4 and 6 bytes in JSON. Each text exceeds every limit. */
const LONG = ["a", '"', "日", "😀", "\u001b"].map((c) => ({ text: `»${c.repeat(70_000)}` }));

test("every recipe in the list has a receiver", () => {
  const rows = sectionOf("Recipes").matchAll(/^\| \[(.+?)\]/gm);
  const listed = Array.from(rows, ([, title = ""]) => title);
  for (const title of listed) standInOf(title);
  const fix = "give each stand-in one row under Recipes in docs/reference/http.md";
  expect(listed.toSorted(), fix).toEqual(NAMES.toSorted());
});

describe.each(NAMES)("%s", (name) => {
  test("every text arrives as text, and a long one is cut", async () => {
    using trial = await Trial.of(name);
    const blank = [{}, { text: "" }, { text: " \n\t" }];
    const bodies = [{ text: MARKUP }, { order: 7 }, ...blank, ...LONG, { log: "x".repeat(70_000) }];
    expect(await trial.send(...bodies)).toEqual(bodies.map(() => "delivered"));
    const texts = trial.texts();
    expect(texts).toHaveLength(bodies.length);
    expect(texts).toContainEqual(expect.stringContaining(MARKUP));
    expect(texts).toContainEqual(expect.stringContaining('{"order":7}'));
    expect(texts.filter((text) => !text.isWellFormed() || text.includes("\ufffd"))).toEqual([]);
    for (const { text } of LONG) {
      const arrived = texts.find((each) => each.includes(text.slice(0, 101))) ?? "";
      if (name === "Email with Resend") expect(arrived.includes(text)).toBe(true);
      else expect(arrived).toContain(`…${text.slice(-100)}`);
    }
    const { posts } = trial.receiver;
    expect(posts.filter(({ isInterpreted }) => isInterpreted === true)).toEqual([]);
    if (name in DESTINATIONS)
      expect(new Set(posts.map(({ to }) => to))).toEqual(
        new Set(trial.place.rows().map(({ deliver_to }) => deliver_to)),
      );
  });

  test("every title arrives as text, and a long one leaves room for the text", async () => {
    using trial = await Trial.of(name);
    const titles = [MARKUP, "", ...LONG.map(({ text }) => text)];
    const bodies = titles.map((title) => ({ title, text: "the end" }));
    expect(await trial.send(...bodies)).toEqual(bodies.map(() => "delivered"));
    const { posts } = trial.receiver;
    const shown = posts.map(({ title, text }) => `${title ?? ""} ${text}`);
    expect(shown).toEqual(titles.map(() => expect.stringContaining("the end")));
    expect(shown).toContainEqual(expect.stringContaining(MARKUP.replace("\n", " ")));
    expect(shown).toContainEqual(expect.stringMatching(/^\W*büro/));
    expect(posts.filter(({ isInterpreted }) => isInterpreted === true)).toEqual([]);
  });

  test("a revoked token only delays a message", async () => {
    using trial = await Trial.of(name);
    trial.receiver.isRevoked = true;
    expect(await trial.send(HI)).toEqual(["pending"]);
    expect(trial.place.row(1).last_error).toMatch(
      name === "Slack Web API" ? /^HTTP 200.*invalid_auth/ : /^HTTP 40[013]/,
    );
    expect(trial.place.row(1).max_attempts).toBeGreaterThan(100);
    trial.receiver.isRevoked = false;
    expect(await trial.retry()).toEqual(["delivered"]);
    expect(trial.texts()).toEqual([expect.stringContaining("hi")]);
  });

  test("a rate limit pauses for as long as the service asks", async () => {
    // These paces would make the retry wait for many seconds.
    const isSlow = name === "ntfy" || name === "Microsoft Teams";
    const recipe = isSlow ? edited(recipeOf(name), /pace: \w+/) : recipeOf(name);
    using trial = await Trial.of(name, recipe);
    trial.receiver.limitNextFor = 60;
    if (SERVICES[name].namesNoWait) {
      // The same run tries again after a short pause.
      expect(await trial.send(HI)).toEqual(["delivered"]);
    } else {
      const fix = `if the 429 of "${name}" names no wait, set namesNoWait in test/recipes/services.ts`;
      expect(await trial.send(HI), fix).toEqual(["pending"]);
      expect(trial.pause(), fix).toBe(60);
      expect(await trial.retry()).toEqual(["delivered"]);
    }
    expect([trial.receiver.calls.length, trial.texts().length]).toEqual([2, 1]);
  });
});

describe.concurrent("a retry after a lost response is shown once", () => {
  test.each([
    ["Matrix", "/{id}", "/{id}-{attempt}"],
    ["PagerDuty", /^ *dedup_key.*\n/m, ""],
    ["Email with Resend", ', Idempotency-Key: "{id}"', ""],
  ] as const)("%s, and twice without its key", async (name, key, replacement) => {
    const shown = [recipeOf(name), edited(recipeOf(name), key, replacement)].map(async (recipe) => {
      using trial = await Trial.of(name, recipe);
      trial.receiver.losesNextReply = true;
      expect(await trial.send(HI)).toEqual(["pending"]);
      expect(await trial.retry()).toEqual(["delivered"]);
      return trial.texts().length;
    });
    expect(await Promise.all(shown)).toEqual([1, 2]);
  });
});

test.concurrent(
  "Discord gets the User-Agent that it asks for, and confirms the message",
  async () => {
    using trial = await Trial.of("Discord");
    await trial.send(HI);
    expect(trial.receiver.calls[0]?.headers.get("user-agent")).toMatch(/^DiscordBot \(.+, .+\)/);
    expect(trial.receiver.posts[0]?.reply.status).toBe(200);
  },
);

test.concurrent.each([
  // Slack's changelog, "Changes to errors for incoming webhooks".
  ["Slack", 410, "channel_is_archived"],
  // Reported by users; the documentation of Teams lists no errors.
  ["Microsoft Teams", 400, "WorkflowTriggerIsNotEnabled"],
] as const)("%s: %d %s only delays a message", async (name, status, error) => {
  using trial = await Trial.of(name);
  trial.receiver.closed = () => new Response(error, { status });
  expect(await trial.send(HI)).toEqual(["pending"]);
  trial.receiver.closed = null;
  expect(await trial.retry()).toEqual(["delivered"]);
});

test.concurrent.each(["Slack", "Slack Web API"] as const)(
  "%s's notification has the title and the start of the text",
  async (name) => {
    using trial = await Trial.of(name);
    await trial.send({ title: "<!here>", text: "disk\nfull" });
    expect(trial.receiver.calls[0]?.fields).toMatchObject({ text: "&lt;!here&gt;: disk full" });
  },
);

test.concurrent("Telegram's recipe can take the chat from the destination", async () => {
  const [, own = ""] = /`(chat_id: .*?)`/.exec(sectionOf("Telegram")) ?? [];
  using trial = await Trial.of("Telegram", edited(recipeOf("Telegram"), /chat_id: {.*?}/, own));
  await trial.place.enqueue({ deliver_to: "-1001" }, { deliver_to: "-1002" });
  await deliver(trial.place);
  expect(new Set(trial.receiver.posts.map(({ to }) => to))).toEqual(new Set(["-1001", "-1002"]));
});

test.concurrent("the last line of a failed command reaches Pushover", async () => {
  using trial = await Trial.of("Pushover");
  const noisy = `for n in $(seq 30); do printf "%0199d日\\n" $n; done; echo "error: disk full"; exit 3`;
  expect(await trial.place.sh(`outbox exec --name backup -- sh -c '${noisy}'`)).toMatchObject({
    code: 3,
  });
  expect(await deliver(trial.place)).toEqual(["delivered"]);
  expect(trial.texts()).toEqual([
    expect.stringMatching(/backup failed.*\nExit code 3[^]*error: disk full$/),
  ]);
});

test.concurrent("the executable sends each kind to its service", async () => {
  using trial = await Trial.of("ntfy");
  using telegram = new Receiver(SERVICES.Telegram);
  await follow(trial.place, recipeOf("Telegram"), telegram.origin);
  const [, settings, commands] = blocksOf(sectionOf("Several services"));
  trial.place.settingsText(settings?.text ?? "");
  await trial.place.enqueue({ body: HI });
  expect(await trial.place.sh(`${commands?.text}outbox run --once`)).toMatchObject({ code: 0 });
  expect(trial.texts()).toEqual(["hi"]);
  expect(telegram.posts).toMatchObject([{ to: "-100123", text: "[chat] disk full" }]);
});

describe.concurrent("a backlog of emails to an API that takes two a second", () => {
  const addresses = [1, 2, 3, 4, 5, 6].map((n) => `me+${n}@mail.example`);
  const recipe = recipeOf("Email with Resend");

  async function refusalsOf(yaml: string, destination?: string): Promise<number> {
    using trial = await Trial.of("Email with Resend", { sh: recipe.sh, yaml });
    trial.receiver.perSecond = 2;
    await trial.place.enqueue(
      ...addresses.map((to) => ({ deliver_to: destination ?? to, body: { to, ...HI } })),
    );
    expect(await deliver(trial.place)).toEqual(addresses.map(() => "delivered"));
    expect(trial.receiver.posts.map(({ to }) => to ?? "").toSorted()).toEqual(addresses);
    return trial.receiver.refusals;
  }

  test("keeps to the limit with one destination", async () => {
    const [settings] = blocksOf(sectionOf("Email to many recipients"));
    // A busy machine can delay a request until it is close to the next two.
    expect(await refusalsOf(settings?.text ?? "", "resend")).toBeLessThanOrEqual(1);
  });

  test("exceeds it with a destination for each recipient, despite a pace", async () => {
    const { yaml } = edited(recipe, "dispatch:", "dispatch:\n  pace: 600ms");
    expect(await refusalsOf(yaml)).toBeGreaterThan(1);
  });
});

describe.concurrent("the receivers can fail a recipe", () => {
  test("Slack's Web API keeps a refused message even without expect", async () => {
    const recipe = edited(recipeOf("Slack Web API"), /^ *expect.*\n/m);
    using trial = await Trial.of("Slack Web API", recipe);
    trial.receiver.isRevoked = true;
    expect([await trial.send(HI), trial.texts()]).toEqual([["pending"], []]);
  });

  test.each(NAMES.filter((name) => name !== "Email with Resend"))(
    "%s shows no long text without max_text",
    async (name) => {
      using trial = await Trial.of(name, edited(recipeOf(name), /^ *max_text.*\n/m));
      await trial.send({ text: "a".repeat(70_000) }, HI);
      expect(trial.receiver.calls).toHaveLength(2);
      expect(trial.texts()).toEqual([expect.stringContaining("hi")]);
    },
  );

  test.each(["Pushover", "PagerDuty", "Email with Resend"] as const)(
    "%s dead-letters for a bad token if 400 is permanent",
    async (name) => {
      const ending = /(?: *permanent_statuses.*\n)?$/;
      const recipe = edited(recipeOf(name), ending, "    permanent_statuses: [400]\n");
      using trial = await Trial.of(name, recipe);
      trial.receiver.isRevoked = true;
      expect(await trial.send(HI)).toEqual(["dead_letter"]);
    },
  );

  const plain = (url: string, more = ""): Recipe => ({
    sh: "",
    yaml: `dispatch: { http: { url: "${url}", ${more} } }`,
  });

  test("Slack refuses a stored body without text, and interprets one with text", async () => {
    using trial = await Trial.of("Slack", plain("https://slack.example/services/T0/B0/TOKEN"));
    expect(await trial.send({}, { text: MARKUP })).toEqual(["pending", "delivered"]);
    expect(trial.place.row(1).last_error).toBe("HTTP 400: no_text");
    expect(trial.receiver.posts[0]?.isInterpreted).toBe(true);
  });

  const url = "https://discord.example/api/webhooks/ID/TOKEN?wait=true";
  const discord = plain(url, 'body: { content: "{text}" }');

  test("Discord refuses 2,001 characters and an empty text, and acts on mentions", async () => {
    using trial = await Trial.of("Discord", discord);
    const bodies = [2_000, 2_001, 0].map((length) => ({ text: "a".repeat(length) }));
    expect(await trial.send(...bodies)).toEqual(["delivered", "pending", "pending"]);
    expect(trial.receiver.posts[0]?.isInterpreted).toBe(true);
  });

  test("Discord without an API version turns 2 seconds into 33 minutes", async () => {
    using trial = await Trial.of("Discord", discord);
    trial.receiver.limitNextFor = 2;
    expect(await trial.send(HI)).toEqual(["pending"]);
    expect(trial.pause()).toBe(2_000);
  });

  test("ntfy refuses 4,096 bytes", async () => {
    using trial = await Trial.of("ntfy", plain("https://ntfy.example/TOPIC", "body: text"));
    const bodies = [4_095, 4_096].map((length) => ({ text: "a".repeat(length) }));
    expect(await trial.send(...bodies)).toEqual(["delivered", "pending"]);
  });
});
