import { allEnded } from "./time.ts";

/**
 * Calls `work` for each item, with at most `concurrency` calls running concurrently. After a failure no new call starts.
 * Settles only when all running calls have ended.
 */
export function forEachConcurrently<T>(
  items: Iterable<T>,
  concurrency: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const waiting = items[Symbol.iterator]();
  let hasFailed = false;
  const worker = async () => {
    try {
      for (let next = waiting.next(); next.done !== true && !hasFailed; next = waiting.next()) await work(next.value);
    } catch (error) {
      hasFailed = true;
      throw error;
    }
  };
  return allEnded(Array.from({ length: concurrency }, worker));
}
