/* Compares `consumption` with the known truth of faulty meters, and with itself however a query is divided. */
import { asRingtideError } from "@ringtide/common";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { faultyMeter, MAX_METER_STEP } from "@ringtide/testkit/sql-model/held/faulty-meter";
import {
  PLANT,
  type Plant,
  type PlantEvent,
  type PlantSeries,
  TIME_SCALES,
  type TimeScale,
} from "@ringtide/testkit/sql-model/held/random-plant";
import { amount, seeds } from "@ringtide/testkit/testing";
import { DataType, MIN_TIME } from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { noteText } from "../src/note.ts";
import { Engines } from "./support/engines.ts";
import { hasLittleMemory, plantCluster, queryPlant, storePlant, VARIANTS } from "./support/stored-plant.ts";
import { collect, eagerThreads, TestCluster } from "./support/test-cluster.ts";

type Readings = readonly { readonly time: number; readonly value: number }[];

const READINGS = 1000;

function seriesOf(number: number, readings: Readings, origin = 0n, unit = 1n): PlantSeries {
  const points = readings.map(({ time, value }) => ({ time: origin + BigInt(time) * unit, value }));
  return {
    device: `${PLANT}.a.m${String(number).padStart(4, "0")}`,
    measurement: "kwh",
    type: DataType.DOUBLE,
    points,
  };
}

/** The readings end before now. */
function clusterOf(values: readonly number[], batchRows = 2): TestCluster {
  const readings = values.map((value, time) => ({ time, value }));
  const cluster = TestCluster.naive([seriesOf(0, readings, BigInt(-values.length))], [PLANT], batchRows);
  cluster.givesHints = true;
  return cluster;
}

async function ask(cluster: TestCluster, sql: string) {
  const result = await cluster.query(sql);
  const values = (await collect(result)).map((row) => row.values.at(-1));
  return { values, notes: (result.finalNotes?.() ?? []).map(noteText).join() };
}

// Some defects are ambiguous, such as a spike that is as high as yesterday's total, so the bounds are on quantiles.
// Those vary by chance, so the seed is fixed.
it.each([
  { kind: "lifetime", options: "", p90: 0.01, p99: 0.03, max: Number.POSITIVE_INFINITY },
  { kind: "lifetime", options: `, 'maxRate'='${1.5 * MAX_METER_STEP}/ms'`, p90: 0.01, p99: 0.02, max: 0.1 },
  { kind: "daily", options: "", p90: 0.04, p99: 0.16, max: 0.5 },
])(
  "consumption(kwh$options) of $kind counters with defects is near the truth",
  async ({ kind, options, p90, p99, max }) => {
    const dice = new Dice(695_962_761);
    const shape = { start: 0, interval: 1, readings: READINGS, resetEvery: kind === "daily" ? 96 : undefined };
    const meters = Array.from({ length: 1000 }, () => faultyMeter(dice, shape));
    const cluster = TestCluster.naive(
      meters.map((readings, at) => seriesOf(at, readings)),
      [PLANT],
      300,
    );
    const { values } = await ask(cluster, `SELECT consumption(kwh${options}) FROM ${PLANT}.a.* ALIGN BY DEVICE`);
    const errors = Float64Array.from(meters, (readings, at) =>
      Math.abs(Number(values[at]) / Number(readings.at(-1)?.truth) - 1),
    ).sort();
    expect(errors[0.5 * errors.length]).toBeLessThan(0.003);
    expect(errors[0.9 * errors.length]).toBeLessThan(p90);
    expect(errors[0.99 * errors.length]).toBeLessThan(p99);
    expect(errors.at(-1)).toBeLessThan(max);
  },
);

/** Two faulty meters, and signals that are never steady, so that decisions depend on distant readings. */
function meterPlant(dice: Dice, scale: TimeScale): Plant {
  const shape = { start: 0, interval: 1, readings: READINGS };
  const signal = (valueAt: (time: number) => number): Readings =>
    Array.from({ length: READINGS }, (_, time) => ({ time, value: valueAt(time) }));
  const meters = [
    faultyMeter(dice, shape),
    faultyMeter(dice, { ...shape, resetEvery: 40 }),
    signal(() => dice.below(50)),
    signal((time) => 500 + time / 100 + (time % 130 < time / 10 ? dice.pick([1, 1, 1, 1, 1, 1, 1, 1, 1, 300]) : 0)),
    signal((time) => (1e5 + time) * (time % 170 < 100 ? dice.below(15) / 15 : 1)),
    signal((time) => (dice.chance(0.1) ? 0 : 500 + time)).filter(() => dice.chance(0.02)),
  ].map((readings, at) => seriesOf(at, readings, scale.origin, scale.unit));
  const states = signal((time) => Math.floor(time / 7) % 2).filter(({ time }) => time % 7 === 0);
  const switches = meters.map((_, at) => ({ ...seriesOf(at, states, scale.origin, scale.unit), measurement: "mode" }));
  const series = [...meters, ...switches];
  const history = [0, 1, 2, 3].flatMap((part): PlantEvent[] => [
    { kind: "flush" },
    ...series.map((one): PlantEvent => {
      const points = one.points.filter(
        ({ time }) => (time - scale.origin) / scale.unit / BigInt(READINGS / 4) === BigInt(part),
      );
      return { kind: "write", series: { ...one, points } };
    }),
  ]);
  const machines = Array.from(
    Map.groupBy(series, ({ device }) => device),
    ([device, own]) => ({
      device,
      line: "a",
      points: new Map(own.map(({ measurement, points }) => [measurement, points])),
    }),
  );
  return {
    ...scale,
    now: scale.origin + BigInt(READINGS) * scale.unit,
    expiredBefore: undefined,
    machines,
    series,
    history,
  };
}

it.each(seeds(amount(5, 100)))("any range, window and filter gets its part of the whole, SEED=%i", async (seed) => {
  const dice = new Dice(seed);
  const plant = meterPlant(dice, TIME_SCALES[seed % 5] as TimeScale);
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  await storePlant(engines, plant);
  const length = (units: number): string => `${BigInt(units) * plant.unit}${plant.precision}`;
  const options = dice.pick(["", "", `, ${length(20)}`, ", 'rollover'='50'"]);
  const sqlOf = (from: number, to: number, width: number, where = ""): string => {
    const range = [from, to].map((units) => plant.origin + BigInt(units) * plant.unit).join(", ");
    return `SELECT consumption(kwh${options}) FROM ${PLANT}.a.* ${where} GROUP BY ([${range}), ${length(width)}) ALIGN BY DEVICE`;
  };
  const whole = await queryPlant(plantCluster(dice, engines, plant, "as planned"), plant, sqlOf(0, READINGS, 1));
  for (const [variant, computesHere] of VARIANTS.flatMap((one) => [false, true].map((here) => [one, here] as const))) {
    const width = 1 + dice.below(20);
    const windows = 1 + dice.below(15);
    const from = dice.below(READINGS - width * windows);
    const isFiltered = dice.chance(0.5);
    const sql = sqlOf(from, from + width * windows, width, isFiltered ? "WHERE mode = 1" : "");
    const cluster = plantCluster(dice, engines, plant, variant);
    cluster.computesHere = computesHere;
    cluster.threads = variant === "on threads" ? eagerThreads(100) : undefined;
    const rows = await queryPlant(cluster, plant, sql).catch(asRingtideError);
    if (!Array.isArray(rows)) {
      if (rows.code === "QUERY_TOO_LARGE" && hasLittleMemory(variant)) continue;
      throw rows;
    }
    const expected = Array.from({ length: plant.machines.length * windows }, (_, row) => {
      const start = from + (row % windows) * width;
      let sum = 0;
      for (let time = start; time < start + width; time++)
        if (!isFiltered || Math.floor(time / 7) % 2 === 1)
          sum += Number(whole[Math.floor(row / windows) * READINGS + time]?.values[1]);
      return expect.closeTo(sum, 4);
    });
    expect(
      rows.map(({ values }) => Number(values[1])),
      `${variant}, ${computesHere}: ${sql}`,
    ).toEqual(expected);
    expect([cluster.openStreams, cluster.memory.usedBytes]).toEqual([0, 0]);
  }
});

it.each([20, 48, 50, 52, 54])(
  "the coordinator gets a reading that is just over 2^%i ticks after the range",
  async (power) => {
    const end = -10n - 2n ** BigInt(power);
    const points = [end - 20n, -10n].map((time, at) => ({ time, value: 100 + at }));
    const cluster = TestCluster.naive([{ ...seriesOf(0, []), points }], [PLANT]);
    cluster.computesHere = true;
    const { values } = await ask(
      cluster,
      `SELECT consumption(kwh) FROM ${PLANT}.a.* WHERE time >= ${end - 10n} AND time < ${end}`,
    );
    expect(values[0]).toBeGreaterThan(0);
  },
);

it.each([
  { value: 0, count: 16_383, total: 104 },
  { value: 0, count: 16_384, total: 4 },
  { value: Number.NaN, count: 16_383, total: 104 },
  { value: Number.NaN, count: 17_000, total: 4 },
  { value: 8122, count: 3000, total: 104 },
  { value: 2 ** 32, count: 3000, total: 4 },
])("$count readings of $value give $total, also in separate queries", async ({ value, count, total }) => {
  const cluster = clusterOf([8120, 8121, 8122, ...new Array<number>(count).fill(value), 8222, 8223, 8224], 700);
  const select = `SELECT consumption(kwh) FROM ${PLANT}.a.* WHERE time`;
  for (const time of [0, -3, -1500, -count]) {
    const earlier = await ask(cluster, `${select} < ${time}`);
    const later = await ask(cluster, `${select} >= ${time}`);
    expect(Number(earlier.values[0]) + Number(later.values[0])).toBeCloseTo(total, 6);
    expect(earlier.notes + later.notes === "").toBe(value === 8122);
  }
});

it.each([false, true])(
  "a note counts the ignored readings, and lists them (on the coordinator: %s)",
  async (isHere) => {
    const cluster = clusterOf([8120, 0, 0, 8121, Number.NaN, 8122, 150, 151]);
    cluster.computesHere = isHere;
    const { notes } = await ask(
      cluster,
      `SELECT consumption(kwh, 1h, 'maxRate'='2/ms') FROM ${PLANT}.a.* ALIGN BY TAGS()`,
    );
    const [text, listing = ""] = notes.split(", write: ");
    expect(text).toContain(`ignored 4 readings (invalid: 1, dip: 2, drop: 1), such as ${PLANT}.a.m0000.kwh at `);
    expect(await ask(cluster, listing)).toEqual({ values: ["dip", "dip", "invalid", "drop"], notes: "" });
  },
);

it.each([
  { values: [90412.31, 90412.3, 90412.5], truth: 0.19 },
  { values: [8120.5, 0, 0, 8121], truth: 0.5 },
  { values: [8120.5, 0, 4000, 8121], truth: 0.5 },
  { values: [8120.5, Number.NaN, 8121], truth: 0.5 },
  { values: [8120, 99999, 8121, 8122], truth: 2 },
  { values: [9000, 9002, 150, 153, 155], truth: 7 },
  { values: [700, 702, 0, 3, 5] },
  { values: [0, 400, 700, 0, 380, 720] },
  { values: [0, 1, 0, 1] },
])("increase of $values advises consumption only if a reset is doubtful", async ({ values, truth }) => {
  const cluster = clusterOf(values);
  for (const where of ["", "WHERE time >= -100 AND time < 0"]) {
    const { notes } = await ask(cluster, `SELECT increase(kwh) FROM ${PLANT}.a.* ${where}`);
    expect(notes).toMatch(truth === undefined ? /^$/ : /^hint: .*m0000.kwh at .* goes from/);
    if (truth !== undefined)
      expect((await ask(cluster, notes.split(", write: ")[1] ?? "")).values[0]).toBeCloseTo(truth);
  }
});

it("the note lists the ignored readings of a reference meter with its own options", async () => {
  const meters = [
    [1, 2, 3],
    [8120, 0, 8121],
  ].map((values, at) =>
    seriesOf(
      at,
      values.map((value, time) => ({ time, value })),
      -5n,
    ),
  );
  const cluster = TestCluster.naive(meters, [PLANT]);
  const share = `consumption(kwh, 1ms) / consumption(${PLANT}.a.m0001.kwh)`;
  const { notes } = await ask(cluster, `SELECT ${share} FROM ${PLANT}.a.m0000 ALIGN BY DEVICE`);
  expect((await ask(cluster, notes.split(", write: ")[1] ?? "")).values).toEqual(["dip"]);
});

function counting(from: number, readings: number, step = 10): number[] {
  return Array.from({ length: readings }, (_, at) => from + at * step);
}

it.each([
  { name: "the end of the data within a dip", values: [...counting(8000, 40), 0, 4000], step: "0 to 4000" },
  { name: "the start of the data within a dip", values: [0, 0, ...counting(8000, 40)], step: "0 to 8000" },
  { name: "a spike that has not ended", values: [...counting(500, 40), 5000], step: "890 to 5000" },
  {
    name: "a replacement after idle time",
    values: [...counting(500, 40, 1), ...counting(540, 900, 0), ...counting(1000, 40, 1)],
    step: "540 to 1000",
  },
  {
    name: "a jump by a small part of the reading",
    values: [...counting(2e7, 200), ...counting(2.05e7, 200)],
    step: "20001990 to 20500000",
  },
  { name: "a machine that starts", values: [...counting(100, 40, 0.01), ...counting(150, 40, 50)] },
  { name: "a bridged outage", values: [...counting(500, 40), ...counting(0, 500, 0), ...counting(5900, 40)] },
])("$name gets a warning if a doubtful step counts", async ({ values, step }) => {
  for (const batchRows of [1, 40, 700])
    for (const isHere of [false, true]) {
      const cluster = clusterOf(values, batchRows);
      cluster.computesHere = isHere;
      const { notes } = await ask(cluster, `SELECT consumption(kwh) FROM ${PLANT}.a.*`);
      expect(/warning: .* goes from (\d+ to \d+)/.exec(notes)?.[1]).toBe(step);
      const allowed = await ask(cluster, `SELECT consumption(kwh, 'maxRate'='1e6/ms') FROM ${PLANT}.a.*`);
      expect(allowed.notes).not.toContain("warning");
    }
});

it.each([false, true])("a lasting decrease is subtracted with a warning (on the coordinator: %s)", async (isHere) => {
  const cluster = clusterOf([...counting(8000, 40), ...counting(7000, 40)]);
  cluster.computesHere = isHere;
  expect(await ask(cluster, `SELECT consumption(kwh) FROM ${PLANT}.a.*`)).toEqual({
    values: [-610],
    notes: expect.stringMatching(/^warning: .* goes from 8390 to 7000, .*correction.*maxRate/),
  });
  expect(await ask(cluster, `SELECT consumption(kwh, 'maxRate'='20/ms') FROM ${PLANT}.a.*`)).toEqual({
    values: [780],
    notes: expect.stringContaining("(drop: 1)"),
  });
});

it("does not buffer the rows of other series between a meter's last reading and the range", async () => {
  const readingsOf = (values: readonly number[]): Readings => values.map((value, time) => ({ time, value }));
  const dense = { ...seriesOf(0, readingsOf(counting(1, 50_000, 0)), -50_000n), measurement: "mode" };
  const cluster = TestCluster.naive([seriesOf(0, readingsOf(counting(8000, 20)), -50_000n), dense], [PLANT], 500);
  cluster.maxMemoryBytes = 1 << 20;
  const sql = `SELECT mode, consumption(kwh) FROM ${dense.device} WHERE time >= -100 AND time < 0 GROUP BY mode`;
  expect((await ask(cluster, sql)).values).toEqual([0]);
});

it.each([false, true])("finds the longest silence among many meters (on the coordinator: %s)", async (isHere) => {
  const series = counting(1000, 1100, 1).map((number) => {
    const readings = [number === 2099 ? -5000 : -20, -5].map((time, at) => ({ time, value: 100 + at }));
    return { ...seriesOf(0, readings), measurement: `kwh${number}` };
  });
  const cluster = TestCluster.naive(series, [PLANT]);
  cluster.computesHere = isHere;
  const result = await cluster.query(`SELECT consumption(*) FROM ${PLANT}.a.* WHERE time >= -10 AND time < 0`);
  await collect(result);
  const earliest = Math.min(...(result.revisedFrom?.() ?? []).map(Number));
  expect(earliest).toBeLessThanOrEqual(-5000);
  expect(earliest).toBeGreaterThan(-5500);
});

/** Meters that stop, pause, idle or report rarely, each beside a dense series that switches with every point. */
function sparseMeters(): TestCluster {
  const points = 100_000;
  const at = (start: number, interval: number, values: readonly number[]): Readings =>
    values.map((value, index) => ({ time: start + index * interval, value }));
  const modes = at(
    0,
    1,
    counting(0, points, 1).map((time) => time % 2),
  );
  const series = [
    at(0, 10, counting(8000, 20)),
    [...at(0, 10, [...counting(8000, 20), 0]), ...at(80_000, 10, counting(8300, 1500))],
    at(0, 500, [...counting(8000, 20), ...counting(8200, 170, 0)]),
    at(7, 19_000, [8000, 8100, 0, 8300, 8400, 8500]),
  ].flatMap((readings, number) => [
    seriesOf(number, readings, BigInt(-points)),
    { ...seriesOf(number, modes, BigInt(-points)), measurement: "mode" },
  ]);
  const cluster = TestCluster.naive(series, [PLANT], 500);
  return cluster;
}

it.each([
  `SELECT mode, consumption(kwh) FROM ${PLANT}.a.m0000 GROUP BY mode`,
  `SELECT mode, consumption(kwh) FROM ${PLANT}.a.* WHERE time >= -99000 AND time < -30000 GROUP BY mode ALIGN BY TAGS()`,
  `SELECT mode, consumption(kwh) FROM ${PLANT}.a.* GROUP BY mode ALIGN BY DEVICE`,
  `SELECT avg(mode), count(meter_defect(kwh)) FROM ${PLANT}.a.* ALIGN BY TAGS()`,
  `SELECT consumption(m0001.kwh) + consumption(m0003.kwh) FROM ${PLANT}.a WHERE m0000.mode = 1`,
  `SELECT avg(mode), consumption(${PLANT}.a.m0001.kwh) FROM ${PLANT}.a.m0002 ALIGN BY DEVICE`,
  `SELECT consumption(kwh) FROM ${PLANT}.a.* WHERE mode = 1 GROUP BY ([-100000, 0), 7777ms) ALIGN BY DEVICE`,
])("a silent meter beside a dense series needs little memory: %s", async (sql) => {
  const cluster = sparseMeters();
  cluster.computesHere = true;
  cluster.maxMemoryBytes = 1 << 30;
  const { values, notes } = await ask(cluster, sql);
  expect(values.some((value) => Number(value) > 0)).toBe(true);
  cluster.computesHere = false;
  cluster.maxMemoryBytes = 1 << 20;
  const limited = await ask(cluster, sql);
  expect(limited.values.map(Number)).toEqual(values.map((value) => expect.closeTo(Number(value), 6)));
  expect(limited.notes).toBe(notes);
  expect([cluster.openStreams, cluster.memory.usedBytes]).toEqual([0, 0]);
});

it.each([
  { where: "time >= -70", expiredBefore: -80n, hasNote: true },
  { where: "time >= -200", expiredBefore: -80n, hasNote: true },
  { where: "time >= -70 AND time < -60", expiredBefore: -80n, hasNote: true },
  { where: "time >= -20", expiredBefore: -80n, hasNote: false },
  { where: "time < 0", expiredBefore: -80n, hasNote: false },
  { where: "time >= -70", expiredBefore: -100n, hasNote: false },
  { where: "time >= -200", expiredBefore: MIN_TIME, hasNote: false },
])("notes a step that a TTL may have cut: $where, from $expiredBefore", async ({ where, expiredBefore, hasNote }) => {
  const paused = [-100, -20, -10].map((time) => ({ time, value: 8000 + time }));
  const installed = [-15, -5].map((time) => ({ time, value: 15 + time }));
  const cluster = TestCluster.naive([seriesOf(0, paused), seriesOf(1, installed)], [PLANT]);
  cluster.expiredNow = [{ path: PLANT, from: expiredBefore }];
  for (const isHere of [false, true])
    for (const clause of ["", "ALIGN BY DEVICE", "ALIGN BY TAGS()"]) {
      cluster.computesHere = isHere;
      const { notes } = await ask(cluster, `SELECT consumption(kwh) FROM ${PLANT}.a.* WHERE ${where} ${clause}`);
      expect(notes).toMatch(hasNote ? /m0000.kwh at \S+59.980\S* \(1 in total\).*TTL/ : /^$/);
    }
});
