import { TICKS_PER_MS } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";
import type { Target } from "../ingest/targets.ts";
import { ownText, Refusal } from "../options.ts";
import type { CsvRecord } from "../parsing/records.ts";
import type { RowSource } from "../row-source.ts";
import { Extents } from "./extents.ts";

/*
 * Finds rows with the same timestamp and series as an earlier row. One pass collects an id per row, and a second
 * compares the values of rows whose ids repeat. A large file is searched in partitions to bound memory.
 */

const MAX_IDS = 8_000_000;
const MAX_CELLS = 16_000_000;
const SAMPLE_GROUPS = 2000;
const SAMPLE_FIELDS = 500_000;

export interface Repeats {
  /** The rows with the same timestamp and series as an earlier row. */
  rows: number;
  /** The duplicate rows that overwrite a value with a different one. */
  conflicts: number;
  /** The conflicts in a night when daylight saving time usually ends. */
  atClockChanges: number;
  firstConflict: CsvRecord | undefined;
  /** A sample of groups of rows that share a timestamp. */
  readonly sample: string[][][];
  /** The values for which a later row has a value too. */
  readonly superseded: CellSet;
  /** The values for which an earlier row has a value too. */
  readonly superseding: CellSet;
  /** The time ranges of all rows. In an unsorted file, only this search reads them. */
  readonly extents: Extents;
}

/** A bit for each cell of a table. */
export class CellSet {
  readonly #width: number;
  #bits = new Uint8Array(0);

  constructor(width: number) {
    this.#width = width;
  }

  get isEmpty(): boolean {
    return this.#bits.length === 0;
  }

  add(line: number, column: number): void {
    const cell = line * this.#width + column;
    const at = Math.floor(cell / 8);
    if (at >= this.#bits.length) {
      const larger = new Uint8Array(2 * at + 1);
      larger.set(this.#bits);
      this.#bits = larger;
    }
    this.#bits[at] = (this.#bits[at] as number) | (1 << (cell % 8));
  }

  has(line: number, column: number): boolean {
    const cell = line * this.#width + column;
    return ((this.#bits[Math.floor(cell / 8)] ?? 0) & (1 << (cell % 8))) !== 0;
  }
}

export function hashOf(text: string, seed: number): number {
  let hash = seed;
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x5bd1e995);
    hash ^= hash >>> 15;
  }
  return hash >>> 0;
}

/** Rows with the same key never collide. Rows with different keys collide with a probability of 2^-64. */
function idOf(key: string, ticks: bigint): bigint {
  const offset = key === "" ? 0n : (BigInt(hashOf(key, 0x811c9dc5)) << 32n) | BigInt(hashOf(key, 0x9e3779b9));
  return BigInt.asUintN(64, ticks + offset);
}

export async function repeatsOf(rows: RowSource, passed: (bytes: number) => void): Promise<Repeats> {
  const { plan } = rows;
  const repeats: Repeats = {
    rows: 0,
    conflicts: 0,
    atClockChanges: 0,
    firstConflict: undefined,
    sample: [],
    superseded: new CellSet(rows.width),
    superseding: new CellSet(rows.width),
    extents: plan.isAscending ? plan.extents : new Extents(),
  };
  if (plan.isAscending) return repeats;
  const parts = Math.ceil(plan.rows / MAX_IDS);
  const idsAtOnce = Math.ceil(MAX_CELLS / rows.width);
  for (let part = 0; part < parts; part++) {
    const ids = await repeatedIds(rows, part, parts, repeats.extents, passed);
    for (let from = 0; from < ids.length; from += idsAtOnce)
      await new Comparison(rows, ids.subarray(from, from + idsAtOnce), repeats).run(passed);
  }
  return repeats;
}

/** Returns the ids in this partition that occur more than once, in ascending order. */
async function repeatedIds(
  rows: RowSource,
  part: number,
  parts: number,
  extents: Extents,
  passed: (bytes: number) => void,
) {
  let ids = new BigUint64Array(1024);
  let count = 0;
  for await (const records of rows.read(passed))
    for (const record of records) {
      const time = rows.timeOf(record);
      if (time instanceof Refusal) continue;
      const key = rows.keyOf(record);
      if (part === 0) extents.add(key, time, record);
      const id = idOf(key, time);
      // Timestamps are multiples of round numbers, so reduce them modulo a prime first.
      if (parts > 1 && Number(id % 1_000_003n) % parts !== part) continue;
      if (count === ids.length) {
        const larger = new BigUint64Array(2 * count);
        larger.set(ids);
        ids = larger;
      }
      ids[count++] = id;
    }
  const sorted = ids.subarray(0, count).sort();
  return sorted.filter((id, i) => id === sorted[i + 1] && id !== sorted[i - 1]);
}

function indexIn(ids: BigUint64Array, id: bigint): number {
  let [low, high] = [0, ids.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ids[middle] as bigint) < id) low = middle + 1;
    else high = middle;
  }
  return ids[low] === id ? low : -1;
}

class Comparison {
  readonly #rows: RowSource;
  readonly #ids: BigUint64Array;
  readonly #repeats: Repeats;
  readonly #width: number;
  /** The hash of the latest value for each id and column, or 0 if there is none. */
  readonly #cells: Uint32Array;
  /** The line of that value. */
  readonly #lines: Uint32Array;
  readonly #isSeen: Uint8Array;
  readonly #sampled = new Map<number, string[][]>();
  #sampledFields = 0;

  constructor(rows: RowSource, ids: BigUint64Array, repeats: Repeats) {
    this.#rows = rows;
    this.#ids = ids;
    this.#repeats = repeats;
    this.#width = rows.width;
    this.#cells = new Uint32Array(ids.length * this.#width);
    this.#lines = new Uint32Array(this.#cells.length);
    this.#isSeen = new Uint8Array(ids.length);
  }

  async run(passed: (bytes: number) => void): Promise<void> {
    const rows = this.#rows;
    for await (const records of rows.read(passed)) {
      await rows.targets.learn(records);
      for (const record of records) {
        const time = rows.timeOf(record);
        if (time instanceof Refusal) continue;
        const index = indexIn(this.#ids, idOf(rows.keyOf(record), time));
        if (index >= 0) this.#add(record, time, index);
      }
    }
    if (this.#repeats.sample.length === 0) this.#repeats.sample.push(...this.#sampled.values());
  }

  #add(record: CsvRecord, time: bigint, index: number): void {
    const repeats = this.#repeats;
    const values = valuesOf(record, this.#rows.targets.of(record));
    if (values.length === 0) return;
    let isConflict = false;
    for (const [at, value] of values) {
      const cell = index * this.#width + at;
      const hash = hashOf(String(value), 0x811c9dc5) || 1;
      isConflict ||= this.#cells[cell] !== 0 && this.#cells[cell] !== hash;
      if (this.#cells[cell] !== 0) {
        repeats.superseded.add(this.#lines[cell] as number, at);
        repeats.superseding.add(record.line, at);
      }
      this.#cells[cell] = hash;
      this.#lines[cell] = record.line;
    }
    if (this.#isSeen[index] === 1) repeats.rows++;
    this.#isSeen[index] = 1;
    this.#sample(record, index);
    if (!isConflict) return;
    repeats.conflicts++;
    repeats.firstConflict ??= record;
    if (isClockChange(new Date(Number(time / TICKS_PER_MS[this.#rows.precision])))) repeats.atClockChanges++;
  }

  #sample({ fields }: CsvRecord, index: number): void {
    const room = SAMPLE_FIELDS - this.#sampledFields;
    // Reserve most of the sample for later rows of the groups already in it.
    if (!this.#sampled.has(index) && this.#sampled.size < SAMPLE_GROUPS && room > 0.9 * SAMPLE_FIELDS)
      this.#sampled.set(index, []);
    const group = this.#sampled.get(index);
    if (group === undefined || room <= 0) return;
    group.push(fields.map((field) => ownText(field.trim().slice(0, 100))));
    this.#sampledFields += fields.length;
  }
}

/** Returns the column and value of each point that a row writes, or none if the row is rejected. */
function valuesOf({ fields, quoted }: CsvRecord, targets: readonly Target[] | Refusal): readonly [number, Value][] {
  const values: [number, Value][] = [];
  for (const { columns } of targets instanceof Refusal ? [] : targets)
    for (const { at, read } of columns) {
      const value = read(fields[at] ?? "", quoted?.[at] === true);
      if (value instanceof Refusal) return [];
      if (value !== null) values.push([at, value]);
    }
  return values;
}

/** Whether a local time, read as UTC, is in a night when Europe, North America or Oceania ends daylight saving time. */
function isClockChange(date: Date): boolean {
  const [month, day, hour] = [date.getUTCMonth() + 1, date.getUTCDate(), date.getUTCHours()];
  const isWeek = (month === 10 && day >= 25) || ((month === 11 || month === 4) && day <= 7);
  return isWeek && date.getUTCDay() === 0 && hour >= 1 && hour <= 3;
}
