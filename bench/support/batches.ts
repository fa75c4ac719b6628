import { type Column, type ColumnBatch, columnFromValues, timesFromNumbers, typeOf } from "@ringtide/tsfile";
import { kindNamed, seeded } from "./data-kinds.ts";

export const ROWS = 1000;
export const COLUMNS = 10;
const START_MS = 1_600_000_000_000;

/** Generates deterministic batches of 1,000 rows, 1 s apart, with ten columns of one kind of data. */
export function makeBatches(kind: string, count: number): ColumnBatch[] {
  const { type, maker, jitterMs = 0 } = kindNamed(kind);
  const random = seeded(7);
  const makers = Array.from({ length: COLUMNS }, () => maker(random));
  return Array.from({ length: count }, (_, b) => {
    const times = new Float64Array(ROWS);
    for (let i = 0; i < ROWS; i++)
      times[i] = START_MS + (b * ROWS + i) * 1000 + Math.floor((random() - 0.5) * 2 * jitterMs);
    const columns: Column[] = makers.map((next) => columnFromValues(typeOf(type), Array.from({ length: ROWS }, next)));
    return { rows: ROWS, times: timesFromNumbers(times), columns };
  });
}
