import { asRingtideError, RingtideError } from "@ringtide/common";

/** What the parts of a write have affected in their groups. */
export async function sumOf(writes: readonly Promise<number>[]): Promise<number> {
  return (await all(writes)).reduce((sum, count) => sum + count, 0);
}

/**
 * Waits for all writes before it throws, so that none is left running unseen. When the outcome of one write is unknown,
 * that of the whole is unknown too. The same holds when a group could not take its write (no leader, a full disk) but
 * another write took effect: "nothing was written" would not be true.
 */
async function all(writes: readonly Promise<number>[]): Promise<number[]> {
  const settled = await Promise.allSettled(writes);
  const failures = settled.flatMap((result) => (result.status === "rejected" ? [asRingtideError(result.reason)] : []));
  const failure = failures.find(({ spec }) => !spec.outcomeKnown) ?? failures[0];
  const isPartial = failures.length < settled.length && failure?.spec.judges === undefined;
  if (failure !== undefined && isPartial && failure.spec.outcomeKnown)
    throw new RingtideError("OUTCOME_UNKNOWN", `a part of the write took effect, another did not: ${failure.message}`, {
      cause: failure,
    });
  if (failure !== undefined) throw failure;
  return settled.map((result) => (result.status === "fulfilled" ? result.value : 0));
}
