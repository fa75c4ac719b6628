import { expect, it } from "vitest";
import { type Column, columnFromValues, DataType, encodeBlock, openBlock } from "../src/index.ts";

const ROWS = 4000;

function sizes(column: Column) {
  const batch = { rows: ROWS, times: undefined, columns: [column] };
  const [kept, once] = [encodeBlock(batch), encodeBlock(batch, undefined, { isReadOnce: true })];
  for (const block of [kept, once]) expect(openBlock(block).column(0)).toEqual(column);
  return { kept: kept.length, once: once.length };
}

it("blocks that are read once still pack decimals, and leave other numbers as they are", () => {
  const decimals = Float64Array.from({ length: ROWS }, (_, row) => ((row * 7919) % 1000) / 100);
  const tenth = sizes({ type: DataType.DOUBLE, values: decimals, present: undefined });
  expect(tenth.once).toBe(tenth.kept);
  const roots = sizes({ type: DataType.DOUBLE, values: decimals.map(Math.sqrt), present: undefined });
  expect(roots.once).toBeGreaterThanOrEqual(8 * ROWS);
  expect(roots.once).toBeLessThan(8 * ROWS + 200);
});

it("looks for repeated texts only if they recur early, or in a cycle", () => {
  const sizesOf = (textAt: (row: number) => string) => {
    const texts = Array.from({ length: 4000 }, (_, row) => textAt(row));
    const batch = { rows: texts.length, times: undefined, columns: [columnFromValues(DataType.TEXT, texts)] };
    return [true, false].map((isReadOnce) => encodeBlock(batch, 2, { isReadOnce }).length) as [number, number];
  };
  const [cycleOnce, cycleStored] = sizesOf((row) => `root.fleet.d${row % 1000}`);
  expect(cycleOnce).toBe(cycleStored);
  const [lateOnce, lateStored] = sizesOf((row) => `root.fleet.d${Math.min(row, 1000)}`);
  expect(lateOnce).toBeGreaterThan(2 * lateStored);
});
