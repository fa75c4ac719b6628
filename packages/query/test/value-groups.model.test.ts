/* Compares value groups and episodes with a model that visits every millisecond. */

import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, seeds } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** The points lie on both sides of time 0, where an era ends. */
const FIRST = -40;
const END = 40;
const DEVICES = ["root.a.d1", "root.a.d2", "root.a.d3"];
const AGGREGATES = "duration(state), increase(kwh), count(kwh), last_value(kwh)";

type Points = ReadonlyMap<number, number>;
type Device = Readonly<Record<"state" | "mode" | "kwh", Points>>;

/** One millisecond of one device. `state` and `mode` are held values, and `kwh` is a point. */
interface Tick {
  readonly device: string;
  readonly time: number;
  readonly state: number | null;
  readonly mode: number | null;
  readonly kwh: number | null;
  readonly step: number | null;
}

function timesIn(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, at) => from + at);
}

function randomPoints(dice: Dice, values: number): Points {
  const density = dice.pick([0.03, 0.2, 0.9]);
  return new Map(timesIn(FIRST, END).flatMap((time) => (dice.chance(density) ? [[time, dice.below(values)]] : [])));
}

function seriesOf(device: string, measurement: string, points: Points): NaiveSeries {
  const all = Array.from(points, ([time, value]) => ({ time: BigInt(time), value }));
  return { device, measurement, type: DataType.INT32, points: all };
}

function heldAt(points: Points, time: number): number | null {
  return Array.from(points).findLast(([own]) => own <= time)?.[1] ?? null;
}

function tickAt(device: string, points: Device, time: number): Tick {
  const value = heldAt(points.kwh, time);
  const before = heldAt(points.kwh, time - 1) ?? value ?? 0;
  return {
    device,
    time,
    state: heldAt(points.state, time),
    mode: heldAt(points.mode, time),
    kwh: points.kwh.get(time) ?? null,
    step: value === null || value < before ? value : value - before,
  };
}

function aggregatesOf(ticks: readonly Tick[]): unknown[] {
  const held = ticks.filter(({ state }) => state !== null).length;
  const steps = ticks.flatMap(({ step }) => step ?? []);
  const points = ticks
    .filter(({ kwh }) => kwh !== null)
    .sort((a, b) => a.time - b.time || Number(a.kwh) - Number(b.kwh));
  const increase = steps.length === 0 ? null : steps.reduce((sum, step) => sum + step);
  return [held === 0 ? null : held / 1000, increase, BigInt(points.length), points.at(-1)?.kwh ?? null];
}

function groupsOf(ticks: readonly Tick[]): unknown[][] {
  const filled = ticks.filter(({ state, mode, step }) => (state ?? mode ?? step) !== null);
  return [0, 1, 2, null].flatMap((state) =>
    [0, 1, 2, null].flatMap((mode) => {
      const own = filled.filter((tick) => tick.state === state && tick.mode === mode);
      return own.length === 0 ? [] : [[state, mode, ...aggregatesOf(own)]];
    }),
  );
}

function episodesOf(ticks: readonly Tick[], keyOf: (tick: Tick) => unknown): unknown[][] {
  const episodes: Tick[][] = [];
  for (const tick of ticks.filter((one) => keyOf(one) !== null)) {
    const last = episodes.at(-1)?.at(-1);
    if (last?.time === tick.time - 1 && keyOf(last) === keyOf(tick)) episodes.at(-1)?.push(tick);
    else episodes.push([tick]);
  }
  return episodes.map((own) => {
    const first = own[0] as Tick;
    return [BigInt(first.time), first.device, keyOf(first), BigInt(first.time + own.length), ...aggregatesOf(own)];
  });
}

it.each(seeds(amount(8, 400)))("groups and episodes agree with the model, seed %i", async (seed) => {
  const dice = new Dice(seed);
  const devices = DEVICES.map((path): [string, Device] => [
    path,
    { state: randomPoints(dice, 3), mode: randomPoints(dice, 3), kwh: randomPoints(dice, 50) },
  ]);
  const series = devices.flatMap(([path, own]) =>
    Object.entries(own).map(([name, points]) => seriesOf(path, name, points)),
  );
  const cluster = TestCluster.naive(series, ["root.a"], dice.pick([1, 7, 100]));
  cluster.maxMemoryBytes = dice.pick([200_000, 64 << 20]);
  const from = FIRST - 5 + dice.below(50);
  const to = from + 1 + dice.below(70);
  const filters = dice.chance(0.5);
  const descending = dice.chance(0.5);
  const ordered = <T>(rows: T[]): T[] => (descending ? rows.toReversed() : rows);
  const order = descending ? "ORDER BY TIME DESC" : "";
  const ticks = devices.map(([path, own]) =>
    timesIn(from, to)
      .map((time) => tickAt(path, own, time))
      .filter(({ mode }) => !filters || (mode ?? 0) > 0),
  );
  const check = async (items: string, grouping: string, expected: unknown[][]): Promise<void> => {
    const where = `time >= ${from} AND time < ${to}${filters ? " AND mode > 0" : ""}`;
    const sql = `SELECT ${items}, ${AGGREGATES} FROM root.a.* WHERE ${where} GROUP BY ${grouping}`;
    const { rows } = await cluster.rows(sql);
    expect(
      rows.map(({ time, values }) => (time === undefined ? values : [time, ...values])),
      sql,
    ).toEqual(expected);
  };

  const length = 5 + dice.below(20);
  const step = dice.pick([length, 9]);
  const windows = `([${from}, ${to}), ${length}ms, ${step}ms)`;
  const inWindows = (own: readonly Tick[], ...names: unknown[]): unknown[][] =>
    ordered(timesIn(from, to).filter((start) => (start - from) % step === 0)).flatMap((start) =>
      groupsOf(own.filter(({ time }) => time >= start && time < start + length)).map((row) => [
        BigInt(start),
        ...names,
        ...row,
      ]),
    );
  await check("state, mode", "state, mode ALIGN BY TAGS()", groupsOf(ticks.flat()));
  await check("state, mode", `state, mode, ${windows} ${order} ALIGN BY TAGS()`, inWindows(ticks.flat()));
  await check(
    "state, mode",
    `${windows}, device, state, mode ${order}`,
    ticks.flatMap((own, at) => inWindows(own, DEVICES[at])),
  );
  const ofStates = ticks.flatMap((own) => ordered(episodesOf(own, ({ state }) => state)));
  await check("state, __endTime", `EPISODE(state), device ${order}`, ofStates);
  const ofCondition = ticks.flatMap((own) => ordered(episodesOf(own, ({ state }) => (state ?? 0) > 0 || null)));
  await check("state > 0, __endTime", `device, EPISODE(state > 0) ${order}`, ofCondition);
});

it("aggregates the held values of a tag set whose rows exceed the memory", async () => {
  const points = new Map(timesIn(0, 1000).map((time) => [time, time % 2]));
  const series = timesIn(0, 40).map((at) => seriesOf(`root.a.d${at}`, "state", points));
  const cluster = TestCluster.naive(series, ["root.a"], 500);
  cluster.maxMemoryBytes = 1_000_000;
  cluster.computesHere = true;
  const valuesOf = async (sql: string): Promise<unknown[]> =>
    (await cluster.rows(sql)).rows.flatMap(({ values }) => values);
  expect(
    await valuesOf("SELECT duration(state) FROM root.a.* WHERE time <= now() GROUP BY state ALIGN BY TAGS()"),
  ).toEqual([0, 20, 1, 20]);
  expect(await valuesOf("SELECT duration(state) FROM root.a.* WHERE time <= now() ALIGN BY TAGS()")).toEqual([40]);
  await expect(valuesOf("SELECT duration(state), mode(state) FROM root.a.* ALIGN BY TAGS()")).rejects.toMatchObject({
    code: "QUERY_TOO_LARGE",
  });
});
