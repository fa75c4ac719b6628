import { systemClock } from "@ringtide/common/node";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const ROWS = 300;
const CONDITIONS = 3000;

/** Time advances only when the clock is read, which a query does wherever it could yield. */
function clusterWithTurns() {
  const points = Array.from({ length: ROWS }, (_, at) => ({ time: BigInt(at), value: at }));
  const cluster = TestCluster.naive(
    [
      { device: "root.a.d", measurement: "s", type: DataType.INT32, points },
      { device: "root.a.d", measurement: "u", type: DataType.INT32, points: points.slice(0, 5) },
    ],
    ["root.a"],
    ROWS,
  );
  const counted = { turns: 0, ms: 0 };
  cluster.clock = {
    ...systemClock,
    monotonicMs: () => (counted.ms += 0.01),
    nextTurn: (callback) => {
      counted.turns++;
      systemClock.nextTurn(callback);
    },
  };
  return { cluster, counted };
}

const list = (part: (at: number) => string, word: string) =>
  Array.from({ length: CONDITIONS }, (_, at) => part(at)).join(word);

it.each([
  ["s = 7 or one of many others", list((at) => `s = ${at * 7}`, " OR "), (at: number) => at % 7 === 0],
  ["s is none of many", list((at) => `s != ${at * 7}`, " AND "), (at: number) => at % 7 !== 0],
  ["the same with NOT", `NOT (${list((at) => `s = ${at * 7}`, " OR ")})`, (at: number) => at % 7 !== 0],
  ["one of many times", list((at) => `time = ${at * 3}`, " OR "), (at: number) => at % 3 === 0],
  ["none of many times", list((at) => `time != ${at * 3}`, " AND "), (at: number) => at % 3 !== 0],
  [
    "values and times",
    `${list((at) => `s = ${at * 7}`, " OR ")} OR time = 5 OR s > 290`,
    (at: number) => at % 7 === 0 || at === 5 || at > 290,
  ],
  ["wildcards: all have the same value", list((at) => `* = ${at}`, " OR "), (at: number) => at < 5],
])("long conditions: %s", async (_, condition, isFound) => {
  const { rows } = await clusterWithTurns().cluster.rows(`SELECT s FROM root.a.d WHERE ${condition}`);
  expect(rows.map(({ values }) => values[0])).toEqual(Array.from({ length: ROWS }, (_, at) => at).filter(isFound));
});

it("a condition of many parts yields to the event loop within one batch", async () => {
  const { cluster, counted } = clusterWithTurns();
  const ranges = list((at) => `(s > ${at * 10} AND s < ${at * 10 + 5})`, " OR ");
  const { rows } = await cluster.rows(`SELECT s FROM root.a.d WHERE ${ranges}`);
  expect(rows).toHaveLength((ROWS / 10) * 4);
  expect(counted.turns).toBeGreaterThan(10);
});
