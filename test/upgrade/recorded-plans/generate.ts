/* Draws the input: about 4,000 statements, their data, and the options of their callers. */
import { globSync } from "node:fs";
import { basename } from "node:path";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { randomFleetFixed, randomFleetQuestion } from "@ringtide/testkit/sql-model/fleet-questions";
import { placesData } from "@ringtide/testkit/sql-model/function-places";
import { randomPlant, TIME_SCALES } from "@ringtide/testkit/sql-model/held/random-plant";
import { heldSql, randomHeldQuery } from "@ringtide/testkit/sql-model/held/random-queries";
import { randomQuestion } from "@ringtide/testkit/sql-model/random-answers";
import { randomFleet } from "@ringtide/testkit/sql-model/random-fleets";
import { randomLast } from "@ringtide/testkit/sql-model/random-last";
import { randomSearch } from "@ringtide/testkit/sql-model/random-searches";
import { sqlOf } from "@ringtide/testkit/sql-model/random-selects";
import { type RandomData, randomData } from "@ringtide/testkit/sql-model/random-series";
import { randomTagGroups } from "@ringtide/testkit/sql-model/random-tag-groups";
import { randomClockQuestion } from "@ringtide/testkit/sql-model/sets/random-clock";
import { randomSetData } from "@ringtide/testkit/sql-model/sets/random-set-data";
import { randomSetQuestion } from "@ringtide/testkit/sql-model/sets/random-sets";
import { randomTagList, withTagCondition } from "@ringtide/testkit/sql-model/tag-questions";
import { wildSelect } from "@ringtide/testkit/sql-model/wild-selects";
import { randomStatements } from "../../compat/influxql/generate.ts";
import { randomPlantQuery } from "../same-results/plant-queries.ts";
import { type Checkout, importFrom, loadCheckout, THIS_CHECKOUT } from "./checkout.ts";
import type { CallerOptions, DataSet, Query } from "./files.ts";
import { LINES_NOW_MS, SAMPLE_DATABASE, sampleSeries } from "./lines.ts";
import { record } from "./record.ts";
import { HOSTS, randomGroupQuery, randomWorksQuery, WORKS } from "./works.ts";

/** A data set before its queries are drawn. */
interface Source {
  readonly data: Omit<DataSet, "queries">;
  readonly count: number;
  /** Returns a text, which runs in any dialect of SQL unless it comes with one. */
  readonly draw: (at: number) => string | Pick<Query, "dialect" | "text">;
}

const IOTDB_DIALECTS = ["iotdb-0.12", "iotdb-0.13", "iotdb-1"] as const;
const IN_UTC = { precision: "ms", zone: "UTC" } as const;
const WITHOUT_NOW = { knowsNow: false };
const NUMBERS = ["INT32", "INT64", "FLOAT", "DOUBLE"] as const;
const MAX_FLEET_SERIES = 400;
/** A statement that fails is mostly drawn again, and always if its result is longer than this. */
const MAX_ROWS = 2000;

const ALERT_RULES = { fixesDepth: true, hasNotes: false };
const INTO = { listsDevices: true, mixesDevices: true, takesSets: true, takesDevices: true } as const;
/** The options of INTO, continuous queries, alerts and the other callers in the package `session`. */
const CALLERS: readonly CallerOptions[] = [
  { ...INTO, takesHints: true },
  { ...INTO, rules: { mixedNumbers: "exact" }, integerSources: ["n", "w1"] },
  { listsDevices: true, mixesDevices: true, rules: { mixesTypes: false, mixedNumbers: "refused" } },
  { ...INTO, isStored: true, keepsMissing: true },
  { keepsMissing: true, rules: { mixedNumbers: "rounded" } },
  { keepsMissing: true, takesSets: true, takesDevices: true, mixesDevices: true, rules: ALERT_RULES },
  { takesDevices: true, mixesDevices: true, rules: { ...ALERT_RULES, requiresSeries: false } },
  { takesHints: true, isStored: true, mixesDevices: true },
  { takesHints: true, isStored: true, mixesDevices: true, keepsMissing: true },
  { takesHints: true, visible: ["root.a", "root.works.east", "root.plant"] },
  { traces: true },
];

function randomOptions(dice: Dice, text: string): CallerOptions {
  const caller = dice.chance(0.27)
    ? dice.pick(CALLERS)
    : dice.pick([{}, { takesHints: true }, { takesHints: true }] as const);
  const hasWildcard = /^SELECT \w+\(\*\) FROM root/.test(text);
  return {
    ...caller,
    ...(hasWildcard &&
      dice.chance(0.4) && { wildcardTypes: NUMBERS, ...(dice.chance(0.6) && { reportsExcluded: true }) }),
    ...(text.startsWith("SELECT LAST") && dice.chance(0.3) && { takesPoints: true }),
    ...(/GROUP BY.*(?:TAGS|LEVEL)/.test(text) && dice.chance(0.45) && { maxFleetColumns: dice.pick([0, 0, 2, 1e6]) }),
    ...(dice.chance(0.08) && { computesHere: true }),
  };
}

function dataOf(name: string, { series, expired, zone, unit }: RandomData): Source["data"] {
  const times = series.flatMap(({ points }) => points.map(({ time }) => time));
  let last = 0n;
  for (const time of times) if (time > last) last = time;
  const now = last + 5n * unit;
  const ttls = expired.map(({ storageGroup, from }) => ({ path: storageGroup, from }));
  return { name, series, expired: ttls, precision: "ms", zone, now };
}

function fewDevices(dice: Dice): Source {
  const data = randomData(dice);
  const draw = (): string => {
    if (dice.chance(0.12)) return sqlOf(randomClockQuestion(dice, data, WITHOUT_NOW).question);
    if (dice.chance(0.25))
      return dice.pick([randomLast, randomTagGroups, randomTagGroups, randomSearch, randomTagList])(dice, data).sql;
    return sqlOf(withTagCondition(dice, randomQuestion(dice, data), data));
  };
  return { data: dataOf("few devices", data), count: 120, draw };
}

function fleet(dice: Dice): Source {
  const data = randomFleet(dice).at(-1)?.data as RandomData;
  if (data.series.length > MAX_FLEET_SERIES) return fleet(dice);
  const draw = (): string =>
    dice.chance(0.3) ? randomFleetFixed(dice, data).sql : sqlOf(randomFleetQuestion(dice, data));
  return { data: dataOf("fleet", data), count: 60, draw };
}

function tagSets(dice: Dice): Source {
  const data = randomSetData(dice);
  const draw = (): string => sqlOf(randomSetQuestion(dice, data, WITHOUT_NOW).question);
  return { data: dataOf("tag sets", data), count: 60, draw };
}

function machines(dice: Dice): Source {
  const plant = randomPlant(dice, dice.pick(TIME_SCALES));
  const { series, precision, zone, now } = plant;
  const draw = (): string =>
    precision === "ms" && dice.chance(0.6)
      ? randomPlantQuery(dice, plant)
      : heldSql(plant, randomHeldQuery(dice, plant));
  return { data: { name: "machines", series, precision, zone, now }, count: 50, draw };
}

function works(dice: Dice): readonly Source[] {
  const data = { ...IN_UTC, name: "works", series: WORKS, now: 30_000n };
  const withWindows = (): string => {
    const text = randomWorksQuery(dice);
    return text.includes("time(") && !text.includes("time <") ? text : withWindows();
  };
  return [
    { data, count: 1400, draw: () => randomWorksQuery(dice) },
    { data, count: 80, draw: () => randomGroupQuery(dice) },
    // There are too many windows until now.
    { data: { ...data, name: "works, years later", now: 10n ** 11n }, count: 80, draw: withWindows },
    { data: { ...data, name: "300 hosts", series: HOSTS }, count: 70, draw: () => randomGroupQuery(dice) },
  ];
}

function influxql(dice: Dice): Source {
  const data = {
    ...IN_UTC,
    name: "lines",
    series: sampleSeries(),
    database: SAMPLE_DATABASE,
    now: BigInt(LINES_NOW_MS),
  };
  const draw: Source["draw"] = () => {
    const text = randomStatements(dice.below(2 ** 31), 1)[0]?.text ?? "";
    // This statement needs a node.
    return text.includes("RETENTION POLICIES") ? draw(0) : { dialect: "influxql", text };
  };
  return { data, count: 500, draw };
}

async function caseFiles(): Promise<readonly Source[]> {
  const { readCaseFile } = await importFrom(THIS_CHECKOUT, "query/test/support/text-cases.ts");
  const paths = globSync(`${THIS_CHECKOUT}/packages/query/test/cases/*.txt`).sort();
  return paths.map((path) => {
    const { series, cases } = readCaseFile(path);
    const draw: Source["draw"] = (at) => ({ dialect: cases[at]?.dialect ?? "ringtide", text: cases[at]?.sql ?? "" });
    return { data: { ...IN_UTC, name: basename(path), series, now: 1000n }, count: cases.length, draw };
  });
}

function drawQuery(dice: Dice, id: number, drawn: ReturnType<Source["draw"]>): Query {
  if (typeof drawn !== "string")
    return { id, ...drawn, options: drawn.dialect === "influxql" ? { takesSets: true } : { takesHints: true } };
  const text = drawn.trim();
  const explain = text.startsWith("SELECT") && dice.chance(0.07) ? dice.pick(["EXPLAIN ", "EXPLAIN ANALYZE "]) : "";
  const dialect = dice.chance(0.5) ? "ringtide" : dice.pick(IOTDB_DIALECTS);
  return { id, dialect, text: explain + text, options: randomOptions(dice, text) };
}

/** Most random combinations are refused, and the parser's errors say nothing about plans. */
async function isUseful(dice: Dice, checkout: Checkout, { data }: Source, query: Query): Promise<boolean> {
  try {
    if (query.dialect !== "influxql") checkout.parse(query, data);
  } catch (error) {
    if (!(error instanceof checkout.common.RingtideError)) throw error;
    return dice.chance(0.02);
  }
  const { error, rows = [] } = (await record(checkout, [{ ...data, queries: [query] }]))[query.id] ?? {};
  // Both checkouts would fail alike, which hides a fault in the recorder.
  if (error?.[0]?.startsWith("INTERNAL")) throw new Error(`${query.dialect} ${query.text}: ${error[0]}`);
  return error === undefined
    ? !rows.some((line) => Number(/^(\d+) rows/.exec(line)?.[1]) > MAX_ROWS)
    : dice.chance(0.5);
}

export async function generateInput(seed: number): Promise<readonly DataSet[]> {
  const dice = new Dice(seed);
  const checkout = await loadCheckout(THIS_CHECKOUT);
  const times = (count: number, make: (dice: Dice) => Source): readonly Source[] =>
    Array.from({ length: count }, () => make(dice));
  const random = [
    ...times(5, fewDevices),
    ...times(3, fleet),
    ...times(4, tagSets),
    ...times(7, machines),
    { data: dataOf("all types", placesData(dice)), count: 250, draw: () => wildSelect(dice) },
    ...works(dice),
    influxql(dice),
  ];
  const input: DataSet[] = [];
  let id = 0;
  for (const source of [...random, ...(await caseFiles())]) {
    const queries: Query[] = [];
    while (queries.length < source.count) {
      const query = drawQuery(dice, id, source.draw(queries.length));
      if (random.includes(source) && !(await isUseful(dice, checkout, source, query))) continue;
      queries.push(query);
      id++;
    }
    input.push({ ...source.data, queries });
  }
  return input;
}
