import type { Dice } from "@ringtide/testkit/sql-model/dice";
import { randomFleetFixed, randomFleetQuestion } from "@ringtide/testkit/sql-model/fleet-questions";
import { randomPlant, TIME_SCALES } from "@ringtide/testkit/sql-model/held/random-plant";
import { randomQuestion, withRandomSpacing } from "@ringtide/testkit/sql-model/random-answers";
import { randomFleet } from "@ringtide/testkit/sql-model/random-fleets";
import { randomLast } from "@ringtide/testkit/sql-model/random-last";
import type { RandomSeries } from "@ringtide/testkit/sql-model/random-properties";
import { randomSearch } from "@ringtide/testkit/sql-model/random-searches";
import { type Question, typedSql } from "@ringtide/testkit/sql-model/random-selects";
import { type RandomData, randomData, randomValue, typeNameOf } from "@ringtide/testkit/sql-model/random-series";
import { randomTagGroups } from "@ringtide/testkit/sql-model/random-tag-groups";
import { randomClockQuestion } from "@ringtide/testkit/sql-model/sets/random-clock";
import { randomSetData } from "@ringtide/testkit/sql-model/sets/random-set-data";
import { randomSetQuestion } from "@ringtide/testkit/sql-model/sets/random-sets";
import { randomTagList, withTagCondition } from "@ringtide/testkit/sql-model/tag-questions";
import { wildSelect } from "@ringtide/testkit/sql-model/wild-selects";
import { writeFleet, writePiece, writeSeries } from "@ringtide/testkit/sql-model/write-series";
import { HOURS, MINUTE_MS, sampleData } from "../../compat/influxql/data.ts";
import { randomStatements } from "../../compat/influxql/generate.ts";
import { DATABASE } from "../../compat/influxql/servers.ts";
import { writePlant } from "../../support/write-plant.ts";
import { IOTDB_DIALECTS, type Query } from "./client.ts";
import type { Clusters } from "./clusters.ts";
import { groupsByTags } from "./compare.ts";
import { randomPlantQuery } from "./plant-queries.ts";

export interface DataSet {
  readonly zone: string;
  nextQuery(): Query;
}

/** Each writes random data into empty clusters. */
export const DATA_SETS: readonly ((dice: Dice, clusters: Clusters) => Promise<DataSet>)[] = [
  fewDevices,
  fleet,
  tagSets,
  lineProtocol,
  machines,
];

/** From 512 rows on, a device gets its own block instead of joining a pack. */
const BLOCK_ROWS = 530;
/** The blocks begin this far after the middle of the generated data, and so after its end. */
const GAP_ROWS = 80;
const WITHOUT_NOW = { knowsNow: false };

async function fewDevices(dice: Dice, clusters: Clusters): Promise<DataSet> {
  const data = randomData(dice);
  await writeSeries(dice, [clusters], data);
  return await sqlDataSet(dice, clusters, data, () => {
    if (dice.chance(0.1)) return wildSelect(dice).replaceAll("now()", "1000").replaceAll("site", "unit");
    if (dice.chance(0.05)) return fillAtOneTime(dice, data);
    if (dice.chance(0.1)) return randomClockQuestion(dice, data, WITHOUT_NOW).question;
    if (dice.chance(0.15)) return dice.pick([randomLast, randomTagGroups, randomSearch, randomTagList])(dice, data).sql;
    return withRandomSpacing(dice, withTagCondition(dice, randomQuestion(dice, data), data), data);
  });
}

async function fleet(dice: Dice, clusters: Clusters): Promise<DataSet> {
  const stages = randomFleet(dice);
  const data = stages.at(-1)?.data as RandomData;
  await writeFleet(dice, [clusters], stages);
  return await sqlDataSet(dice, clusters, data, () => {
    if (dice.chance(0.03)) return fillAtOneTime(dice, data);
    return dice.chance(0.3) ? randomFleetFixed(dice, data).sql : randomFleetQuestion(dice, data);
  });
}

async function tagSets(dice: Dice, clusters: Clusters): Promise<DataSet> {
  const data = randomSetData(dice);
  await writeSeries(dice, [clusters], data);
  return await sqlDataSet(dice, clusters, data, () =>
    dice.chance(0.06) ? ofMixedTypes(dice) : randomSetQuestion(dice, data, WITHOUT_NOW).question,
  );
}

async function machines(dice: Dice, clusters: Clusters): Promise<DataSet> {
  const scale = dice.pick(TIME_SCALES.filter(({ precision }) => precision === "ms"));
  const plant = randomPlant(dice, scale, BigInt(Date.now()));
  await writePlant(clusters, plant);
  const nextQuery = (): Query => ({
    dialect: dice.chance(0.9) ? "ringtide" : dice.pick(IOTDB_DIALECTS),
    text: randomPlantQuery(dice, plant),
  });
  return { zone: plant.zone, nextQuery };
}

async function lineProtocol(dice: Dice, clusters: Clusters): Promise<DataSet> {
  const { autogen = [], archive = [] } = sampleData();
  const lateShare = dice.pick([0, 0.003, 0.1]);
  const hourOf = (line: string): number =>
    (Number(line.slice(line.lastIndexOf(" "))) - HOURS.fromMs) / (60 * MINUTE_MS);
  const parts = Map.groupBy(autogen, (line) =>
    dice.chance(lateShare) ? dice.below(3) : Math.min(2, Math.max(0, Math.floor(hourOf(line)))),
  );
  await clusters.writeLines({ archive });
  for (const part of [0, 1, 2]) {
    await clusters.writeLines({ autogen: parts.get(part) ?? [] });
    if (part < 2 || dice.chance(0.3)) await clusters.execute("FLUSH");
  }
  const from = HOURS.fromMs + dice.below(170) * MINUTE_MS;
  const range = `time >= ${from} AND time < ${from + 9 * MINUTE_MS}`;
  await clusters.execute(`DELETE FROM root.${DATABASE}.**.${dice.pick(["usage_user", "code", "used"])} WHERE ${range}`);
  const now = `'${new Date().toISOString()}'`;
  const nextQuery = (): Query => {
    const { text = "", parameters = {} } = randomStatements(dice.below(2 ** 31), 1)[0] ?? {};
    return { dialect: "influxql", text: text.replaceAll("now()", now), parameters };
  };
  return { zone: "UTC", nextQuery };
}

/** May add blocks to the data, and varies the dialect, the windows and EXPLAIN of the queries that `draw` returns. */
async function sqlDataSet(
  dice: Dice,
  clusters: Clusters,
  written: RandomData,
  draw: () => Question | string,
): Promise<DataSet> {
  const times = written.series.flatMap(({ points }) => points.map(({ time }) => time)).sort((a, b) => Number(a - b));
  const middle = times[times.length >> 1] ?? 0n;
  const start = middle + BigInt(GAP_ROWS) * written.unit;
  // Long results over many series take most of the time.
  const hasBlocks = dice.chance(written.series.length > 200 ? 0.25 : 0.7);
  const data = hasBlocks ? await appendBlocks(dice, clusters, written, start) : written;
  const withLongWindows = (question: Question): Question => {
    const { grouping } = question;
    if (grouping === undefined || dice.chance(0.8)) return question;
    const ticks = (rows: number): bigint => BigInt(rows) * data.unit;
    const range = `[${middle - ticks(dice.below(100))}, ${middle + ticks(300 + dice.below(1200))})`;
    const windows = `(${range}, ${ticks(dice.pick([50, 700, 1500]))}ms)`;
    return { ...question, grouping: { ...grouping, sql: grouping.sql.replace(/(?<=BY )\(.*\)/, windows) } };
  };
  const nextQuery = (): Query => {
    const drawn = draw();
    const question = typeof drawn === "string" ? drawn : withLongWindows(drawn);
    const sql = typeof question === "string" ? question.trim() : typedSql(question);
    const dialect = dice.chance(0.55) ? "ringtide" : dice.pick(IOTDB_DIALECTS);
    // GROUP BY TAGS has a new plan. The other dialects may not differ at all, so they compare its result.
    const isExplainable = sql.startsWith("SELECT") && (dialect === "ringtide" || !groupsByTags(sql));
    const explain = isExplainable && dice.chance(0.12) ? dice.pick(["EXPLAIN ", "EXPLAIN ANALYZE "]) : "";
    const rules = { isIotdb: dialect !== "ringtide", mixesSets: dialect !== "ringtide" };
    return {
      dialect,
      text: explain + sql,
      model: typeof question === "string" ? undefined : { question, data, rules },
    };
  };
  return { zone: data.zone, nextQuery };
}

/**
 * Gives two devices two blocks each, from `start` on. The second device also gets a deletion and late rows in its last
 * block. Finally, some devices get unflushed rows. Returns the resulting data.
 */
async function appendBlocks(dice: Dice, clusters: Clusters, data: RandomData, start: bigint): Promise<RandomData> {
  const values = new Map(data.series.map((one) => [one, new Map(one.points.map(({ time, value }) => [time, value]))]));
  const write = async (series: readonly RandomSeries[], times: readonly bigint[]): Promise<void> => {
    const columns = series.map((one) => ({ name: one.measurement, type: typeNameOf(one) }));
    const rows = times.map((time) => {
      const cells = series.map((one, at) => {
        if (at % 3 === 1 && dice.chance(0.2)) return null;
        const value = randomValue(dice, typeNameOf(one));
        values.get(one)?.set(time, value);
        return value;
      });
      return { time, cells };
    });
    await writePiece(dice, clusters, { device: series[0]?.device ?? "", columns, rows });
  };
  const timesFrom = (row: number, length: number): bigint[] =>
    Array.from({ length }, (_, at) => start + BigInt(row + at) * data.unit);
  const lasting = data.series.filter(({ device }) => !data.expired.some((one) => device.startsWith(one.storageGroup)));
  const devices = dice.shuffled([...Map.groupBy(lasting, ({ device }) => device).values()]);
  for (const row of [0, BLOCK_ROWS]) {
    for (const series of devices.slice(0, 2)) await write(series, timesFrom(row, BLOCK_ROWS));
    await clusters.execute("FLUSH");
  }
  for (const series of devices.slice(1, 2)) {
    const one = dice.pick(series);
    const times = timesFrom(BLOCK_ROWS + dice.below(400), 20);
    const range = `time >= ${times[0]} AND time <= ${times.at(-1)}`;
    await clusters.execute(`DELETE FROM ${one.device}.${one.measurement} WHERE ${range}`);
    for (const time of times) values.get(one)?.delete(time);
    await write(series, timesFrom(BLOCK_ROWS + dice.below(400), 3));
  }
  for (const series of devices.filter(() => dice.chance(0.4))) {
    // The rows either overlap the first data, or directly follow it.
    const rows = series.flatMap(({ points }) => points.map(({ time }) => Number((time - start) / data.unit)));
    const first = Math.max(-GAP_ROWS, ...rows.filter((row) => row < 0)) + dice.pick([-3, 1]);
    for (const time of timesFrom(first, 2)) await write(series, [time]);
  }
  const series = Array.from(values, ([one, own]) => {
    const points = Array.from(own, ([time, value]) => ({ time, value }));
    return { ...one, points: points.sort((a, b) => Number(a.time - b.time)) };
  });
  return { ...data, series };
}

function fillAtOneTime(dice: Dice, { series, unit }: RandomData): string {
  const { device, measurement, points } = dice.pick(series);
  const time = (points.length === 0 ? 0n : dice.pick(points).time) + BigInt(dice.pick([-2, 0, 1, 3, 60])) * unit;
  const limit = `${BigInt(1 + dice.below(5)) * unit}ms`;
  const methods = ["previous", "previousUntilLast", "linear", "7", `previous, ${limit}`, `linear, ${limit}, ${limit}`];
  const method = dice.chance(0.7) ? dice.pick(methods) : `double[${dice.pick(methods)}], int32[previous]`;
  const select = `SELECT ${dice.pick([measurement, "d1, i1", "*"])} FROM ${dice.pick([device, "root.a.*"])}`;
  return `${select} WHERE time = ${time} FILL(${method})${dice.pick(["", " ALIGN BY DEVICE"])}`;
}

/** Reads a measurement whose type differs between devices, without ALIGN BY TAGS. */
function ofMixedTypes(dice: Dice): string {
  const name = dice.pick(["count", "sum", "max_value", "last_value", "min_time", "extreme"]);
  const clause = dice.pick(["ALIGN BY DEVICE", "GROUP BY LEVEL = 1", "GROUP BY TAGS(unit)"]);
  return `SELECT ${name}(${dice.pick(["w1", "r1", "n1", "x1"])}) FROM root.** ${clause}`;
}
