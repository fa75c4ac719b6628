/* The two properties of `consumption`, on generated counters with any sampling interval. */
import { Dice } from "@ringtide/testkit/sql-model/dice";
import {
  counterWithErrors,
  ERROR_NAMES,
  flawlessCounter,
  type MeterHistory,
  samplingInterval,
} from "@ringtide/testkit/sql-model/held/meter-histories";
import { amount, SEED } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const COUNTERS = amount(100, 1000);

/** Returns the row of each counter, without the device. The readings end before now. */
async function select(items: string, counters: readonly MeterHistory[]): Promise<number[][]> {
  const series = counters.map(({ times, values }, number) => ({
    device: `root.sg.m${String(number).padStart(4, "0")}`,
    measurement: "x",
    type: DataType.DOUBLE,
    points: values.map((value, at) => ({ time: BigInt(Number(times[at]) - Number(times.at(-1))), value })),
  }));
  const { rows } = await TestCluster.naive(series, ["root.sg"], 300).rows(
    `SELECT ${items} FROM root.sg.* ALIGN BY DEVICE`,
  );
  expect(rows).toHaveLength(counters.length);
  return rows.map(({ values }) => values.slice(1).map(Number));
}

/** Describes the counters whose two numbers differ by more than rounding. */
function differences(counters: readonly MeterHistory[], rows: readonly number[][]): string[] {
  return counters.flatMap(({ kind }, at) => {
    const [actual = Number.NaN, expected = Number.NaN] = rows[at] ?? [];
    return Math.abs(actual - expected) < 1e-3 ? [] : `${kind}: ${actual} instead of ${expected}`;
  });
}

// Some correct readings are exactly those of a defect: one burst that makes up for yesterday's total is the end of a dip.
// `maxShare` bounds the counters that have such a day.
it.each([
  { load: "steady", maxShare: 0.01 },
  { load: "shifts", maxShare: 0.01 },
  { load: "solar", maxShare: 0.01 },
  { load: "rain", maxShare: 0.04 },
  { load: "taps", maxShare: 0.05 },
  { load: "standby", maxShare: 0.13 },
])("consumption equals increase on counters without defects: $load", async ({ load, maxShare }) => {
  const dice = new Dice(SEED);
  const counters = Array.from({ length: COUNTERS }, () => flawlessCounter(dice, load, samplingInterval(dice)));
  const different = differences(counters, await select("consumption(x), increase(x)", counters));
  expect(different.length, `SEED=${SEED}\n${different.join("\n")}`).toBeLessThanOrEqual(maxShare * COUNTERS);
});

// Where several large errors are close together, the end of one can look like a reset.
const MAX_SHARE_OF_LARGE_ERRORS = 0.03;
const SMALL_ERRORS = ["a misread digit", "noise", "a frozen reading"];

it.each(ERROR_NAMES)("errors that end cancel out on counters without resets: %s", async (error) => {
  const dice = new Dice(SEED);
  const counters = Array.from({ length: COUNTERS }, () => counterWithErrors(dice, error, samplingInterval(dice), 1000));
  const different = differences(counters, await select("consumption(x), last_value(x) - first_value(x)", counters));
  const maxShare = SMALL_ERRORS.includes(error) ? 0 : MAX_SHARE_OF_LARGE_ERRORS;
  expect(different.length, `SEED=${SEED}\n${different.join("\n")}`).toBeLessThanOrEqual(maxShare * COUNTERS);
});

it.each([1, 12, 17, 65, 1024, 20_000])(
  "an error within a factor of 2 cancels out after %i readings",
  async (length) => {
    const errors = [
      (value: number) => value + 1,
      (value: number) => value - 1,
      (value: number) => value + 400,
      (value: number) => 0.6 * value,
      () => 700,
    ];
    const times = Array.from({ length: length + 60 }, (_, at) => at);
    const counters = errors.map((wrong) => ({
      kind: String(wrong),
      times,
      values: times.map((at) => (at >= 30 && at < 30 + length ? wrong : Number)(523 + at / (times.length - 1))),
    }));
    expect(differences(counters, await select("consumption(x), last_value(x) - first_value(x)", counters))).toEqual([]);
  },
);
