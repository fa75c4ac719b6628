import { assert } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { type ColumnBatch, columnFromValues, DataType, sliceBatch, valueAt, valuesIn } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { QueryPacer } from "../src/budget.ts";
import { programOf } from "../src/expressions/program.ts";
import { Parts } from "../src/operators/parts.ts";
import { atOnce } from "../src/work.ts";
import { TestCluster } from "./support/test-cluster.ts";

const ROWS = 1000;

/** A clock that advances by `msOfReading` whenever it is read, and counts yields to the event loop. */
function clockOf(msOfReading: number) {
  const counted = { ms: 0, turns: 0 };
  const clock = {
    ...systemClock,
    monotonicMs: () => (counted.ms += msOfReading),
    nextTurn: (callback: () => void) => {
      counted.turns++;
      systemClock.nextTurn(callback);
    },
  };
  return { clock, counted };
}

it.each([
  { what: "slow work", msOfRow: 10, longest: 8, last: 1 },
  { what: "quick work", msOfRow: 0, longest: 496, last: 496 },
])("$what is processed in parts that fit between two yields", async ({ msOfRow, longest, last }) => {
  const numbers = Array.from({ length: ROWS }, (_, row) => row);
  const batch: ColumnBatch = { rows: ROWS, times: undefined, columns: [columnFromValues(DataType.INT32, numbers)] };
  const { clock, counted } = clockOf(0);
  const parts = new Parts(new QueryPacer(clock, new AbortController().signal));
  const lengths: number[] = [];
  const [column] = await parts.columns(batch, function* (part) {
    lengths.push(part.rows);
    counted.ms += part.rows * msOfRow;
    yield;
    return part.columns;
  });
  expect(column && valuesIn(column)).toEqual(numbers);
  expect([Math.max(...lengths), lengths.at(-1)]).toEqual([longest, last]);
});

it("long texts after short ones are processed in small parts", async () => {
  const texts = Array.from({ length: ROWS }, (_, row) => (row < ROWS - 8 ? "a" : "a".repeat(600_000)));
  const batch: ColumnBatch = { rows: ROWS, times: undefined, columns: [columnFromValues(DataType.TEXT, texts)] };
  const lengths: number[] = [];
  await new Parts(new QueryPacer(clockOf(0).clock, new AbortController().signal)).mask(batch, function* ({ rows }) {
    lengths.push(rows);
    yield;
    return new Uint8Array(rows);
  });
  expect(lengths.slice(-7)).toEqual([1, 1, 1, 1, 1, 1, 1]);
});

it.each([
  "SELECT count(t) FROM root.a.d WHERE t REGEXP '[a-z]+'",
  "SELECT t REGEXP '[a-z]+' FROM root.a.d",
  "SELECT difference(length(t)) FROM root.a.d",
  "SELECT top_k(length(t), 'k'='1') FROM root.a.d",
  "SELECT count(t) FROM root.a.d GROUP BY CONDITION(t REGEXP '[a-z]+')",
  "SELECT t FROM root.a.d ORDER BY upper(t) LIMIT 1",
])("the query yields to the event loop during %s", async (sql) => {
  const points = Array.from({ length: ROWS }, (_, row) => ({ time: BigInt(row), value: `text ${row}` }));
  const series = { device: "root.a.d", measurement: "t", type: DataType.TEXT, points };
  const cluster = TestCluster.naive([series], ["root.a"], ROWS);
  const { clock, counted } = clockOf(3);
  cluster.clock = clock;
  await cluster.rows(sql);
  expect(counted.turns).toBeGreaterThan(ROWS / 2);
});

it("text functions copy only the texts of their part", () => {
  const rows = 100;
  const texts = columnFromValues(
    DataType.TEXT,
    Array.from({ length: rows }, (_, row) => `Text ${row}`),
  );
  const column = { kind: "column", at: 0, type: DataType.TEXT, name: "t" } as const;
  const part = sliceBatch({ rows, times: undefined, columns: [texts] }, 50, 51);
  for (const name of ["upper", "lower", "trim"] as const) {
    const program = programOf({ kind: "call", function: name, inputs: [column], parameters: new Map() });
    const changed = atOnce(program.begin()(part));
    assert(changed.type === DataType.TEXT, "a text");
    expect(String(valueAt(changed, 0)).toLowerCase()).toBe("text 50");
    expect(changed.values.bytes.length).toBeLessThan(10);
  }
});
