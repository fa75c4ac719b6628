/* The select items that each vector of a scan needs, and how it is computed from their columns. */

import { type Precision, tagsInPath } from "@ringtide/common";
import { type ColumnBatch, type TextVector, type TimeVector, textAt } from "@ringtide/tsfile";
import type { ColumnType, PartialAggregate, TableColumn, Vector } from "../base/tables.ts";
import { nodeText } from "./statements.ts";
import { runVector, type TypedColumn, tickVector, timeVector, valueVector } from "./vectors.ts";

type PartialFunction = PartialAggregate["function"];

/** Each device, and the row at which its run ends. */
interface DeviceRuns {
  readonly devices: readonly string[];
  readonly ends: readonly number[];
}

function runsOf(names: TextVector, rows: number): DeviceRuns {
  const devices: string[] = [];
  const ends: number[] = [];
  for (let row = 0; row < rows; row++) {
    const device = textAt(names, row);
    // A device has only one run, so a galloping search finds its end.
    for (let step = 1; step >= 1; ) {
      const isSame = row + step < rows && textAt(names, row + step) === device;
      if (isSame) row += step;
      step = isSame ? step * 2 : step >> 1;
    }
    devices.push(device);
    ends.push(row + 1);
  }
  return { devices, ends };
}

/** A batch of ALIGN BY DEVICE. */
export class DeviceBatch {
  readonly rows: number;
  readonly times: TimeVector;
  readonly precision: Precision;
  readonly runs: DeviceRuns;
  readonly #columnsOf: (item: string) => readonly TypedColumn[];
  #tags: readonly ReadonlyMap<string, string>[] | undefined;

  constructor(
    { rows, times, columns }: ColumnBatch,
    precision: Precision,
    columnsOf: (item: string) => readonly TypedColumn[],
  ) {
    this.rows = rows;
    this.times = times as TimeVector;
    this.precision = precision;
    this.#columnsOf = columnsOf;
    this.runs = runsOf(columns[0]?.values as TextVector, rows);
  }

  vector(item: string, type: ColumnType): Vector {
    return valueVector(this.#columnsOf(item), type, this.rows, this.precision);
  }

  /** NULL becomes 0. */
  numbers(item: string): Float64Array {
    const { values, present } = this.vector(item, "float8");
    return (values as Float64Array).map((value, row) => (present?.[row] === 0 ? 0 : value));
  }

  tag(key: string): Vector {
    this.#tags ??= this.runs.devices.map(tagsInPath);
    const values = this.#tags.map((tags) => tags.get(key) ?? "");
    return runVector(values, this.runs.ends);
  }
}

export interface Output {
  readonly items: readonly string[];
  vector(batch: DeviceBatch): Vector;
  /** False if the cluster's aggregates do not determine what SQL requires. */
  isExact?(batch: DeviceBatch): boolean;
}

function selected(item: string, type: ColumnType): Output {
  return { items: [item], vector: (batch) => batch.vector(item, type) };
}

/** An aggregated row has the time of its first point, which is the item `firstTime`. */
export function columnOutput({ role, key, type }: TableColumn, firstTime: string | undefined): Output {
  if (role === "field") return selected(nodeText(key), type);
  if (role === "device") return { items: [], vector: ({ runs }) => runVector(runs.devices, runs.ends) };
  if (role === "tag") return { items: [], vector: (batch) => batch.tag(key) };
  if (firstTime !== undefined) return selected(firstTime, type);
  return {
    items: [],
    vector: ({ times, precision }) => (role === "time" ? timeVector(times, precision) : tickVector(times)),
  };
}

/** The partial aggregate of a single row. `name` is a field as SQL text, or the row marker. */
export function rowPartial(partial: PartialFunction, name: string, type: ColumnType): Output {
  if (partial === "min" || partial === "max") return selected(name, type);
  if (partial === "sum") return selected(name, type.startsWith("int") ? "int8" : "float8");
  const vector = (batch: DeviceBatch): Vector => {
    const { present } = batch.vector(name, type);
    return { values: new BigInt64Array(batch.rows).map((_, row) => (present?.[row] === 0 ? 0n : 1n)) };
  };
  return { items: [name], vector };
}

/** The partial aggregate of a window. Undefined if the cluster cannot compute it for this type. */
export function windowPartial(partial: PartialFunction, name: string, type: ColumnType): Output | undefined {
  if (partial === "rows" || partial === "count") {
    const item = `count(${name})`;
    const vector = (batch: DeviceBatch): Vector => {
      const { values, present } = batch.vector(item, "int8");
      // The count is NULL for a device that lacks the field.
      return { values: present ? (values as BigInt64Array).map((count, row) => (present[row] ? count : 0n)) : values };
    };
    return { items: [item], vector };
  }
  if (type.startsWith("int")) return partial === "sum" ? integerSum(name) : selected(`${partial}_value(${name})`, type);
  if (!type.startsWith("float")) return undefined;
  return partial === "sum" ? selected(`sum(${name})`, "float8") : floatExtreme(partial, name, type);
}

function summaryOf(name: string): readonly string[] {
  return ["sum", "count", "min_value", "max_value"].map((aggregate) => `${aggregate}(${name})`);
}

/** For each row, a limit on the magnitude of all intermediate sums. */
function sumLimits(batch: DeviceBatch, name: string): Float64Array {
  const least = batch.numbers(`min_value(${name})`);
  const greatest = batch.numbers(`max_value(${name})`);
  return batch
    .numbers(`count(${name})`)
    .map((count, row) => count * Math.max(-(least[row] as number), greatest[row] as number));
}

/** The cluster adds integers as doubles. */
function integerSum(name: string): Output {
  const sum = `sum(${name})`;
  return {
    items: summaryOf(name),
    vector: (batch) => ({ ...batch.vector(sum, "float8"), values: BigInt64Array.from(batch.numbers(sum), BigInt) }),
    isExact: (batch) => sumLimits(batch, name).every(Number.isSafeInteger),
  };
}

/** NaN is the greatest number in SQL, but the cluster's extremes ignore it. Without infinities, the sum reveals it. */
function floatExtreme(partial: "min" | "max", name: string, type: ColumnType): Output {
  return {
    items: summaryOf(name),
    vector(batch) {
      const extremes = batch.vector(`${partial}_value(${name})`, type);
      const values = extremes.values.slice();
      const present = extremes.present ?? new Uint8Array(batch.rows).fill(1);
      batch.numbers(`sum(${name})`).forEach((sum, row) => {
        if (!Number.isNaN(sum) || (partial === "min" && present[row] === 1)) return;
        values[row] = Number.NaN;
        present[row] = 1;
      });
      return { values, present };
    },
    isExact(batch) {
      const sums = batch.numbers(`sum(${name})`);
      return (
        !sums.includes(Number.NaN) ||
        sumLimits(batch, name).every((limit, row) => Number.isFinite(limit) || !Number.isNaN(sums[row]))
      );
    },
  };
}
