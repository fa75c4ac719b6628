import { type Column, type ColumnBatch, DataType, type TextVector, takeRows } from "@ringtide/tsfile";

/** A batch whose first column is replaced by runs of equal values. See `device_runs` in client.proto. */
interface DeviceRuns {
  /** A row per run: the name, and the number of rows. */
  readonly runs: ColumnBatch;
  /** The other columns. */
  readonly rest: ColumnBatch;
}

/**
 * Returns undefined if the Device column is better sent as it is: with one row per device, or with rows that are sorted
 * by something else.
 */
export function withDeviceRuns({ rows, times, columns }: ColumnBatch): DeviceRuns | undefined {
  const [devices, ...others] = columns;
  if (devices?.type !== DataType.TEXT || devices.present !== undefined || others.length === 0) return undefined;
  const starts = runStarts(devices.values, rows >>> 1);
  if (starts === undefined) return undefined;
  const names = takeRows({ rows, times: undefined, columns: [devices] }, starts);
  const values = new Int32Array(starts.length).map((_, run) => (starts[run + 1] ?? rows) - (starts[run] as number));
  const counts: Column = { type: DataType.INT32, values, present: undefined };
  return { runs: { ...names, columns: [...names.columns, counts] }, rest: { rows, times, columns: others } };
}

/** Returns the first row of each run of equal texts, or undefined if there are more than `maxRuns`. */
function runStarts({ offsets, bytes }: TextVector, maxRuns: number): Uint32Array | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const starts = new Uint32Array(maxRuns);
  let runs = 0;
  let lastLength = -1;
  for (let row = 0; row + 1 < offsets.length; row++) {
    const start = offsets[row] as number;
    const length = (offsets[row + 1] as number) - start;
    if (length === lastLength && repeats(view, start, length)) continue;
    if (runs === maxRuns) return undefined;
    starts[runs++] = row;
    lastLength = length;
  }
  return starts.subarray(0, runs);
}

/** True if the `length` bytes from `start` equal those before them. Compares from the end, where names mostly differ. */
function repeats(view: DataView, start: number, length: number): boolean {
  let at = start + length;
  for (; at - 4 >= start; at -= 4)
    if (view.getInt32(at - 4, true) !== view.getInt32(at - 4 - length, true)) return false;
  for (; at > start; at--) if (view.getUint8(at - 1) !== view.getUint8(at - 1 - length)) return false;
  return true;
}
