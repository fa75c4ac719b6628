import { splitSeries } from "@ringtide/common";
import type { SyncSums } from "@ringtide/proto";

/** What one end has of a day. */
export type DaySum = Pick<SyncSums, "series" | "day" | "count" | "first" | "last" | "sum" | "largest"> &
  Partial<Pick<SyncSums, "firstTime">>;

/** All days of the series of one device. */
export interface DeviceSums {
  readonly device: string;
  readonly days: readonly DaySum[];
}

/** A day of a series that both ends should have, and do not. */
export interface Difference {
  readonly series: string;
  /** Days since 1970 in UTC. */
  readonly day: number;
  readonly here: DaySum | undefined;
  readonly there: DaySum | undefined;
}

/** Groups sums by device: those of one device follow one another. */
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
 * What differs in the series that this cluster has of a device. `keepsOlder`: the centre may have rows from before the first one of
 * a series here.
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

/** The centre's rows from before the first row that each series has here. */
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
 * What still differs, although this cluster was asked before and after the centre. A day that was written to in between is fine
 * if the centre has a number of rows in between.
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

/** Release 0.3.0 does not say the first time. */
function lacksOldRows(own: DaySum, other: DaySum): boolean {
  const beginsEarlier = !own.firstTime || !other.firstTime || BigInt(other.firstTime) < BigInt(own.firstTime);
  return own.count < other.count && beginsEarlier && isSameValue(own.last, other.last);
}

/** A FLOAT that has become a DOUBLE at the centre shows more digits there. */
function isSameValue(here: string, there: string): boolean {
  return here === there || (here !== "" && there !== "" && Math.fround(Number(here)) === Number(there));
}

/**
 * The sum of floating point numbers depends on the order in which they were added. Each addition may be off by half a unit in
 * the last place of what has been added so far, which is never more than `count` times the largest value.
 */
function isSameSum(a: DaySum, b: DaySum): boolean {
  if (a.sum === b.sum) return true;
  const largest = Math.max(Number(a.largest), Number(b.largest));
  const tolerance = a.count * a.count * largest * Number.EPSILON;
  return Math.abs(Number(a.sum) - Number(b.sum)) <= tolerance;
}
