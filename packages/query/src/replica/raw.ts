import type { ColumnBatch } from "@ringtide/tsfile";
import type { Fragment, ResolvedSeries } from "../model.ts";
import { limitRows } from "../operators/limit.ts";
import { isSelected } from "../series.ts";
import { encodeRows } from "../wire/rows.ts";
import { type ReplicaContext, readTogether } from "./resolve.ts";
import { readPassingDevices, readPassingRows, readRows } from "./source.ts";

export type RawOperation = Extract<Fragment["operation"], { kind: "raw" }>;

/** Sends raw rows, aligned by time or device by device. */
export async function* runRaw(
  context: ReplicaContext,
  operation: RawOperation,
  series: readonly ResolvedSeries[],
): AsyncGenerator<Uint8Array> {
  const { byDevice, compact } = context.fragment;
  const { offset, limit } = operation;
  for await (const part of readTogether(context, series)) {
    const rows = rowsOf(context, operation, part.series);
    // OFFSET and LIMIT apply across devices, so each device sends at most offset + limit rows.
    const wanted = byDevice
      ? limitRows(rows, 0, limit === undefined ? undefined : offset + limit)
      : limitRows(rows, offset, limit);
    for await (const batch of wanted) yield* encodeRows(part.device, batch, compact);
  }
}

export function rowsOf(
  context: ReplicaContext,
  operation: RawOperation,
  series: readonly ResolvedSeries[],
): AsyncGenerator<ColumnBatch> {
  if (operation.filter === "later") return readRows(context, series);
  const { pathTags, predicate } = context.fragment;
  if (pathTags?.filtersDevices === true && predicate !== undefined) return readPassingDevices(context, series);
  const selected = series.flatMap((one, at) => (isSelected(one, context.fragment) ? [at] : []));
  if (predicate === undefined && selected.length === series.length) return readRows(context, series);
  return readPassingRows(context, series, selected, operation.filter === "mark");
}
