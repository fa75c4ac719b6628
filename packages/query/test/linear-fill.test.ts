import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const { INT32, INT64, FLOAT, DOUBLE } = DataType;

type Line = readonly [type: DataType, from: readonly [number, Value], to: readonly [number, Value]];

/** The value at `time` on the line between two points, as each kind of FILL gives it. */
async function filled([type, from, to]: Line, time: number): Promise<readonly Value[]> {
  const points = [from, to].map(([at, value]) => ({ time: BigInt(at), value }));
  const cluster = TestCluster.naive(
    [
      { device: "root.a.d", measurement: "v", type, points },
      { device: "root.a.d", measurement: "every", type: INT32, points: [{ time: BigInt(time), value: 0 }] },
    ],
    ["root.a"],
  );
  const atOneTime = await cluster.rows(`SELECT v FROM root.a.d WHERE time = ${time} FILL(linear)`);
  const amongRows = await cluster.rows("SELECT v, every FROM root.a.d FILL(linear)");
  const windows = await cluster.rows(
    `SELECT last_value(v) FROM root.a.d GROUP BY ([${from[0]}, ${to[0] + 1}), 1ms) FILL(ALL[linear])`,
  );
  return [atOneTime, amongRows, windows].map(
    ({ rows }) => rows.find((row) => row.time === BigInt(time))?.values[0] as Value,
  );
}

const thrice = (value: Value) => [value, value, value];

describe("FILL(linear) adds a fraction of the difference to the first value", () => {
  it.each<[what: string, line: Line, time: number, expected: Value]>([
    ["a slope of 1", [DOUBLE, [7, 7], [16, 16]], 8, 8],
    ["a slope of 1 in a FLOAT series", [FLOAT, [7, 7], [16, 16]], 8, 8],
    ["equal values", [DOUBLE, [0, 0.1], [3, 0.1]], 1, 0.1],
    ["a falling line of whole numbers, cut towards the first one", [INT32, [0, 10], [3, 0]], 1, 7],
    ["a rising line of whole numbers, cut towards the first one", [INT32, [0, 0], [3, 10]], 2, 6],
    ["a falling line of long numbers", [INT64, [0, 10n], [3, 0n]], 1, 7n],
    ["long numbers to the last digit", [INT64, [0, 2n ** 60n + 1n], [2, 2n ** 60n + 5n]], 1, 2n ** 60n + 3n],
    ["a whole number that a quotient of decimals misses", [INT32, [0, 0], [100, 58]], 50, 29],
  ])("%s", async (_, line, time, expected) => {
    expect(await filled(line, time)).toEqual(thrice(expected));
  });

  it("never leaves the span between the two values when they are equal", async () => {
    for (const value of [0.1, 0.7, 1 / 3, 1e300])
      expect(await filled([DOUBLE, [0, value], [49, value]], 31)).toEqual(thrice(value));
  });
});
