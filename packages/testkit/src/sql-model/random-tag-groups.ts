import { type Call, type Expression, parse, type SelectStatement } from "@ringtide/sql";
import { type Aggregate, aggregateRows, type Place } from "./aggregate-rows.ts";
import type { ResultRow } from "./clauses.ts";
import type { Dice } from "./dice.ts";
import { columnOf } from "./expand.ts";
import { answerType } from "./expected-answer.ts";
import { textOf } from "./expression-text.ts";
import { type Row, valueIn } from "./expressions.ts";
import { literal } from "./model.ts";
import { plainAggregate } from "./random-aggregates.ts";
import { modelSeries, subjectOf } from "./random-answers.ts";
import { timeWindows } from "./random-groupings.ts";
import { type FixedQuestion, randomTimes } from "./random-last.ts";
import { TAG_KEYS } from "./random-properties.ts";
import { randomPart } from "./random-searches.ts";
import type { RandomData } from "./random-series.ts";
import { allTags, isChosen, randomTagCondition, whereWith } from "./random-tags.ts";
import { matching, type Series, seriesTexts } from "./selects.ts";
import { clockWindows } from "./sets/clock-windows.ts";
import { randomBounds, randomClock } from "./sets/random-clock.ts";
import { type Subject, until } from "./subject.ts";

/** Excluded, because rounding errors of sums become visible in the square root of a variance of 0. */
const UNSTEADY = /^stddev|^var/;

const FILTERS = ["i1 > 0", "d1 <= 0.2 OR b1", "NOT l1 IN (1, 2) AND f1 < i1", "i1 IS NULL", "t1 LIKE '_' OR time != 2"];
const FILTER_TYPES = { i1: "INT32", d1: "DOUBLE", b1: "BOOLEAN", l1: "INT64", f1: "FLOAT", t1: "TEXT" } as const;

function conditionIn(text: string): Expression | undefined {
  return (parse(`SELECT s FROM root WHERE ${text}`, { precision: "ms", zone: "UTC" }) as SelectStatement).where;
}

/** Keeps the points at whose time their own device satisfies the condition. */
function withPassingPoints(all: readonly Series[], condition: Expression | undefined): readonly Series[] {
  if (condition === undefined) return all;
  const byPath = new Map(all.map((one) => [one.path, one]));
  return all.map((one) => {
    const passes = ([time]: readonly [bigint, unknown]) => {
      const get = (name: string) => ({
        type: FILTER_TYPES[name as keyof typeof FILTER_TYPES],
        value: byPath.get(`${one.device}.${name}`)?.points.get(time) ?? null,
      });
      return valueIn(condition, { time, series: { get } }).value === true;
    };
    return { ...one, points: new Map([...one.points].filter(passes)) };
  });
}

/** A SELECT with GROUP BY TAGS, and its answer. */
export function randomTagGroups(dice: Dice, data: RandomData): FixedQuestion {
  const subject = subjectOf(data);
  const from = dice.pick(["root.**", "root.a.**", ...subject.wildcards]);
  const drawn = dice.chance(0.4) ? randomTagCondition(dice) : undefined;
  const tagCondition = matching(modelSeries(data), from, "i1").some((one) => isChosen(drawn, one)) ? drawn : undefined;
  const filter = dice.chance(0.5) ? conditionIn(dice.pick(FILTERS)) : undefined;
  const chosen = withPassingPoints(modelSeries(data), filter).filter((one) => isChosen(tagCondition, one));
  const seriesOf = (call: Call) => matching(chosen, from, seriesTexts(call)[0] ?? "");
  const fits = (call: Call) => !UNSTEADY.test(call.function) && seriesOf(call).length > 0;
  const calls = Array.from({ length: 1 + dice.below(3) }, () => until(() => plainAggregate(dice, subject, true), fits));
  const keys = dice.shuffled(TAG_KEYS).slice(0, 1 + dice.below(2));
  const { condition, passes, windows } = randomWindows(dice, data, subject);
  const order = windows !== "" && dice.chance(0.3) ? " ORDER BY TIME DESC" : "";
  const part = randomPart(dice);
  const grouping = `GROUP BY ${windows}TAGS(${keys.map(literal).join(", ")})`;
  const sql = `SELECT ${calls.map(textOf).join(", ")} FROM ${from}${whereWith(whereWith(condition, tagCondition), filter)} ${grouping}${order}${part.sql}`;
  const statement = parse(sql, { precision: "ms", zone: data.zone }) as SelectStatement;
  const columns = calls.flatMap((call) =>
    Array.from(
      Map.groupBy(seriesOf(call), ({ measurement }) => measurement),
      ([measurement, series]): Column => {
        const parameters = Array.from(call.parameters ?? [], ([key, value]) => `, "${key}"="${value}"`);
        return { call, name: `${call.function}(${measurement}${parameters.join("")})`, series };
      },
    ),
  );
  const clock = statement.groupByClock && clockWindows(statement, data.zone, undefined);
  const groups = groupsOf(columns, keys).map(({ values, members }) => {
    return { values, rows: rowsOfGroup(columns, members, { statement, passes, zone: data.zone, clock }) };
  });
  const [first] = groups;
  const places = [...(first?.rows.keys() ?? [])];
  const rows = (order === "" ? places : places.toReversed()).flatMap((place) =>
    groups.map(({ values, rows }): ResultRow => {
      const { time, series } = rows[place] as Row;
      const cells = columns.map((_, at) => series.get(String(at))?.value ?? null);
      return { time: windows === "" ? undefined : time, values: [...values, ...cells] };
    }),
  );
  const types = columns.map((_, at) => first?.rows[0]?.series.get(String(at))?.type ?? "TEXT");
  return {
    sql,
    expected: {
      names: [...keys, ...columns.map(({ name }) => name)],
      types: [...keys.map(() => "TEXT" as const), ...types].map(answerType),
      rows: part.of(rows),
    },
  };
}

/** Draws the start of WHERE and the start of GROUP BY. The windows of GROUP BY time() already keep to the range. */
function randomWindows(dice: Dice, data: RandomData, subject: Subject) {
  if (dice.chance(0.8))
    return { ...randomTimes(dice, data), windows: dice.chance(0.4) ? `${timeWindows(dice, subject)}, ` : "" };
  const bounds = until(
    () => randomBounds(dice, subject, { knowsNow: false }),
    ({ length }) => length === 2,
  );
  return { condition: bounds.reduce(whereWith, ""), passes: () => true, windows: `${randomClock(dice, subject)}, ` };
}

interface Column {
  readonly call: Call;
  readonly name: string;
  readonly series: readonly Series[];
}

/** Groups the series by their tag values, sorted by value. Series without the tag come last. */
function groupsOf(columns: readonly Column[], keys: readonly string[]) {
  const valuesOf = (series: Series) => keys.map((key) => allTags(series).get(key) ?? null);
  const rank = (series: Series) => valuesOf(series).map((value) => (value === null ? "1" : `0${value}`));
  const groups = Map.groupBy(new Set(columns.flatMap(({ series }) => series)), (series) => rank(series).join("\0"));
  return [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, members]) => ({ values: valuesOf(members[0] as Series), members }));
}

interface Asked extends Pick<Place, "clock"> {
  readonly statement: SelectStatement;
  readonly passes: (time: bigint) => boolean;
  readonly zone: string;
}

/** Returns a row for each window. Its cells are keyed by column index. */
function rowsOfGroup(columns: readonly Column[], members: readonly Series[], asked: Asked): readonly Row[] {
  const { statement, passes, zone, clock } = asked;
  const all = columns.flatMap(({ series }) => series);
  const times = [...new Set(members.flatMap(({ points }) => [...points.keys()]))].filter(passes);
  const rows = times
    .sort((a, b) => (a < b ? -1 : 1))
    .map((time): Row => {
      const cells = all.map(({ path, type, points }) => [path, { type, value: points.get(time) ?? null }] as const);
      return { time, series: new Map(cells) };
    });
  const there = new Set<Aggregate>();
  const aggregates = columns.map(({ call, series }, at): Aggregate => {
    const own = series.filter((one) => members.includes(one));
    // A series of another group still provides the type.
    const inputs = (own.length > 0 ? own : series.slice(0, 1)).map(({ path }) => [columnOf(path)]);
    const aggregate = { call, name: String(at), prefix: 0, inputs };
    if (own.length > 0) there.add(aggregate);
    return aggregate;
  });
  const types = new Map(all.map(({ path, type }) => [path, type]));
  const place = { zone, clock, isIotdb: false, side: "inside", nearly: (sum: number) => sum, types } as const;
  return aggregateRows(
    rows,
    aggregates,
    { ...statement, decider: undefined },
    { ...place, isThere: (one) => there.has(one) },
  );
}
