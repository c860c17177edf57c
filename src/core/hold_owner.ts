/** A hold belongs to the operators or to the application, and each side changes only its own. */

export type HoldOwner = "operator" | "application";

/** An application may give any actor, so only those of the CLI and the dashboard are operators. */
export function holdOwnerOf(actor: string): HoldOwner {
  return /^(?:web )?uid \d+$/.test(actor) ? "operator" : "application";
}
