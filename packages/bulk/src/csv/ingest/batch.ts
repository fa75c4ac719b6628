import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { columnFromValues, SeriesType, typedAs, typeOf, type Value } from "@ringtide/tsfile";
import type { ImportSession } from "../../import-session.ts";
import { batchOf } from "../../writing/rows.ts";
import { Writer } from "../../writing/writer.ts";
import { Refusal } from "../options.ts";
import type { CsvRecord } from "../parsing/records.ts";
import type { Target } from "./targets.ts";

const YEAR_10000_MS = 253_402_300_800_000n;

export interface Rejected {
  readonly record: CsvRecord;
  readonly reason: string;
}

export interface WriteParts {
  readonly session: ImportSession;
  readonly signal: AbortSignal;
  readonly isAligned?: boolean;
}

/** The rows of one device, by column. */
export interface Gathered {
  readonly target: Target;
  readonly records: CsvRecord[];
  readonly times: bigint[];
  readonly columns: (Value | null)[][];
}

/** Consecutive rows of the file that are written together. */
export class Batch {
  readonly #devices = new Map<Target, Gathered>();
  /** Rows after the year 9999. Most clusters reject them, which would fail the other rows of the insert too. */
  readonly #lateDevices = new Map<Target, Gathered>();
  readonly #lateFrom: bigint;
  readonly #rejected: Rejected[] = [];
  /** The values of the row that is being added. */
  readonly #values: (Value | null)[] = [];
  rows = 0;
  fields = 0;
  /** An upper bound on the rows' size as tablets. */
  sizeBytes = 0;
  lastLine = 0;
  /** Rows without any value. */
  empty = 0;
  /** Rows whose timestamp lost digits. */
  shortened = 0;
  /** Set when it is written: the rows already older than their TTL, counted once per device. */
  expired = 0;

  constructor(precision: Precision) {
    this.#lateFrom = YEAR_10000_MS * TICKS_PER_MS[precision];
  }

  static sizeOf({ text, fields }: CsvRecord): number {
    return 16 * fields.length + 3 * text.length;
  }

  get gathered(): readonly Gathered[] {
    return [...this.#devices.values(), ...this.#lateDevices.values()];
  }

  /** The rows that were rejected before writing. */
  get rejected(): readonly Rejected[] {
    return this.#rejected;
  }

  /** Adds all values of a row, or rejects the row. */
  add(record: CsvRecord, time: bigint, targets: readonly Target[]): void {
    const { fields, quoted } = record;
    const values = this.#values;
    let count = 0;
    let isEmpty = true;
    for (const { columns } of targets)
      for (const { at, name, read } of columns) {
        const value = read(fields[at] ?? "", quoted?.[at] === true);
        if (value instanceof Refusal) {
          this.reject(record, `${name}: ${value.reason}`);
          return;
        }
        values[count++] = value;
        isEmpty &&= value === null;
      }
    if (isEmpty) this.empty++;
    let from = 0;
    for (const target of targets) {
      this.#gather(record, time, target, from);
      from += target.columns.length;
    }
    this.#count(record);
  }

  #gather(record: CsvRecord, time: bigint, target: Target, from: number): void {
    const width = target.columns.length;
    let empty = 0;
    while (empty < width && this.#values[from + empty] === null) empty++;
    if (empty === width) return;
    const devices = time < this.#lateFrom ? this.#devices : this.#lateDevices;
    let gathered = devices.get(target);
    if (gathered === undefined) {
      gathered = { target, records: [], times: [], columns: target.columns.map(() => []) };
      devices.set(target, gathered);
    }
    gathered.records.push(record);
    gathered.times.push(time);
    for (let i = 0; i < width; i++) gathered.columns[i]?.push(this.#values[from + i] ?? null);
  }

  reject(record: CsvRecord, reason: string): void {
    this.#rejected.push({ record, reason });
    this.#count(record);
  }

  #count(record: CsvRecord): void {
    this.rows++;
    this.fields += record.fields.length;
    this.sizeBytes += Batch.sizeOf(record);
    this.lastLine = record.line;
  }

  /** Returns the rejected rows in file order. Rejects if the cluster cannot accept rows. */
  async write(how: WriteParts): Promise<readonly Rejected[]> {
    const usual = await writeAll([...this.#devices.values()], how);
    const late = await writeAll([...this.#lateDevices.values()], how);
    this.expired = usual.expired + late.expired;
    return [...this.#rejected, ...usual.rejected, ...late.rejected].sort((a, b) => a.record.line - b.record.line);
  }
}

/** Writes the rows, and returns those with a value in a series that the cluster rejected. */
async function writeAll(all: readonly Gathered[], how: WriteParts): Promise<{ rejected: Rejected[]; expired: number }> {
  const { session, signal, isAligned = false } = how;
  const refused = new Map<string, string>();
  const writer = new Writer(
    { cluster: session.cluster, insert: (tablets, options) => session.insert(tablets, { ...options, signal }) },
    (path, reason) => refused.set(path, reason),
  );
  for (const { target, times, columns } of all) {
    const typed = target.columns.map(({ type }, i) => columnFromValues(typeOf(type), columns[i] ?? []));
    const measurements = target.columns.map(({ measurement }) => measurement);
    const meanings = new Map(target.columns.map((one) => [one.measurement, typedAs(SeriesType[one.type]).meaning]));
    const batch = batchOf(BigInt64Array.from(times), typed);
    await writer.add({ device: target.device, measurements, batch, meanings, isAligned });
  }
  await writer.drain();
  const reasons = new Map<CsvRecord, string>();
  for (const { target, records, columns } of all)
    for (const [i, { name, measurement }] of target.columns.entries()) {
      const reason = refused.get(`${target.device}.${measurement}`);
      if (reason === undefined) continue;
      for (const [row, record] of records.entries())
        if (columns[i]?.[row] !== null) reasons.set(record, `${name}: ${reason}`);
    }
  return { rejected: Array.from(reasons, ([record, reason]) => ({ record, reason })), expired: writer.expiredRows };
}
