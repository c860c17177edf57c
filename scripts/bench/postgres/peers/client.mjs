/**
 * Returns a client of this build of the library. Some baselines, such as 0.6.0 and 0.9.0, are older
 * than the class.
 */
export async function clientOf(library, db, options) {
  const { OutboxClient, createOutbox } = await import(library);
  return OutboxClient ? new OutboxClient(db, options) : createOutbox(db, options);
}
