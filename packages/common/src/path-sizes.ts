import { RingtideError } from "./errors.ts";
import { SHORT_PATH_LENGTH } from "./names.ts";

/** Throws PATH_INVALID for a long path of something that reports list in full, such as a storage group. */
export function requireShortPath(path: string, what: string): void {
  if (path.length <= SHORT_PATH_LENGTH) return;
  throw new RingtideError(
    "PATH_INVALID",
    `${what} ${path.slice(0, 80).toWellFormed()}... has ${path.length} characters, and the limit is ${SHORT_PATH_LENGTH}: use a shorter one`,
  );
}

/** How many times a path counts in a limit on the number of paths, so that the limit also bounds their size. */
export function pathWeight(path: string): number {
  return Math.max(1, Math.ceil(path.length / SHORT_PATH_LENGTH));
}

/** Splits items into batches of at most `maxWeight`, by the `pathWeight` of their paths. No batch is empty. */
export function* batchesByPath<T>(items: Iterable<T>, maxWeight: number, pathOf: (item: T) => string): Generator<T[]> {
  let batch: T[] = [];
  let weight = 0;
  for (const item of items) {
    const own = pathWeight(pathOf(item));
    if (batch.length > 0 && weight + own > maxWeight) {
      yield batch;
      batch = [];
      weight = 0;
    }
    batch.push(item);
    weight += own;
  }
  if (batch.length > 0) yield batch;
}
