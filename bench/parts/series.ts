/** Measures the life of a fleet's series in one replica: `npm run bench -- series [--devices N] [--series N]`. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { nullLogger, utf8Bytes } from "@ringtide/common";
import { createCompute, createDisk, createMetrics, openLevelKv, systemClock } from "@ringtide/common/node";
import { type Command, Engine, encodeCommand, encodeCompaction, IndexCache, markPathsNest } from "@ringtide/engine";
import { DataType, NEWEST_ENCODER_VERSION, plainRow, RowBuilder } from "@ringtide/tsfile";

const { values: flags } = parseArgs({
  options: {
    json: { type: "boolean", default: false },
    devices: { type: "string", default: "100000" },
    series: { type: "string", default: "10" },
  },
});
const [DEVICES, SERIES] = [Number(flags.devices), Number(flags.series)];
const DEVICES_PER_INSERT = 1000;
const encoderVersion = NEWEST_ENCODER_VERSION;

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

const directory = await mkdtemp(join(tmpdir(), "ringtide-bench-"));
const kv = await openLevelKv(join(directory, "kv"));
const compute = createCompute({ threads: 1 });

function open(): Promise<Engine> {
  return Engine.open({
    ...{ group: 16, directory: join(directory, "files"), kv, kvPrefix: utf8Bytes("group/16/"), compute },
    ...{ disk: createDisk(), clock: systemClock, logger: nullLogger, metrics: createMetrics() },
    ...{ indexCache: new IndexCache(64 << 20), autoCreateSeries: true, maxEntryBytes: 16 << 20 },
    slotStrategy: { name: "device-hash", slotCount: 10_000, salt: 2333 },
  });
}

let engine = await open();

async function usedBytes(): Promise<number> {
  collectGarbage();
  // Finalizers and finished calls release their buffers in a later turn.
  await setTimeout(100);
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

async function timed(what: string, work: () => unknown): Promise<void> {
  const since = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(since);
  console.log(`${what}: ${((user + system) / 1000).toFixed(0)} ms of CPU`);
}

function payloadOf(command: Command): Uint8Array {
  const payload = encodeCommand(undefined, command);
  markPathsNest(payload, true);
  return payload;
}

function apply(payload: Uint8Array): void {
  const outcome = engine.apply(engine.appliedIndex + 1, payload);
  if (!outcome.ok || outcome.affected === 0) throw new Error(`a command had no effect: ${JSON.stringify(outcome)}`);
}

function flush(): void {
  engine.flushMemtable(engine.appliedIndex + 1, new Uint8Array(0), { encoderVersion, digestVersion: 1 });
}

/** Entries that create the devices with one row each. */
function inserts(devices: number): Uint8Array[] {
  const measurements = Array.from({ length: SERIES }, (_, i) => `usage_${i}`);
  const types = measurements.map(() => DataType.DOUBLE);
  const values = measurements.map((_, i) => i);
  const all = Array.from({ length: devices }, (_, i) => {
    const row = plainRow({ device: `root.fleet.cpu.host_${i}`, measurements, types }, 1n, values);
    if (row === undefined) throw new Error("too many series for an unencoded row");
    return row;
  });
  return Array.from({ length: Math.ceil(devices / DEVICES_PER_INSERT) }, (_, i) =>
    payloadOf({
      kind: "insertBatch",
      batch: RowBuilder.batchOf(all.slice(i * DEVICES_PER_INSERT, (i + 1) * DEVICES_PER_INSERT)),
    }),
  );
}

async function create(): Promise<void> {
  const payloads = inserts(DEVICES);
  await timed("validate the inserts", () => {
    for (const payload of payloads) for (const _ of engine.check(payload));
  });
  await timed("apply them", () => payloads.forEach(apply));
  await timed("apply FLUSH, in one step", flush);
  await timed("write the file and the checkpoint", () => engine.settled());
}

async function expire(): Promise<void> {
  for await (const { devices, flushIndex } of engine.findEmptyDevices({ cutoffOf: () => 2n, feeds: [] }))
    apply(payloadOf({ kind: "expireDevices", devices: devices.map(({ path }) => path), flushIndex }));
  const inputs = engine.files().map(({ index }) => index);
  engine.compact(engine.appliedIndex + 1, encodeCompaction({ inputs, encoderVersion }));
  flush();
  await engine.settled();
  await engine.compacted();
}

console.log(`${DEVICES} devices of ${SERIES} series`);
// A first round loads all code and allocates the encoders' buffers, which would otherwise count as memory of the series.
inserts(DEVICES_PER_INSERT).forEach(apply);
flush();
await engine.settled();
await expire();
// The later measurements are of a reopened replica, so the baseline must not include the buffers of this one.
await engine.close();
engine = await open();
const emptyBytes = await usedBytes();
await create();
await engine.close();
await timed("open the replica", async () => {
  engine = await open();
});
const fullBytes = (await usedBytes()) - emptyBytes;
const perSeries = (bytes: number) => (bytes / (DEVICES * SERIES)).toFixed(1);
console.log(
  `memory: ${perSeries(fullBytes)} bytes per series; the schema estimates ${perSeries(engine.schema.sizeBytes)}`,
);
await timed("expire all devices, and compact", expire);
console.log(
  `memory afterward: ${(((await usedBytes()) - emptyBytes) / fullBytes).toFixed(3)} of that (target: at most 0.05)`,
);
inserts(DEVICES).forEach(apply);
flush();
await engine.settled();
await timed("delete all series, in one step", () =>
  apply(payloadOf({ kind: "deleteSeries", patterns: ["root.fleet"] })),
);
await engine.close();
await Promise.all([kv.close(), compute.close()]);
await rm(directory, { recursive: true });
if (flags.json) console.log(JSON.stringify({ bytesPerDevice: fullBytes / DEVICES }));
