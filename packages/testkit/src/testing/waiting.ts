import { setTimeout as sleep } from "node:timers/promises";

/** Far above what any wait takes on a busy machine: it only turns a hang into a failure that names the condition. */
export const HANG_LIMIT_MS = 120_000;

const FIRST_POLL_MS = 2;
const LAST_POLL_MS = 100;

interface WaitOptions {
  /** Replaces the hang limit. Not for the tiers that CI runs, unless `checksSpeed` is true. */
  readonly limitMs?: number | undefined;
}

/** Polls in real time until `holds` returns true. An error that `holds` throws ends the wait. */
export async function eventually(
  what: string,
  holds: () => boolean | Promise<boolean>,
  { limitMs = HANG_LIMIT_MS }: WaitOptions = {},
): Promise<void> {
  const deadline = performance.now() + limitMs;
  for (let pauseMs = FIRST_POLL_MS; !(await holds()); pauseMs = Math.min(2 * pauseMs, LAST_POLL_MS)) {
    if (performance.now() > deadline) throw new Error(`not within ${limitMs} ms: ${what}`);
    await sleep(pauseMs);
  }
}

/**
 * Lets real time pass where that is the test's input: a peer that is slow, an idle connection, a period in which nothing
 * may happen. The test has to pass however much longer this takes. To wait for something, use `eventually`.
 */
export function letTimePass(ms: number): Promise<void> {
  return sleep(ms);
}
