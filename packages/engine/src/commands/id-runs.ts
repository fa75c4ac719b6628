import type { ByteReader, ByteWriter } from "@ringtide/common";
import type { IdRuns } from "../api.ts";

/** The ids may be unordered and may repeat. */
export function idRunsOf(ids: readonly number[]): IdRuns {
  const runs: number[] = [];
  for (const id of Float64Array.from(ids).sort()) {
    if (id <= (runs.at(-1) ?? -1)) runs[runs.length - 1] = id + 1;
    else runs.push(id, id + 1);
  }
  return runs;
}

export function isInRuns(runs: IdRuns, id: number): boolean {
  let low = 0;
  for (let high = runs.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if ((runs[middle] as number) <= id) low = middle + 1;
    else high = middle;
  }
  return low % 2 === 1;
}

/** Writes the differences between the bounds, so that most runs take two bytes. */
export function writeIdRuns(writer: ByteWriter, runs: IdRuns): void {
  writer.u32(runs.length / 2);
  for (const [at, bound] of runs.entries()) writer.varint(bound - (runs[at - 1] ?? 0));
}

export function readIdRuns(reader: ByteReader): IdRuns {
  const runs: number[] = [];
  for (let left = 2 * reader.count(2); left > 0; left--) runs.push((runs.at(-1) ?? 0) + reader.varint());
  return runs;
}
