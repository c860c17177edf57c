/** The user for whom a message is sent, and the operation that it belongs to. */
export interface MessageOrigin {
    readonly tenant_id: string | null;
    readonly user_id: string | null;
    /** Separated by commas. */
    readonly user_roles: string | null;
    readonly correlation_id: string | null;
}
export declare const ORIGIN_FIELDS: readonly ["tenant_id", "user_id", "user_roles", "correlation_id"];
/**
 * Returns what is wrong with the value of a field, or null. Only the first role must fit, because
 * longer lists are cut.
 */
export declare function originProblem(field: keyof MessageOrigin, text: string): string | null;
/**
 * Returns the roles that are stored: whole names, at most 512 characters together. Empty if the
 * first role is too long.
 * @example keptRoles("reader,writer") === "reader,writer"
 */
export declare function keptRoles(roles: string): string;
type Environment = Readonly<Record<string, string | undefined>>;
/**
 * Returns one field of the origin that this process inherits from the message it was started for.
 * An empty variable counts as unset.
 * @throws OutboxError `data`, naming the variable
 */
export declare function inherited(field: keyof MessageOrigin, env: Environment): string | undefined;
/**
 * Returns the fields that this process inherits.
 * @throws OutboxError `data`, naming the variable
 */
export declare function inheritedOrigin(env: Environment): Partial<MessageOrigin>;
export {};
