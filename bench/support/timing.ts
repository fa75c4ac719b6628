import type { Session } from "@ringtide/client";
import type { Question } from "./query-cases.ts";

/** Returns the time in ms from the call to the last decoded row. Checking the result is not timed. */
export async function timeQuery(session: Session, { sql, check }: Question): Promise<number> {
  const startedMs = performance.now();
  const result = await session.execute(sql);
  const batches = [];
  for await (const batch of result.batches()) batches.push(batch);
  const elapsedMs = performance.now() - startedMs;
  check(batches);
  return elapsedMs;
}

export interface Repetitions {
  /** A newly started server spends most of a short query on JIT compilation. The warm-up lets that finish. */
  readonly warmUpMs: number;
  readonly repetitions: number;
  /** A time limit for slow queries. It shortens the warm-up and the repetitions, to at least one call each. */
  readonly limitMs?: number;
}

/** Warms up with at least two calls, unless `limitMs` expires, and then returns the result of each repetition. */
export async function repeat(
  once: () => Promise<number>,
  { warmUpMs, repetitions, limitMs = Number.POSITIVE_INFINITY }: Repetitions,
): Promise<number[]> {
  const beganMs = performance.now();
  const elapsedMs = () => performance.now() - beganMs;
  for (let calls = 0; elapsedMs() < warmUpMs || (calls < 2 && elapsedMs() < limitMs); calls++) await once();
  const samples: number[] = [];
  const untilMs = performance.now() + limitMs;
  do samples.push(await once());
  while (samples.length < repetitions && performance.now() < untilMs);
  return samples;
}
