import { type FixedValues, wordsOf } from "../columns.ts";
import { numbers } from "../loops.ts";
import { MAX_BLOCK_ROWS } from "../types.ts";
import { decodeInt32s, encodeInt32s } from "./integers.ts";
import { type ReadNested, valuesLike, type WriteNested, wordsPerValue } from "./nested.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * Layout of RUNS: u16 number of runs, the length of each run as integers, then the value of each run as nested values.
 */

const SAMPLES = 32;
const MAX_SAMPLED_CHANGES = 6;
const MIN_MEAN_LENGTH = 4;

const lengths = new Int32Array(MAX_BLOCK_ROWS);
const runBuffer = new ArrayBuffer((8 * MAX_BLOCK_ROWS) / MIN_MEAN_LENGTH);

/** Values are compared and copied as integers, which keeps the bits of a NaN and the sign of a zero. */
function unitsOf(values: FixedValues): Uint8Array | Int32Array {
  return values instanceof Uint8Array ? values : wordsOf(values);
}

/** Writes the values as runs. Returns false, and writes nothing, if the runs are too short. */
export function encodeRuns(sink: Sink, values: FixedValues, writeNested: WriteNested): boolean {
  const count = values.length;
  const units = unitsOf(values);
  const perValue = wordsPerValue(values);
  if (!changesRarely(units, perValue)) return false;
  const limit = Math.floor(count / MIN_MEAN_LENGTH);
  const runUnits = unitsOf(valuesLike(values, runBuffer, limit));
  let runs = 0;
  for (let at = 0; at < units.length; runs++) {
    if (runs === limit) return false;
    const low = units[at] as number;
    const high = units[at + perValue - 1] as number;
    const start = at;
    at = units instanceof Uint8Array ? endOfByteRun(units, at) : endOfRun(units, at, perValue);
    lengths[runs] = (at - start) / perValue;
    runUnits[runs * perValue] = low;
    runUnits[runs * perValue + perValue - 1] = high;
  }
  sink.u16(runs);
  encodeInt32s(sink, lengths, runs);
  writeNested(sink, valuesLike(values, runBuffer, runs));
  return true;
}

function endOfByteRun(booleans: Uint8Array, start: number): number {
  const end = booleans.indexOf(1 - (booleans[start] as number), start);
  return end < 0 ? booleans.length : end;
}

function endOfRun(words: Int32Array, start: number, perValue: number): number {
  let at = start + perValue;
  while (at < words.length && words[at] === words[at - perValue]) at++;
  return at - (at % perValue);
}

function changesRarely(units: Uint8Array | Int32Array, perValue: number): boolean {
  const pairs = units.length / perValue - 1;
  let changes = 0;
  for (let s = 0; s < SAMPLES; s++) {
    // Each sample is at another offset within its stretch, so that the samples do not all hit the ends of equal runs.
    const at = perValue * Math.floor(((s + ((s * 13) % SAMPLES) / SAMPLES) * pairs) / SAMPLES);
    const isSame = units[at] === units[at + perValue] && units[at + perValue - 1] === units[at + 2 * perValue - 1];
    if (!isSame && ++changes > MAX_SAMPLED_CHANGES) return false;
  }
  return true;
}

/** Reads what encodeRuns wrote into the first `count` values. */
export function decodeRuns(source: Source, out: FixedValues, count: number, readNested: ReadNested): void {
  const runs = source.u16();
  if (runs === 0 || runs > count) throw source.malformed(`${runs} runs for ${count} values`);
  decodeInt32s(source, numbers, runs);
  let total = 0;
  for (let run = 0; run < runs; run++) {
    const length = numbers[run] as number;
    if (length < 1) throw source.malformed(`run ${run} has ${length} values`);
    lengths[run] = length;
    total += length;
  }
  if (total !== count) throw source.malformed(`the runs have ${total} values instead of ${count}`);
  readNested(source, out, runs);
  // The last run is expanded first, so that no value is overwritten before it has been read.
  const units = unitsOf(out);
  for (let run = runs - 1, end = count; run >= 0; run--) {
    const start = end - (lengths[run] as number);
    if (out.BYTES_PER_ELEMENT < 8) units.fill(units[run] as number, start, end);
    else fillPairs(units as Int32Array, run, start, end);
    end = start;
  }
}

function fillPairs(words: Int32Array, from: number, start: number, end: number): void {
  const low = words[2 * from] as number;
  const high = words[2 * from + 1] as number;
  for (let at = 2 * start; at < 2 * end; at += 2) {
    words[at] = low;
    words[at + 1] = high;
  }
}
