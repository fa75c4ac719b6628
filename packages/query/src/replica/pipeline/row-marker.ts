/* Computes the virtual series of ALIGN BY DEVICE ALL AS, which is the last selected series of each shape. */

import type { ScanBatch, ScanRequest, StatisticsBatch } from "@ringtide/engine";
import { type Column, columnAt, DataType, hasFullColumn } from "@ringtide/tsfile";
import type { Fragment } from "../../model.ts";
import type { ByDevice, Shape } from "./shapes.ts";

type StatisticsUse = NonNullable<ScanRequest["statistics"]>;

export function forRowMarker(use: StatisticsUse, { operation, patterns, pathTags }: Fragment): StatisticsUse {
  if (pathTags?.rowMarker === undefined || operation.kind !== "aggregate") return use;
  const counted = operation.items.filter(({ name }) => name === "count");
  return { ...use, countsRows: counted.some(({ pattern }) => patterns[pattern]?.endsWith(`.${pathTags.rowMarker}`)) };
}

/** Where series arrive separately, the marker gets the points of all. To be counted, it gets only those of the first. */
export async function* addRowMarker(
  batches: AsyncIterable<ScanBatch | StatisticsBatch>,
  shapes: ByDevice<Shape>,
  use: StatisticsUse | undefined,
): AsyncGenerator<ScanBatch | StatisticsBatch> {
  const markerOf = (device: number): number => (shapes.at(device) as Shape).selected - 1;
  const marks = (series: number): boolean => series === 0 || use?.countsRows !== true;
  for await (const batch of batches) {
    if (batch.kind === "statistics") {
      const entries = batch.entries.filter(({ device, series }) => series < markerOf(device));
      for (const entry of batch.entries)
        if (marks(entry.series)) entries.push({ ...entry, series: markerOf(entry.device) });
      yield { kind: "statistics", entries };
      continue;
    }
    const { kind, rows, times, runs, series } = batch;
    const at = markerOf(runs.ids[0] as number);
    const present = series === undefined || hasFullColumn(batch) ? undefined : columnAt(batch, 0).present;
    const marker: Column = { type: DataType.BOOLEAN, values: new Uint8Array(rows).fill(1), present };
    if (series === undefined) {
      const columns = Array.from({ length: at }, (_, i) => columnAt(batch, i));
      yield { kind, rows, times, runs, series, columns: [...columns, marker] };
      continue;
    }
    if (series < at) yield batch;
    if (marks(series)) yield { kind, rows, times, runs, series: at, columns: [marker] };
  }
}
