/** Compares outages on SQLite, twice with drains and twice with a worker. */
import { compareOutages } from "./compare.ts";

compareOutages("sqlite", () => [1, 2, 3, 4]);
