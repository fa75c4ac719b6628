import { columnFromValues, DataType, encodeBlock, valuesIn } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { deviceColumnOf } from "../src/device-runs.ts";

function runsOf(names: readonly string[], counts: readonly number[], type: DataType = DataType.INT32): Uint8Array {
  const columns = [columnFromValues(DataType.TEXT, names), columnFromValues(type, counts)];
  return encodeBlock({ rows: names.length, times: undefined, columns });
}

it("repeats each name for its rows", () => {
  const runs = runsOf(["root.a.d", "", "root.a.ü", "root.b"], [7, 2, 1, 4]);
  expect(valuesIn(deviceColumnOf(runs, 14))).toEqual([
    ...Array(7).fill("root.a.d"),
    ...["", "", "root.a.ü"],
    ...Array(4).fill("root.b"),
  ]);
});

it.each([
  ["too few rows", runsOf(["a"], [65_535])],
  ["too many rows", runsOf(["a", "b"], [65_536, 1])],
  ["a negative count", runsOf(["a", "b"], [-1, 65_536])],
  ["counts of another type", runsOf(["a"], [65_536], DataType.DOUBLE)],
  ["more bytes than a block", runsOf(["a".repeat(70_000)], [65_536])],
])("rejects runs with %s", (_, runs) => {
  expect(() => deviceColumnOf(runs, 65_536)).toThrow(expect.objectContaining({ code: "FRAME_MALFORMED" }));
});
