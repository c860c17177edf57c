/** Keeps values across reloads of this tab. */

/** Returns null in a browser that blocks all cookies. Values then last only until a reload. */
export function storage(): Storage | null {
  try {
    return sessionStorage;
  } catch {
    return null;
  }
}
