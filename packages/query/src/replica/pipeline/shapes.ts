/* What the pipeline reads from a device, and which of its rows pass the filter. Worker threads use this too. */

import type { Runs, ScanBatch } from "@ringtide/engine";
import {
  type Column,
  type ColumnBatch,
  columnCountOf,
  DataType,
  pooledValues,
  sliceBatch,
  type TimeVector,
  takeColumnAt,
} from "@ringtide/tsfile";
import type { QueryPacer } from "../../budget.ts";
import { constantText, rowsToRepeat } from "../../columns.ts";
import type { Fragment, Predicate, ResolvedSeries } from "../../model.ts";
import { type BlockTest, compileBlockTest } from "../../operators/block-filter.ts";
import {
  compilePacedPredicate,
  type FilterColumn,
  isSimple,
  mergeMask,
  type PacedMask,
  rowsWithValues,
} from "../../operators/filter.ts";
import { filtersEachDevice, isSkipped } from "../../series.ts";
import { tagOperand } from "../../set-batch.ts";
import { type DeviceKind, storedSeries } from "../device-kinds.ts";
import { filteredTags } from "../members.ts";
import type { ScanContext } from "../resolve.ts";
import type { HeldInputs } from "./held-inputs.ts";

/** Devices with the same series share a shape, whatever their partitions, so that a scan returns them in one batch. */
export interface Shape extends DeviceKind {
  readonly filter: RowFilter | undefined;
  /** Set if the series belong to several devices. Their rows are aligned by time, and count as those of one device. */
  readonly aligned: AlignedDevices | undefined;
  /** Set for aggregates of held values, which replace `filter`. */
  readonly held?: HeldInputs | undefined;
}

export interface AlignedDevices {
  readonly paths: readonly string[];
  readonly shapes: readonly Shape[];
  /** For each series, its position among the selected series of all these devices. */
  readonly columns: readonly number[];
}

export type TagLookup = (device: number, key: string) => string | undefined;

export interface FilteredBatch extends ScanBatch {
  /** Set if the batch has only the rows of its runs, in memory that no scan reuses. */
  readonly isCopy?: true;
}

export function kindOf(series: readonly ResolvedSeries[], selected = series.length): DeviceKind {
  return { series, selected, stored: series.map(storedSeries) };
}

/** Throws TYPE_MISMATCH if the predicate does not suit the series. `shapeOfDevice` serves devices that are aligned. */
export function compileShape(
  context: ScanContext,
  kind: DeviceKind,
  predicate: Predicate | undefined,
  shapeOfDevice = (series: readonly ResolvedSeries[]): Shape => compileShape(context, kindOf(series), undefined),
): Shape {
  const { series, selected, stored } = kind;
  const filter = predicate && new RowFilter(context, kind, predicate);
  if (isOneDevice(series)) return { series, selected, stored, filter, aligned: undefined };

  const devices = Map.groupBy(series.keys(), (at) => (series[at] as ResolvedSeries).device);
  const shapes: Shape[] = [];
  const columns = new Array<number>(series.length).fill(0);
  let column = 0;
  for (const positions of devices.values()) {
    shapes.push(shapeOfDevice(positions.map((at) => series[at] as ResolvedSeries)));
    for (const at of positions) columns[at] = column++;
  }
  return { series, selected, stored, filter, aligned: { paths: Array.from(devices.keys()), shapes, columns } };
}

/** An item for each device of a list. An array is one. */
export interface ByDevice<T> {
  readonly length: number;
  at(device: number): T | undefined;
  slice(from?: number, to?: number): readonly T[];
}

/** The same item for all devices. Filling and collecting an array for a fleet would be a large part of a short scan. */
class Repeated<T> implements ByDevice<T> {
  readonly length: number;
  readonly #item: T;

  constructor(item: T, length: number) {
    this.#item = item;
    this.length = length;
  }

  at(device: number): T | undefined {
    return device < this.length ? this.#item : undefined;
  }

  slice(from = 0, to = this.length): readonly T[] {
    return new Array<T>(Math.min(to, this.length) - from).fill(this.#item);
  }
}

/** A shorter list is searched faster than its result is cached. */
const MANY_DEVICES = 256;
/** The results of `distinctShapes` for whole lists. A query needs each several times, and kinds outlive the query. */
const DISTINCT = new WeakMap<ByDevice<unknown>, readonly unknown[]>();

/** Returns the distinct shapes or kinds of the devices [from, to), in the order of their first devices. */
export function distinctShapes<T>(ofDevices: ByDevice<T>, from = 0, to = ofDevices.length): readonly T[] {
  const isCached = to - from === ofDevices.length && to >= MANY_DEVICES;
  const known = isCached ? (DISTINCT.get(ofDevices) as readonly T[] | undefined) : undefined;
  if (known !== undefined) return known;
  const found = new Set<T>();
  let previous: T | undefined;
  for (let device = from; device < to; device++) {
    const item = ofDevices.at(device) as T;
    // Neighbors are mostly alike, and comparing them is cheaper than a lookup.
    if (item !== previous) found.add(item);
    previous = item;
  }
  const distinct = Array.from(found);
  if (isCached) DISTINCT.set(ofDevices, distinct);
  return distinct;
}

/** Returns the shape of each device. */
export function shapesOfKinds<T>(kinds: readonly DeviceKind[], shapeOf: (kind: DeviceKind) => T): ByDevice<T> {
  if (kinds.length < MANY_DEVICES) return kinds.map(shapeOf);
  const distinct = Array.from(new Set(distinctShapes(kinds).map(shapeOf)));
  const shapes = distinct.length === 1 ? new Repeated(distinct[0] as T, kinds.length) : kinds.map(shapeOf);
  DISTINCT.set(shapes, distinct);
  return shapes;
}

export function isOneDevice(series: readonly ResolvedSeries[]): boolean {
  return series.every(({ device }) => device === series[0]?.device);
}

/** Returns a function that finds the columns for a series of the predicate. */
export function findColumns(
  fragment: Fragment,
  series: readonly ResolvedSeries[],
): (text: string) => readonly FilterColumn[] {
  const columns = series.map((one, index) => ({ index, type: one.type, name: one.path }));
  if (filtersEachDevice(fragment)) {
    return (text) =>
      columns.filter(
        ({ index, type }) =>
          series[index]?.measurement === text && !isSkipped(fragment, text, { measurement: text, type }),
      );
  }
  const patterns = [...fragment.patterns, ...fragment.filterPatterns];
  return (text) => {
    const wanted = new Set(patterns.flatMap((pattern, at) => (pattern === text ? [at] : [])));
    return columns.filter((column) => series[column.index]?.patterns.some((at) => wanted.has(at)));
  };
}

/** What a row of a text column takes besides its characters. */
const OFFSET_BYTES = 4;
/** If the runs cover less than this share of a batch, copying them costs less than evaluating all rows. */
const MIN_COVERED_SHARE = 1 / 8;

/** The WHERE clause for the devices of one shape. Tags become constant columns after those of the series. */
class RowFilter {
  readonly needsBlock: BlockTest;
  readonly tagKeys: readonly string[];
  readonly #evaluate: PacedMask;
  readonly #pacer: QueryPacer;
  readonly #selected: readonly number[];
  readonly #hasOwnSeries: boolean;
  readonly #needsValue: boolean;
  readonly #minCoveredShare: number;

  constructor({ fragment, pacer }: ScanContext, { series, selected }: DeviceKind, predicate: Predicate) {
    const { operation } = fragment;
    this.tagKeys = filteredTags(predicate);
    const tagColumns = this.tagKeys.map((key, at) => {
      return { index: series.length + at, type: DataType.TEXT, name: tagOperand(key) };
    });
    const tags = Map.groupBy(tagColumns, ({ name }) => name);
    const findSeries = findColumns(fragment, series);
    const find = (text: string): readonly FilterColumn[] => tags.get(text) ?? findSeries(text);
    this.#evaluate = compilePacedPredicate(predicate, find, pacer);
    this.needsBlock = withoutTagStatistics(compileBlockTest(predicate, find), series.length);
    this.#pacer = pacer;
    this.#selected = Array.from({ length: selected }, (_, at) => at);
    this.#hasOwnSeries = selected < series.length;
    // A scan returns no row without a value, so only the filter's own series can add such rows.
    this.#needsValue = this.#hasOwnSeries && !(operation.kind === "raw" && operation.filter === "mark");
    // An expression may fail, so it must not see rows that the query does not read.
    this.#minCoveredShare = isSimple(predicate) ? MIN_COVERED_SHARE : 1;
  }

  /** Returns the passing rows with the selected columns, or undefined if there are none. */
  apply(all: ScanBatch, tagOf: TagLookup | undefined): FilteredBatch | undefined | Promise<FilteredBatch | undefined> {
    const isSparse = rowsInRuns(all.runs) < this.#minCoveredShare * all.rows;
    const batch = isSparse ? copyRows(all, findRows(all.runs, undefined)) : all;
    const mask = this.tagKeys.length === 0 ? this.#evaluate(batch) : this.#evaluateWithTags(batch, tagOf);
    return mask instanceof Uint8Array ? this.#keep(batch, mask) : mask.then((done) => this.#keep(batch, done));
  }

  async #evaluateWithTags(batch: ScanBatch, tagOf: TagLookup | undefined): Promise<Uint8Array> {
    const { runs } = batch;
    const mask = new Uint8Array(batch.rows);
    for (let run = 0; run < runs.count; run++) {
      const values = this.tagKeys.map((key) => tagOf?.(runs.ids[run] as number, key) ?? "");
      const maxRows = rowsToRepeat(values.reduce((sum, { length }) => sum + OFFSET_BYTES + length, 0));
      const end = runs.to[run] as number;
      for (let from = runs.from[run] as number; from < end; from += maxRows) {
        if (this.#pacer.isDue) await this.#pacer.pace();
        const { rows, times, columns } = sliceBatch(batch, from, Math.min(end, from + maxRows));
        const tags = values.map((value) => constantText(value, rows));
        const part = this.#evaluate({ rows, times, columns: [...columns, ...tags] });
        mask.set(part instanceof Uint8Array ? part : await part, from);
      }
    }
    return mask;
  }

  #keep(batch: ScanBatch, mask: Uint8Array): FilteredBatch | undefined {
    // Checking for values would decode the selected columns of a block.
    if (!mask.includes(1)) return undefined;
    if (this.#needsValue) mergeMask("and", mask, rowsWithValues(batch, this.#selected));
    if (!this.#hasOwnSeries && !mask.includes(0)) return batch;
    const passing = findRows(batch.runs, mask);
    return passing.rows.length === 0 ? undefined : copyRows(batch, passing, this.#selected.length);
  }
}

/** Returns the rows of the runs whose mask byte is 1. */
export function maskedRows(batch: ColumnBatch & { readonly runs: Runs }, mask: Uint8Array): FilteredBatch {
  return copyRows(batch, findRows(batch.runs, mask));
}

function withoutTagStatistics(test: BlockTest, seriesCount: number): BlockTest {
  return (statisticsOf) => test((at) => (at < seriesCount ? statisticsOf(at) : undefined));
}

export function rowsInRuns({ count, from, to }: Runs): number {
  let rows = 0;
  for (let run = 0; run < count; run++) rows += (to[run] as number) - (from[run] as number);
  return rows;
}

/** Row numbers, and the runs that these rows form when they are copied. */
interface FoundRows {
  readonly rows: Uint32Array;
  readonly runs: Runs;
}

/** `findRows` does not pause, so all queries of a thread share this. It grows to the largest batch. */
let scratch = new Uint32Array(0);

function findRows(all: Runs, mask: Uint8Array | undefined): FoundRows {
  const maxRows = rowsInRuns(all);
  if (scratch.length < maxRows + 2 * all.count) scratch = new Uint32Array(2 * (maxRows + 2 * all.count));
  const count = listRows(all, mask, scratch, maxRows);
  const kept = count === 0 ? 0 : (scratch[maxRows + 2 * count - 1] as number);
  const { buffer, byteOffset } = pooledValues(DataType.INT32, kept + 3 * count).values as Int32Array;
  const part = (start: number, length: number) => new Uint32Array(buffer, byteOffset + 4 * start, length);
  const rows = part(0, kept);
  const runs = { count, ids: part(kept, count), from: part(kept + count, count), to: part(kept + 2 * count, count) };
  rows.set(scratch.subarray(0, kept));
  for (let run = 0; run < count; run++) {
    runs.ids[run] = scratch[maxRows + 2 * run] as number;
    runs.from[run] = run === 0 ? 0 : (runs.to[run - 1] as number);
    runs.to[run] = scratch[maxRows + 2 * run + 1] as number;
  }
  return { rows, runs };
}

/** Writes the passing rows to `out`, and from `runsAt` on the id and the end of each run that has some. Returns their number. */
function listRows(
  { count, ids, from, to }: Runs,
  mask: Uint8Array | undefined,
  out: Uint32Array,
  runsAt: number,
): number {
  let found = 0;
  let kept = 0;
  for (let run = 0; run < count; run++) {
    const first = kept;
    for (let row = (from[run] as number) | 0, end = (to[run] as number) | 0; row < end; row++) {
      // This has no branch on the mask, which the processor could not predict.
      out[kept] = row;
      kept += mask === undefined ? 1 : (mask[row] as number);
    }
    if (kept === first) continue;
    out[runsAt + 2 * found] = ids[run] as number;
    out[runsAt + 2 * found++ + 1] = kept;
  }
  return found;
}

/** Copies the rows of the first `width` columns. A lazy batch decodes no others. */
function copyRows(batch: ColumnBatch, { rows, runs }: FoundRows, width = columnCountOf(batch)): FilteredBatch {
  const { base, offsets: all } = batch.times as TimeVector;
  const offsets = pooledValues(DataType.DOUBLE, rows.length).values as Float64Array;
  for (let i = 0; i < rows.length; i++) offsets[i] = all[rows[i] as number] as number;
  const columns: Column[] = [];
  for (let at = 0; at < width; at++) columns.push(takeColumnAt(batch, at, rows));
  return { kind: "rows", rows: rows.length, times: { base, offsets }, columns, runs, series: undefined, isCopy: true };
}
