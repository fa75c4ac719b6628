import { RingtideError } from "@ringtide/common";
import { type Column, DataType, MAX_BLOCK_DECODED_BYTES, openBlock } from "@ringtide/tsfile";

/** Expands the `device_runs` of a message (see client.proto) to the Device column of its `rows` rows. */
export function deviceColumnOf(block: Uint8Array, rows: number): Column {
  const [names, counts] = openBlock(block).batch().columns;
  if (names?.type !== DataType.TEXT || counts?.type !== DataType.INT32) throw malformed("have no names or row counts");
  const starts = names.values.offsets;
  const offsets = new Uint32Array(rows + 1);
  let row = 0;
  let size = 0;
  for (let run = 0; run < counts.values.length; run++) {
    const count = counts.values[run] as number;
    const length = (starts[run + 1] as number) - (starts[run] as number);
    if (count < 1 || count > rows - row) throw malformed(`do not match its ${rows} rows`);
    for (let i = 0; i < count; i++) {
      size += length;
      offsets[++row] = size;
    }
  }
  if (row !== rows) throw malformed(`do not match its ${rows} rows`);
  if (size > MAX_BLOCK_DECODED_BYTES) throw malformed(`expand to more than ${MAX_BLOCK_DECODED_BYTES} bytes`);
  const bytes = new Uint8Array(size);
  for (let run = 0, at = 0; run < counts.values.length; run++) {
    const [from, to] = [starts[run] as number, starts[run + 1] as number];
    const start = at;
    const end = start + (to - from) * (counts.values[run] as number);
    for (let i = from; i < to; i++) bytes[at++] = names.values.bytes[i] as number;
    // Each copy doubles the part that is filled.
    for (; at < end; at += at - start) bytes.copyWithin(at, start, start + Math.min(at - start, end - at));
    at = end;
  }
  return { type: DataType.TEXT, values: { offsets, bytes }, present: undefined };
}

function malformed(what: string): RingtideError {
  return new RingtideError("FRAME_MALFORMED", `the device runs of a result block ${what}`);
}
