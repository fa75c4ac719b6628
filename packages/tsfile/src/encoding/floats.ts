import { positions } from "../loops.ts";
import { MAX_BLOCK_ROWS } from "../types.ts";
import type { ReadNested, WriteNested } from "./nested.ts";
import { applyPatches, skipPatches, writePatches } from "./patches.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * Layout of FLOATS, for DOUBLE values that were widened from FLOAT: patches, then all values as nested FLOAT values.
 * Every NaN is a patch, because a conversion need not keep its bits.
 */

const floats = new Float32Array(MAX_BLOCK_ROWS);

/** Writes the values as floats. Returns false, and writes nothing, if too many of them are not exact floats. */
export function encodeFloats(sink: Sink, values: Float64Array, writeNested: WriteNested): boolean {
  let patches = 0;
  let last = 0;
  for (let i = 0; i < values.length; i++) {
    const value = values[i] as number;
    if (Math.fround(value) === value) last = value;
    // The limit grows with the position, so that other data is rejected after a few values.
    else if (patches > 8 + (i >>> 3)) return false;
    else positions[patches++] = i;
    floats[i] = last;
  }
  writePatches(sink, values, patches);
  writeNested(sink, floats.subarray(0, values.length));
  return true;
}

/** Reads what encodeFloats wrote into the first `count` values. */
export function decodeFloats(source: Source, out: Float64Array, count: number, readNested: ReadNested): void {
  const patches = skipPatches(source, out);
  readNested(source, floats, count);
  for (let i = 0; i < count; i++) {
    const value = floats[i] as number;
    // The bits of a widened NaN could differ between replicas.
    if (Number.isNaN(value)) throw source.malformed(`float ${i} is NaN`);
    out[i] = value;
  }
  applyPatches(source, patches, out, count);
}
