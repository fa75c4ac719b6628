import { ownText } from "../options.ts";
import type { CsvRecord } from "../parsing/records.ts";

export const MAX_KEYS = 100_000;
const MAX_FIELDS = 2_000_000;

/** Includes both ends. */
export interface TimeRange {
  readonly from: bigint;
  readonly to: bigint;
}

/** The times of the rows that have one key, and so write the same series. */
export interface Extent {
  from: bigint;
  to: bigint;
  /** One of the rows. Undefined if the rows of the earlier keys have taken too much memory. */
  readonly record: CsvRecord | undefined;
}

/** Collects the time range of each key during a pass that reads the times anyway. */
export class Extents {
  readonly #byKey = new Map<string, Extent & { last: bigint }>();
  #fields = 0;
  /** The range of the keys beyond the limit. */
  #others: Extent | undefined;

  get all(): readonly Readonly<Extent>[] {
    return [...this.#byKey.values(), ...(this.#others === undefined ? [] : [this.#others])];
  }

  get hasAllKeys(): boolean {
    return this.#others === undefined;
  }

  /** Returns the time of the key's previous row, if that is known. */
  add(key: string, time: bigint, record: CsvRecord): bigint | undefined {
    const extent = this.#byKey.get(key);
    if (extent !== undefined) {
      const { last } = extent;
      extent.last = time;
      extend(extent, time);
      return last;
    }
    if (this.#byKey.size < MAX_KEYS)
      this.#byKey.set(ownText(key), { from: time, to: time, last: time, record: this.#copyOf(record) });
    else {
      this.#others ??= { from: time, to: time, record: undefined };
      extend(this.#others, time);
    }
    return undefined;
  }

  /** The fields are slices that would keep their read buffers in memory. */
  #copyOf(record: CsvRecord): CsvRecord | undefined {
    this.#fields += record.fields.length;
    return this.#fields > MAX_FIELDS ? undefined : { ...record, text: "", fields: structuredClone(record.fields) };
  }
}

function extend(extent: Extent, time: bigint): void {
  if (time > extent.to) extent.to = time;
  else if (time < extent.from) extent.from = time;
}

export function hullOf(a: TimeRange, b: TimeRange = a): TimeRange {
  return { from: (a.from < b.from ? a : b).from, to: (a.to > b.to ? a : b).to };
}

export function overlapOf(a: TimeRange | undefined, b: TimeRange | undefined): TimeRange | undefined {
  if (a === undefined || b === undefined || a.to < b.from || b.to < a.from) return undefined;
  return { from: (a.from > b.from ? a : b).from, to: (a.to < b.to ? a : b).to };
}
