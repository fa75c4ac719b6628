import { assert } from "@ringtide/common";
import { type ColumnBatch, columnAt, DataType, textAt } from "@ringtide/tsfile";
import { constantText } from "../columns.ts";
import type { PartSeries, Rows } from "../model.ts";

/** Returns the device of an ALIGN BY DEVICE batch that holds rows of one device. The first column names it. */
export function deviceOf(batch: ColumnBatch): string | undefined {
  const column = columnAt(batch, 0);
  return column.type === DataType.TEXT && batch.rows > 0 ? textAt(column.values, 0) : undefined;
}

/** An empty batch that precedes the rows of a device, so that steps also see devices without rows. */
export interface DeviceStart extends ColumnBatch {
  readonly device: string;
  readonly series: readonly PartSeries[];
}

export function deviceStart(device: string, series: readonly PartSeries[]): DeviceStart {
  return { rows: 0, times: undefined, columns: [], device, series };
}

function isStart(batch: ColumnBatch): batch is DeviceStart {
  return "device" in batch;
}

/**
 * Applies `make` to the rows of each device, and prepends the Device column to its output. Input and output have a
 * `deviceStart` for each device.
 */
export async function* ofEachDevice(
  { batches }: Rows,
  make: (rows: AsyncGenerator<ColumnBatch>, device: DeviceStart) => AsyncIterable<ColumnBatch>,
): AsyncGenerator<ColumnBatch> {
  let next = await batches.next();
  async function* rowsOfDevice(): AsyncGenerator<ColumnBatch> {
    for (; next.done !== true && !isStart(next.value); next = await batches.next()) yield next.value;
  }
  try {
    while (next.done !== true) {
      const start = next.value;
      assert(isStart(start), "each device begins with its start");
      yield start;
      next = await batches.next();
      for await (const { rows, times, columns } of make(rowsOfDevice(), start))
        yield { rows, times, columns: [constantText(start.device, rows), ...columns] };
      for await (const _ of rowsOfDevice()); // skips the rows that `make` did not read
    }
  } finally {
    await batches.return(undefined);
  }
}

export async function* withoutDeviceStarts(batches: AsyncIterable<ColumnBatch>): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) if (!isStart(batch)) yield batch;
}
