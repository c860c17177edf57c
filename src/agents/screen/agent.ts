/** What a file in `agents` says about its agent. `npm run test:agents` checks it. */
import type { Profile } from "./input_box.ts";
import type { Transcript } from "./turns.ts";

export interface Agent {
  readonly name: string;
  /** The name of its executable. `files` matches the paths that run it under another name. */
  readonly program: string;
  readonly files: RegExp;
  /** Without a profile, the rules for any program say where to type. */
  readonly profile?: Profile;
  /** An agent is watched if its conversation can be read. */
  readonly transcript?: Transcript;
  /** Matches the squashed screen at a limit menu whose options look like an ordinary question. */
  readonly limitMenu?: RegExp;
  /** For a limit menu that Escape does not close. Options have the groups `selected` and `key`. */
  readonly menu?: {
    /** The option that resumes the work. */
    readonly retry: RegExp;
    /** The option that returns to the prompt, and changes nothing. */
    readonly stop: RegExp;
    /** Squashed text that shows that the request is gone, so the option only closes the menu. */
    readonly cancelled: RegExp;
  };
  /** For an agent that prints a signature below each answer, instead of marking its beginning. */
  readonly signature?: {
    readonly isSigned: (rows: readonly string[], y: number) => boolean;
    /** A row of the user's message. */
    readonly message: RegExp;
  };
}
