/** Times every regular expression of the source. */
import { testRules } from "./files.ts";
import { LINEAR_PATTERNS } from "./rules.ts";

testRules([LINEAR_PATTERNS]);
