/** Compares outages on PostgreSQL. A day costs more here, so drains and a worker take turns. */
import { compareOutages } from "./compare.ts";

compareOutages("postgres", (place) => [4 - (place % 2)]);
