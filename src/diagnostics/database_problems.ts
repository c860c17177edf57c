/**
 * The troubles of a database that cannot be read or written: because of an error, or of its disk.
 * Pure.
 */
import { editSettings, type View } from "./causes.ts";
import type { OutboxError } from "../core/errors.ts";
import { inShell, type Remedy } from "./fixes.ts";
import { quoted } from "../core/text.ts";
import { type Trouble, trouble } from "./problems.ts";

export interface DatabaseView extends View {
  readonly path: string;
  /** The name of its source; null if there is only one source. */
  readonly source: string | null;
}

/** The trouble for a database that could not be opened. */
export function unopenedTrouble(error: OutboxError, view: DatabaseView): Trouble {
  const why = whyUnopened(error, view.path);
  const { isStopped, ...how } = reasonOf(error, view);
  if (view.source !== null) {
    const then = how.then ?? "Its messages are safe, and go out when it answers.";
    const remedies = how.remedies ?? [askAgain(view)];
    const what = `Source ${view.source} does not answer: ${why}`;
    return trouble({ ...how, weight: "source", why: what, then, remedies });
  }
  return trouble({
    remedies: [askAgain(view)],
    ...how,
    weight: isStopped === undefined ? "all" : "stops",
    tone: "lost",
    why: `Nothing can be ${isStopped ?? "read"}: ${why}`,
  });
}

interface Consequence extends Partial<Pick<Trouble, "then" | "remedies">> {
  /** What messages can no longer be, if this stops all of them. */
  readonly isStopped?: "sent" | "stored";
}

/** Returns what follows from the error, and the commands that help. */
function reasonOf(error: OutboxError, view: DatabaseView): Consequence {
  const { about, hint } = error;
  const { path } = view;
  switch (about?.is) {
    case "of another user": {
      if (about.takeBack !== null)
        return { then: path, remedies: [inShell("Take it back", about.takeBack)] };
      const ask = `sudo -u ${about.sudo} outbox status --db ${quoted(path)}`;
      return { then: path, remedies: [inShell(`Ask as ${about.name}`, ask)] };
    }
    case "open to others": {
      const { remedy } = about;
      const how =
        remedy === null ? { then: sentence(hint) } : { remedies: [inShell("Close it", remedy)] };
      return { isStopped: "stored", ...how };
    }
    case "older": {
      const migrate = `outbox migrate --db ${quoted(path)}`;
      return { remedies: [inShell("Bring it up to date", migrate)] };
    }
    case "newer": {
      const remedies = [inShell("See this one", "outbox version")];
      return { isStopped: "sent", then: "Install a newer outbox.", remedies };
    }
    case "not installed": {
      const install = `outbox migrate --install --db ${quoted(path)}`;
      return { then: "", remedies: [inShell("Install one", install)] };
    }
    case undefined:
      if (error.kind === "no") return { then: "", remedies: [editSettings(view)] };
      return hint === "" ? {} : { then: sentence(hint) };
    default:
      return about satisfies never;
  }
}

/** Returns why a database does not answer, for the text after a colon. */
export function whyUnopened(error: OutboxError, path: string): string {
  switch (error.about?.is) {
    case "of another user":
      return `the database belongs to ${error.about.name}`;
    case "open to others":
      return `others may write to ${error.about.path}`;
    case "older":
    case "newer":
      return `the database is ${error.about.is} than this outbox`;
    case "not installed":
      return `there is no outbox at ${path}`;
    case undefined:
      return error.kind === "no"
        ? `there is no database at ${path}`
        : withoutPath(error.message, path);
    default:
      return error.about satisfies never;
  }
}

/** @example withoutPath("database /a.db: it is corrupt", "/a.db") === "it is corrupt" */
function withoutPath(message: string, path: string): string {
  const prefix = `database ${path}`;
  if (!message.startsWith(prefix)) return message;
  const rest = message.slice(prefix.length);
  return rest.startsWith(": ") ? rest.slice(2) : `the database${rest}`;
}

function askAgain({ source, path, configFlag }: DatabaseView): Remedy {
  const which = source === null ? `--db ${quoted(path)}` : `--source ${source}${configFlag}`;
  return inShell("Ask again", `outbox status ${which}`);
}

/** @example sentence("free some space") === "Free some space." */
export function sentence(hint: string): string {
  return `${hint.slice(0, 1).toUpperCase()}${hint.slice(1)}.`;
}

/** What is wrong with the disk of a database. `mount` is its mount point. */
export type Disk = { readonly is: "full" | "read-only" | "network"; readonly mount: string };

export function diskTrouble({ is, mount }: Disk, view: View): Trouble {
  const at = quoted(mount);
  const stored = "Stored ones go out as soon as there is room.";
  switch (is) {
    case "full":
      return trouble({
        weight: "stops",
        tone: "lost",
        why: `Nothing can be stored: the disk is full at ${mount}`,
        then: `New messages are refused. ${stored}`,
        remedies: [inShell("Find what fills it", `du -xh ${at} | sort -h | tail`)],
      });
    case "read-only":
      return trouble({
        weight: "stops",
        tone: "lost",
        why: `Nothing can be stored: the disk is read-only at ${mount}`,
        then: "New messages are refused. Stored ones go out as soon as it can be written.",
        remedies: [inShell("Find out why", "sudo dmesg | tail")],
      });
    case "network":
      return trouble({
        weight: "all",
        why: "Messages may be lost: the database is on a network disk",
        then: "Locks may fail there.",
        remedies: [editSettings(view)],
      });
    default:
      return is satisfies never;
  }
}
