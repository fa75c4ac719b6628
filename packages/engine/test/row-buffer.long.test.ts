import { crc32c } from "@ringtide/common";
import { seeds } from "@ringtide/testkit/testing";
import { anyLayoutOf, DataType, ERA_SPAN, MIN_TIME, RowBuilder, type Value, valueAt, valuesIn } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { BufferedRows } from "../src/memory/buffered-rows.ts";
import { Memtable } from "../src/memory/memtable.ts";
import { rowIdsOf } from "../src/memory/row-pages.ts";
import { decodeInMemory, type Source, type Wanted } from "../src/sources/source.ts";
import { SeededRandom } from "./support/random.ts";
import { type CutBlock, ReleasedBuffer, type Row } from "./support/released-buffer.ts";

/** The encoder version of release 0.3.0. */
const VERSION = 2;
/** Enough for narrow columns, and few enough that a new run for each batch would move the end of a block. */
const BATCH_ROWS = 32;
const { BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT, BLOB } = DataType;
const TYPES = [DOUBLE, TEXT, BOOLEAN, INT64, BLOB, FLOAT, INT32] as const;

const deviceOf = (id: number) => ({ id, slot: id % 3, deletedAt: 0 });
const range = (length: number, from = 0) => Array.from({ length }, (_, i) => from + i);
const doubles = (ids: readonly number[]): Wanted[] => ids.map((id) => ({ id, type: DOUBLE }));
const counting = (time: number, series: readonly Wanted[]): Row => ({
  time: BigInt(time),
  series,
  values: series.map(({ id }) => time + id),
});

type TestDevice = ReturnType<typeof deviceOf>;

/** Adds rows as one batch. Its columns are narrow if it has enough rows of one layout. */
function addRows(memtable: Memtable, index: number, rows: readonly (readonly [TestDevice, Row])[]): void {
  const builder = RowBuilder.shared();
  for (const [, { time, series, values }] of rows) {
    const names = series.map((_, i) => `s${i}`);
    const types = series.map(({ type }) => type);
    builder.addRow("root.d", anyLayoutOf(names, types), time, values);
  }
  const ids = rows.map(([, { series }]) => rowIdsOf(series.map(({ id }) => id)));
  memtable.addRows(index, builder.finish(), { devices: rows.map(([device]) => device), ids });
}

function addRow(memtable: Memtable, device: TestDevice, index: number, row: Row): void {
  addRows(memtable, index, [[device, row]]);
}

function randomValue(random: SeededRandom, type: DataType): Value {
  const n = random.below(2000) - 1000;
  if (type === TEXT)
    return random.pick(["", "a", "ä€😀", "\uFEFFb", "x".repeat(n + 1000), "y".repeat(n > 900 ? 70_000 : 3)]);
  if (type === BLOB) return `0x${"fe".repeat(random.below(5))}`;
  if (type === BOOLEAN) return n > 0;
  if (type === INT64) return BigInt(n) << 50n;
  return type === INT32 ? n : random.pick([n / 4, -0, Number.POSITIVE_INFINITY, n > 900 ? Number.NaN : n]);
}

/** With `shift`, the time and the numbers are close to it, so that a batch can narrow them. */
function randomRow(random: SeededRandom, deviceId: number, shift = 0): Row {
  const columns = random.pick([range(7), range(7), range(3, 2), [6, 0, 3], [random.below(7)], range(40).reverse()]);
  const series = columns.map((column) => ({ id: 100 * deviceId + column, type: TYPES[column % 7] as DataType }));
  if (shift !== 0) {
    const near = (type: DataType): Value => {
      const n = shift * 100 - random.below(300);
      return type === DOUBLE
        ? n / 10
        : type === FLOAT
          ? n / 4
          : type === INT32
            ? n
            : type === INT64
              ? BigInt(-n)
              : n > 0;
    };
    const values = series.map(({ type }) => (type === TEXT ? "ä" : type === BLOB ? "0xfe" : near(type)));
    return { time: BigInt(shift + random.below(40)), series, values };
  }
  const base = random.below(50) === 0 ? random.pick([MIN_TIME, -ERA_SPAN, ERA_SPAN - 20n, 2n ** 40n]) : 0n;
  return { time: base + BigInt(random.below(40)), series, values: series.map(({ type }) => randomValue(random, type)) };
}

const summaryOf = ({ index, seriesIds, bytes }: CutBlock) => [index, seriesIds.join(), bytes.length, crc32c(bytes)];

function contentOf(source: Source) {
  const batch = decodeInMemory(source, range(source.seriesIds.length));
  return { times: Array.from(batch.times?.offsets ?? []), columns: batch.columns.map(valuesIn) };
}

describe("single rows are cut into the same blocks as in release 0.3.0", () => {
  const text = (time: number, value: string): Row => ({
    time: BigInt(time),
    series: [{ id: 1, type: TEXT }],
    values: [value],
  });
  it.each<[string, number, (i: number) => Row]>([
    ["by their number", 2100, (i) => counting(i, doubles([1, 2]))],
    ["by the weight of values", 300, (i) => counting(i, doubles(range(500)))],
    ["by the weight of texts, in UTF-16 units", 700, (i) => text(i, "€😀a".repeat(500))],
    ["by the weight of changing series", 1020, (i) => counting(i, doubles(range(120, i % 2)))],
    ["by their columns", 12, (i) => counting(i, doubles(range(512, 512 * i)))],
    ["by their empty cells", 800, (i) => counting(i, doubles([i]))],
    ["around a row that is too large by itself", 3, (i) => text(i, "a".repeat(i === 1 ? 1_100_000 : 1))],
  ])("%s", (_, count, rowAt) => {
    const [memtable, released] = [new Memtable(VERSION), new ReleasedBuffer(VERSION)];
    // Each batch has other bases, which must not start a new run.
    for (let i = 0; i < count; i += BATCH_ROWS) {
      const rows = range(Math.min(BATCH_ROWS, count - i), i).map((at) => [deviceOf(1), rowAt(at)] as const);
      addRows(memtable, i + 1, rows);
      for (const [, row] of rows) released.add(i + 1, row, 0);
    }
    released.seal();
    expect(released.blocks.length).toBeGreaterThan(1);
    const [device] = memtable.sealedDevices();
    expect(device?.blocks().map(summaryOf)).toEqual(released.blocks.map(summaryOf));
  });

  it.each(seeds(2))("with random rows and deletions, seed %i", (seed) => {
    const random = new SeededRandom(seed);
    const memtable = new Memtable(VERSION);
    const devices = [3, 1, 2].map((id) => ({ ...deviceOf(id), released: new ReleasedBuffer(VERSION) }));
    for (const index of range(400, 1)) {
      const device = random.pick(devices);
      if (random.below(40) === 0) device.deletedAt = index;
      else {
        const owners = random.below(20) === 0 ? range(200).map(() => random.pick(devices)) : [device];
        const rows = owners.map(
          (owner) => [owner, randomRow(random, owner.id, owners.length > 1 ? index : 0)] as const,
        );
        addRows(memtable, index, rows);
        for (const [owner, row] of rows) owner.released.add(index, row, owner.deletedAt);
      }
    }
    for (const { released } of devices) released.seal();
    expect(Array.from(memtable.sealedDevices(), ({ id, slot, blocks }) => [id, slot, blocks().map(summaryOf)])).toEqual(
      devices.map(({ id, slot, released }) => [id, slot, released.blocks.map(summaryOf)]),
    );
  });
});

it.each(seeds(2))("a copy has the same rows, and a last value is the one in the last row, seed %i", (seed) => {
  const random = new SeededRandom(seed);
  const memtable = new Memtable(VERSION);
  for (const index of range(60, 1)) {
    const id = 1 + random.below(6);
    addRow(memtable, deviceOf(id), index, randomRow(random, id));
    const [rows, copy] = [memtable.sourcesOf(id).at(-1), memtable.copiedSourcesOf(id).at(-1)] as [Source, Source];
    expect(contentOf(copy)).toEqual(contentOf(rows));
    const batch = decodeInMemory(rows, range(rows.seriesIds.length));
    for (const [i, column] of batch.columns.entries()) {
      const last = rows.valueAtLast?.(i);
      expect(copy.valueAtLast?.(i)).toBe(last);
      if (last !== undefined) expect(last).toBe(valueAt(column, batch.rows - 1));
    }
    expect(rows.seriesIds.some((_, i) => rows.valueAtLast?.(i) !== undefined)).toBe(true);
  }
});

it.each([0, 1, 16, 17, 59])("buffers that are decoded together sort a row that is %i places late", (places) => {
  const memtable = new Memtable(VERSION);
  const times = range(59, 1).toSpliced(places, 0, 0);
  const withRepeatedTime = range(60).toSpliced(places + 1, 0, 0);
  const buffers = [times, withRepeatedTime, times].map((own, id) => {
    for (const [i, time] of own.entries())
      addRow(memtable, deviceOf(id), 100 * id + i + 1, counting(time, doubles([id])));
    return memtable.sourcesOf(id).at(-1) as BufferedRows;
  });
  const decoded = BufferedRows.decodeTogether(buffers).map((rows) =>
    rows?.batch.columns.flatMap((column) => valuesIn(column).slice(rows.from, rows.to)),
  );
  expect(decoded).toEqual([range(60), undefined, range(60, 2)]);
});

it("a read keeps its rows after they were encoded and their pages were dropped", () => {
  const memtable = new Memtable(VERSION);
  const series = doubles(range(10));
  for (const time of range(1000)) addRow(memtable, deviceOf(1), 1, counting(time, series));
  const [held] = memtable.sourcesOf(1) as [Source];
  const before = contentOf(held);
  for (const time of range(3000, 1000)) addRow(memtable, deviceOf(1), 2, counting(time, series));
  expect(contentOf(held)).toEqual(before);
  expect(before.columns[3]).toEqual(range(1000, 3));
});

it("the memory of rows is freed when they are encoded", () => {
  const memtable = new Memtable(VERSION);
  const series = doubles(range(10));
  for (const time of range(10 * 1024)) addRow(memtable, deviceOf(1), 1, counting(time, series));
  expect(memtable.sizeBytes).toBeLessThan(10 * 1024 * 12);
});

it.each([
  ["small integers", 25, 29, (time: number, id: number) => (time + id) % 100],
  ["arbitrary doubles", 93, 105, (time: number, id: number) => Math.sqrt(time + id)],
])("a fleet's row of ten %s takes %i to %i bytes, and a device under 190", (_, least, most, valueFor) => {
  const memtable = new Memtable(VERSION);
  expect(memtable.sizeBytes).toBe(0);
  const devices = 4000;
  const sizes = range(5).map((time) => {
    const rows = range(devices).map((id) => {
      const series = doubles(range(10, 10 * id));
      return [
        deviceOf(id),
        { time: BigInt(time), series, values: series.map((one) => valueFor(time, one.id)) },
      ] as const;
    });
    addRows(memtable, 1, rows);
    return memtable.sizeBytes / devices;
  });
  const rowBytes = ((sizes[4] as number) - (sizes[0] as number)) / 4;
  expect(rowBytes).toBeGreaterThan(least);
  expect(rowBytes).toBeLessThan(most);
  expect((sizes[0] as number) - rowBytes).toBeGreaterThan(120);
  expect((sizes[0] as number) - rowBytes).toBeLessThan(190);
});
