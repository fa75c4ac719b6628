import { splitSeries } from "@ringtide/common";
import type { SyncSums } from "@ringtide/proto";

/** One cluster's aggregates of a series for one day. */
export type DaySum = Pick<SyncSums, "series" | "day" | "count" | "first" | "last" | "sum" | "largest" | "firstTime">;

export interface DeviceSums {
  readonly device: string;
  readonly days: readonly DaySum[];
}

/** A day on which a series differs between the source (`here`) and the target (`there`). */
export interface Difference {
  readonly series: string;
  /** Days since 1970 in UTC. */
  readonly day: number;
  readonly here: DaySum | undefined;
  readonly there: DaySum | undefined;
}

/** Groups sums by device. The sums of a device must be consecutive. */
export async function* byDevice(sums: AsyncIterable<DaySum>): AsyncGenerator<DeviceSums> {
  let device = "";
  let days: DaySum[] = [];
  for await (const sum of sums) {
    const next = splitSeries(sum.series).device;
    if (next !== device && days.length > 0) {
      yield { device, days };
      days = [];
    }
    device = next;
    days.push(sum);
  }
  if (days.length > 0) yield { device, days };
}

/**
 * Compares the series that the source has of a device. With `keepsOlder`, the target may also have rows from before a
 * series' first row on the source.
 */
export function differences(
  here: readonly DaySum[],
  there: readonly DaySum[],
  keepsOlder: boolean,
): readonly Difference[] {
  const others = new Map(there.map((sum) => [keyOf(sum), sum]));
  const firstDays = firstDaysOf(here);
  const found: Difference[] = [];
  for (const own of here) {
    const other = others.get(keyOf(own));
    others.delete(keyOf(own));
    const isFirst = keepsOlder && firstDays.get(own.series) === own.day;
    if (other === undefined || !(areEqual(own, other) || (isFirst && lacksOldRows(own, other))))
      found.push({ series: own.series, day: own.day, here: own, there: other });
  }
  for (const other of others.values()) {
    const first = firstDays.get(other.series);
    if (first !== undefined && (other.day > first || !keepsOlder))
      found.push({ series: other.series, day: other.day, here: undefined, there: other });
  }
  return found;
}

/** Counts the target's rows that precede the first source row of their series. */
export function olderRows(here: readonly DaySum[], there: readonly DaySum[]): number {
  const firstDays = firstDaysOf(here);
  const own = new Map(here.map((sum) => [keyOf(sum), sum]));
  let rows = 0;
  for (const other of there) {
    const [first, same] = [firstDays.get(other.series), own.get(keyOf(other))];
    if (first !== undefined && other.day < first) rows += other.count;
    else if (other.day === first && same !== undefined && lacksOldRows(same, other)) rows += other.count - same.count;
  }
  return rows;
}

function firstDaysOf(sums: readonly DaySum[]): ReadonlyMap<string, number> {
  const firstDays = new Map<string, number>();
  for (const { series, day } of sums) firstDays.set(series, Math.min(firstDays.get(series) ?? day, day));
  return firstDays;
}

/**
 * Returns the differences that concurrent writes cannot explain. The source was read `before` and `after` the target. A
 * day that grew in between matches if the target's row count is between the two counts.
 */
export function unexplained(
  before: readonly DaySum[],
  there: readonly DaySum[],
  after: readonly DaySum[],
  keepsOlder: boolean,
): readonly Difference[] {
  const differedBefore = new Set(differences(before, there, keepsOlder).map(keyOf));
  const countsBefore = new Map(before.map((sum) => [keyOf(sum), sum.count]));
  return differences(after, there, keepsOlder).filter((found) => {
    if (!differedBefore.has(keyOf(found))) return false;
    const [first = 0, last = 0, count = 0] = [countsBefore.get(keyOf(found)), found.here?.count, found.there?.count];
    return first === last || count < first || count > last;
  });
}

function keyOf({ series, day }: { readonly series: string; readonly day: number }): string {
  return `${day} ${series}`;
}

function areEqual(a: DaySum, b: DaySum): boolean {
  return a.count === b.count && isSameValue(a.first, b.first) && isSameValue(a.last, b.last) && isSameSum(a, b);
}

function lacksOldRows(own: DaySum, other: DaySum): boolean {
  const beginsEarlier = BigInt(other.firstTime) < BigInt(own.firstTime);
  return own.count < other.count && beginsEarlier && isSameValue(own.last, other.last);
}

/** A FLOAT that one cluster has widened to DOUBLE prints with more digits there. */
function isSameValue(here: string, there: string): boolean {
  if (here === there || here === "" || there === "") return here === there;
  return Math.fround(Number(here)) === Number(there) || Number(here) === Math.fround(Number(there));
}

/**
 * A floating-point sum depends on the order of addition. Each addition may be off by half a unit in the last place of
 * the running sum, which is at most `count` times the largest value.
 */
function isSameSum(a: DaySum, b: DaySum): boolean {
  if (a.sum === b.sum) return true;
  const largest = Math.max(Number(a.largest), Number(b.largest));
  const tolerance = a.count * a.count * largest * Number.EPSILON;
  return Math.abs(Number(a.sum) - Number(b.sum)) <= tolerance;
}
