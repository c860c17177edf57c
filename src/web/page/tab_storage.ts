/** Keeps values across reloads of this tab. */

/** A browser that blocks all cookies also throws here. A value then lasts until a reload. */
export function storage(): Storage | null {
  try {
    return sessionStorage;
  } catch {
    return null;
  }
}
