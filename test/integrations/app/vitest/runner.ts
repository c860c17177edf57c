/** The part of `bun:test` that the shared tests use, from Vitest. */
import { vi } from "vitest";

export { afterAll, afterEach, beforeAll, describe, expect, test, vi as jest } from "vitest";

export function setSystemTime(time?: Date): void {
  if (time === undefined) vi.useRealTimers();
  else vi.setSystemTime(time);
}
