/* Turns rows of points into rows of held values. Replicas and the coordinator both use it. */

import { RingtideError } from "@ringtide/common";
import type { Runs } from "@ringtide/engine";
import type { Holding } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  commonType,
  concatColumns,
  DataType,
  emptyColumn,
  hasBytes,
  lowerBound,
  rowsOf,
  type SeriesType,
  type TimeVector,
  takeColumn,
  typeName,
} from "@ringtide/tsfile";
import { rowsToRepeat } from "../../columns.ts";
import type { Hold } from "../../functions/accumulator.ts";
import type { TimelineSpec } from "../../held-model.ts";
import { rowsPerBatch } from "../merge.ts";
import type { ReportedSeries } from "../meters/reports.ts";
import { HeldSeries } from "./held-series.ts";
import { INSERTED, type InputRows, Timeline, type TimelineRows } from "./timeline.ts";

/** A column of the output. Without `holding`, it has the points of its input, and is null in inserted rows. */
export interface HeldColumn {
  readonly input: number;
  readonly holding: Holding | undefined;
}

/** The last column has the length of each row's interval. The ids of the runs are slots. */
export interface HeldBatch extends ColumnBatch, Pick<TimelineRows, "sources"> {
  readonly times: TimeVector;
  readonly runs: Runs;
}

/** Returns the type of a series' output column. Throws SQL_SEMANTIC for a counter that is not a number. */
export function heldType(name: string, type: SeriesType, holding: Holding | undefined): SeriesType {
  if (holding === undefined || holding.kind === "value") return type;
  if (commonType(type, DataType.DOUBLE) !== undefined)
    return holding.kind === "defect" ? DataType.TEXT : DataType.DOUBLE;
  const functions = holding.kind === "step" ? "increase and rate" : "consumption and meter_defect";
  throw new RingtideError("SQL_SEMANTIC", `${functions} need numbers, but ${name} is ${typeName(type)}`);
}

/**
 * The rows of a slot must ascend, and include the last point of each series before the range. For each batch, call
 * `begin`, then `add` and `finish` in the order that the output should have, and then `flush`.
 */
export class HeldRows {
  readonly #timeline: Timeline;
  readonly #from: bigint;
  readonly #outputs: readonly { readonly input: number; readonly held: HeldSeries | undefined }[];
  readonly #noRows: InputRows;
  /** For each slot, the value of `#flushes` when it last had rows. */
  readonly #usedAt: number[] = [];
  #flushes = 0;
  #input: InputRows;
  #fromOffset = 0;

  constructor(
    spec: TimelineSpec,
    types: readonly SeriesType[],
    columns: readonly HeldColumn[],
    charge: Hold,
    seriesOf: (input: number) => ReportedSeries,
  ) {
    const expiring = columns.flatMap(({ input, holding }) =>
      holding !== undefined && Number.isFinite(holding.maxAge) ? [{ input, maxAge: holding.maxAge }] : [],
    );
    this.#timeline = new Timeline(spec, expiring);
    this.#timeline.maxRows = rowsPerBatch(columns.length + 1);
    this.#from = spec.range.from;
    this.#outputs = columns.map(({ input, holding }) => ({
      input,
      // `MeterColumns` derives defects from the points.
      held:
        holding === undefined || holding.kind === "defect"
          ? undefined
          : new HeldSeries(holding, spec, charge, seriesOf(input)),
    }));
    this.#noRows = {
      times: { base: 0n, offsets: new Float64Array(0) },
      columns: types.map((type) => emptyColumn(type, 0)),
    };
    this.#input = this.#noRows;
  }

  /** Must precede the first rows of a slot. */
  reset(slot: number): void {
    this.#usedAt[slot] = -1;
    this.#timeline.reset(slot);
    for (const { held } of this.#outputs) held?.reset(slot);
  }

  /** Without a batch, only `finish` may follow. */
  begin({ times, columns }: InputRows = this.#noRows): void {
    this.#input = { times, columns };
    this.#fromOffset = Number(this.#from - times.base);
    // One long text may be repeated in all later rows.
    let rowBytes = 0;
    for (const { input, held } of this.#outputs)
      if (held !== undefined) rowBytes += longestValue(columns[input] as Column);
    this.#timeline.maxRows = Math.min(this.#timeline.maxRows, rowsToRepeat(rowBytes));
  }

  *add(slot: number, from: number, to: number): Generator<HeldBatch> {
    const { times, columns } = this.#input;
    const first = lowerBound(times.offsets, this.#fromOffset, from, to);
    if (first > from) {
      this.#timeline.addEarlier(this.#input, slot, from, first);
      for (const { input, held } of this.#outputs) held?.addEarlier(columns[input] as Column, times, slot, from, first);
    }
    if (first === to) return;
    if (this.#usedAt[slot] === this.#flushes) yield* this.flush();
    this.#usedAt[slot] = this.#flushes;
    for (const rows of this.#timeline.add(this.#input, slot, first, to)) yield this.#batchOf(rows);
  }

  /** Covers the rest of the range. No other slot may have been added since this one, unless `flush` has followed. */
  *finish(slot: number): Generator<HeldBatch> {
    for (const rows of this.#timeline.finish(slot)) yield this.#batchOf(rows);
  }

  *flush(): Generator<HeldBatch> {
    this.#flushes++;
    for (const rows of this.#timeline.flush()) yield this.#batchOf(rows);
  }

  #batchOf(timeline: TimelineRows): HeldBatch {
    const { rows, times, sources, lengths, runs } = timeline;
    // A large input has many timelines, so the work for each must not depend on all its rows.
    const { inputRows, renumbered } = usedRowsOf(timeline);
    const columns = this.#outputs.map(({ input, held }) => {
      const column = takeColumn(this.#input.columns[input] as Column, inputRows);
      return held === undefined ? pointsOf(column, renumbered.sources) : held.columnFor(column, renumbered);
    });
    columns.push({ type: DataType.DOUBLE, values: lengths, present: undefined });
    return { rows, times, columns, sources, runs };
  }
}

/** Returns the rows of the input that a timeline has, and the timeline with positions among those as its sources. */
function usedRowsOf(timeline: TimelineRows): { readonly inputRows: Uint32Array; readonly renumbered: TimelineRows } {
  const sources = timeline.sources.slice();
  const inputRows = new Uint32Array(sources.length);
  let count = 0;
  for (let row = 0; row < sources.length; row++) {
    if (sources[row] === INSERTED) continue;
    inputRows[count] = sources[row] as number;
    sources[row] = count++;
  }
  return { inputRows: inputRows.subarray(0, count), renumbered: { ...timeline, sources } };
}

/** The column has the rows of these sources, in their order. */
function pointsOf(column: Column, sources: Int32Array): Column {
  const none = rowsOf(column);
  if (none === sources.length) return column;
  const rows = new Uint32Array(sources);
  for (let row = 0; row < rows.length; row++) if (sources[row] === INSERTED) rows[row] = none;
  return takeColumn(concatColumns([column, emptyColumn(column.type, 1)]), rows);
}

function longestValue(column: Column): number {
  if (!hasBytes(column)) return 0;
  const { offsets } = column.values;
  let longest = 0;
  for (let row = 1; row < offsets.length; row++)
    longest = Math.max(longest, (offsets[row] as number) - (offsets[row - 1] as number));
  return longest;
}
