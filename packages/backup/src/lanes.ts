import { allEnded } from "@ringtide/common";

/** So many files are on their way at a time. Each holds a piece in memory, plain and sealed. */
export const FILES_AT_ONCE = 4;

/** Does the work for each item, for `lanes` of them at a time. After a failure no more begins. Settles when none runs. */
export function inLanes<T>(items: Iterable<T>, lanes: number, work: (item: T) => Promise<void>): Promise<void> {
  const waiting = items[Symbol.iterator]();
  let hasFailed = false;
  const lane = async () => {
    try {
      for (let next = waiting.next(); next.done !== true && !hasFailed; next = waiting.next()) await work(next.value);
    } catch (error) {
      hasFailed = true;
      throw error;
    }
  };
  return allEnded(Array.from({ length: lanes }, lane));
}
