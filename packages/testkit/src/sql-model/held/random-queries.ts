import { ticksLiteral } from "@ringtide/common";
import type { Dice } from "../dice.ts";
import { lastPointOf } from "./held-model.ts";
import {
  ALL_TIME,
  aggregatesLocf,
  type Cell,
  HELD_AGGREGATES,
  type HeldQuery,
  type Item,
  intersection,
  isHeldAggregate,
  isWeighted,
  LAYOUTS,
  type Layout,
  PLAIN_AGGREGATES,
  type Span,
  type Term,
  type Window,
  type Windows,
} from "./held-query.ts";
import { PLANT, type Plant, ROLLOVER, randomTime, STATES, sortedTimes, TICKS_PER_SECOND } from "./random-plant.ts";

/* Generates queries with held values and counters for a random plant. */

const NUMBERS = ["power", "power", "temp", "kwh"];
/** The windows of GROUP BY time() are counted from 2018-01-01. */
const CLOCK_ORIGIN_SECONDS = 1_514_764_800n;

interface TermRules {
  readonly dice: Dice;
  readonly plant: Plant;
  readonly locfShare: number;
  readonly maxSeries: 1 | 2;
}

function randomAge(dice: Dice, { unit }: Plant): bigint | undefined {
  return dice.chance(0.35) ? dice.pick([1n, 2n, 5n, 12n, 40n]) * unit : undefined;
}

function series({ dice, plant, locfShare }: TermRules, measurement: string): Term {
  const hasLocf = dice.chance(locfShare);
  const maxAge = hasLocf ? randomAge(dice, plant) : undefined;
  const age = maxAge === undefined ? "" : `, ${maxAge}${plant.precision}`;
  const sql = hasLocf ? `locf(${measurement}${age})` : measurement;
  return { sql, uses: [{ measurement, hasLocf, maxAge }], evaluate: ([value = null]) => value };
}

function constant(value: Cell): Term {
  return { sql: typeof value === "string" ? `'${value}'` : String(value), uses: [], evaluate: () => value };
}

function binary(left: Term, operator: "*" | "-" | ">" | "=" | "!=" | "AND" | "OR", right: Term): Term {
  const evaluate = (values: readonly Cell[]): Cell => {
    const a = left.evaluate(values);
    const b = right.evaluate(values.slice(left.uses.length));
    if (operator === "AND" && (a === false || b === false)) return false;
    if (operator === "OR" && (a === true || b === true)) return true;
    if (a === null || b === null) return null;
    if (operator === "AND" || operator === "OR") return a;
    if (operator === "*") return Number(a) * Number(b);
    if (operator === "-") return Number(a) - Number(b);
    if (operator === ">") return a > b;
    return operator === "=" ? a === b : a !== b;
  };
  return { sql: `(${left.sql} ${operator} ${right.sql})`, uses: [...left.uses, ...right.uses], evaluate };
}

function randomNumber(rules: TermRules): Term {
  const { dice, maxSeries } = rules;
  const first = series(rules, dice.pick(NUMBERS));
  if (dice.chance(0.7)) return first;
  return binary(first, dice.pick(["*", "-"]), maxSeries > 1 ? series(rules, dice.pick(NUMBERS)) : constant(2));
}

function randomCondition(rules: TermRules): Term {
  const { dice, maxSeries } = rules;
  if (maxSeries > 1 && dice.chance(0.3)) {
    const simple = (): Term => randomCondition({ ...rules, maxSeries: 1 });
    return binary(simple(), dice.pick(["AND", "OR"]), simple());
  }
  if (dice.chance(0.1)) {
    const { sql, uses } = series(rules, dice.pick(["power", "state"]));
    return { sql: `(${sql} IS NOT NULL)`, uses, evaluate: ([value]) => value !== null };
  }
  if (dice.chance(0.4)) return binary(series(rules, "state"), dice.pick(["=", "!="]), constant(dice.pick(STATES)));
  if (dice.chance(0.3)) return binary(series(rules, "ready"), "=", constant(true));
  return binary(randomNumber(rules), ">", constant(dice.pick([-3, 0, 8])));
}

/** A time-weighted aggregate omits the machines without its first series, unless the term can have a value there. */
function withFirstSeries(term: Term): Term {
  return { ...term, needsFirstSeries: !/\b(OR|NOT|NULL|CASE)\b/.test(term.sql) };
}

function randomHeldAggregate(dice: Dice, plant: Plant, layout: Layout): Item {
  const aggregate = dice.pick(HELD_AGGREGATES);
  const rules: TermRules = { dice, plant, locfShare: 0, maxSeries: 2 };
  const isCounter = aggregate === "increase" || aggregate === "rate";
  let term = series(rules, isCounter ? "kwh" : dice.pick([...NUMBERS, "state", "ready"]));
  if (aggregate === "time_weighted_avg") term = randomNumber(rules);
  if (aggregate === "duration_if") term = randomCondition(rules);
  term = withFirstSeries(term);
  // The rows of tag sets do not say which series a machine has, so the coordinator may give 0 where replicas give null.
  const hasSets = layout === "tag sets" || layout === "one set";
  if (hasSets && term.uses[0]?.measurement === "temp" && term.sql.includes(" AND "))
    return randomHeldAggregate(dice, plant, layout);
  const maxAge = randomAge(dice, plant);
  const rollover = isCounter && dice.chance(0.3) ? ROLLOVER : undefined;
  const inputs = [term.sql];
  if (maxAge !== undefined) inputs.push(`${maxAge}${plant.precision}`);
  if (rollover !== undefined) inputs.push(`'rollover'='${rollover}'`);
  return { sql: `${aggregate}(${inputs.join(", ")})`, term, aggregate, maxAge, rollover };
}

function randomPlainAggregate(rules: TermRules, layout: Layout): Item {
  const aggregate = rules.dice.pick(PLAIN_AGGREGATES);
  if (layout === "tag groups" && aggregate === "integral") return randomPlainAggregate(rules, layout);
  const term =
    layout === "tag groups"
      ? series({ ...rules, locfShare: 0 }, "power")
      : randomNumber(aggregate === "integral" ? { ...rules, locfShare: 1 } : rules);
  const plain = { sql: `${aggregate}(${term.sql})`, term, aggregate };
  // Except by level, `integral` has the rows that it would have without `locf`.
  const isPerMachine = isWeighted(plain) && (aggregate !== "integral" || layout === "level");
  const item = isPerMachine ? { ...plain, term: withFirstSeries(term) } : plain;
  return countsLocf(item) && rules.dice.chance(0.9) ? randomPlainAggregate(rules, layout) : item;
}

/** Such an aggregate is refused, because it would depend on the rows of other series. */
export function countsLocf(item: Item): boolean {
  return item.aggregate === "count" && aggregatesLocf(item);
}

function randomRowItem(rules: TermRules): Item {
  const term = rules.dice.chance(0.3) ? series(rules, rules.dice.pick(["state", "ready"])) : randomNumber(rules);
  return { sql: term.sql, term };
}

function randomSpan(dice: Dice, plant: Plant): Span {
  const from = randomTime(dice, plant, -10, dice.pick([50, 110]));
  return { from, to: from + BigInt(2 + dice.below(90)) * plant.unit };
}

function explicitWindows(dice: Dice, plant: Plant): Windows {
  const { from, to } = randomSpan(dice, plant);
  const length = dice.pick([1n, 3n, 10n, 25n, 200n]) * plant.unit;
  const step = dice.chance(0.6) ? length : dice.pick([2n, 7n, 30n]) * plant.unit;
  const includesEnd = dice.chance(0.25);
  const list: Window[] = [];
  for (let start = from; start < to; start += step) {
    const end = intersection({ from, to }, { from: start, to: start + length }).to;
    list.push(
      includesEnd
        ? { time: step < length ? start + length : end, from: start + 1n, to: end + 1n }
        : { time: start, from: start, to: end },
    );
  }
  const bounds = `${ticksLiteral(from, plant.precision)}, ${ticksLiteral(to, plant.precision)}`;
  const range = includesEnd ? `(${bounds}]` : `[${bounds})`;
  return { sql: `(${range}, ${length}${plant.precision}, ${step}${plant.precision})`, list, isClock: false };
}

function clockWindows(dice: Dice, plant: Plant, range: Span): Windows {
  const end = range.to === ALL_TIME.to ? plant.now + 1n : range.to;
  const length = dice.pick([1n, 4n, 10n, 30n]) * plant.unit;
  const origin = CLOCK_ORIGIN_SECONDS * TICKS_PER_SECOND[plant.precision];
  const first = range.from - ((range.from - origin) % length) - length;
  const starts = plant.midnights ?? Array.from({ length: 150 }, (_, at) => first + BigInt(at) * length);
  const list = starts.flatMap((from, at): Window[] => {
    const to = starts[at + 1] ?? from;
    return to > range.from && from < end && range.from < end ? [{ time: from, from, to: to < end ? to : end }] : [];
  });
  return { sql: plant.midnights === undefined ? `time(${length}${plant.precision})` : "time(1d)", list, isClock: true };
}

/** Without a time range, windows reach from the first point of the selected series to the last of their machines. */
function openWindows(
  dice: Dice,
  plant: Plant,
  { layout, items }: Pick<HeldQuery, "layout" | "items">,
): Windows | undefined {
  const machines = layout === "one device" ? plant.machines.slice(0, 1) : plant.machines;
  const names = items.flatMap(({ term }) => term.uses.map(({ measurement }) => measurement));
  const [first] = sortedTimes(
    machines.flatMap(({ points }) => names.flatMap((name) => points.get(name)?.[0]?.time ?? [])),
  );
  const last = lastPointOf(machines, plant.now);
  // `clockWindows` lists only so many windows.
  if (first === undefined || last === undefined || first < plant.origin - plant.unit) return undefined;
  return clockWindows(dice, plant, { from: first, to: last + 1n });
}

export function randomHeldQuery(dice: Dice, plant: Plant): HeldQuery {
  const layout = dice.pick(LAYOUTS);
  const rules: TermRules = { dice, plant, locfShare: 0.5, maxSeries: 2 };
  const isRaw = ["one device", "time", "device", "tag sets"].includes(layout) && dice.chance(0.3);
  const plainShare = dice.pick([0, 0, 0.5, 0.9]);
  const drawn = Array.from({ length: 1 + dice.below(3) }, (_, at) => {
    if (isRaw) return randomRowItem(at === 0 ? { ...rules, locfShare: 1 } : rules);
    return dice.chance(plainShare) ? randomPlainAggregate(rules, layout) : randomHeldAggregate(dice, plant, layout);
  });
  const items = [...new Map(drawn.map((item) => [item.sql, item])).values()];
  const locfShare = isRaw || items.every(isHeldAggregate) ? 0.6 : 1;
  const filter = dice.chance(0.4) ? randomCondition({ ...rules, locfShare }) : undefined;
  const span = randomSpan(dice, plant);
  let range = { from: dice.chance(0.75) ? span.from : ALL_TIME.from, to: dice.chance(0.7) ? span.to : ALL_TIME.to };
  if (dice.chance(0.15)) range = ALL_TIME;
  if (isRaw && dice.chance(0.15)) range = { from: span.from, to: span.from + 1n };
  const holeStart = span.from + BigInt(2 + dice.below(20)) * plant.unit;
  const holeEnd = holeStart + BigInt(1 + dice.below(20)) * plant.unit;
  const hole =
    holeEnd < range.to && holeEnd < plant.now && dice.chance(0.15) ? { from: holeStart, to: holeEnd } : undefined;
  let windows: Windows | undefined;
  if (!isRaw && range === ALL_TIME && hole === undefined)
    windows = filter === undefined && dice.chance(0.7) ? openWindows(dice, plant, { layout, items }) : undefined;
  else if (!isRaw && dice.chance(0.7))
    windows =
      range.from !== ALL_TIME.from && dice.chance(0.5)
        ? clockWindows(dice, plant, range)
        : explicitWindows(dice, plant);
  const hasTime = isRaw || windows !== undefined;
  // The rows of one time in a tag set have no defined order.
  const isOrdered = hasTime && !(isRaw && layout === "tag sets");
  const page = isOrdered && dice.chance(0.25) ? { limit: 1 + dice.below(12), offset: dice.below(4) } : undefined;
  const query = { layout, items, range, hole, filter, windows, descending: hasTime && dice.chance(0.3), page };
  return dependsOnRowsOfIntegral(query, plant) ? randomHeldQuery(dice, plant) : query;
}

/**
 * In a window that starts now, no time has passed, so `locf` has a value only in a row at that instant. Tag sets compute
 * `integral` apart from the other items, and it is unspecified whether its points give them such a row.
 */
function dependsOnRowsOfIntegral({ layout, items, windows }: HeldQuery, plant: Plant): boolean {
  const hasSets = layout === "tag sets" || layout === "one set";
  if (!hasSets || items.length === 1 || !items.some(({ aggregate }) => aggregate === "integral")) return false;
  return (
    lastPointOf(plant.machines, plant.now) === plant.now &&
    windows?.list.some(({ from }) => from === plant.now) === true
  );
}

/** True for the combinations that the manual rules out. `computesHere` keeps all work from the replicas. */
export function mayBeRefused({ layout, items, filter }: HeldQuery, computesHere: boolean): boolean {
  if (items.some(countsLocf)) return true;
  if (filter === undefined) return false;
  const hasCounter = items.some(({ aggregate }) => aggregate === "increase" || aggregate === "rate");
  if (hasCounter && filter.uses.some(({ measurement, hasLocf }) => measurement === "kwh" && !hasLocf)) return true;
  return (
    layout === "tag groups" &&
    (computesHere || items.some(({ term }) => term.uses.length > 1 && / OR |NULL/.test(term.sql)))
  );
}

const GROUPINGS: Partial<Record<Layout, string>> = { level: "LEVEL = 2", "tag groups": "TAGS(line)" };
const ALIGNMENTS: Partial<Record<Layout, string>> = { device: "DEVICE", "tag sets": "TAGS(line)", "one set": "TAGS()" };

function timeTest(comparison: string, time: bigint, { precision }: Plant): string {
  return `time ${comparison} ${ticksLiteral(time, precision)}`;
}

function rangeConditions({ from, to }: Span, plant: Plant): string[] {
  if (to === from + 1n) return [timeTest("=", from, plant)];
  return [
    ...(from === ALL_TIME.from ? [] : [timeTest(">=", from, plant)]),
    ...(to === ALL_TIME.to ? [] : [timeTest("<", to, plant)]),
  ];
}

function clause(keyword: string, parts: readonly (string | undefined)[], separator = ", "): string {
  const present = parts.filter((part) => part !== undefined);
  return present.length === 0 ? "" : ` ${keyword} ${present.join(separator)}`;
}

export function heldSql(
  plant: Plant,
  { layout, items, range, hole, filter, windows, descending, page }: HeldQuery,
): string {
  const outsideHole = hole && `(${timeTest("<", hole.from, plant)} OR ${timeTest(">=", hole.to, plant)})`;
  return [
    `SELECT ${items.map(({ sql }) => sql).join(", ")}`,
    ` FROM ${layout === "one device" ? plant.machines[0]?.device : `${PLANT}.*.*`}`,
    clause("WHERE", [...rangeConditions(range, plant), outsideHole, filter?.sql], " AND "),
    clause("GROUP BY", [windows?.sql, GROUPINGS[layout]]),
    descending ? " ORDER BY TIME DESC" : "",
    page === undefined ? "" : ` LIMIT ${page.limit} OFFSET ${page.offset}`,
    clause("ALIGN BY", [ALIGNMENTS[layout]]),
  ].join("");
}
