/* The two properties of `consumption`, on generated counters with any sampling interval. */
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { hasAmbiguousReset } from "@ringtide/testkit/sql-model/held/ambiguous-resets";
import {
  counterWithErrors,
  ERROR_NAMES,
  flawlessCounter,
  LOAD_NAMES,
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

it.each(LOAD_NAMES)("consumption equals increase on counters without defects or resets: %s", async (load) => {
  const dice = new Dice(SEED);
  const counters = Array.from({ length: COUNTERS }, () =>
    flawlessCounter(dice, load, samplingInterval(dice), Number.POSITIVE_INFINITY),
  );
  expect(differences(counters, await select("consumption(x), increase(x)", counters)), `SEED=${SEED}`).toEqual([]);
});

function resetCounters(seed: number, load: string): MeterHistory[] {
  const dice = new Dice(seed);
  return Array.from({ length: COUNTERS }, () =>
    flawlessCounter(dice, load, samplingInterval(dice), dice.pick([1, 1, 1, 7])),
  );
}

// Some resets have exactly the readings of a defect: one burst that makes up for yesterday's total is the end of a dip.
// The seed is fixed, because `hasAmbiguousReset` only approximates how far the rules look.
it.each(LOAD_NAMES)("consumption equals increase on counters whose resets are not ambiguous: %s", async (load) => {
  const counters = resetCounters(1, load);
  const rows = await select("consumption(x), increase(x)", counters);
  const isClear = counters.map(({ values }) => !hasAmbiguousReset(values));
  const clear = <T>(items: readonly T[]): T[] => items.filter((_, at) => isClear[at]);
  expect(differences(clear(counters), clear(rows))).toEqual([]);
  expect(clear(counters).length).toBeGreaterThan(COUNTERS / 2);
  // Most ambiguous resets count too.
  expect(differences(counters, rows).length).toBeLessThanOrEqual((load === "standby" ? 0.07 : 0.03) * COUNTERS);
});

it.each(LOAD_NAMES)("consumption equals increase unless it lists a defect: %s", async (load) => {
  const counters = resetCounters(SEED, load);
  const rows = await select("consumption(x), increase(x), count(meter_defect(x))", counters);
  const unlisted = <T>(items: readonly T[]): T[] => items.filter((_, at) => rows[at]?.[2] === 0);
  expect(differences(unlisted(counters), unlisted(rows)), `SEED=${SEED}`).toEqual([]);
  expect(unlisted(counters).length).toBeGreaterThan(COUNTERS / 2);
});

it.each([1, 10, 180, 720])("a rain gauge that is read every %i minutes keeps each day's rain", async (interval) => {
  const times = Array.from({ length: (3 * 1440) / interval }, (_, at) => at * interval);
  const showerStarts = [30, 600];
  const counters = [1, 20, 120].flatMap((minutes) =>
    showerStarts.flatMap((first) =>
      showerStarts.map((later) => ({
        kind: `showers of ${minutes} minutes, at minute ${first} and then ${later}`,
        times,
        values: times.map((time) => {
          const day = Math.floor(time / 1440);
          const share = Math.min(1, Math.max(0, ((time % 1440) - (day === 0 ? first : later)) / minutes));
          return Math.floor(share * ([15, 21, 2][day] as number)) / 5;
        }),
      })),
    ),
  );
  const rows = (await select("consumption(x)", counters)).map((row) => [...row, 7.6]);
  expect(differences(counters, rows)).toEqual([]);
});

it.each(ERROR_NAMES)("errors that end cancel out on counters without resets: %s", async (error) => {
  const dice = new Dice(SEED);
  const counters = Array.from({ length: COUNTERS }, () => counterWithErrors(dice, error, samplingInterval(dice), 1000));
  const rows = await select("consumption(x), last_value(x) - first_value(x)", counters);
  expect(differences(counters, rows), `SEED=${SEED}`).toEqual([]);
});

it("a digit that is misread by +1 for 12 readings cancels out, even on a new meter", async () => {
  const times = Array.from({ length: 41 }, (_, at) => at);
  const counters = [0, 0.1, 0.5, 1, 2, 5, 523].flatMap((start) =>
    times.slice(1, -13).map((first) => ({
      kind: `from ${start}, at reading ${first}`,
      times,
      values: times.map((at) => start + at / 40 + Number(at >= first && at < first + 12)),
    })),
  );
  expect(differences(counters, await select("consumption(x), last_value(x) - first_value(x)", counters))).toEqual([]);
});

it("a reading that loses its last digits cancels out, even if it is as small as a step", async () => {
  const times = Array.from({ length: 41 }, (_, at) => at);
  const errors = [[0.01], [0.01, 0.01], [0.001, 1000], [0.01, 1000, 1000], [1000, 0.01]];
  const counters = [50, 130, 300].flatMap((ageInSteps) =>
    errors.map((factors) => ({
      kind: `after ${ageInSteps} steps, times ${factors}`,
      times,
      values: times.map((at) => (ageInSteps + 40 + at) * (factors[at - 20] ?? 1)),
    })),
  );
  expect(differences(counters, await select("consumption(x), last_value(x) - first_value(x)", counters))).toEqual([]);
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
