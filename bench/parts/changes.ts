/**
 * Measures what readers of changes add to the CPU time of a row on one replica, in the worst case: one field, and devices
 * in random order. Rounds with and without readers alternate. The cost of a row omits parsing, the network and the log.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { PathPattern } from "@ringtide/common";
import { Engine, encodeCommand } from "@ringtide/engine";
import { anyLayoutOf, DataType, NEWEST_ENCODER_VERSION, RowBuilder } from "@ringtide/tsfile";
import { printColumns } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import { loneEngineOptions } from "../support/lone-engine.ts";

const { values: flags } = parseArgs({
  options: { devices: { type: "string", default: "1000000" }, pairs: { type: "string", default: "4" } },
});
printHeader();
const DEVICES = Number(flags.devices);
const ROUND_ROWS = 1_000_000;
const BATCH_ROWS = 5000;
/** A sixteenth of the default memtable budget. */
const MARKS_BYTES = 48 * 1024 * 1024;
const READERS = 3;
const START_MS = 1_700_000_000_000;
const layout = anyLayoutOf(["s"], [DataType.DOUBLE]);
const patterns = [new PathPattern("root.bench.**")];
const { signal } = new AbortController();

/** The CPU time of this thread, which is unaffected by other load on the machine. */
function cpuNs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) * 1000;
}

const paths = Array.from({ length: DEVICES }, (_, i) => `root.bench.d${i}`);
const root = await mkdtemp(join(tmpdir(), "bench-changes-"));
const options = await loneEngineOptions(root);
const engine = await Engine.open(options);
let index = 0;
let written = 0;

/** A prime step visits every device once before it repeats. */
function nextBatch() {
  const builder = RowBuilder.shared();
  for (const end = written + BATCH_ROWS; written < end; written++) {
    const time = BigInt(START_MS + Math.floor(written / DEVICES) * 1000);
    builder.addRow(paths[(written * 611_953) % DEVICES] as string, layout, time, [written + 0.5]);
  }
  return builder.finish();
}

/** Returns the nanoseconds per row of each step. */
async function round(hasReaders: boolean) {
  const { changes, schema } = engine;
  const ns = { leader: 0, apply: 0, readers: 0, flush: 0 };
  changes.keepMarks(hasReaders ? MARKS_BYTES : 0);
  const after = changes.now().index;
  for (let rows = 0; rows < ROUND_ROWS; rows += BATCH_ROWS) {
    const batch = nextBatch();
    const request = { session: 1, sequence: index + 1, acknowledged: index, retry: false };
    const startNs = cpuNs();
    const ids = batch.devices.map((path, row) => schema.rowTargets.deviceIdOf(path, batch.layoutAt(row)) ?? path);
    const payload = encodeCommand(undefined, {
      kind: "insertBatches",
      inserts: [{ request, batch: batch.withDevices(ids) }],
    });
    const encodedNs = cpuNs();
    engine.apply(++index, payload);
    ns.leader += encodedNs - startNs;
    ns.apply += cpuNs() - encodedNs;
  }
  const writtenNs = cpuNs();
  // Like continuous queries, they ask only for late rows.
  const request = { after, upTo: changes.now().index, patterns, maxTime: BigInt(START_MS - 1), signal };
  for (let reader = 0; hasReaders && reader < READERS; reader++) await Array.fromAsync(changes.spans(request));
  const readNs = cpuNs();
  engine.flushMemtable(++index, new Uint8Array(0), { encoderVersion: NEWEST_ENCODER_VERSION, digestVersion: 1 });
  await engine.settled();
  ns.readers = readNs - writtenNs;
  ns.flush = cpuNs() - readNs;
  return [ns.leader, ns.apply, ns.readers, ns.flush].map((total) => total / ROUND_ROWS);
}

function medians(rounds: readonly (readonly number[])[]): readonly number[] {
  const medianOf = (step: number) => rounds.map((one) => one[step] as number).sort((a, b) => a - b)[rounds.length >> 1];
  return [0, 1, 2, 3].map((step) => medianOf(step) as number);
}

await round(true);
const without: (readonly number[])[] = [];
const withReaders: (readonly number[])[] = [];
for (let pair = 0; pair < Number(flags.pairs); pair++) {
  // Later rounds have more files and garbage, so neither kind may always come first.
  for (const hasReaders of pair % 2 === 0 ? [false, true] : [true, false])
    (hasReaders ? withReaders : without).push(await round(hasReaders));
}
const lineOf = (name: string, steps: readonly number[]) => [
  name,
  ...[...steps, steps.reduce((sum, ns) => sum + ns)].map((ns) => ns.toFixed(0)),
];
printColumns([
  [`ns per row, ${DEVICES} devices`, "leader", "apply", "readers", "flush", "total"],
  lineOf("no reader", medians(without)),
  lineOf(`${READERS} readers`, medians(withReaders)),
]);
await engine.close();
await options.kv.close();
await rm(root, { recursive: true });
