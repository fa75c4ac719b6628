import { type ColumnBatch, columnAt, DataType, textAt } from "@ringtide/tsfile";
import { constantText } from "../columns.ts";
import type { DeviceSeries, Rows } from "../model.ts";

/** With ALIGN BY DEVICE, a batch holds rows of one device, whose name is in the first column. */
export function deviceOf(batch: ColumnBatch): string | undefined {
  const column = columnAt(batch, 0);
  return column.type === DataType.TEXT && batch.rows > 0 ? textAt(column.values, 0) : undefined;
}

/** With ALIGN BY DEVICE, applies `make` to each device, even one without rows, and prepends the Device column. */
export async function* ofEachDevice(
  { batches, aligned = [] }: Rows,
  make: (rows: AsyncGenerator<ColumnBatch>, device: DeviceSeries) => AsyncIterable<ColumnBatch>,
): AsyncGenerator<ColumnBatch> {
  let next = await batches.next();
  async function* rowsOf(device: string): AsyncGenerator<ColumnBatch> {
    for (; next.done !== true && deviceOf(next.value) === device; next = await batches.next()) yield next.value;
  }
  try {
    for (const part of aligned) {
      const { device } = part;
      for await (const { rows, times, columns } of make(rowsOf(device), part))
        yield { rows, times, columns: [constantText(device, rows), ...columns] };
      for await (const _ of rowsOf(device)); // skip the rows that `make` did not read
    }
  } finally {
    await batches.return(undefined);
  }
}
