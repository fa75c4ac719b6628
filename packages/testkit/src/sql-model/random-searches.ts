import { DataType } from "@ringtide/tsfile";
import type { Answer } from "./clauses.ts";
import type { Dice } from "./dice.ts";
import { literal } from "./model.ts";
import type { FixedQuestion } from "./random-last.ts";
import { randomTimes } from "./random-last.ts";
import type { RandomSeries } from "./random-properties.ts";
import { TAG_KEYS, TAG_VALUES, TEMPLATES } from "./random-properties.ts";
import { living, type RandomData, typeNameOf } from "./random-series.ts";

/** A fragment of SQL and the equivalent predicate. */
interface Filter<Item> {
  readonly sql: string;
  readonly passes: (item: Item) => boolean;
}

const pathOf = ({ device, measurement }: RandomSeries) => `${device}.${measurement}`;

/** A SHOW or COUNT of series or devices, and its answer. */
export function randomSearch(dice: Dice, data: RandomData): FixedQuestion {
  return dice.chance(0.7) ? seriesSearch(dice, data) : deviceSearch(dice, data);
}

function seriesSearch(dice: Dice, data: RandomData): FixedQuestion {
  const all = living(data).toSorted((a, b) => (pathOf(a) < pathOf(b) ? -1 : 1));
  const path = seriesPath(dice, all);
  const where = seriesFilter(dice, data);
  const found = all.filter((one) => path.passes(one) && where.passes(one));
  const what = `TIMESERIES ${path.sql}${where.sql}`;
  if (dice.chance(0.15)) return { sql: `COUNT ${what}`, expected: counted(found.length) };
  if (dice.chance(0.15)) {
    const level = dice.below(3);
    const nodes = Map.groupBy(found, ({ device }) => device.split(".", level + 1).join("."));
    const rows = [...nodes.keys()].sort().map((node) => [node, String(nodes.get(node)?.length)]);
    return { sql: `COUNT ${what} GROUP BY LEVEL = ${level}`, expected: texts(["column", "count"], rows) };
  }
  const isLatest = dice.chance(0.3);
  const part = randomPart(dice);
  const rows = part.of(isLatest ? found.toSorted(laterFirst) : found).map((one) => {
    const storageGroup = one.device.split(".", 2).join(".");
    const described = [typeNameOf(one), "PLAIN", "SNAPPY", jsonOf(one.tags), jsonOf(one.attributes)];
    return [pathOf(one), one.alias ?? null, storageGroup, ...described];
  });
  const names = ["timeseries", "alias", "storage group", "dataType", "encoding", "compression", "tags", "attributes"];
  return { sql: `SHOW ${isLatest ? "LATEST " : ""}${what}${part.sql}`, expected: texts(names, rows) };
}

function laterFirst(a: RandomSeries, b: RandomSeries): number {
  const [first = 0n, second = 0n] = [a, b].map(({ points }) => points.at(-1)?.time ?? -(2n ** 64n));
  return Number(second - first);
}

function jsonOf(pairs: ReadonlyMap<string, string> | undefined): string | null {
  if (pairs === undefined) return null;
  const parts = [...pairs.keys()].sort().map((key) => `${JSON.stringify(key)}:${JSON.stringify(pairs.get(key))}`);
  return `{${parts.join(",")}}`;
}

function seriesPath(dice: Dice, all: readonly RandomSeries[]): Filter<RandomSeries> {
  const { device, measurement, alias = measurement } = dice.pick(all);
  const isNamed = (one: RandomSeries) => one.measurement === alias || one.alias === alias;
  return dice.pick<Filter<RandomSeries>>([
    { sql: "", passes: () => true },
    { sql: "root.**", passes: () => true },
    { sql: "root.a", passes: (one) => one.device.startsWith("root.a.") },
    { sql: device, passes: (one) => pathOf(one).startsWith(`${device}.`) },
    { sql: `${device}.${alias}`, passes: (one) => one.device === device && isNamed(one) },
    { sql: `root.*.*.${alias}`, passes: (one) => one.device.split(".").length === 3 && isNamed(one) },
  ]);
}

function seriesFilter(dice: Dice, data: RandomData): Filter<RandomSeries> {
  const key = dice.pick(TAG_KEYS);
  const tag = dice.chance(0.5) ? literal(key) : `TAGS(${literal(key)})`;
  const value = dice.pick(TAG_VALUES);
  const part = Array.from(value).slice(dice.below(2), 2).join("");
  const type = typeNameOf(dice.pick(data.series));
  const text = dice.pick(["D1", "a.d", "1.b", "2", ".x."]);
  const { condition, passes } = randomTimes(dice, data);
  return dice.pick<Filter<RandomSeries>>([
    { sql: ` WHERE ${tag} = ${literal(value)}`, passes: ({ tags }) => tags?.get(key) === value },
    { sql: ` WHERE ${tag} = ${literal(value)}`, passes: ({ tags }) => tags?.get(key) === value },
    { sql: ` WHERE ${tag} CONTAINS ${literal(part)}`, passes: ({ tags }) => tags?.get(key)?.includes(part) === true },
    { sql: ` WHERE DATATYPE = ${type}`, passes: (one) => typeNameOf(one) === type },
    { sql: ` WHERE TIMESERIES CONTAINS '${text}'`, passes: (one) => pathOf(one).includes(text.toLowerCase()) },
    { sql: condition, passes: ({ points }) => condition === "" || points.some(({ time }) => passes(time)) },
  ]);
}

interface Device {
  readonly path: string;
  readonly series: readonly RandomSeries[];
  readonly template: string | null;
}

function deviceSearch(dice: Dice, data: RandomData): FixedQuestion {
  const above = dice.pick(["root", "root.a", "root.b"]);
  const where = deviceFilter(dice, data);
  const found = Array.from(
    Map.groupBy(living(data), ({ device }) => device),
    ([path, series]): Device => ({ path, series, template: series.find((one) => one.template)?.template ?? null }),
  )
    .filter((device) => device.path.startsWith(`${above}.`) && where.passes(device))
    // Devices are in the order of their series, so `d1-a` comes before `d1`.
    .toSorted((a, b) => (`${a.path}.` < `${b.path}.` ? -1 : 1));
  if (dice.chance(0.3)) return { sql: `COUNT DEVICES ${above}${where.sql}`, expected: counted(found.length) };
  const part = randomPart(dice);
  const rows = part.of(found).map(({ path, series, template }) => {
    return [path, String(series.some(({ isAligned }) => isAligned === true)), template];
  });
  const expected = texts(["devices", "isAligned", "template"], rows);
  return { sql: `SHOW DEVICES DETAILS ${above}${where.sql}${part.sql}`, expected };
}

function deviceFilter(dice: Dice, data: RandomData): Filter<Device> {
  const name = dice.pick(Object.keys(TEMPLATES));
  const text = dice.pick(["D1", "a.d", "x"]);
  const { condition, passes } = randomTimes(dice, data);
  const isActive = ({ points }: RandomSeries) => points.some(({ time }) => passes(time));
  return dice.pick<Filter<Device>>([
    { sql: ` WHERE DEVICE CONTAINS '${text}'`, passes: ({ path }) => path.includes(text.toLowerCase()) },
    { sql: ` WHERE TEMPLATE = '${name}'`, passes: ({ template }) => template === name },
    { sql: ` WHERE TEMPLATE != '${name}'`, passes: ({ template }) => template !== null && template !== name },
    { sql: " WHERE TEMPLATE IS NULL", passes: ({ template }) => template === null },
    { sql: " WHERE TEMPLATE IS NOT NULL", passes: ({ template }) => template !== null },
    { sql: condition, passes: ({ series }) => condition === "" || series.some(isActive) },
  ]);
}

/** LIMIT and OFFSET, or none. */
export function randomPart(dice: Dice): { readonly sql: string; readonly of: <T>(all: readonly T[]) => readonly T[] } {
  if (dice.chance(0.6)) return { sql: "", of: (all) => all };
  const [limit, offset] = [1 + dice.below(6), dice.below(4)];
  return { sql: ` LIMIT ${limit} OFFSET ${offset}`, of: (all) => all.slice(offset, offset + limit) };
}

function counted(count: number): Answer {
  return { names: ["count"], types: [DataType.INT32], rows: [{ time: undefined, values: [count] }] };
}

function texts(names: readonly string[], rows: readonly (readonly (string | null)[])[]): Answer {
  return { names, types: names.map(() => DataType.TEXT), rows: rows.map((values) => ({ time: undefined, values })) };
}
