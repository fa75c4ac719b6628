import { hasCode } from "@ringtide/common";
import type { DialectName } from "@ringtide/session";
import {
  CALLED,
  callsIn,
  type Expression,
  entryOf,
  type FunctionName,
  isAggregate,
  isChoice,
  OF_ROWS,
  parse,
  resultTypeOf,
  type SelectStatement,
  type TypeName,
} from "@ringtide/sql";
import { SeriesType, typedAs } from "@ringtide/tsfile";
import { type Clauses, clausesText } from "./clauses.ts";
import type { Dice } from "./dice.ts";
import { valueIn } from "./expressions.ts";
import { isModeled, pairsSeries } from "./modeled-functions.ts";
import { TYPES } from "./random-expressions.ts";
import type { Question } from "./random-selects.ts";
import { MEASUREMENTS, type RandomData, randomValue } from "./random-series.ts";

/* Generates queries that put each function of the catalog into each position of a SELECT. */

export const ALL_FUNCTIONS: readonly FunctionName[] = [...new Set([...OF_ROWS, ...CALLED])];
export const FUNCTIONS: readonly FunctionName[] = ALL_FUNCTIONS.filter(isModeled);

const DEVICES = ["root.a.d1", "root.b.d1"];

/** Two devices with the same tag and a few points of each type. All points lie in the range of `WINDOWS`. */
export function placesData(dice: Dice): RandomData {
  const series = DEVICES.flatMap((device) =>
    TYPES.flatMap((type) =>
      MEASUREMENTS[type].map((measurement) => {
        const times = Array.from({ length: 11 }, (_, at) => BigInt(at)).filter(() => dice.chance(0.8));
        const points = times.map((time) => ({ time, value: randomValue(dice, type) }));
        return { device, measurement, ...typedAs(SeriesType[type]), points, tags: new Map([["site", "x"]]) };
      }),
    ),
  );
  return { series, expired: [], zone: "UTC", unit: 1n };
}

/** Calls that differ from the catalog's example. `#` is the input, `@` another input of that type, `$` a constant. */
const CALLS: Partial<Readonly<Record<FunctionName, string>>> = {
  ...Object.fromEntries("< <= > >= = != + - * / % and or".split(" ").map((sign) => [sign, `(# ${sign} @)`])),
  not: "(NOT #)",
  negate: "(- #)",
  in: "(# IN ($))",
  "not in": "(# NOT IN ($))",
  between: "(# BETWEEN @ AND #)",
  "is null": "(# IS NULL)",
  like: "(# LIKE '%a%')",
  regexp: "(# REGEXP 'a|7')",
  case: "CASE WHEN @ IS NULL THEN # ELSE @ END",
  "case of": "CASE # WHEN @ THEN 1 ELSE 0 END",
  count_if: "count_if(#, 1, 'ignoreNull'='FALSE')",
  integral: "integral(#, 2ms)",
  moving_average: "moving_average(#, 2)",
  duration_if: "duration_if(#)",
  bitwise_and: "bitwise_and(#, @)",
  bitwise_or: "bitwise_or(#, @)",
  bitwise_xor: "bitwise_xor(#, @)",
  coalesce: "coalesce(#, @)",
  nullif: "nullif(#, $)",
  corr: "corr(#, @)",
  pow: "pow(#, @)",
  atan2: "atan2(1, #)",
  max_by: "max_by(#, l2)",
  min_by: "min_by(#, l2)",
  equal_size_bucket_random_sample: "equal_size_bucket_random_sample(#, 'proportion'='1')",
};

const CONSTANTS: Partial<Readonly<Record<TypeName, string>>> = {
  BOOLEAN: "true",
  TEXT: "'a'",
  STRING: "'a'",
  DATE: "'2024-02-29'",
  BLOB: "X'61'",
};

/** Returns a call over series of the given type. `wrap` turns each series into an input. */
export function callText(name: FunctionName, type: TypeName, wrap = (series: string) => series): string {
  const pattern = CALLS[name] ?? entryOf(name).example?.replace(/\([stb]\b/, "(#");
  if (pattern === undefined) throw new Error(`no call of ${name}`);
  const [first, second = first] = MEASUREMENTS[type];
  return pattern
    .replaceAll("$", CONSTANTS[type] ?? "1")
    .replaceAll("#", wrap(first))
    .replaceAll("@", wrap(second));
}

/** The parts of a SELECT. Without `devices`, it reads one device. */
interface Pieces {
  readonly items: readonly string[];
  readonly where?: string;
  readonly groupBy?: string;
  readonly having?: string;
  readonly devices?: "joined" | "aligned";
  readonly clauses?: Partial<Clauses>;
}

/** The expression to put into a position. */
interface Filling {
  readonly value: string;
  /** A condition on the value. */
  readonly test: string;
}

const WINDOWS = "([0, 12), 2ms)";
const BY_TAGS = "TAGS(site)";
const by = (key: string, descending = true) => ({ orderBy: [{ by: key, descending, nullsFirst: false }] });
const DESC = by("time");
const filled = (method: "previous" | "linear") => ({ fill: [{ type: "ALL", method }] }) as const;

type Place = (filling: Filling) => Pieces;

/** Positions for per-row expressions. */
const IN_ROWS: Readonly<Record<string, Place>> = {
  SELECT: ({ value }) => ({ items: [value] }),
  "SELECT, descending": ({ value }) => ({ items: [value, "i2"], clauses: { ...DESC, limit: 5, offset: 1 } }),
  "SELECT by device": ({ value }) => ({ items: [value], where: "i2 > -8", devices: "aligned", clauses: DESC }),
  "SELECT with FILL": ({ value }) => ({ items: ["i2", value], devices: "joined", clauses: filled("linear") }),
  "ORDER BY": ({ value }) => ({ items: ["i2"], clauses: by(value) }),
  "WITHOUT NULL": ({ value }) => ({
    items: ["i2", value],
    clauses: { withoutNull: { quantifier: "any", columns: [] } },
  }),
  WHERE: ({ test }) => ({ items: ["i2"], where: test, devices: "joined" }),
  "WHERE by device": ({ test }) => ({ items: ["count(i2)"], where: test, groupBy: WINDOWS, devices: "aligned" }),
  "GROUP BY VARIATION": ({ value }) => ({ items: ["sum(i2)"], groupBy: `VARIATION(${value})`, clauses: DESC }),
  "GROUP BY COUNT": ({ value }) => ({
    items: ["sum(i2)"],
    groupBy: `COUNT(${value}, 2)`,
    devices: "aligned",
    clauses: DESC,
  }),
  "GROUP BY CONDITION": ({ test }) => ({ items: ["sum(i2)"], groupBy: `CONDITION(${test})`, clauses: DESC }),
};

/** Positions for per-window expressions. */
const IN_WINDOWS: Readonly<Record<string, Place>> = {
  "SELECT of all rows": ({ value }) => ({ items: [value, "count(i2)"] }),
  "SELECT with windows": ({ value }) => ({ items: [value, "count(i2)"], groupBy: WINDOWS, clauses: DESC }),
  "SELECT with windows and FILL": ({ value }) => ({
    items: [value, "count(i2)"],
    groupBy: WINDOWS,
    devices: "aligned",
    clauses: filled("previous"),
  }),
  "SELECT by level": ({ value }) => ({ items: [value], groupBy: `${WINDOWS}, LEVEL = 0`, devices: "joined" }),
  "SELECT by tags": ({ value }) => ({ items: [value], groupBy: `${WINDOWS}, ${BY_TAGS}`, devices: "joined" }),
  "SELECT by session": ({ value }) => ({ items: [value, "count(i2)"], groupBy: "SESSION(1ms)", clauses: DESC }),
  "SELECT by count": ({ value }) => ({
    items: [value, "count(i2)"],
    groupBy: "COUNT(i2, 3)",
    clauses: { ...DESC, limit: 2 },
  }),
  "ORDER BY with windows": ({ value }) => ({ items: ["count(i2)"], groupBy: WINDOWS, clauses: by(value, false) }),
  HAVING: ({ test }) => ({ items: ["sum(i2)"], groupBy: WINDOWS, having: test }),
  "HAVING of all rows": ({ test }) => ({ items: ["sum(i2)"], having: test, devices: "aligned" }),
  "HAVING and SELECT": ({ value, test }) => ({
    items: [value, "difference(count(i2))"],
    groupBy: WINDOWS,
    having: test,
    devices: "aligned",
    clauses: DESC,
  }),
  "HAVING by level": ({ test }) => ({
    items: ["count(i2)"],
    groupBy: `${WINDOWS}, LEVEL = 0`,
    having: test,
    devices: "joined",
  }),
  "HAVING by variation": ({ test }) => ({
    items: ["sum(i2)"],
    groupBy: "VARIATION(i2, 4)",
    having: test,
    clauses: { ...DESC, ...filled("previous") },
  }),
};

type Nesting = (name: FunctionName, type: TypeName) => string;

const NESTINGS = {
  alone: callText,
  "around change_points": (name, type) => callText(name, type, (series) => `change_points(${series})`),
  "in change_points": (name, type) => `change_points(${callText(name, type)})`,
  "around last_value": (name, type) => callText(name, type, (series) => `last_value(${series})`),
  "in last_value": (name, type) => `last_value(${callText(name, type)})`,
} satisfies Record<string, Nesting>;

export interface Position {
  readonly place: Place;
  readonly nesting: Nesting;
}

function positions(places: Readonly<Record<string, Place>>, nestings: readonly (keyof typeof NESTINGS)[]) {
  return Object.values(places).map((place) => nestings.map((name): Position => ({ place, nesting: NESTINGS[name] })));
}

/** For each position, the ways to nest a call there. */
export const POSITIONS: readonly (readonly Position[])[] = [
  ...positions(IN_ROWS, ["alone", "around change_points", "in change_points"]),
  ...positions(IN_WINDOWS, ["alone", "in change_points", "around last_value", "in last_value"]),
];

/** Picks a position and a series type, usually such that the call is valid. */
export function randomCall(
  dice: Dice,
  name: FunctionName,
  ofPlace: readonly Position[],
): readonly [TypeName, Position] {
  const types = dice.chance(0.9) ? (entryOf(name).takes[0]?.types ?? TYPES) : TYPES;
  const type = dice.pick(types);
  const shuffled = dice.shuffled(ofPlace);
  const fitting = dice.chance(0.9) && shuffled.find((one) => placedCall(name, type, one).question !== undefined);
  return [type, fitting || dice.pick(ofPlace)];
}

export interface PlacedCall {
  readonly sql: string;
  /** The query for the model, or undefined if the statement is invalid and must be rejected. */
  readonly question: Question | undefined;
  /** The result begins with a tag column. `question` groups the same series by level, so it has no such column. */
  readonly hasTags: boolean;
}

/** `isOwnDialect` allows what only Ringtide's SQL has. */
export function placedCall(
  name: FunctionName,
  type: TypeName,
  { place, nesting }: Position,
  dialect: DialectName = "iotdb-1",
): PlacedCall {
  const value = nesting(name, type);
  const result = typeOfText(value);
  const isNumber = result !== undefined && entryOf("sum").takes[0]?.types.includes(result) === true;
  const test = isNumber ? `${value} > 0` : result === "BOOLEAN" ? `${value} = true` : `NOT (${value} IS NULL)`;
  const pieces = place({ value, test });
  const { items, where, groupBy, having, devices } = pieces;
  // The model has only levels, which pair the series of different devices. The composition matrix covers several devices.
  const isOfOneDevice =
    groupBy?.includes(BY_TAGS) === true && result !== undefined && needsRowsOfDevices(expressionOf(value));
  const isPaired = devices === "joined" && result !== undefined && pairsSeries(expressionOf(value));
  const from = isOfOneDevice || isPaired || devices === undefined ? DEVICES.slice(0, 1) : DEVICES;
  const clauses = { fill: [], orderBy: [], ...pieces.clauses };
  const byDevice = devices === "aligned";
  const sql = [
    `SELECT ${items.join(", ")} FROM ${from.join(", ")}`,
    where && `WHERE ${where}`,
    groupBy && `GROUP BY ${groupBy}`,
    having && `HAVING ${having}`,
    byDevice ? "ALIGN BY DEVICE" : "",
    clausesText(clauses),
  ].join(" ");
  const hasTags = groupBy?.includes(BY_TAGS) === true;
  if (result === undefined || !isAllowed(pieces, expressionOf(value), place, dialect))
    return { sql, question: undefined, hasTags };
  const expressions = items.map(expressionOf);
  const grouping = `GROUP BY ${groupBy?.replace(`, ${BY_TAGS}`, isOfOneDevice ? "" : ", LEVEL = 0")}`;
  const question: Question = {
    items: expressions,
    from,
    where: where === undefined ? undefined : expressionOf(where),
    grouping:
      groupBy === undefined ? undefined : { kind: "time", sql: grouping, joinsLevels: grouping.includes("LEVEL") },
    having: having === undefined ? undefined : expressionOf(having),
    byDevice,
    isAggregated: expressions.some((item) => functionsIn(item).some(isAggregate)),
    clauses,
  };
  return { sql, question, hasTags };
}

/** True if GROUP BY TAGS computes an aggregate from the rows of each device, and not from each series as LEVEL does. */
function needsRowsOfDevices(value: Expression): boolean {
  return callsIn(value).some(
    ({ function: name, inputs }) =>
      isAggregate(name) &&
      (/^(?:count_if|count_time|m.._by|corr)$/.test(name) || inputs.some(({ kind }) => kind !== "series")),
  );
}

/** Implements the manual's rules for where functions are allowed. */
function isAllowed(
  { items, where, groupBy = "" }: Pieces,
  value: Expression,
  place: Place,
  dialect: DialectName,
): boolean {
  const names = functionsIn(value);
  if (dialect !== "ringtide" && names.includes("lag")) return false;
  if (Object.values(IN_ROWS).includes(place)) {
    const isFilter = where !== undefined && functionsIn(expressionOf(where)).some(isChoice);
    // Alone in SELECT, an aggregate gives one row.
    const takesAggregates = place === IN_ROWS["SELECT"] || place === IN_ROWS["SELECT by device"];
    return !isFilter && (takesAggregates || !names.some(isAggregate));
  }
  if (groupBy.includes(BY_TAGS) && dialect === "ringtide") return names.some(isAggregate);
  if (groupBy.includes(BY_TAGS)) {
    const isPlain =
      dialect === "iotdb-1"
        ? items.every((item) => /^(?!count_if|count_time|m.._by|corr)\w+\(\w+(?:, \w+)?\)$/.test(item))
        : value.kind === "call" && isAggregate(value.function) && value.inputs.every(({ kind }) => kind !== "call");
    return isPlain && names.some(isAggregate);
  }
  return names.some(isAggregate) && !(groupBy.includes("LEVEL") && names.includes("count_time"));
}

function functionsIn(expression: Expression): readonly FunctionName[] {
  return expression.kind === "call" ? [expression.function, ...expression.inputs.flatMap(functionsIn)] : [];
}

const parsed = new Map<string, Expression>();

function expressionOf(text: string): Expression {
  const statement = () => parse(`SELECT ${text} FROM root.a`, { precision: "ms", zone: "UTC" }) as SelectStatement;
  const expression = parsed.get(text) ?? (statement().items[0]?.expression as Expression);
  parsed.set(text, expression);
  return expression;
}

const types = new Map<string, TypeName | undefined>();

/** Returns undefined if the catalog does not allow the input types, or aggregates are nested. */
function typeOfText(text: string): TypeName | undefined {
  try {
    if (!types.has(text)) types.set(text, typeOf(expressionOf(text)));
  } catch (error) {
    if (!hasCode(error, "SQL_SEMANTIC") && !hasCode(error, "TYPE_MISMATCH")) throw error;
    types.set(text, undefined);
  }
  return types.get(text);
}

function typeOf(expression: Expression): TypeName {
  if (expression.kind === "series")
    return TYPES.find((type) => MEASUREMENTS[type].some((name) => name === expression.path.text)) as TypeName;
  if (expression.kind !== "call") return valueIn(expression, { time: 0n, series: new Map() }).type;
  const inputs = expression.inputs.map((one) => ({ type: typeOf(one), name: "", isConstant: one.kind === "constant" }));
  return resultTypeOf(expression.function, inputs, expression.parameters);
}
