import { join } from "node:path";
import { SeededRandom, seeds } from "@ringtide/testkit/testing";
import { DataType, ERA_SPAN, FileReader, Pack, type Value } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { scanDevice } from "../../../test/support/device-reads.ts";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import type { DeviceBlock } from "../src/api.ts";
import { block, collect, range, rowsOf } from "./support/blocks.ts";
import { ALWAYS, expectedRows, insert, rows, rowsFrom, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";

const start = useHosts();
const { BOOLEAN, DOUBLE, FLOAT, INT32, INT64, TEXT } = DataType;
const { signal } = new AbortController();

const MODELS: readonly (readonly DataType[])[] = [[DOUBLE, DOUBLE, DOUBLE], [INT64, TEXT, FLOAT, BOOLEAN], [INT32]];

interface Readings {
  readonly device: string;
  readonly types: readonly DataType[];
  readonly times: readonly bigint[];
  /** By column, then row. */
  readonly values: readonly (readonly (Value | undefined)[])[];
}

function sampleValue(type: DataType, n: number): Value {
  if (type === INT64) return BigInt(n * n);
  if (type === TEXT) return `state ${n % 5}`;
  if (type === BOOLEAN) return n % 3 === 0;
  return type === INT32 ? n : (n % 97) / 4;
}

/** Devices of several models and two eras, with regular and irregular times, and some with nulls. */
function fleetOf(devices: number, round: number, seed: number): readonly Readings[] {
  const random = new SeededRandom(seed + round);
  const below = (limit: number) => random.below(limit);
  return range(0, devices).map((number) => {
    const types = MODELS[number % MODELS.length] as readonly DataType[];
    const steps = range(0, 1 + below(12));
    const era = number % 7 === 0 ? -ERA_SPAN : 0n;
    const times = steps.map((row) => era + BigInt(1000 * round + 10 * row + (number % 5 === 0 ? below(9) : 0)));
    const isNull = (column: number) => number % 4 === 0 && column > 0 && below(3) === 0;
    const values = types.map((type, c) =>
      steps.map((row) => (row > 0 && isNull(c) ? undefined : sampleValue(type, below(500)))),
    );
    return { device: `root.sg.d${number}`, types, times, values };
  });
}

function blockOf({ device, types, times, values }: Readings, from = 0, to = times.length): DeviceBlock {
  const columns = types.map((type, c) => [`s${c}`, type, values[c]?.slice(from, to) ?? []] as const);
  return block(device, times.slice(from, to), ...columns);
}

const singleRowsOf = (one: Readings) => one.times.map((_, row) => blockOf(one, row, row + 1));
const dataFiles = async (host: Host) => (await host.records()).filter(({ name }) => name.endsWith(".tsfile"));
const indexesOf = (host: Host) => host.engine.files().map(({ index }) => index);

/** Writes two files and compacts them. Returns the digests of all three. */
async function digestsOf(host: Host, rounds: readonly (readonly DeviceBlock[])[], deleted: string) {
  for (const [round, blocks] of rounds.entries()) {
    insert(host, ...blocks);
    const time = BigInt(1000 * round + 9);
    host.apply({ kind: "deleteData", patterns: [deleted], from: time, to: time });
    await host.flushMemtable();
  }
  const flushed = await dataFiles(host);
  await host.compact(indexesOf(host));
  return [...flushed, ...(await dataFiles(host))].map(({ digest }) => digest);
}

it.each(seeds(1))("the bytes of packs do not depend on the way in which rows arrived, seed %i", async (seed) => {
  const rounds = [0, 1].map((round) => fleetOf(80, round, seed));
  const whole = rounds.map((fleet) => fleet.map((one) => blockOf(one)));
  // The first row stays first, because it creates the series.
  const shuffled = (one: Readings) => singleRowsOf(one).map((_, i, all) => all.at(-i) as DeviceBlock);
  const expected = await digestsOf(await start({ blockRows: 256 }), whole, "root.other");
  expect(expected).toHaveLength(3);
  for (const [blocks, deleted] of [
    [rounds.map((fleet) => fleet.flatMap(singleRowsOf)), "root.other"],
    [rounds.map((fleet) => fleet.flatMap(shuffled)), "root.other"],
    // A deletion between two rows sends their device through the general merge.
    [whole, "root.sg"],
  ] as const)
    expect(await digestsOf(await start({ blockRows: 256 }), blocks, deleted)).toEqual(expected);
});

it("a deletion that touches no block does not change the bytes of a wide device with empty rows", async () => {
  const wide = (times: readonly number[], text: (row: number) => string | undefined) =>
    block("root.sg.d", times.map(BigInt), ...range(0, 500).map((c) => [`s${c}`, TEXT, times.map(text)] as const));
  const sparse = wide(range(10, 20), (time) => (time % 2 === 0 ? "x".repeat(90) : undefined));
  const rounds = [[sparse, wide([100], () => "y")], [sparse]];
  expect(await digestsOf(await start(), rounds, "root.sg")).toEqual(
    await digestsOf(await start(), rounds, "root.other"),
  );
});

it("each member has its own rows, after a flush and after a compaction", async () => {
  const host = await start({ blockRows: 256 });
  const rounds = [0, 1].map((round) => fleetOf(60, round, 1));
  await digestsOf(
    host,
    rounds.map((fleet) => fleet.flatMap(singleRowsOf)),
    "root.other",
  );
  for (const { device, types } of rounds[0] ?? []) {
    const own = rounds.flat().filter((one) => one.device === device);
    const measurements = types.map((_, c) => `s${c}`);
    const found = scanDevice(host.engine, { device, measurements, range: ALWAYS, descending: false, signal });
    expect(rowsOf(await collect(found))).toEqual(
      own.flatMap(({ times, values }) => times.map((time, row) => [time, ...values.map((one) => one[row] ?? null)])),
    );
  }
});

it("a device leaves its pack when a compaction gives it enough rows", async () => {
  const host = await start();
  const membersOfFiles = async () => {
    const counts: number[] = [];
    for (const { name } of await dataFiles(host)) {
      const reader = await FileReader.open(unsyncedDisk(), join(host.filesDirectory, name));
      const contents = await Promise.all(reader.devices().map(({ id }) => reader.contentOf(id)));
      counts.push(contents.filter((one) => one instanceof Pack).length);
      await reader.close();
    }
    return counts;
  };
  for (const round of [0, 1]) {
    insert(host, rowsFrom(300 * round, 300, "root.sg.busy"), rowsFrom(3 * round, 3, "root.sg.quiet"));
    await host.flushMemtable();
  }
  expect(await membersOfFiles()).toEqual([2, 2]);
  await host.compact(indexesOf(host));
  expect(await membersOfFiles()).toEqual([1]);
  expect(await rows(host, "root.sg.busy")).toEqual(expectedRows(0, 600));
  expect(await rows(host, "root.sg.quiet")).toEqual(expectedRows(0, 6));
});

it("finds the devices of a file whose directory does not fit into the cache", async () => {
  const host = await start({ cacheBytes: 8 * 1024 });
  const devices = range(0, 1500).map((number) => `root.sg.d${number}`);
  insert(host, ...devices.map((device, number) => rowsFrom(number, 1, device)));
  await host.flushMemtable();
  for (const number of [0, 255, 256, 1499, 700, 1])
    expect(await rows(host, devices[number])).toEqual(expectedRows(number, 1));
  const seen = new Map<number, unknown>();
  const series = [{ measurement: "s", type: DOUBLE }];
  await host.engine.last(
    { devices, seriesOf: () => series, range: ALWAYS, signal },
    { point: (at, _, time, value) => void seen.set(at, [time, value]) },
  );
  expect(devices.map((_, at) => seen.get(at))).toEqual(expectedRows(0, 1500));
});

// Replicas compare these digests. If one changes, the change needs a new encoder version.
it("writes the same bytes in every release", async () => {
  const rounds = [0, 1].map((round) => fleetOf(200, round, 1));
  const host = await start({ blockRows: 256, encoderVersionAt: () => 3 });
  const blocks = rounds.map((fleet) => fleet.flatMap(singleRowsOf));
  expect(await digestsOf(host, blocks, "root.other")).toEqual([
    "8928576217658663",
    "5403b8bf4db50162",
    "4a7919822082952d",
  ]);
});
