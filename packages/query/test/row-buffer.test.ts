/* The buffer that sorts raw rows, against a plain sort. */

import { amount } from "@ringtide/testkit/testing";
import {
  columnFromValues,
  DataType,
  ERA_SPAN,
  type SeriesType,
  timeAt,
  timesFromBigints,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import fc from "fast-check";
import { expect, it } from "vitest";
import { MemoryBudget } from "../src/budget.ts";
import { ALL_TIMES } from "../src/ranges.ts";
import type { PartitionedList, PlannedShape, ResultBatch } from "../src/replica/pipeline/model.ts";
import { Pass } from "../src/replica/pipeline/pass.ts";
import { RowBuffer } from "../src/replica/pipeline/row-buffer.ts";
import { RowKeys } from "../src/replica/pipeline/row-keys.ts";
import type { FilteredBatch } from "../src/replica/pipeline/shapes.ts";

const { BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT } = DataType;
/** More columns than the null bits of one word. */
const LAYOUT = Array.from({ length: 6 }, () => [INT64, TEXT, BOOLEAN, FLOAT, INT32, DOUBLE]).flat();

function shapeWith(hasColumn: (column: number) => boolean): PlannedShape {
  const outputs = [...LAYOUT.keys()].filter(hasColumn).map((column, source) => ({ column, source }));
  return { layout: LAYOUT, outputs } as unknown as PlannedShape;
}

const SHAPES = [shapeWith(() => true), shapeWith((at) => at % 5 === 1), shapeWith((at) => at === 0)];

interface Row {
  readonly device: number;
  readonly time: bigint;
}

function valueFor({ device, time }: Row, column: number): Value | null {
  const number = Number(BigInt.asUintN(12, time)) + 3 * device + column;
  const type = LAYOUT[column];
  if (number % 7 === 0) return null;
  if (type === TEXT) return "é".repeat(number % 40);
  return type === BOOLEAN ? number % 2 === 0 : type === INT64 ? BigInt.asIntN(64, time - 2n) : number;
}

/** The rows must have one shape and era. Its first row is in no run. */
function batchOf(rows: readonly Row[], { outputs }: PlannedShape): FilteredBatch {
  const all = [rows[0] as Row, ...rows];
  const from = Uint32Array.from(rows, (_, at) => at + 1);
  const valuesOf = (column: number) => all.map((row) => valueFor(row, column));
  return {
    kind: "rows",
    rows: all.length,
    times: timesFromBigints(all.map(({ time }) => time)),
    columns: outputs.map(({ column }) => columnFromValues(LAYOUT[column] as SeriesType, valuesOf(column))),
    runs: {
      count: rows.length,
      ids: Uint32Array.from(rows, ({ device }) => device),
      from,
      to: from.map((at) => at + 1),
    },
    series: undefined,
  };
}

function passOver(partitionOf: Uint32Array, descending: boolean, budget: MemoryBudget): Pass {
  const starts = [...partitionOf.keys()].filter((at) => partitionOf[at] !== partitionOf[at - 1]);
  const list = { partitionOf, starts: [...starts, partitionOf.length] } as unknown as PartitionedList;
  const pass = new Pass(list, ALL_TIMES, descending, budget);
  pass.nextPartitions(partitionOf.length);
  return pass;
}

function sortedResults(buffer: RowBuffer, maxBytes: number): Generator<ResultBatch> {
  Array.from(buffer.sort());
  return buffer.results(buffer.rowCount, maxBytes);
}

function rowsOf(results: Iterable<ResultBatch>): unknown[][] {
  return [...results].flatMap(({ devices, rows, parts }) => {
    const { times, columns } = parts.get(LAYOUT) as FilteredBatch;
    const deviceOfRow = [...devices].flatMap((device, run) => new Array<number>(rows[run] as number).fill(device));
    return deviceOfRow.map((device, row) => [device, timeAt(times, row), ...columns.map((one) => valueAt(one, row))]);
  });
}

function expectedRows(rows: readonly Row[], shapes: readonly PlannedShape[]): unknown[][] {
  return rows.map((row) => {
    const own = new Set(shapes[row.device]?.outputs.map(({ column }) => column));
    return [row.device, row.time, ...LAYOUT.map((_, column) => (own.has(column) ? valueFor(row, column) : null))];
  });
}

const DEVICES = 40;
const times = fc.oneof(
  fc.bigInt(0n, 3n),
  fc.bigInt(0n, ERA_SPAN - 1n),
  fc.bigInt(2n ** 31n - 2n, 2n ** 31n + 4n),
  fc.bigInt(2n ** 32n - 2n, 2n ** 32n + 4n),
  fc.constantFrom(-1n, 2048n, ERA_SPAN, -(2n ** 63n), 2n ** 63n - 1n),
);
const cases = fc.record({
  rows: fc.uniqueArray(fc.record({ device: fc.nat(DEVICES - 1), time: times }), {
    selector: ({ device, time }) => `${device} ${time}`,
    maxLength: 120,
    size: "max",
  }),
  partitionSize: fc.constantFrom(1, 2, 7, DEVICES / 2, DEVICES),
  // INT64 values follow the times, and the store has another format from the first large one on.
  hasSmallFirst: fc.boolean(),
  kinds: fc.integer({ min: 1, max: SHAPES.length }),
  descending: fc.boolean(),
  maxRows: fc.constantFrom(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 1, 3),
  maxBytes: fc.constantFrom(1 << 24, 16_384),
});

it("orders rows that arrive in any order by partition, time and device, and keeps what fits in the pass", () => {
  const property = fc.property(
    cases,
    ({ rows, partitionSize, hasSmallFirst, kinds, descending, maxRows, maxBytes }) => {
      const partitionOf = Uint32Array.from({ length: DEVICES }, (_, device) => device / partitionSize);
      const shapes = Array.from(partitionOf, (_, device) => SHAPES[device % kinds] as PlannedShape);
      const byTime = (a: Row, b: Row) => (descending ? -1 : 1) * Number(a.time - b.time);
      const pass = passOver(partitionOf, descending, new MemoryBudget(maxBytes));
      const buffer = new RowBuffer(pass, shapes, maxRows);
      const isLarge = ({ time }: Row) => Number(BigInt.asIntN(31, time) !== time);
      const unordered = hasSmallFirst ? rows.toSorted((a, b) => isLarge(a) - isLarge(b)) : rows;
      const arriving = Number.isFinite(maxRows) ? rows.toSorted(byTime) : unordered;
      const keyOf = ({ device, time }: Row, at: number) => `${at >> 2} ${device % kinds} ${time >> 52n}`;
      for (const own of Map.groupBy(arriving, keyOf).values())
        Array.from(buffer.add(batchOf(own, shapes[own[0]?.device as number] as PlannedShape)));

      const { from, to } = pass.positions;
      const inPass = rows.filter(({ device, time }) => device < pass.end && time >= from && time <= to);
      const sorted = inPass.sort((a, b) => byTime(a, b) || a.device - b.device);
      const partitions = [...Map.groupBy(sorted, ({ device }) => partitionOf[device] as number)].sort(
        ([a], [b]) => a - b,
      );
      const kept = partitions.flatMap(([, own]) => own.slice(0, maxRows));
      expect(rowsOf(sortedResults(buffer, 4096))).toEqual(expectedRows(kept, shapes));
    },
  );
  fc.assert(property, { numRuns: amount(150, 3000) });
});

it("sorts small and large partitions that take several steps", () => {
  const count = 200_000;
  // The first 40,000 devices are partitions of their own, and two partitions have all others.
  const partitionOf = Uint32Array.from({ length: 100_000 }, (_, at) =>
    at < 40_000 ? at : at < 45_000 ? 40_000 : 40_001,
  );
  const keys = new RowKeys();
  keys.reserve(count);
  const devices = Uint32Array.from({ length: count }, (_, row) => (row * 7919) % partitionOf.length);
  const offsets = Float64Array.from({ length: count }, (_, row) => ((row * 31) % 1009) * 60_000_001);
  for (let row = 0; row < count; row++) keys.add(devices[row] as number, 0, offsets, row);
  keys.setPlaces(0, 0, 1);
  const partitionAt = (row: number) => partitionOf[devices[row] as number] as number;
  const compare = (a: number, b: number) =>
    partitionAt(a) - partitionAt(b) ||
    (offsets[a] as number) - (offsets[b] as number) ||
    (devices[a] as number) - (devices[b] as number);
  Array.from(keys.sort(passOver(partitionOf, false, new MemoryBudget(1 << 26)), Number.POSITIVE_INFINITY));
  const order = keys.placesOf(0, keys.count);
  expect(order.length).toBe(count);
  expect(order.findIndex((row, at) => at > 0 && compare(order[at - 1] as number, row) >= 0)).toBe(-1);
});

/** Returns a buffer of one device whose memory is large enough to be used again. */
function filled(firstTime: bigint, budget = new MemoryBudget(1 << 26)) {
  const rows = Array.from({ length: 1300 }, (_, at) => ({ device: 0, time: firstTime + BigInt(at) }));
  const buffer = new RowBuffer(passOver(Uint32Array.of(0), false, budget), SHAPES, Number.POSITIVE_INFINITY);
  Array.from(buffer.add(batchOf(rows, SHAPES[0] as PlannedShape)));
  return { results: sortedResults(buffer, 1 << 16), expected: expectedRows(rows, SHAPES) };
}

it("passes on no memory that an unfinished query or a result still uses", () => {
  const finished = filled(0n);
  const held = [...finished.results];
  const unfinished = filled(10_000n);
  const first = unfinished.results.next().value as ResultBatch;
  const other = filled(20_001n);
  expect(rowsOf(other.results)).toEqual(other.expected);
  expect(rowsOf([first, ...unfinished.results])).toEqual(unfinished.expected);
  expect(rowsOf(held)).toEqual(finished.expected);
});

it("charges the whole of its memory, whether that is new or used", () => {
  for (let turn = 0; turn < 2; turn++) {
    const budget = new MemoryBudget(1 << 26);
    Array.from(filled(0n, budget).results);
    // The keys, words and texts take 42, 260 and about 260 KB.
    expect(budget.usedBytes).toBeGreaterThanOrEqual((64 + 256 + 256) * 1024);
  }
});
