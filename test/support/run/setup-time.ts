/** Measures how long tests wait for their nodes. It does not import vitest, because benchmarks start nodes too. */

let record: (ms: number) => void = () => undefined;
let running = 0;
let startMs = 0;

export function onSetupTime(listener: (ms: number) => void): void {
  record = listener;
}

/** Counts `work` as setup in the time report, even inside a test. Overlapping calls count once. */
export async function asSetup<T>(work: () => Promise<T>): Promise<T> {
  if (running++ === 0) startMs = performance.now();
  try {
    return await work();
  } finally {
    if (--running === 0) record(performance.now() - startMs);
  }
}
