/*
 * A plant with the oddities that make a query ask the schema, run again or give a hint, and statements that combine any
 * item with any grouping and clause. The SQL model has no generator for these.
 */
import type { Dice } from "@ringtide/testkit/sql-model/dice";
import type { RandomSeries } from "@ringtide/testkit/sql-model/random-properties";
import { DataType, type Value } from "@ringtide/tsfile";

const { BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT } = DataType;
const MACHINES = ["east.line:x.m1", "east.line:x.m2", "east.line:y.m3", "west.line:x.m4", "west.line:y.m5"];
const ONE = "root.works.east.line:x.m1";
const OTHER = "root.works.west.line:y.m5";
const SUN = "root.weather.station.sun";
const EVERY_SECOND = Array.from({ length: 24 }, (_, second) => second);
const LARGE = 2n ** 53n + 1n;

type Sensor = readonly [name: string, type: DataType, seconds: readonly number[], value: (second: number) => Value];

function seriesOf(device: string, [measurement, type, seconds, value]: Sensor, delayMs = 0): RandomSeries {
  const points = seconds.map((second) => ({ time: BigInt(1000 * second + delayMs), value: value(second) }));
  return { device, measurement, type, points };
}

function sensorsOf(machine: number): readonly Sensor[] {
  const some = EVERY_SECOND.filter((second) => (second + machine) % 8 >= 5);
  const sensors: readonly (Sensor | false)[] = [
    ["p", DOUBLE, EVERY_SECOND, (second) => ((second * 7 + machine * 3) % 11) + 0.5],
    ["q", DOUBLE, EVERY_SECOND, (second) => ((second * 5) % 29) + machine / 10],
    ["kwh", DOUBLE, EVERY_SECOND, (second) => (machine === 0 && second > 16 ? 0 : 900) + 3 * second],
    ["state", TEXT, [0, 5, 9 + machine, 17, 21], (second) => (second % 3 === 0 ? "idle" : "run")],
    ["ok", BOOLEAN, some, (second) => second % 3 > 0],
    ["volts", FLOAT, [0.5, 2.5, 3.5, 19.5], (second) => 230 + 8 * second],
    machine !== 2 && ["rare", INT32, some, (second) => second + machine],
    machine === 4 ? ["v", TEXT, some, () => "n/a"] : ["v", machine === 1 ? INT32 : DOUBLE, some, (second) => second],
    machine % 3 === 0
      ? ["n", INT64, some, (second) => LARGE + BigInt(second)]
      : ["n", DOUBLE, some, (second) => second],
    machine === 3 && ['"p"', DOUBLE, some, (second) => -second],
    machine === 4 && ["time", DOUBLE, some, (second) => second],
    machine === 4 && ["device", TEXT, some, () => "pump"],
  ];
  return sensors.filter((sensor) => sensor !== false);
}

export const WORKS: readonly RandomSeries[] = [
  ...MACHINES.flatMap((name, machine) =>
    sensorsOf(machine).map((sensor) => ({
      ...seriesOf(`root.works.${name}`, sensor, machine === 3 ? 250 : 0),
      alias: sensor[0] === "q" ? "load" : undefined,
      tags: machine === 1 ? undefined : new Map([["maker", machine % 2 === 0 ? "acme" : "zenith"]]),
    })),
  ),
  seriesOf("root.weather.station", ["sun", DOUBLE, [0, 7, 15, 22], (second) => second / 10]),
];

/** More series and more hosts than GROUP BY TAGS reads as columns. */
export const HOSTS: readonly RandomSeries[] = Array.from({ length: 300 }, (_, host) =>
  seriesOf(`root.works.east.line:${host % 7}.host:${host}`, ["p", DOUBLE, [13, 18], (second) => second + host / 10]),
);

const list = (text: string): readonly string[] => text.split(/; |\n/);

const VALUES =
  list(`p; p, q; *; p, state; load; rare, volts; v; n; nothing; p, nothing; p * 2 AS a; p * q; p + volts; p*2; p-q
v + 1; n + 1; locf(state), p; locf(volts) * p; difference(kwh); non_negative_difference(kwh); p - lag(p); time_shift(p, 12s)
meter_defect(kwh), kwh; coalesce(rare, 0); moving_average(p, 3s); p / sum(p) OVER (); p * ${SUN}; top_k(p, 'k'='2'); 'text', p
time, p; time AS t, p; timestamp, q; time; device, p; device AS d, p; line, p; TAGS(line), p; "p"; "q" + 1; \`q\`; p, "rare"
DISTINCT state; DISTINCT state, ok; hour(time), p; CASE WHEN state = "run" THEN p END`);
const PLAIN_AGGREGATES =
  list(`avg(p); avg(p) AS a; count(*); count(p), max_value(q); sum(rare); sum(v); count(v); last_value(v)
max_value(n); sum(n); min_value(state); max_value(ok), count(p); min_time(p), max_time(rare); avg(*); last_value(*); avg(load)
count(nothing); avg(p), count(nothing); avg(volts); first_value(state); extreme(p); avg("q"); sum("p"); avg(state)`);
const AGGREGATES =
  list(`var_pop(p); median(p); count_distinct(state); mode(state); percentile(p, 0.95); percentile(p, 50)
avg(p * 2); avg(p * 2) AS a, count(q); avg(p) / 2; avg(p) - avg(q) AS a; sum(p * q); sum(v * 2); max(n + 0); avg(p * volts)
median(p * 2); sum(CASE WHEN p > 3 THEN 1 ELSE 0 END); max_by(p, q); corr(p, q); count_if(p > 3); count_if(p > 3, 1); count_time(*)
sum(difference(p)); sum(non_negative_difference(kwh)); avg(p) - lag(avg(p)); difference(max(kwh)); avg(moving_average(p, 3s))
time_shift(avg(p), 12s); avg(p) AS a, time_shift(avg(p), 4s); time_weighted_avg(volts); duration(p); duration_if(state = 'run')
duration_if(stat = 'run'); max(locf(p)); integral(p, 1s); integral(locf(p), 1s); increase(kwh); rate(kwh); rate(kwh), avg(p)
rate(kwh), rate(rare); consumption(kwh); consumption(kwh), max(v); coalesce(sum(rare), 7); sum(p) / sum(sum(p)) OVER ()
sum(p * ${SUN}); __endTime, avg(p); time, avg(p); device, avg(p); line, max(p); first(p), last(q); increase(v); avg(p*q)`);
const SOURCES =
  list(`root.works.**; root.works.**; root.works.**; root.works.*.*.*; root.works.*.*.*; ${ONE}; ${ONE}; ${OTHER}
${ONE}, ${OTHER}; root.works.east.**; root.works.*.*.m1; root.works."east".**; root.works.east; root.works.**, root.none.*; root.work.*`);
const RANGES =
  list(`time >= 12000 AND time < 24000; time >= 12000 AND time < 24000; time >= 0 AND time < 20000; time >= 12000
time < 20000; time > 50000 AND time < 60000; time > 9 AND time < 5; (time < 3000 OR time > 20000)`);
const CONDITIONS =
  list(`p > 3; p > 3; q < 20 AND p > 1; p > 10; state = 'run'; locf(state) = 'run'; locf(q) < 20; v > 6; v = 'n/a'
n > 9007199254740993; "q" > 3; state = "run"; p > "q"; ${SUN} > 0.5; locf(${SUN}) > 0.5; ${ONE}.p > 3; rare IS NULL; nothing > 1
TAGS(line) = 'x'; TAGS(maker) = 'acme' AND p > 3; TAGS(lin) = 'x'; difference(p) > 0; p-q > 1; ok = true`);
const WINDOWS = list(`([12000, 24000), 4s); ([0, 24000), 4s, 8s); time(4s); time(4s); time(8s, 2s)`);
const DIVISIONS =
  list(`state; state; state, time(4s); EPISODE(state); EPISODE(p > 3), time(8s); floor(q / 10); SESSION(1500ms)
COUNT(p, 5); VARIATION(q, 10); CONDITION(p > 3, KEEP >= 1)`);
/** A key of GROUP BY, and the alignment. */
const PARTITIONINGS = list(`|; |; |; |DEVICE; |DEVICE; |DEVICE; |TAGS(line); |TAGS(line); |TAGS(maker, line); |TAGS()`);
const GROUPINGS =
  list(`TAGS(line)|; TAGS(line)|; TAGS(line)|; TAGS(maker, line)|; TAGS(lin)|; LEVEL = 2|; LEVEL = 2|; LEVEL = 1, 3|
LEVEL = 2|TAGS(); LEVEL = 2|TAGS(line); TAGS(line), device|; TAGS(line), LEVEL = 2|; device|`);
const FILLS = list("previous; previous; -1; linear; previous, 5s; previousUntilLast; double[previous]");
const OUTER_VALUES = list("*; *; a; a * 2, time; difference(a); locf(a); a - lag(a); time_shift(a, 4s); device, a");
const OUTER_AGGREGATES =
  list(`max(a); avg(a); count(*); median(a); rate(a); increase(a); integral(a, 1s); integral(locf(a), 1s)
time_weighted_avg(a); count_if(a > 3); consumption(a); time_shift(avg(a), 4s); sum(difference(a))`);
const OTHERS = list(`SELECT LAST p, state FROM #; SELECT LAST * FROM # WHERE time >= 20000; SELECT LAST "q", time FROM #
SELECT LAST load FROM # WHERE TAGS(line) = 'x' ORDER BY timeseries DESC; SELECT LAST v FROM # LIMIT 2; SHOW TIMESERIES #
SELECT p, rare FROM # WHERE time = 12500 FILL(previous); SELECT * FROM # WHERE time = 3000 FILL(linear) ALIGN BY DEVICE
SELECT locf(state), locf(p) FROM # WHERE time = 12500; SELECT p, v FROM # ALIGN BY DEVICE ALL AS present; SHOW DEVICES #
SELECT \`rare\` FROM # WHERE time > 9000 AND p > 3 LIMIT 5 ALIGN BY DEVICE ALL AS present; COUNT TIMESERIES #
SELECT line:x, line:y.m3.p FROM root.works.east; SELECT count(station) FROM root.weather; SELECT east, west.*.*.p FROM root.works SLIMIT 3
SELECT station FROM root.weather WHERE station > 1; SELECT sun FROM root.weather.station WHERE root.works.east.line:y > 1
SELECT p AS a, q AS b FROM # WITHOUT NULL ANY (b) ORDER BY b SLIMIT 1; SELECT p, q FROM # DISABLE ALIGN; TRACING SELECT avg(p) FROM #
SELECT max(a) FROM (SELECT time, device, line, p AS a FROM # ALIGN BY DEVICE) GROUP BY device
SELECT * FROM (SELECT time AS t, line, p FROM # ALIGN BY TAGS(line)); SELECT * FROM (SELECT device AS d, p FROM # ALIGN BY DEVICE)`);

function maybe(dice: Dice, share: number, texts: readonly string[]): string {
  return dice.chance(share) ? dice.pick(texts) : "";
}

function clause(keyword: string, parts: readonly string[], separator: string): string {
  const present = parts.filter((part) => part !== "");
  return present.length === 0 ? "" : `${keyword} ${present.join(separator)}`;
}

interface Select {
  readonly items: string;
  readonly isAggregated: boolean;
  readonly from: string;
  readonly conditions: readonly string[];
}

function withClauses(dice: Dice, { items, isAggregated, from, conditions }: Select): string {
  const [key = "", alignment = ""] = dice.pick(isAggregated && dice.chance(0.5) ? GROUPINGS : PARTITIONINGS).split("|");
  const division = isAggregated ? maybe(dice, 0.6, dice.chance(0.7) ? WINDOWS : DIVISIONS) : "";
  const first = /\w+\([^()]*\)/.exec(items)?.[0] ?? /\w+/.exec(items)?.[0] ?? "time";
  const parts = [
    `SELECT ${items} FROM ${from}`,
    clause("WHERE", [maybe(dice, 0.55, RANGES), maybe(dice, 0.35, conditions)], " AND "),
    clause("GROUP BY", [division, key], ", "),
    maybe(dice, isAggregated ? 0.1 : 0, [`HAVING ${first} > 4`, "HAVING count(q) > 1"]),
    dice.chance(isAggregated && division === "" ? 0.02 : 0.15) ? `FILL(${dice.pick(FILLS)})` : "",
    maybe(dice, 0.06, ["WITHOUT NULL ANY", "WITHOUT NULL ALL"]),
    maybe(dice, 0.18, ["ORDER BY TIME DESC", "ORDER BY TIME DESC", `ORDER BY ${first} DESC`]),
    maybe(dice, 0.15, ["LIMIT 3", "LIMIT 2 OFFSET 1"]),
    maybe(dice, 0.08, ["SLIMIT 1", "SLIMIT 2 SOFFSET 1"]),
    clause("ALIGN BY", [alignment], ""),
  ];
  return parts.filter((part) => part !== "").join(" ");
}

export function randomWorksQuery(dice: Dice): string {
  const from = dice.pick(SOURCES);
  if (dice.chance(0.07)) return dice.pick(OTHERS).replace("#", from);
  const isAggregated = dice.chance(0.72);
  const items = dice.pick(isAggregated ? (dice.chance(0.4) ? PLAIN_AGGREGATES : AGGREGATES) : VALUES);
  const isInner = dice.chance(0.17);
  const named = isInner && !/ AS a|\*$/.test(items) ? `${items.replace(/ AS \w+$/, "")} AS a` : items;
  const select = withClauses(dice, { items: named, isAggregated, from, conditions: CONDITIONS });
  if (!isInner) return select;
  const aggregatesRows = dice.chance(0.6);
  return withClauses(dice, {
    items: dice.pick(aggregatesRows ? OUTER_AGGREGATES : OUTER_VALUES),
    isAggregated: aggregatesRows,
    from: `(${select})`,
    conditions: ["a > 3", "a IS NOT NULL", "TAGS(line) = 'x'"],
  });
}

/** GROUP BY TAGS and LEVEL, with the items that can stream. */
export function randomGroupQuery(dice: Dice): string {
  const items = dice.pick(
    list("avg(p); avg(p); count(*); sum(p), max_time(p); avg(p * 2); median(p); avg(p) / 2; increase(p)"),
  );
  const groupBy = clause(
    "GROUP BY",
    [maybe(dice, 0.4, WINDOWS), dice.pick(["TAGS(line)", "TAGS(line)", "TAGS(host)", "TAGS(host)", "LEVEL = 3"])],
    ", ",
  );
  const where = clause(
    "WHERE",
    [maybe(dice, 0.5, RANGES.slice(0, 3)), maybe(dice, 0.2, ["p > 5", "TAGS(line) != '1'"])],
    " AND ",
  );
  return `SELECT ${items} FROM root.works.** ${where} ${groupBy} ${maybe(dice, 0.2, ["LIMIT 3", "FILL(previous)"])}`;
}
