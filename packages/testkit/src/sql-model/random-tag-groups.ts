import { type Call, parse, type SelectStatement } from "@ringtide/sql";
import { type Aggregate, aggregateRows } from "./aggregate-rows.ts";
import type { ResultRow } from "./clauses.ts";
import type { Dice } from "./dice.ts";
import { columnOf } from "./expand.ts";
import { answerType } from "./expected-answer.ts";
import { textOf } from "./expression-text.ts";
import type { Row } from "./expressions.ts";
import { literal } from "./model.ts";
import { plainAggregate } from "./random-aggregates.ts";
import { modelSeries, subjectOf } from "./random-answers.ts";
import { timeWindows } from "./random-groupings.ts";
import { type FixedQuestion, randomTimes } from "./random-last.ts";
import { TAG_KEYS } from "./random-properties.ts";
import { randomPart } from "./random-searches.ts";
import type { RandomData } from "./random-series.ts";
import { matching, type Series, seriesTexts } from "./selects.ts";
import { until } from "./subject.ts";

/** Excluded, because rounding errors of sums become visible in the square root of a variance of 0. */
const UNSTEADY = /^stddev|^var/;

/** A SELECT with GROUP BY TAGS, and its answer. */
export function randomTagGroups(dice: Dice, data: RandomData): FixedQuestion {
  const subject = subjectOf(data);
  const from = dice.pick(["root.**", "root.a.**", ...subject.wildcards]);
  const seriesOf = (call: Call) => matching(modelSeries(data), from, seriesTexts(call)[0] ?? "");
  const fits = (call: Call) => !UNSTEADY.test(call.function) && seriesOf(call).length > 0;
  const calls = Array.from({ length: 1 + dice.below(3) }, () => until(() => plainAggregate(dice, subject, true), fits));
  const keys = dice.shuffled(TAG_KEYS).slice(0, 1 + dice.below(2));
  const { condition, passes } = randomTimes(dice, data);
  const windows = dice.chance(0.5) ? `${timeWindows(dice, subject)}, ` : "";
  const order = windows !== "" && dice.chance(0.3) ? " ORDER BY TIME DESC" : "";
  const part = randomPart(dice);
  const grouping = `GROUP BY ${windows}TAGS(${keys.map(literal).join(", ")})`;
  const sql = `SELECT ${calls.map(textOf).join(", ")} FROM ${from}${condition} ${grouping}${order}${part.sql}`;
  const statement = parse(sql, { precision: "ms", zone: data.zone }) as SelectStatement;
  const columns = calls.flatMap((call) =>
    Array.from(
      Map.groupBy(seriesOf(call), ({ measurement }) => measurement),
      ([measurement, series]): Column => ({ call, name: `${call.function}(${measurement})`, series }),
    ),
  );
  const groups = groupsOf(columns, keys).map(({ values, members }) => {
    return { values, rows: rowsOfGroup(columns, members, { statement, passes, zone: data.zone }) };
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

interface Column {
  readonly call: Call;
  readonly name: string;
  readonly series: readonly Series[];
}

/** Groups the series by their tag values, sorted by value. Series without the tag come last. */
function groupsOf(columns: readonly Column[], keys: readonly string[]) {
  const valuesOf = ({ tags }: Series) => keys.map((key) => tags?.get(key) ?? null);
  const rank = (series: Series) => valuesOf(series).map((value) => (value === null ? "1" : `0${value}`));
  const groups = Map.groupBy(new Set(columns.flatMap(({ series }) => series)), (series) => rank(series).join("\0"));
  return [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, members]) => ({ values: valuesOf(members[0] as Series), members }));
}

interface Asked {
  readonly statement: SelectStatement;
  readonly passes: (time: bigint) => boolean;
  readonly zone: string;
}

/** Returns a row for each window. Its cells are keyed by column index. */
function rowsOfGroup(columns: readonly Column[], members: readonly Series[], asked: Asked): readonly Row[] {
  const { statement, passes, zone } = asked;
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
  const place = { zone, cutsBackwards: false, side: "inside", nearly: (sum: number) => sum, types } as const;
  return aggregateRows(
    rows,
    aggregates,
    { ...statement, decider: undefined },
    { ...place, isThere: (one) => there.has(one) },
  );
}
