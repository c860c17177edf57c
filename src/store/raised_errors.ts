/**
 * Markers in the errors that our triggers and functions raise, where the error code is not enough
 * to tell them apart. They are stored in every installed schema, so they must never be reworded.
 */
export const RAISED = {
  /** Begins every such error. */
  prefix: "dispatch: ",
  alreadyHandled: "this message is handled already",
  sequenceBehind: "because its seq",
  bodyLimit: "max_body_bytes",
  otherRole: "another role enqueued",
  otherTenant: "dispatch: another tenant uses this dedup_key",
  otherWork: "dispatch: another kind or destination uses this dedup_key",
} as const;
