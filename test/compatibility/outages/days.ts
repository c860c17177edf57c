/** The sorts of bad day, and the settings that meet them. Times are seconds from the day's start. */
import { times } from "../../fixtures/store/guards.ts";

export interface Message {
  readonly at: number;
  readonly kind: string;
  readonly to: string;
  /** Set if the receiver always does this with the message. Any other message is healthy. */
  readonly fate?: "fails" | "hangs" | undefined;
}

export interface Day {
  /** In the order of their arrival. */
  readonly messages: readonly Message[];
  /** Whether a request for a healthy message succeeds. */
  readonly accepts: (request: { at: number; attempt: number }) => boolean;
  /** The wait of a message counts from this time at the earliest. */
  readonly recoversAt: number;
  readonly endsAt: number;
}

/** The defaults of `outbox run` and of `webhook`. */
const DEFAULTS = { max_attempts: 8, per_destination: 4, catch_up: false, backoff: undefined };

export const SETTINGS = {
  defaults: DEFAULTS,
  init: { ...DEFAULTS, max_attempts: 149, catch_up: true },
  "per_destination: 1": { ...DEFAULTS, per_destination: 1 },
  // Here an hour is enough to use up a message's attempts.
  "a short backoff": { ...DEFAULTS, per_destination: 1, backoff: { base: "1s", max: "30s" } },
};

const MINUTE = 60;

/** Returns numbers in [0, 1) that depend only on the seed. */
export function seeded(seed: string): () => number {
  let count = 0;
  return () => Bun.hash.xxHash32(`${seed} ${(count += 1)}`) / 2 ** 32;
}

type Random = ReturnType<typeof seeded>;

const between = (random: Random, least: number, most: number): number =>
  least + Math.floor(random() * (most - least + 1));
const event = (at: number): Message => ({ at, kind: "a", to: "shop" });
const burst = (count: number): Message[] => times(count, () => event(0));
/** A message at some time in each minute. */
const steady = (random: Random, minutes: number): Message[] =>
  times(minutes, (n) => event(n * MINUTE + between(random, 1, 59)));

/** A receiver that is down, apart from accepting a few requests after each of these times. */
function backBriefly(moments: readonly number[], requests: number, recoversAt: number) {
  const left = moments.flatMap((at) => times(requests, () => at));
  return ({ at }: { at: number }): boolean =>
    at >= recoversAt || (at >= (left[0] ?? Infinity) && left.shift() !== undefined);
}

/** Some destinations hang on three kinds, beside healthy ones that could fill the slots. */
function hanging(random: Random, count: number): Day {
  const healthy = between(random, 7, 9);
  const message = (n: number, to: string): Message => ({ at: 0, kind: "abc".charAt(n % 3), to });
  const messages = [
    ...times(count * 9, (n) => ({
      ...message(n, `hang-${Math.floor(n / 3) % count}`),
      fate: "hangs" as const,
    })),
    ...times(healthy * 12, (n) => message(between(random, 0, 2), `well-${n % healthy}`)),
  ];
  return { messages, accepts: () => true, recoversAt: 0, endsAt: MINUTE };
}

export const DAYS = {
  "a plain outage"(random) {
    const recoversAt = between(random, 12, 20) * MINUTE;
    const messages = [...burst(between(random, 6, 14)), ...steady(random, 22)];
    return { messages, accepts: ({ at }) => at >= recoversAt, recoversAt, endsAt: 60 * MINUTE };
  },

  "a brief recovery"(random) {
    const recoversAt = 30 * MINUTE;
    const messages = [...burst(between(random, 10, 14)), ...steady(random, 32)];
    const accepts = backBriefly([between(random, 2, 5) * MINUTE], 2, recoversAt);
    return { messages, accepts, recoversAt, endsAt: 70 * MINUTE };
  },

  "many brief recoveries"(random) {
    const recoversAt = 36 * MINUTE;
    const moments = times(7, (n) => (n * 5 + between(random, 2, 4)) * MINUTE);
    const messages = [...burst(between(random, 8, 12)), ...steady(random, 37)];
    const accepts = backBriefly(moments, 1, recoversAt);
    return { messages, accepts, recoversAt, endsAt: 75 * MINUTE };
  },

  "a bad scout"(random) {
    const moment = between(random, 24, 26) * MINUTE;
    const recoversAt = moment + 3 * MINUTE;
    return {
      messages: [...burst(5), { ...event(0), fate: "fails" }, event(moment), event(recoversAt)],
      // Each of the two new messages closes the breaker, but only the second ends the outage.
      accepts: ({ at, attempt }) => at >= (attempt === 1 ? moment : recoversAt),
      recoversAt,
      endsAt: 45 * MINUTE,
    };
  },

  "an overloaded receiver"(random) {
    const perMinute = between(random, 5, 7);
    const accepted: number[] = [];
    return {
      messages: [...burst(between(random, 30, 40)), ...steady(random, 10)],
      accepts: ({ at }) =>
        accepted.filter((it) => it > at - MINUTE).length < perMinute && accepted.push(at) > 0,
      recoversAt: 0,
      endsAt: 60 * MINUTE,
    };
  },

  "a partly failing receiver"(random) {
    const messages = [...burst(between(random, 8, 12)), ...steady(random, 25)].map((it) =>
      it.at === 0 || random() < 0.15 ? { ...it, fate: "fails" as const } : it,
    );
    return { messages, accepts: () => true, recoversAt: 0, endsAt: 30 * MINUTE };
  },

  "a mostly failing receiver"(random) {
    const messages = times(48, (n) => ({
      ...event(n * 15 + between(random, 1, 14)),
      fate: n % 4 === 1 ? undefined : ("fails" as const),
    }));
    return { messages, accepts: () => true, recoversAt: 0, endsAt: 15 * MINUTE };
  },

  "two hanging destinations": (random) => hanging(random, 2),
  "three hanging destinations": (random) => hanging(random, 3),
} satisfies Record<string, (random: Random) => Day>;
