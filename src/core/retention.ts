/** How long finished messages and inbox entries are kept if nothing else is set. */
export const DEFAULT_RETENTION = { delivered: "7d", dead_letter: "30d", inbox: "30d" } as const;
