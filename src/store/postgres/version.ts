/** The version of the PostgreSQL schema that this program installs and works with. */
export const SCHEMA_VERSION = 1;
