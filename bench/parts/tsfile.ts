/**
 * Measures block size and codec speed for each kind of data: `npm run bench -- tsfile [KIND...] [--json]`.
 *
 * A block has 1,000 rows and 10 columns, generated in advance. Rates are per CPU second of this process, because the
 * machine may be shared. Each rate is the best of five rounds of 200 ms. Sizes are given for encoder version 2, for
 * the newest version, and after a compaction, which also compresses texts.
 */
import {
  type ColumnBatch,
  checkBlock,
  encodeBlock,
  mergeBatches,
  NEWEST_ENCODER_VERSION,
  openBlock,
} from "@ringtide/tsfile";
import { COLUMNS, makeBatches, ROWS } from "../support/batches.ts";
import { KINDS } from "../support/data-kinds.ts";
import { printHeader } from "../support/header.ts";

const BATCHES = 16;
const ROUNDS = 5;
const ROUND_MS = 200;

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Returns the best rate in values per CPU second. */
function rate(valuesPerCall: number, call: (round: number) => void): number {
  let best = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const start = cpuMs();
    let calls = 0;
    let elapsed = 0;
    while (elapsed < ROUND_MS) {
      for (let i = 0; i < BATCHES; i++) call(i);
      calls += BATCHES;
      elapsed = cpuMs() - start;
    }
    best = Math.max(best, (calls * valuesPerCall) / (elapsed / 1000));
  }
  return Math.round(best);
}

let sink = 0;

function measure(kind: string) {
  const batches = makeBatches(kind, BATCHES);
  const blocks = batches.map((batch) => encodeBlock(batch));
  const points = ROWS * COLUMNS;
  const compact = (batch: ColumnBatch) => encodeBlock(batch, NEWEST_ENCODER_VERSION, { isThorough: true });
  const compacted = batches.map(compact);
  const perPoint = (some: readonly Uint8Array[]) =>
    Math.round((1000 * some.reduce((sum, block) => sum + block.length, 0)) / (points * BATCHES)) / 1000;
  return {
    name: kind,
    bytesPerPoint: perPoint(blocks),
    version2BytesPerPoint: perPoint(batches.map((batch) => encodeBlock(batch, 2))),
    compactedBytesPerPoint: perPoint(compacted),
    compactPerCpuSecond: rate(points, (i) => {
      sink += compact(batches[i] as ColumnBatch).length;
    }),
    encodePerCpuSecond: rate(points, (i) => {
      sink += encodeBlock(batches[i] as ColumnBatch).length;
    }),
    decodePerCpuSecond: rate(points, (i) => {
      sink += openBlock(compacted[i] as Uint8Array).batch().rows;
    }),
    checkPerCpuSecond: rate(points, (i) => {
      sink += checkBlock(blocks[i] as Uint8Array).rows;
    }),
  };
}

/** Returns values per CPU second for merging two batches with interleaved rows. */
function measureMerge(): number {
  const batches = makeBatches("walk", BATCHES);
  const shifted = batches.map((batch) => ({
    ...batch,
    times: batch.times && { base: batch.times.base, offsets: batch.times.offsets.map((offset) => offset + 500) },
  }));
  return rate(2 * ROWS * COLUMNS, (i) => {
    sink += mergeBatches([batches[i] as ColumnBatch, shifted[i] as ColumnBatch]).rows;
  });
}

const header = printHeader();
const named = process.argv.slice(2).filter((argument) => argument in KINDS);
const results = (named.length > 0 ? named : Object.keys(KINDS)).map(measure);
const mergePerCpuSecond = measureMerge();
const millions = (perSecond: number) => (perSecond / 1e6).toFixed(1).padStart(8);
console.log("                             bytes per value            M values per CPU second");
console.log("kind                 version 2    newest compacted   encode  compact   decode    check");
for (const row of results) {
  const sizes = [row.version2BytesPerPoint, row.bytesPerPoint, row.compactedBytesPerPoint];
  const rates = [row.encodePerCpuSecond, row.compactPerCpuSecond, row.decodePerCpuSecond, row.checkPerCpuSecond];
  const sizeColumns = sizes.map((size) => size.toFixed(3).padStart(10)).join("");
  console.log(`${row.name.padEnd(20)}${sizeColumns} ${rates.map(millions).join(" ")}`);
}
console.log(`merge of two interleaved batches: ${millions(mergePerCpuSecond).trim()} M values per CPU second`);
if (sink === 0) throw new Error("nothing was measured");
if (process.argv.includes("--json")) console.log(JSON.stringify({ ...header, kinds: results, mergePerCpuSecond }));
