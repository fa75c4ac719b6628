/* Arithmetic, fields and buckets of times and intervals. */
import { call, cast, type Expression, NULL } from "../syntax/tree.ts";
import { checkZone, isAmbiguousZone, readAs } from "./literals.ts";
import { byName, type CallSite, macro, mapArguments, type Rules, redirect, refuse, textOf } from "./rules.ts";
import { typeOf } from "./types.ts";

export const TIME_MACROS: readonly string[] = [
  // DuckDB applies the parts of an interval in another order, and resolves repeated local times otherwise.
  `_add(v, i) AS apply([{t: v, i: i, days: date_trunc('day', i)}],
    lambda x: if(x['days'] = '0s', x['t'], x['t']::TIMESTAMP + x['days']) + (x['i'] - x['days']))[1]`,
  "_subtract(t, i) AS pg._add(t, -i)",
  // DuckDB subtracts calendar days, which may have 23 or 25 hours.
  "_elapsed(a, b) AS make_timestamp(epoch_us(a::TIMESTAMPTZ)) - make_timestamp(epoch_us(b::TIMESTAMPTZ))",
  // DuckDB counts from the current date in UTC.
  "_age(t) AS age(today()::TIMESTAMP, t::TIMESTAMP)",
  // DuckDB merges the two hours that have the same local time when daylight saving time ends.
  "_shift(unit, t, local) AS make_timestamptz(epoch_us(t) - epoch_us(local) + epoch_us(date_trunc(unit, local)))",
  "_trunc_clock(unit, t) AS pg._shift(unit, t, t::TIMESTAMP), (unit, t, z) AS pg._shift(unit, t, timezone(z, t))",
  "_trunc_in_zone(unit, t, z) AS timezone(z, date_trunc(unit, timezone(z, t)))",
  "_bin(step, t, origin) AS t - to_microseconds(((epoch_us(t) - epoch_us(origin)) % step + step) % step)",
  `date_bin(step, t, origin) AS pg._bin(if(date_trunc('month', step::INTERVAL) = '0s' AND step::INTERVAL > '0s',
    epoch_us(step::INTERVAL), error('date_bin needs a positive interval without months or years')), t, origin)`,
  // DuckDB counts buckets below a day from the zone's winter time. Here, their boundaries are local times all year.
  // A boundary that occurs twice means its second occurrence, unless the time precedes that. A day has only one start.
  `_boundary(width, z, start) AS if(width::INTERVAL < INTERVAL 1 DAY, timezone(z, start),
    least(timezone(z, start), make_timestamptz(epoch_us(timezone(z, start - to_microseconds(1))) + 1)))`,
  `_bucket_start(width, t, z, local, start) AS if(pg._boundary(width, z, start) <= t, pg._boundary(width, z, start),
    make_timestamptz(epoch_us(t) - epoch_us(local) + epoch_us(start)))`,
  `_bucket_in_zone(width, t, z, origin := NULL, shift := NULL) AS pg._bucket_start(width, t, z, timezone(z, t),
    time_bucket(width::INTERVAL, timezone(z, t) - coalesce(shift::INTERVAL, '0s'), coalesce(timezone(z, origin::TIMESTAMPTZ),
      TIMESTAMP '2000-01-03')) + coalesce(shift::INTERVAL, '0s'))`,
  `_bucket_overloads(width, t, z VARCHAR) AS pg._bucket_in_zone(width, t::TIMESTAMPTZ, z),
    (width, t, origin_or_offset) AS time_bucket(width, t, origin_or_offset)`,
  // DuckDB chooses an overload before it knows the type of an aggregate. It does know that of a lambda's parameter.
  `_bucket_by_type(width, t, third) AS apply([{w: width::INTERVAL, t: t, third: third}],
    lambda x: pg._bucket_overloads(x['w'], x['t'], x['third']))[1]`,
  // DuckDB's fields are integers.
  "date_part(unit, t) AS date_part(unit, t)::DOUBLE",
  "_seconds(unit, t) AS microsecond(t) / if(unit ILIKE 'm%', 1e3, 1e6)",
  // DuckDB has no sum of intervals, and truncates their average.
  `_sum_intervals(l) AS list_reduce(list_append(l, if(list_count(l) > 0, INTERVAL 0 DAY, NULL)),
    lambda a, b: coalesce(a + b, a, b))`,
  `_avg_intervals(l) AS "/"(pg._sum_intervals(l), nullif(list_count(l), 0)::DOUBLE)`,
  `make_interval(years := 0, months := 0, weeks := 0, days := 0, hours := 0, mins := 0, secs := 0) AS
    to_months(12 * years + months) + to_days(7 * weeks + days) + to_minutes(60 * hours + mins) + to_seconds(secs)`,
  // PostgreSQL writes "mon", "-1 days", and a plus sign after a negative part.
  String.raw`_interval_text(x) AS regexp_replace(regexp_replace(replace(x::TEXT, 'month', 'mon'), '-1 [a-z]+', '\0s', 'g'),
    '(-\d+ [a-z]+ )(\d)', '\1+\2', 'g')`,
];

export const TIME_RULES: Rules = byName({
  "+ -": addOrSubtract,
  "sum avg": aggregateIntervals,
  age: ageFromToday,
  date_part: keepFraction,
  date_trunc: truncate,
  date_bin: bin,
  time_bucket: bucketInZone,
  "first last first_value last_value": valueAtExtremeTime,
  timezone: atTimeZone,
  generate_series: generateSeries,
});

const BUCKET_ARGUMENTS = ["bucket_width", "ts", "timezone", "origin", "offset"];
const UNIT_WITH_FRACTION = /^(s|ms|millis)/i;
const UNIT_BELOW_DAY = /^(h|s|mi|ms|us|m$)/i;
const CENTURY_OR_MILLENNIUM = /^(c|mil(?!lis))/i;

function unitOf({ name, operands }: CallSite): string {
  return textOf(operands[0]) ?? refuse(`${name} with a unit that is not a constant`);
}

function coerced(node: Expression, type: string): Expression {
  return typeOf(node) === type ? node : cast(readAs(node, type), type);
}

function addOrSubtract({ node, name, type, operands }: CallSite): Expression | undefined {
  const types = operands.map(typeOf);
  if (!types.includes("timestamptz")) return undefined;
  if (type === "interval") return macro("_elapsed", ...operands);
  return types[1] === "interval" ? redirect(node, "pg", name === "+" ? "_add" : "_subtract") : undefined;
}

function aggregateIntervals({ node, name, type }: CallSite): Expression | undefined {
  return type === "interval" ? macro(`_${name}_intervals`, redirect(node, "list")) : undefined;
}

function ageFromToday({ node, operands }: CallSite): Expression | undefined {
  return operands.length === 1 ? redirect(node, "pg", "_age") : undefined;
}

function keepFraction(site: CallSite): Expression | undefined {
  return UNIT_WITH_FRACTION.test(unitOf(site)) ? redirect(site.node, "pg", "_seconds") : undefined;
}

function truncate(site: CallSite): Expression {
  const { node, type } = site;
  const [, time, zone] = site.operands;
  const unit = unitOf(site);
  if (CENTURY_OR_MILLENNIUM.test(unit)) refuse(`date_trunc to a ${unit}`);
  checkZone(textOf(zone));
  if (zone || typeOf(time) === "date")
    mapArguments(node, (item) => (item === time ? coerced(item, "timestamptz") : item));
  if (zone) return redirect(node, "pg", UNIT_BELOW_DAY.test(unit) ? "_trunc_clock" : "_trunc_in_zone");
  return /^h/i.test(unit) && type === "timestamptz" ? redirect(node, "pg", "_trunc_clock") : node;
}

function bin({ node, type }: CallSite): Expression {
  return mapArguments(node, (item, index) => (index > 0 && type.startsWith("time") ? coerced(item, type) : item));
}

/** TimescaleDB's `time_bucket(width, time, timezone, origin, "offset")`. DuckDB's forms without a zone agree with it. */
function bucketInZone({ node, notices }: CallSite): Expression | undefined {
  const names = node.arguments.map(({ name }, index) => name.toLowerCase() || BUCKET_ARGUMENTS[index]);
  const [width, time, zone, origin, offset] = BUCKET_ARGUMENTS.map(
    (name) => node.arguments[names.indexOf(name)]?.expression,
  );
  if (!width || !time || !zone || !["text", ""].includes(typeOf(zone))) return undefined;
  const callMacro = (name: string, ...operands: Expression[]): Expression =>
    redirect({ ...node, arguments: call("time_bucket", ...operands).arguments }, "pg", name);
  // A third and last argument can also be an origin or an offset. Only DuckDB knows the types of most functions.
  const isLastAndUnnamed = names.length === 3 && node.arguments[2]?.name === "";
  if (isLastAndUnnamed && typeOf(zone) === "" && zone.class !== "PARAMETER")
    return callMacro("_bucket_by_type", width, readAs(time, "timestamptz"), zone);
  if (names.some((name, index) => !BUCKET_ARGUMENTS.includes(name ?? "") || names.indexOf(name) < index))
    refuse("this form of time_bucket", `Its arguments are ${BUCKET_ARGUMENTS.join(", ")}.`);
  if (isAmbiguousZone(textOf(zone)))
    notices.add(`PostgreSQL may read the time zone "${textOf(zone)}" differently. Use a name such as Europe/Berlin.`);
  const operands = [width, coerced(time, "timestamptz"), zone];
  if (origin || offset) operands.push(readAs(origin ?? NULL, "timestamptz"), offset ?? NULL);
  return callMacro("_bucket_in_zone", ...operands);
}

/** TimescaleDB's `first(value, time)` and `last(value, time)`, which return a NULL value like any other. */
function valueAtExtremeTime({ node, name, operands }: CallSite): Expression | undefined {
  // With OVER, the parser renames them to first_value and last_value.
  return operands.length === 2 ? redirect(node, name.startsWith("first") ? "arg_min_null" : "arg_max_null") : undefined;
}

function atTimeZone({ node, operands: [zone] }: CallSite): Expression {
  checkZone(textOf(zone));
  return mapArguments(node, (item) => (typeOf(item) === "date" ? cast(item, "timestamptz") : item));
}

function generateSeries({ node, type }: CallSite): Expression {
  if (type === "timestamptz") mapArguments(node, (item, index) => coerced(item, index < 2 ? type : "interval"));
  // A call in FROM has no location. Elsewhere, DuckDB returns an array instead of rows.
  return node.query_location ? call("unnest", node) : node;
}
