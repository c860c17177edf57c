/** Compares a stored body with what its schema has made of it. */

/**
 * Returns the names of the fields that the output lacks, at any depth. It gives no paths, because
 * the keys of a record may be personal data, and it runs no getter of the output.
 */
export function strippedFields(stored: unknown, output: unknown): Set<string> {
  const names = new Set<string>();
  const pairs = [[stored, output]];
  for (const [before, after] of pairs) {
    const shape = shapeOf(before);
    // A value that became a Map or a string cannot be compared.
    if (typeof before !== "object" || before === null || shape !== shapeOf(after)) continue;

    for (const [name, value] of Object.entries(before)) {
      const kept = Object.getOwnPropertyDescriptor(after, name);
      if (kept !== undefined) pairs.push([value, kept.value]);
      else if (!Array.isArray(before)) names.add(name);
    }
  }
  return names;
}

function shapeOf(value: unknown): string {
  return Object.prototype.toString.call(value);
}
