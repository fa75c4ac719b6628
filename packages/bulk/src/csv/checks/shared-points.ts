import type { PlannedTable } from "../planned-table.ts";
import { hashOf } from "./duplicates.ts";
import { hullOf, type TimeRange } from "./extents.ts";
import { meetingOf } from "./footprint.ts";
import { pointsOf } from "./points.ts";

/*
 * Compares the tables of one import with each other. It reads a table only where its footprint meets another, and keeps
 * hashes of its points. Many points are compared in partitions by time, to bound memory.
 */

const MAX_POINTS = 8_000_000;
const SEEDS = [0x811c9dc5, 0x9e3779b9] as const;

/** Both arrays are sorted. */
interface Hashes {
  /** Of the series and the time of each point. */
  readonly places: BigUint64Array;
  /** Of its series, time and value. */
  readonly points: BigUint64Array;
}

/** Counts the series and times at which both of two tables have a value. */
export interface Agreement {
  readonly equal: number;
  readonly different: number;
}

export class SharedPoints {
  /** The periods in which each table meets another. Tables that meet none are left out. */
  readonly #periods = new Map<PlannedTable, readonly TimeRange[]>();
  readonly #partitions: number;
  #partition = 0;
  readonly #hashes = new Map<PlannedTable, Hashes>();

  constructor(tables: readonly PlannedTable[]) {
    let points = 0;
    for (const table of tables) {
      const { range } = table.footprint;
      const meetings = tables.map((other) =>
        other === table ? undefined : meetingOf(table.footprint, other.footprint),
      );
      const periods = merged(meetings.filter((period) => period !== undefined));
      if (range === undefined || periods.length === 0) continue;
      this.#periods.set(table, periods);
      points += (table.cells * periods.reduce((sum, period) => sum + lengthOf(period), 0)) / lengthOf(range);
    }
    this.#partitions = Math.ceil(points / MAX_POINTS);
  }

  /** If there are several partitions, it compares one of them, as a sample. */
  async agreementOf(a: PlannedTable, b: PlannedTable): Promise<Agreement> {
    const first = await this.#hashesOf(a);
    const second = await this.#hashesOf(b);
    const equal = countCommon(first.points, second.points);
    return { equal, different: countCommon(first.places, second.places) - equal };
  }

  /** Counts the values that a table would replace with another, and finds two such tables. Undefined if none would. */
  async losses(): Promise<
    { readonly count: number; readonly pair: readonly [PlannedTable, PlannedTable] } | undefined
  > {
    const tables = [...this.#periods.keys()];
    let count = 0;
    let pair: readonly [PlannedTable, PlannedTable] | undefined;
    for (let partition = 0; partition < this.#partitions; partition++) {
      if (partition !== this.#partition) this.#hashes.clear();
      this.#partition = partition;
      const all: Hashes[] = [];
      for (const table of tables) all.push(await this.#hashesOf(table));
      count += countDistinct(all.map(({ points }) => points)) - countDistinct(all.map(({ places }) => places));
      if (count > 0) pair ??= await this.#differingPair(tables);
    }
    return pair && { count, pair };
  }

  async #differingPair(tables: readonly PlannedTable[]): Promise<readonly [PlannedTable, PlannedTable] | undefined> {
    for (const [at, later] of tables.entries())
      for (const earlier of tables.slice(0, at)) {
        if (meetingOf(earlier.footprint, later.footprint) === undefined) continue;
        if ((await this.agreementOf(earlier, later)).different > 0) return [earlier, later];
      }
    return undefined;
  }

  async #hashesOf(table: PlannedTable): Promise<Hashes> {
    const known = this.#hashes.get(table);
    if (known !== undefined) return known;
    const periods = this.#periods.get(table) ?? [];
    // Timestamps are multiples of round numbers, so reduce them modulo a prime first.
    const isWanted = (time: bigint): boolean =>
      periods.some(({ from, to }) => from <= time && time <= to) &&
      Math.abs(Number(time % 1_000_003n)) % this.#partitions === this.#partition;
    const places = new HashList();
    const points = new HashList();
    const { rows, repeats } = await table.prepared();
    for await (const batch of pointsOf(rows, [repeats.superseded], isWanted, table.checked))
      for (const { target, times, columns } of batch) {
        const timeTexts = times.map(String);
        for (const [i, { measurement }] of target.columns.entries()) {
          const [seriesHigh = 0, seriesLow = 0] = SEEDS.map((seed) => hashOf(`${target.device}.${measurement} `, seed));
          for (const [row, value] of columns[i]?.entries() ?? []) {
            if (value === null) continue;
            const high = hashOf(timeTexts[row] ?? "", seriesHigh);
            const low = hashOf(timeTexts[row] ?? "", seriesLow);
            const text = ` ${value}`;
            places.add(high, low);
            points.add(hashOf(text, high), hashOf(text, low));
          }
        }
      }
    const hashes = { places: places.sorted(), points: points.sorted() };
    this.#hashes.set(table, hashes);
    return hashes;
  }
}

/** A growing list of 64-bit hashes. */
class HashList {
  #halves = new Uint32Array(1024);
  #length = 0;

  add(high: number, low: number): void {
    if (this.#length === this.#halves.length) {
      const larger = new Uint32Array(2 * this.#length);
      larger.set(this.#halves);
      this.#halves = larger;
    }
    this.#halves[this.#length++] = high;
    this.#halves[this.#length++] = low;
  }

  sorted(): BigUint64Array {
    return new BigUint64Array(this.#halves.buffer, 0, this.#length / 2).toSorted();
  }
}

export function lengthOf({ from, to }: TimeRange): number {
  return Number(to - from) + 1;
}

/** Joins the periods that overlap. */
function merged(periods: readonly TimeRange[]): readonly TimeRange[] {
  const result: TimeRange[] = [];
  for (const period of periods.toSorted((a, b) => Number(a.from - b.from))) {
    const last = result.at(-1);
    if (last !== undefined && period.from <= last.to) result[result.length - 1] = hullOf(last, period);
    else result.push(period);
  }
  return result;
}

function countCommon(a: BigUint64Array, b: BigUint64Array): number {
  let count = 0;
  let at = 0;
  for (const hash of a) {
    while (at < b.length && (b[at] as bigint) < hash) at++;
    if (b[at] === hash) count++;
  }
  return count;
}

function countDistinct(lists: readonly BigUint64Array[]): number {
  const all = new BigUint64Array(lists.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const list of lists) {
    all.set(list, at);
    at += list.length;
  }
  return all.sort().reduce((count, hash, i) => (hash === all[i - 1] ? count : count + 1), 0);
}
