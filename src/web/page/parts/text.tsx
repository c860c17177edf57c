/** Shows untrusted text from the database, and times. */
import { createElement, type HTMLAttributes } from "preact";
import type { QueryParams } from "../../shapes.ts";
import { urlOf } from "../url.ts";
import { Link } from "../navigation.tsx";
import { fullTimeOf } from "../words.ts";

/** Matches a control character as the server escapes it, such as `\x1b`. */
const ESCAPE = /(\\x[\da-f]{2}|\\u\{[\da-f]{1,6}\})/;

/**
 * Isolates stored text, so that right-to-left text cannot reorder its neighbours or its escapes.
 */
export function Stored({ text }: { text: string }) {
  const parts = text.split(ESCAPE).map((part, index) =>
    index % 2 === 0 ? (
      part
    ) : (
      <bdi key={index} class="soft">
        {part}
      </bdi>
    ),
  );
  return <bdi dir="ltr">{parts}</bdi>;
}

interface TextProps extends Pick<HTMLAttributes, "id" | "class" | "title" | "role" | "tabIndex"> {
  readonly as: "h1" | "h2" | "p" | "pre" | "span" | "td";
  readonly text: string;
}

/** An element that contains only a stored text. */
export function Text({ as: tag, text, ...attributes }: TextProps) {
  return createElement(tag, attributes, <Stored text={text} />);
}

/** Takes one line at most. Pointing at it shows the rest. */
export function Clipped({ text }: { text: string }) {
  return <Text as="span" class="clipped" title={text} text={text} />;
}

/** Links the text to the message or list that `look` selects. Without `look`, it is plain text. */
export function Linked({ text, look }: { text: string; look: QueryParams | null }) {
  const stored = <Stored text={text} />;
  return look === null ? stored : <Link to={urlOf(look)}>{stored}</Link>;
}

/** Names a source before a text. The default source is left out, as it is in message IDs. */
export function Source({ name }: { name: string | null }) {
  return name === null || name === "default" ? null : <span class="source soft">{name}: </span>;
}

export function Lines({ of }: { of: readonly string[] }) {
  return of.map((line, index) => <Text as="p" key={index} text={line} />);
}

/** Pointing at it shows the full date and time. */
export function Time({ at, text }: { at: number; text: string }) {
  return (
    <time dateTime={new Date(at * 1_000).toISOString()} title={fullTimeOf(at)}>
      {text}
    </time>
  );
}
