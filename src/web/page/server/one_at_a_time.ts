/**
 * Returns a function that starts the work. All calls during the work lead to one more run after
 * it, so requests do not pile up before a slow server, and the last change is never missed.
 */
export function oneAtATime(work: () => Promise<void>): () => void {
  let isRunning = false;
  let isWanted = false;
  const start = () => {
    isWanted = isRunning;
    if (isRunning) return;
    isRunning = true;
    void work().finally(() => {
      isRunning = false;
      if (isWanted) start();
    });
  };
  return start;
}
