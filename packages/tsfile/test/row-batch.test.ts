import { ByteReader, ByteWriter, hasCode } from "@ringtide/common";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import {
  anyLayoutOf,
  ERA_SPAN,
  isDate,
  MAX_TIME,
  MIN_TIME,
  type RowBatch,
  RowBatchReader,
  RowBatchWriter,
  RowBuilder,
  SeriesType,
  type Value,
} from "../src/index.ts";

const { BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT, DATE } = SeriesType;

interface TestRow {
  readonly device: string;
  readonly time: bigint;
  readonly types: readonly SeriesType[];
  readonly values: readonly Value[];
}

function batchOf(rows: readonly TestRow[]): RowBatch {
  const builder = RowBuilder.shared();
  for (const { device, time, types, values } of rows) {
    const names = types.map((type, i) => `s${i}_${type}`);
    builder.addRow(device, anyLayoutOf(names, types), time, values);
  }
  return builder.finish();
}

function rowsOf(batch: RowBatch): TestRow[] {
  return batch.devices.map((device, row) => {
    return { device, time: batch.timeAt(row), types: batch.layoutAt(row).types, values: batch.valuesAt(row) };
  });
}

function bytesOf(batch: RowBatch): Uint8Array {
  const writer = new ByteWriter();
  new RowBatchWriter(writer).write(batch);
  return writer.finish();
}

function received(bytes: Uint8Array): RowBatch {
  const reader = new ByteReader(bytes, "rows");
  const batch = new RowBatchReader(reader).readReceived();
  reader.end();
  return batch;
}

/** 32 rows that repeat these values. */
function column(type: SeriesType, values: readonly Value[]): TestRow[] {
  return Array.from({ length: 32 }, (_, i) => {
    return { device: "root.d", time: 0n, types: [type], values: [values[i % values.length] as Value] };
  });
}

it.each<[string, SeriesType, readonly Value[], number]>([
  ["a constant", INT64, [7n], 0],
  ["a range of 255", INT64, [-5n, 250n], 1],
  ["a range of 256", INT64, [-5n, 251n], 2],
  ["a range of 65,536", INT64, [0n, 65_536n], 4],
  ["a range of 2^32", INT64, [0n, 2n ** 32n], 8],
  ["integers that a double would round", INT64, [2n ** 53n, 2n ** 53n + 1n], 8],
  ["the least INT32", INT32, [-(2 ** 31), 3 - 2 ** 31], 1],
  ["tenths", DOUBLE, [20, 20.1, -0.3], 1],
  ["decimal FLOATs", FLOAT, [Math.fround(98.2), Math.fround(98.25)], 1],
  ["negative zero", DOUBLE, [1, -0], 8],
  ["NaN", DOUBLE, [1, Number.NaN], 8],
  ["infinity", DOUBLE, [Number.POSITIVE_INFINITY], 8],
  ["a sum with a rounding error", DOUBLE, [0.1 + 0.2, 0.3], 8],
])("%s keeps its values in the least width", (_, type, values, width) => {
  const rows = column(type, values);
  const batch = received(bytesOf(batchOf(rows)));
  expect(rowsOf(batch)).toEqual(rows);
  expect(batch.formats[0]?.columns[0]?.width).toBe(width);
});

it("a device number beyond the paths of its batch is rejected", () => {
  const bytes = bytesOf(batchOf(column(BOOLEAN, [true])));
  // The last row ends with its device and its value.
  bytes[bytes.length - 2] = 4;
  expect(() => received(bytes)).toThrow("unknown device number 2");
});

it("fewer than 32 rows of a layout keep their full width", () => {
  expect(batchOf(column(INT64, [1n]).slice(1)).formats[0]?.isNarrow).toBe(false);
});

it("a batch is unchanged when its builder is used again", () => {
  const rows = column(DOUBLE, [1.5, Math.PI]);
  const batch = batchOf(rows);
  batchOf(column(DOUBLE, [Math.E, 7]));
  expect(rowsOf(batch)).toEqual(rows);
});

it.each([
  [["root.a", "root.ab"], "root"],
  [["root.a.x", "root.ab.x"], "root"],
  [["root.a", "root.a.x", "root.a.xy"], "root.a"],
  [["root.a.x", "other"], ""],
])("the common prefix of %j is '%s'", (devices, prefix) => {
  const rows = devices.map((device) => ({ device, time: 0n, types: [BOOLEAN], values: [true] }));
  expect(batchOf(rows).commonPrefix()).toBe(prefix);
});

function randomRows(random: SeededRandom, count: number): TestRow[] {
  const span = random.pick([1, 200, 70_000, 2 ** 31]);
  const shift = random.pick([0, -1000, 2 ** 40]);
  const start = random.pick([0n, 1_700_000_000_000n, -5000n, ERA_SPAN - 100n, MIN_TIME, MAX_TIME - 2n ** 31n]);
  const valueFor = (type: SeriesType): Value => {
    const n = random.below(span);
    if (type === BOOLEAN) return n % 2 === 0;
    if (type === TEXT) return random.pick(["", "on", "ä😀", "\uFEFFx"]);
    if (type === DATE) return 2026_01_01 + (n % 28);
    if (type === INT32) return n - 1000;
    if (type === INT64) return BigInt(n + shift);
    return type === FLOAT ? Math.fround(n / 10) : (n + shift) / 100;
  };
  const layouts = [
    [DOUBLE, INT64],
    [TEXT, FLOAT, BOOLEAN, TEXT, INT32, DATE],
  ].slice(0, 1 + random.below(2));
  return Array.from({ length: count }, () => {
    const types = random.pick(layouts);
    const time = start + BigInt(random.below(span));
    return { device: `root.d${random.below(4)}`, time, types, values: types.map(valueFor) };
  });
}

it(`random rows come back in their order, within the stated size and time range (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  for (let i = 0; i < amount(60, 5000); i++) {
    const rows = randomRows(random, 1 + random.below(150));
    const batch = batchOf(rows);
    const bytes = bytesOf(batch);
    expect(rowsOf(received(bytes))).toEqual(rows);
    expect(bytes.length).toBeLessThanOrEqual(batch.maxBytes());
    const times = BigInt64Array.from(rows, ({ time }) => time).sort();
    expect(batch.timeRange).toEqual({ from: times[0], to: times.at(-1) });
  }
});

it(`a mutated batch is rejected, or has only valid rows (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  const originals = [3, 40, 80].map((count) => bytesOf(batchOf(randomRows(random, count))));
  let accepted = 0;
  const attempts = 2000;
  for (let i = 0; i < attempts; i++) {
    const bytes = random.pick(originals).slice();
    bytes[random.below(random.pick([bytes.length, 100]))] = random.below(256);
    try {
      for (const { device, time, types, values } of rowsOf(received(bytes))) {
        const hasBadDate = values.some((value, at) => types[at] === DATE && !isDate(value as number));
        if (typeof device !== "string" || time < MIN_TIME || time > MAX_TIME || hasBadDate)
          expect.fail(`mutation ${i} was accepted with an invalid row`);
      }
      accepted++;
    } catch (error) {
      if (!hasCode(error, "FRAME_MALFORMED")) throw error;
    }
  }
  expect(accepted).toBeGreaterThan(attempts / 10);
  expect(accepted).toBeLessThan(attempts * 0.9);
});
