import { once } from "node:events";
import { setTimeout } from "node:timers/promises";

const INTERVAL_MS = 1000;

/** Calls `write` about once a second while `work` runs. A failed write fails the whole. */
export async function whileWriting<T>(write: (nth: number) => Promise<unknown>, work: () => Promise<T>): Promise<T> {
  const done = new AbortController();
  const ended = once(done.signal, "abort");
  const keepWriting = async (): Promise<void> => {
    for (let nth = 0; !done.signal.aborted; nth++) {
      await write(nth);
      await Promise.race([setTimeout(INTERVAL_MS), ended]);
    }
  };
  const working = work().finally(() => done.abort());
  const [result] = await Promise.all([working, keepWriting()]);
  return result;
}
