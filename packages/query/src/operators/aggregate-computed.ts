import type { ColumnBatch } from "@ringtide/tsfile";
import type { AggregateStep, Rows } from "../model.ts";
import { partitioned } from "../partitions.ts";
import { aggregateRows } from "./aggregate.ts";
import type { AskedRun } from "./asked-run.ts";
import { projected } from "./columns.ts";
import { type DeviceStart, ofEachDevice } from "./devices.ts";

/** Adapts `aggregateRows` to rows that have a Device column instead of partitions. */
export function aggregateComputed(rows: Rows, step: AggregateStep, run: AskedRun): Rows {
  const device = run.source.byDevice ? rows.columns[0] : undefined;
  const result = aggregateRows(rows, step, run);
  const plain = ({ columns, batches }: Rows) => projected(batches, [...columns.keys()], step.windows !== undefined);
  if (device === undefined) return { ...result, batches: plain(result) };
  const ofDevice = (batches: AsyncGenerator<ColumnBatch>, start: DeviceStart) =>
    plain(aggregateRows({ ...rows, batches: withStart(start, batches) }, step, run));
  return { ...rows, columns: [device, ...result.columns], batches: ofEachDevice(rows, ofDevice) };
}

async function* withStart(start: DeviceStart, batches: AsyncGenerator<ColumnBatch>): AsyncGenerator<ColumnBatch> {
  const first = { ...partitioned(start), series: [start.series] };
  yield first;
  for await (const batch of batches) {
    const own = { ...partitioned(batch), series: first.series };
    yield own;
  }
}
