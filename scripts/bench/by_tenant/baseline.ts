/** Release 0.6.0. A comparison with a later one would not show what the index of tenants costs. */
export const BEFORE_TENANT_INDEX: string = "1564268a";
