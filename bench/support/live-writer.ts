import { setTimeout } from "node:timers/promises";

const INTERVAL_MS = 1000;

/** Calls `write` about once a second while `work` runs. A failed write fails the whole. */
export async function whileWriting<T>(write: (nth: number) => Promise<unknown>, work: () => Promise<T>): Promise<T> {
  let isWorking = true;
  const keepWriting = async (): Promise<void> => {
    for (let nth = 0; isWorking; nth++) {
      await write(nth);
      await setTimeout(INTERVAL_MS);
    }
  };
  const working = work().finally(() => {
    isWorking = false;
  });
  const [result] = await Promise.all([working, keepWriting()]);
  return result;
}
