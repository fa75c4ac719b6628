import type { SeededRandom } from "@ringtide/testkit/testing";
import { condition, type Range, tagName, timeRange } from "./conditions.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "./data.ts";
import { aggregateItems, type Items, pointItems } from "./items.ts";
import { type Field, isNumeric, MEASUREMENTS, type Measurement, type Shape } from "./schema.ts";
import { DATABASE } from "./servers.ts";
import type { Select } from "./statement.ts";
import { identifier, some, weighted } from "./words.ts";

const UNITS_MS: Readonly<Record<string, number>> = { s: 1000, m: MINUTE_MS, h: HOUR_MS, d: DAY_MS, w: 7 * DAY_MS };
const INTERVALS = "10s 30s 1m 90s 2m 5m 7m 10m 15m 20m 30m 1h 2h 3h 6h 12h 1d 24h 2d 1w 30d 52w".split(" ");
const ZONES = [
  "Australia/Sydney",
  "Australia/Sydney",
  "Europe/Berlin",
  "Europe/Berlin",
  "Asia/Kolkata",
  "UTC",
  "America/Chicago",
];

const DESCENDING = ["time DESC", "time DESC", "time DESC", "time desc", '"time" DESC', "DESC"];

export const lengthMsOf = (interval: string): number =>
  Number.parseInt(interval, 10) * (UNITS_MS[interval.slice(-1)] ?? 0);

export function sourceName(random: SeededRandom, { name, policy }: Measurement): string {
  const prefixes =
    policy === undefined
      ? ["", "", "", "", "", "", '"autogen".', "autogen.", `${DATABASE}.autogen.`, `"${DATABASE}"..`]
      : [`"${policy}".`, `${DATABASE}.${policy}.`];
  return random.pick(prefixes) + identifier(random, name);
}

/** Returns a `time()` that divides the range into at most 150 windows. */
function windowFor(random: SeededRandom, { lower, lengthMs }: Range): string {
  const fitting = INTERVALS.filter((interval) => lengthMs / lengthMsOf(interval) <= 150).slice(0, 9);
  // With an offset and no lower bound, InfluxDB can fill windows without end.
  const offset =
    lower !== undefined && random.chance(0.12)
      ? `, ${random.pick(["1m", "-1m", "45s", "7m", "-2h", "6h", "4d", "0s"])}`
      : "";
  return `time(${random.pick(fitting)}${offset})`;
}

/** Returns the dimensions, and the keys that they stand for. */
function grouping(random: SeededRandom, shape: Shape): { readonly tags: string[]; readonly keys: string[] } {
  const all = Object.keys(shape.tags);
  const named = (keys: string[]) => ({ keys, tags: keys.map((key) => tagName(random, shape, key)) });
  return weighted(
    random,
    [42, () => named([])],
    [38, () => named(some(random, all, random.pick([1, 1, 2])))],
    [10, () => named([...(shape.orderingTags ?? [])])],
    [7, () => ({ tags: ["*"], keys: all })],
    [2, () => ({ tags: ["/^(host|dc|entity)/"], keys: all.filter((key) => /^(host|dc|entity)/.test(key)) })],
    [1, () => ({ tags: ["absent"], keys: [] })],
  );
}

interface Traits {
  readonly hasWindows: boolean;
  readonly repeatsTimes: boolean;
  readonly hasTags: boolean;
  readonly isInner: boolean;
}

function clausesFor(random: SeededRandom, { hasWindows, repeatsTimes, hasTags, isInner }: Traits): string[] {
  const clauses: string[] = [];
  const add = (probability: number, text: string): boolean => random.chance(probability) && clauses.push(text) > 0;
  const fill = random.pick([
    "null",
    "null",
    "none",
    "none",
    "none",
    "0",
    "0",
    "previous",
    "previous",
    "linear",
    "-1",
    "2.5",
  ]);
  add(hasWindows ? 0.7 : 0.02, `fill(${fill})`);
  if (!isInner) add(0.14, `ORDER BY ${random.pick([...DESCENDING, "time ASC", "time", "asc"])}`);
  if (!repeatsTimes && add(hasWindows || isInner ? 0.08 : 0.2, `LIMIT ${random.pick([1, 1, 4, 5, 10, 100])}`))
    add(0.3, `OFFSET ${random.pick([1, 2, 7])}`);
  if (add(hasTags ? 0.07 : 0.005, `SLIMIT ${1 + random.below(3)}`)) add(0.5, `SOFFSET ${1 + random.below(2)}`);
  if (!isInner) add(hasWindows ? 0.15 : 0.04, `tz('${random.pick(ZONES)}')`);
  return clauses;
}

interface Generated {
  readonly select: Select;
  /** The result, as a source of an outer statement. */
  readonly shape: Shape;
}

interface Placement {
  readonly range: Range;
  /** Whether this level has the conditions of `range`. If not, another level has them. */
  readonly statesRange: boolean;
  readonly isInner: boolean;
}

/** Gives most items of a subquery an alias, and returns the fields that the outer statement can use. */
function named(random: SeededRandom, { items }: Items, isInner: boolean): { texts: string[]; fields: Field[] } {
  const fields: Field[] = [];
  const texts = items.map(({ text, result }, index) => {
    const ownName = /^([a-z_]+)\("?\w+"?\)$|^"?(\w+)"?$/.exec(text)?.slice(1).join("");
    const isFree = ownName !== undefined && !fields.some(({ name }) => name === ownName);
    if (isInner && result !== undefined && isFree && random.chance(0.4)) {
      fields.push({ ...result, name: ownName });
      return text;
    }
    const name = isInner ? `v${index}` : random.pick(["value", "a", "in use", "mean"]);
    if (text === "time" || /^[*/]/.test(text) || !random.chance(isInner ? Number(result !== undefined) : 0.2))
      return text;
    if (result !== undefined) fields.push({ ...result, name });
    return `${text} AS ${identifier(random, name)}`;
  });
  return { texts, fields };
}

function selectFrom(random: SeededRandom, from: string | Select, shape: Shape, placement: Placement): Generated {
  const { range, statesRange, isInner } = placement;
  const kind = weighted(random, [58, () => "windows"], [20, () => "aggregates"], [22, () => "points"]);
  const hasWindows = kind === "windows";
  const { tags, keys } = grouping(random, shape);
  const isOrdered = shape.orderingTags?.every((key) => keys.includes(key)) ?? false;
  const items = (kind === "points" ? pointItems : aggregateItems)({ random, shape, hasWindows, isOrdered });
  const { texts, fields } = named(random, items, isInner);
  const conditionCount = random.pick(typeof from === "string" ? [0, 0, 1, 1, 1, 2] : [0, 0, 0, 1]);
  const select: Select = {
    items: texts,
    from,
    conditions: Array.from({ length: conditionCount }, () => condition(random, shape)),
    range: statesRange ? [range.lower, range.upper].filter((bound) => bound !== undefined) : [],
    window: hasWindows ? windowFor(random, range) : undefined,
    tags,
    needsTags: isOrdered && shape.orderingTags?.length !== 0,
    clauses: clausesFor(random, { hasWindows, repeatsTimes: items.repeatsTimes, hasTags: tags.length > 0, isInner }),
  };
  const keptTags = Object.fromEntries(Object.entries(shape.tags).filter(([key]) => keys.includes(key)));
  return {
    select,
    shape: { fields, tags: keptTags, orderingTags: items.repeatsTimes ? undefined : keys, period: shape.period },
  };
}

/** Returns a SELECT with `depth` levels of subqueries below it. */
function nested(random: SeededRandom, measurement: Measurement, depth: number, placement: Placement): Generated {
  if (depth === 0) {
    const { withOthers } = measurement;
    const hasOthers = withOthers !== undefined && !placement.isInner && random.chance(0.08);
    return selectFrom(
      random,
      hasOthers ? random.pick(withOthers) : sourceName(random, measurement),
      measurement,
      placement,
    );
  }
  // Windows of a level without a range would extend to the present.
  const statesRange = !placement.statesRange || random.chance(0.5);
  for (;;) {
    const inner = nested(random, measurement, depth - 1, { ...placement, statesRange, isInner: true });
    if (!inner.shape.fields.some(isNumeric)) continue;
    const outer = selectFrom(random, inner.select, inner.shape, placement);
    if (outer.select.window !== undefined || placement.isInner || !statesRange || random.chance(0.6)) return outer;
    return { ...outer, select: { ...outer.select, range: [] } };
  }
}

export function randomSelect(random: SeededRandom): Select {
  const measurement = random.pick(MEASUREMENTS);
  // A subquery without windows has rows at its lower bound, which would be a different `now()` in each server.
  const depth = measurement.period === undefined ? 0 : weighted(random, [89, () => 0], [10, () => 1], [1, () => 2]);
  const range = timeRange(random, measurement.period);
  return nested(random, measurement, depth, { range, statesRange: true, isInner: false }).select;
}
