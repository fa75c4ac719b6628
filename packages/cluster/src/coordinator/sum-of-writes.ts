import { asRingtideError, RingtideError } from "@ringtide/common";

/**
 * Adds up the rows or series that the parts of a write affected in their groups. With `reportsAnyPart`, the outcome is
 * also unknown if only some groups rejected the write as invalid.
 */
export async function sumOf(writes: readonly Promise<number>[], { reportsAnyPart = false } = {}): Promise<number> {
  return (await all(writes, reportsAnyPart)).reduce((sum, count) => sum + count, 0);
}

/**
 * Waits for all writes before it throws, so that none keeps running unobserved. If the outcome of one is unknown, so is
 * the overall outcome. The same holds if one took effect and a group could not accept another (no leader, full disk),
 * because "nothing was written" would be wrong.
 */
async function all(writes: readonly Promise<number>[], reportsAnyPart: boolean): Promise<number[]> {
  const settled = await Promise.allSettled(writes);
  const failures = settled.flatMap((result) => (result.status === "rejected" ? [asRingtideError(result.reason)] : []));
  const failure = failures.find(({ spec }) => !spec.outcomeKnown) ?? failures[0];
  const isPartial = failures.length < settled.length && (reportsAnyPart || failure?.spec.judges === undefined);
  if (failure !== undefined && isPartial && failure.spec.outcomeKnown)
    throw new RingtideError("OUTCOME_UNKNOWN", `only a part of the write took effect: ${failure.message}`, {
      cause: failure,
    });
  if (failure !== undefined) throw failure;
  return settled.map((result) => (result.status === "fulfilled" ? result.value : 0));
}
