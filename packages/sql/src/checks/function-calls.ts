import { editDistance, TICKS_PER_MS } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { ParseOptions, PathText, Place } from "../ast/ast.ts";
import { DATA_TYPES } from "../catalogue/data-types.ts";
import type { FunctionEntry, ParameterEntry } from "../catalogue/entry.ts";
import { CALLED, entryOf, type FunctionName, functionCalled, isAggregate } from "../catalogue/functions.ts";
import { type Operand, pathOf, placeBetween, placeOf, unquote } from "../grammar/operand.ts";
import { excerpt, Fault, isText, locate, quote, refuse } from "../grammar/tokens.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import { amountPerTick } from "../time/max-rate.ts";
import { parseDuration, parseInt64 } from "../time/times.ts";
import { callWith, type Input, inputOf } from "./calls.ts";
import { isSpan } from "./conditions.ts";
import { isAggregated } from "./items.ts";
import { keepIn } from "./row-windows.ts";

/** `'k'='2'` in a call. */
export interface WrittenParameter {
  readonly key: IToken;
  readonly value: IToken;
}

/** The arguments of a call, as written. */
export interface Arguments {
  readonly inputs: readonly Operand[];
  readonly parameters: readonly WrittenParameter[];
  /** `cast(s AS INT32)`. */
  readonly type: IToken | undefined;
}

/** Looks up a function by name. If it is unknown, throws a Fault that suggests similar names. */
export function functionAt(word: IToken): FunctionName {
  const name = functionCalled(word.image);
  return name ?? refuseUnknown(word);
}

/** Unknown in dialects without `hasSubqueries`. */
const OWN_FUNCTIONS: ReadonlySet<string> = new Set(["first", "last", "lag", "time_shift"]);

function refuseUnknown(word: IToken): never {
  const place = placeOf(word);
  const typed = word.image;
  const broken = { rule: "unknownFunction", quoted: excerpt(typed) } as const;
  if (typed.toLowerCase() === "last") {
    const hint = "for the last point of a series, use SELECT LAST s1 FROM …";
    throw new Fault("SQL_SEMANTIC", place, `unknown function ${quote(typed)}; ${hint}`, [], broken);
  }
  const similar = similarFunctions(typed);
  const hint = similar.length === 0 ? "SHOW FUNCTIONS lists all functions" : `did you mean ${similar.join(" or ")}?`;
  throw new Fault("SQL_SEMANTIC", place, `unknown function ${quote(typed)}: ${hint}`, similar, broken);
}

/** Returns up to three names that are within edit distance 2, contain the typed name, or are contained in it. */
function similarFunctions(typed: string): readonly FunctionName[] {
  const name = typed.toLowerCase().slice(0, 40);
  const distances = CALLED.map((called) => {
    const isPart = name.length > 2 && (called.includes(name) || name.includes(called));
    return { called, distance: Math.min(editDistance(name, called), isPart ? 2 : Number.POSITIVE_INFINITY) };
  });
  const near = distances.filter(
    ({ called, distance }) => called !== name && distance <= Math.min(2, called.length - 2),
  );
  return near
    .toSorted((a, b) => a.distance - b.distance)
    .slice(0, 3)
    .map(({ called }) => called);
}

/** `avg(s)`, `top_k(s, 'k'='2')`, `cast(s AS INT32)`. */
export function functionCallOf(
  word: IToken,
  { inputs, parameters, type }: Arguments,
  close: IToken,
  options: ParseOptions,
): Operand {
  const name = functionAt(word);
  const entry = entryOf(name);
  const place = placeBetween(word, close);
  if (options.syntax?.hasSubqueries === false && OWN_FUNCTIONS.has(word.image.toLowerCase())) refuseUnknown(word);
  if (name === "time_shift") return timeShiftOf({ inputs, parameters, type }, place, options);
  checkCount(word, entry, inputs.length);
  const span = name === "moving_average" && parameters.length === 0 && type === undefined ? inputs[1] : undefined;
  if (span?.kind === "series" && isSpan(span)) return movingAverageOf(inputs[0] as Operand, span.path, place, options);
  const written = new Map<string, string>();
  const positional = entry.positional === undefined ? undefined : inputs[entry.takes.length];
  const argument = positional && positionalOf(name, positional, options);
  if (argument !== undefined) addParameter(written, name, entry, argument);
  if (type !== undefined) addParameter(written, name, entry, { place: placeOf(type), key: "type", value: type.image });
  for (const { key, value } of parameters)
    addParameter(written, name, entry, {
      place: placeBetween(key, value),
      key: unquote(key),
      value: isText(value) ? unquote(value) : value.image,
    });
  for (const [key, { default: fallback }] of Object.entries(entry.parameters ?? {})) {
    if (fallback === undefined && !written.has(key))
      throw new Fault("SQL_SEMANTIC", place, `${name} needs the parameter '${key}': ${exampleOf(name)}`);
  }
  // The second argument of count_if is the run length. It becomes the `keep` parameter, not an input.
  const [, kept] = name === "count_if" ? inputs : [];
  if (kept !== undefined) written.set("keep", keepOf(kept));
  else if (written.has("keep")) written.set("keep", keepOfText(written.get("keep") ?? "", place));
  const computed = (kept ?? positional) === undefined ? inputs : inputs.slice(0, 1);
  const all = computed.map((input, at) => argumentOf(input, namesSeries(name, input, at), options));
  if (name === "count_if" && written.size === 0 && options.syntax?.alwaysCountsRuns !== true)
    return countOfTrueRows(word, all[0] as Input, place);
  const marker = name === "nullif" ? all[1]?.expression : undefined;
  if (marker !== undefined && (marker.kind !== "constant" || marker.value.kind === "null"))
    refuse(
      place,
      "the second argument of nullif must be a constant, as in nullif(s, -9999): to compare series, use CASE",
    );
  const shown = Array.from(written, ([key, value]) => (key === argument?.key ? argument.text : `"${key}"="${value}"`));
  const maxRate = written.get("maxRate");
  if (maxRate !== undefined) written.set("maxRate", String(amountPerTick(maxRate, place, options)));
  // Empty windows count, so that the seventh daily window before a Monday is always a Monday.
  if (name === "lag" && !written.has("ignoreNull") && all.some(isAggregated)) written.set("ignoreNull", "false");
  // The default depends on the precision, which the functions do not know.
  if (name === "integral" && !written.has("unit")) written.set("unit", String(1000n * TICKS_PER_MS[options.precision]));
  return callWith(name, all, place, {
    typed: word.image,
    ...(written.size > 0 && { parameters: written }),
    ...(written.size > 0 && entry.positional !== undefined && { shownParameters: shown }),
  });
}

/** Builds `count_if(c)` as `count(CASE WHEN c THEN 1 END)`. The parameter names the function for type errors. */
function countOfTrueRows(word: IToken, condition: Input, place: Place): Operand {
  const expression = { kind: "constant", value: { kind: "integer", value: 1n } } as const;
  const one: Input = { expression, type: "INT64", depth: 0, place };
  const counted = callWith("case", [condition, one], place, { parameters: new Map([["aggregate", "count_if"]]) });
  return callWith("count", [{ ...counted, expression: counted.call }], place, { typed: word.image });
}

/** `time_shift(x, 1w)`. The parts of the duration become parameters. */
function timeShiftOf({ inputs, parameters, type }: Arguments, place: Place, options: ParseOptions): Operand {
  const [input, distance, ...others] = inputs;
  const hasMore = others.length > 0 || parameters.length > 0 || type !== undefined;
  if (input === undefined || distance?.kind !== "series" || !isSpan(distance) || hasMore)
    throw new Fault("SQL_SEMANTIC", place, "time_shift takes a value and a positive duration: time_shift(s, 1w)");
  const { text } = distance.path;
  const { months, days = 0, ticks } = locate(distance.place, () => parseDuration(text, options));
  return callWith("time_shift", [argumentOf(input, true, options)], place, {
    parameters: new Map(Object.entries({ months, days, ticks }).map(([key, value]) => [key, String(value)])),
    shownParameters: [text],
  });
}

/** `moving_average(x, 1h)`. A duration with days also gets the zone whose clock measures it. */
function movingAverageOf(input: Operand, span: PathText, place: Place, options: ParseOptions): Operand {
  const { months, days = 0, ticks } = locate(span.place, () => parseDuration(span.text, options));
  if (months > 0 || ticks === 0n)
    refuse(span.place, "the duration of moving_average must have a fixed length above 0, such as 1h or 30d");
  const parameters = new Map([["duration", String(ticks)]]);
  if (days > 0) parameters.set("zone", options.zone).set("precision", options.precision);
  return callWith("moving_average", [argumentOf(input, true, options)], place, {
    parameters,
    shownParameters: [span.text],
  });
}

/** True if an argument that looks like a number or a date is the name of a series, as in `abs(5)`. */
function namesSeries(name: FunctionName, input: Operand, at: number): boolean {
  if (name === "max_by" || name === "min_by" || name === "corr") return !isTime(input);
  if (name === "coalesce") return input.kind === "string";
  if (name === "pow" || name === "atan2") return input.kind === "string";
  return at === 0 || isAggregate(name);
}

/** The value of a parameter, and its position. */
interface Parameter {
  readonly key: string;
  readonly value: string;
  readonly place: Place;
}

/** Converts the `95` of `percentile(s, 95)` or the `1h` of `integral(s, 1h)` to a parameter. */
function positionalOf(
  name: FunctionName,
  operand: Operand,
  options: ParseOptions,
): Parameter & { readonly text: string } {
  const { positional: key = "", parameters } = entryOf(name);
  const { place } = operand;
  const isNumber = operand.kind === "integer" || operand.kind === "decimal";
  if (isNumber && key === "maxAge") {
    const rollover = entryOf(name).reads !== "steps" ? "" : `. For a rollover, write ${name}(s, 'rollover'='65536')`;
    throw new Fault("SQL_SEMANTIC", place, `the maximum age needs a unit, as in ${name}(s, 5m)${rollover}`);
  }
  if (isNumber && name === "percentile") checkPercent(operand.text, place, options);
  if (isNumber) return { key, place, value: operand.text, text: operand.text };
  const isDuration = parameters?.[key]?.isDuration === true;
  if (!isDuration || operand.kind !== "series" || !isSpan(operand)) {
    if (name === "moving_average")
      refuse(
        place,
        "the second argument of moving_average must be a number or a duration: moving_average(s, 4), moving_average(s, 1h)",
      );
    const wanted = isDuration ? "a duration" : "a number";
    throw new Fault("SQL_SEMANTIC", place, `the second argument of ${name} must be ${wanted}: ${exampleOf(name)}`);
  }
  const { text } = operand.path;
  // A unit may be shorter than a tick.
  const { months, ticks: nanos } = locate(place, () => parseDuration(text, { ...options, precision: "ns" }));
  if (months > 0 || nanos === 0n)
    throw new Fault(
      "SQL_SEMANTIC",
      place,
      `the ${key === "maxAge" ? "maximum age" : key} of ${name} must have a fixed length above 0, such as 1s or 30d`,
    );
  const nanosPerTick = TICKS_PER_MS.ns / TICKS_PER_MS[options.precision];
  return { key, place, text, value: String(Number(nanos) / Number(nanosPerTick)) };
}

/** Other databases write 0.95 for the 95th percentile. */
function checkPercent(text: string, place: Place, { syntax = OWN_SYNTAX }: ParseOptions): void {
  const percent = Number(text);
  if (!syntax.refusesAmbiguity || percent <= 0 || percent >= 1) return;
  const scaled = Number((100 * percent).toPrecision(15));
  const asFraction = scaled < 1 ? `'percent'='${scaled}'` : String(scaled);
  refuse(
    place,
    `${percent} is ambiguous, because percentile takes a percentage: write percentile(x, ${asFraction}) for ${scaled}%, or percentile(x, 'percent'='${percent}') for ${percent}%`,
  );
}

/** `3`, or `KEEP > 3`. */
function keepOf(operand: Operand): string {
  const keep = keepIn(operand);
  if (keep !== undefined) return `${keep.comparison}${keep.rows}`;
  throw new Fault("SQL_SEMANTIC", operand.place, KEEP_EXPECTED);
}

/** Parses the parameter form: `'keep'='3'` or `'keep'='> 3'`. */
function keepOfText(text: string, place: Place): string {
  const [, comparison = ">=", rows] = /^(<=?|>=?|!?=)?(\d+)$/.exec(text.replaceAll(/\s/g, "")) ?? [];
  if (rows !== undefined) return `${comparison}${rows}`;
  throw new Fault("SQL_SEMANTIC", place, KEEP_EXPECTED);
}

const KEEP_EXPECTED = "count_if takes a number of consecutive rows: count_if(s1 > 5, KEEP >= 3)";

function isTime(operand: Operand): boolean {
  return operand.kind === "series" && operand.isTime;
}

function exampleOf(name: FunctionName): string {
  return entryOf(name).example ?? name;
}

function checkCount(word: IToken, entry: FunctionEntry, count: number): void {
  const { takes, optional = 0, more, positional, example } = entry;
  const least = takes.length - optional;
  const most = takes.length + (positional === undefined ? 0 : 1);
  if (count >= least && (count <= most || more !== undefined)) return;
  const limit = more !== undefined ? `at least ${least}` : most > least ? `${least} to ${most}` : `${least}`;
  const values = limit === "1" ? "argument" : "arguments";
  throw new Fault("SQL_SEMANTIC", placeOf(word), `${word.image} takes ${limit} ${values}, not ${count}: ${example}`);
}

/** With `isSeries`, the argument is read as a series even if its name looks like a number. */
function argumentOf(operand: Operand, isSeries: boolean, options: ParseOptions): Input {
  const path = isSeries ? pathOf(operand) : undefined;
  if (path === undefined) return inputOf(operand, options);
  return { expression: { kind: "series", path }, type: undefined, depth: 0, place: operand.place };
}

function addParameter(
  written: Map<string, string>,
  name: FunctionName,
  { parameters = {} }: FunctionEntry,
  { key, value, place }: Parameter,
): void {
  const known = Object.keys(parameters);
  const repeated = known.find((each) => parameters[each]?.repeats === true && key.startsWith(each));
  const entry = parameters[repeated ?? key];
  if (entry === undefined) {
    const hint = known.length === 0 ? "it has none" : `it has ${known.join(", ")}`;
    throw new Fault("SQL_SEMANTIC", place, `${name} has no parameter ${quote(key)}: ${hint}`, known);
  }
  if (written.has(key)) throw new Fault("SQL_SEMANTIC", place, `parameter '${key}' is given twice`);
  const wanted = wantedOf(entry);
  if (!fits(entry, value))
    throw new Fault("SQL_SEMANTIC", place, `'${key}' of ${name} must be ${wanted}, not ${quote(value)}`);
  written.set(key, value);
}

function fits({ kind, least = -Infinity, most = Infinity, oneOf }: ParameterEntry, value: string): boolean {
  if (oneOf !== undefined) return oneOf.includes(value.toLowerCase());
  switch (kind) {
    case "text":
      return true;
    case "boolean":
      return /^(?:true|false)$/i.test(value);
    case "data type":
      return (DATA_TYPES as readonly string[]).includes(value.toUpperCase());
    case "whole number": {
      const number = /^[+-]?\d+$/.test(value) ? parseInt64(value) : undefined;
      return number !== undefined && number >= least && number <= most;
    }
    case "number": {
      const number = value.trim() === "" ? Number.NaN : Number(value);
      return number >= least && number <= most;
    }
  }
}

/** Describes the allowed values of a parameter. */
function wantedOf({ kind, least, most, oneOf, isDuration }: ParameterEntry): string {
  if (isDuration === true) return "a positive number of timestamp units";
  if (oneOf !== undefined) return `one of ${oneOf.join(", ")}`;
  if (kind === "boolean") return "true or false";
  if (kind === "data type") return `one of ${DATA_TYPES.join(", ")}`;
  const from = least === undefined ? "" : ` from ${least}`;
  const to = most === undefined ? "" : least === undefined ? ` up to ${most}` : ` to ${most}`;
  return `a ${kind}${from}${to}`;
}
