import { wordsOf } from "../columns.ts";
import { positions } from "../loops.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * Patches hold the FLOAT or DOUBLE values that an encoding does not reproduce bit for bit. Layout: u16 number of
 * patches, u16 position of each, then the bits of each. Values are copied as 32-bit words, which keeps the payload of a
 * NaN.
 */

/** Writes the values at the first `patches` of `positions`. Call it before packing integers, which overwrites those. */
export function writePatches(sink: Sink, values: Float64Array | Float32Array, patches: number): void {
  sink.u16(patches);
  if (patches === 0) return;
  const words = wordsOf(values);
  let at = sink.reserve(patches * (2 + values.BYTES_PER_ELEMENT));
  const { view } = sink;
  for (let p = 0; p < patches; p++, at += 2) view.setUint16(at, positions[p] as number, true);
  const perValue = values.BYTES_PER_ELEMENT / 4;
  for (let p = 0; p < patches; p++)
    for (let w = 0; w < perValue; w++, at += 4)
      view.setInt32(at, words[(positions[p] as number) * perValue + w] as number, true);
}

/** Skips the patches, and returns their position for `applyPatches`. */
export function skipPatches(source: Source, out: Float64Array | Float32Array): number {
  const start = source.at;
  source.take(source.u16() * (2 + out.BYTES_PER_ELEMENT));
  return start;
}

/** Overwrites the patched values among the first `count`. */
export function applyPatches(source: Source, start: number, out: Float64Array | Float32Array, count: number): void {
  const { view } = source;
  const patches = view.getUint16(start, true);
  if (patches === 0) return;
  const words = wordsOf(out);
  const perValue = out.BYTES_PER_ELEMENT / 4;
  let at = start + 2 + 2 * patches;
  for (let p = 0; p < patches; p++) {
    const i = view.getUint16(start + 2 + 2 * p, true);
    if (i >= count) throw source.malformed(`patch for value ${i} of only ${count} values`);
    for (let w = 0; w < perValue; w++, at += 4) words[i * perValue + w] = view.getInt32(at, true);
  }
}
