/** Makes property-based tests repeatable. Set TEST_SEED to try other inputs. */
import fc from "fast-check";

fc.configureGlobal({ seed: Number(process.env["TEST_SEED"] ?? 1) });
