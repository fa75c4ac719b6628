import type { Pacer } from "@ringtide/common";
import type { TimeRange } from "../api.ts";
import type { Deletion, Deletions, SeriesIds } from "../sources/source.ts";

/** Holds time ranges of which none covers another. They are sorted by start, and therefore also by end. */
class OuterRanges {
  readonly #ranges: TimeRange[] = [];

  covers({ from, to }: TimeRange): boolean {
    const last = this.#ranges[this.#countUpTo(from) - 1];
    return last !== undefined && last.to >= to;
  }

  /** Adds a range that is not covered, and removes the ranges that it covers. */
  add(range: TimeRange): void {
    const next = this.#countUpTo(range.from);
    const start = this.#ranges[next - 1]?.from === range.from ? next - 1 : next;
    let end = next;
    while (end < this.#ranges.length && (this.#ranges[end] as TimeRange).to <= range.to) end++;
    this.#ranges.splice(start, end - start, range);
  }

  /** The number of ranges that begin at or before `time`. */
  #countUpTo(time: bigint): number {
    let low = 0;
    let high = this.#ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ranges[middle] as TimeRange).from <= time) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** The ranges of all deletions that name the same series. */
interface Cover {
  readonly seriesIds: SeriesIds;
  readonly ranges: OuterRanges;
}

/** Tracks the series and time ranges that a device's later deletions cover. */
class LaterDeletions {
  /** The deletions of a single series, by its id. */
  readonly #ofOne = new Map<number, OuterRanges>();
  readonly #ofSeveral: Cover[] = [];

  /** True when a later deletion covers all that this one deletes. Otherwise adds this one. */
  coversOrAdd(one: Deletion): boolean {
    const { seriesIds } = one;
    const id = seriesIds.size === 1 ? firstOf(seriesIds) : undefined;
    const ofOne = id === undefined ? undefined : this.#ofOne.get(id);
    if (ofOne?.covers(one)) return true;
    const wider = this.#ofSeveral.filter((cover) => isWithin(seriesIds, cover.seriesIds));
    if (wider.some(({ ranges }) => ranges.covers(one))) return true;
    const ranges = ofOne ?? wider.find((cover) => cover.seriesIds.size === seriesIds.size)?.ranges ?? new OuterRanges();
    if (id !== undefined) this.#ofOne.set(id, ranges);
    else if (!wider.some((cover) => cover.ranges === ranges)) this.#ofSeveral.push({ seriesIds, ranges });
    ranges.add(one);
    return false;
  }
}

function firstOf(ids: SeriesIds): number | undefined {
  for (const id of ids) return id;
  return undefined;
}

/**
 * Finds the deletions that a later one covers completely. `deletions` belong to one device, oldest first. `pending`
 * lists the log positions of files that are not written yet. Such a file applies only the deletions before its
 * position, so two deletions with a pending position between them are both needed.
 */
export async function coveredAmong(
  deletions: readonly Deletion[],
  pending: readonly number[],
  pacer: Pacer,
): Promise<readonly Deletion[]> {
  const covered: Deletion[] = [];
  let later = new LaterDeletions();
  let nextIndex = Number.POSITIVE_INFINITY;
  for (const one of deletions.toReversed()) {
    if (pacer.isDue) await pacer.pace();
    const { index } = one;
    if (pending.some((position) => position > index && position < nextIndex)) later = new LaterDeletions();
    nextIndex = index;
    if (later.coversOrAdd(one)) covered.push(one);
  }
  return covered;
}

function isWithin(ids: SeriesIds, others: SeriesIds): boolean {
  if (ids === others) return true;
  if (ids.size > others.size) return false;
  for (const id of ids) if (!others.has(id)) return false;
  return true;
}

/**
 * Returns the deletions of these devices before log position `index` that can be dropped, because later ones before
 * `index` cover them. For `pending`, see `coveredAmong`.
 */
export async function coveredDeletions(
  deletions: Deletions,
  devices: Iterable<number>,
  index: number,
  pending: readonly number[],
  pacer: Pacer,
): Promise<readonly Deletion[]> {
  const covered: Deletion[] = [];
  const seen = new Set<number>();
  for (const device of devices) {
    if (pacer.isDue) await pacer.pace();
    if (seen.has(device)) continue;
    seen.add(device);
    const list = deletions.of(device);
    if (list.length < 2) continue;
    const earlier = list.filter((one) => one.index < index);
    for (const one of await coveredAmong(earlier, pending, pacer)) covered.push(one);
  }
  return covered;
}
