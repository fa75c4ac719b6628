import type { Expression, Field, Name, Pattern, Select, Source } from "../ast.ts";
import type { Context, Measurement } from "../context.ts";
import { checkFields, innermost, namesOfTop, typeOfCall, type Windowing } from "./calls.ts";
import { conditionOf } from "./condition.ts";
import { folded } from "./constants.ts";
import { type Interval, intervalOf, keysOf } from "./dimensions.ts";
import { invalid } from "./errors.ts";
import { type Candidate, expandedFields, type Matches, nameOf, subjectOf } from "./fields.ts";
import { type Range, splitWhere } from "./time-range.ts";
import { commonType, NULL, typedOf, typeIn, typeOfName, type ValueType } from "./values.ts";

/** A SELECT that has been checked, with its sources looked up and its wildcards expanded. */
export interface Query {
  readonly select: Select;
  readonly timeColumn: string;
  readonly fields: readonly TypedField[];
  /** The tags of GROUP BY, in order of their names. */
  readonly keys: readonly string[];
  readonly interval: Interval | undefined;
  readonly range: Range;
  /** WHERE without the conditions on time. */
  readonly where: Expression | undefined;
  /** A statement reads either measurements or subqueries. Measurements of several databases may share a name. */
  readonly measurements: ReadonlyMap<string, readonly Measurement[]>;
  readonly subqueries: readonly Query[];
  typeOf(name: Name): ValueType;
}

interface TypedField extends Field {
  readonly type: ValueType;
}

interface Outer {
  readonly descending: boolean;
  readonly hasWindows: boolean;
}

/** Throws if the statement is invalid, or if its database does not exist. */
export async function queryOf(select: Select, context: Context, outer?: Outer): Promise<Query> {
  const clock = { now: context.now, precision: context.precision, zone: select.zone };
  const descending = outer?.descending ?? select.descending === true;
  if (select.descending !== undefined && select.descending !== descending)
    invalid(select, "subqueries must be ordered in the same direction as the query itself");
  const { range, rest: where } = splitWhere(select.where, clock);
  const interval = intervalOf(select, clock);
  const windowing: Windowing = interval !== undefined ? "own" : outer?.hasWindows === true ? "inherited" : "none";
  const { times = [], others = [] } = Object.groupBy(select.fields, ({ expression }) =>
    expression.kind === "name" && expression.name === "time" ? "times" : "others",
  );
  const written = others.map(({ expression, alias }) => ({ expression: folded(expression, clock), alias }));
  const expressions = written.map(({ expression }) => expression);
  checkFields(select, expressions, windowing);
  const expected = namesToKnow([...expressions, ...(where === undefined ? [] : [where])], select.dimensions);
  const sources =
    cachedSource(select, expected, context) ??
    (await sourcesOf(select, expected, context, { descending, hasWindows: windowing !== "none" }));
  const { pacer, names } = context;
  if (pacer.isDue) await pacer.pace();
  const { known } = sources;
  const typeOf = (name: Name) => typeOfName(name, known.typeOf(name.name));
  conditionOf(where, (name) => ({ sql: NULL, type: typeOf(name) }));
  const matched = new Map<Pattern, ReadonlySet<string>>();
  for (const one of [...expressions.map(subjectOf), ...select.dimensions])
    if (one?.kind === "pattern") matched.set(one, await names.matching(one, known.all));
  const matches: Matches = (pattern, name) => matched.get(pattern)?.has(name) === true;
  const candidates = expected === undefined ? known.candidates(select.dimensions) : [];
  const expansion = expandedFields(written, candidates, matches);
  let step = expansion.next();
  for (; step.done !== true; step = expansion.next()) if (pacer.isDue) await pacer.pace();
  return {
    select,
    interval,
    range,
    where,
    typeOf,
    measurements: sources.measurements,
    subqueries: sources.subqueries,
    timeColumn: times.findLast(({ alias }) => alias !== undefined)?.alias ?? "time",
    fields: step.value.map(({ expression, alias }) => ({
      expression,
      alias,
      type: typeOfExpression(expression, typeOf),
    })),
    keys: keysOf(select, known.tags, matches),
  };
}

/** Returns the names of all measurements that a statement reads. Each gives its own series. */
export function measurementNames({ measurements, subqueries }: Query): readonly string[] {
  return [...new Set([...measurements.keys(), ...subqueries.flatMap(measurementNames)])].sort();
}

function typeOfExpression(expression: Expression, typeOf: Query["typeOf"]): ValueType {
  return typedOf(expression, {
    dividesIntegers: false,
    operand: (one) => ({
      sql: NULL,
      type: one.kind === "name" ? typeOf(one) : typeOfCall(one, typeOf(innermost(one).inputs[0] as Name)),
    }),
  }).type;
}

/** Returns the names whose meaning matters, or undefined if a wildcard or a pattern needs all current names. */
export function namesToKnow(
  expressions: readonly Expression[],
  dimensions: readonly Expression[],
): string[] | undefined {
  if (dimensions.some(({ kind }) => kind === "wildcard" || kind === "pattern")) return undefined;
  const names = new Set<string>();
  const open = [...expressions];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (next.kind === "wildcard" || next.kind === "pattern") return undefined;
    if (next.kind === "name") names.add(next.name);
    else if (next.kind === "call") for (const input of next.inputs) open.push(input);
    else if (next.kind === "binary") open.push(next.left, ...(next.right.kind === "pattern" ? [] : [next.right]));
  }
  return [...names];
}

interface Sources extends Pick<Query, "measurements" | "subqueries"> {
  readonly known: KnownNames;
}

/** An entry lives as long as the cache of names keeps its measurement. */
const SINGLE_SOURCES = new WeakMap<Measurement, Sources>();

/** Most statements read one measurement whose names are cached. */
function cachedSource({ sources }: Select, expected: string[] | undefined, { names }: Context): Sources | undefined {
  const source = sources.length === 1 ? sources[0] : undefined;
  const measurement = source?.kind === "measurement" ? names.cached(source, expected) : undefined;
  if (measurement === undefined) return undefined;
  if (!SINGLE_SOURCES.has(measurement)) SINGLE_SOURCES.set(measurement, withNames([measurement], []));
  return SINGLE_SOURCES.get(measurement);
}

function withNames(found: Iterable<Measurement>, subqueries: readonly Query[]): Sources {
  const measurements = Map.groupBy(found, ({ name }) => name);
  return { measurements, subqueries, known: new KnownNames({ measurements, subqueries }) };
}

async function sourcesOf(
  select: Select,
  expected: string[] | undefined,
  context: Context,
  outer: Outer,
): Promise<Sources> {
  const hasSubqueries = select.sources.some(({ kind }) => kind === "select");
  // Several sources may match the same measurement.
  const found = new Map<string, Measurement>();
  const subqueries: Query[] = [];
  for (const source of select.sources) {
    if (source.kind === "measurement" && !hasSubqueries)
      for (const measurement of await context.names.measurements(source, expected))
        found.set(JSON.stringify([measurement.devices, measurement.undecided]), measurement);
    else subqueries.push(await queryOf(asSubquery(source), context, outer));
  }
  return withNames(found.values(), subqueries);
}

/** Beside subqueries, a measurement is read as `SELECT *::field FROM measurement GROUP BY *`. */
function asSubquery(source: Source): Select {
  if (source.kind === "select") return source;
  const { place } = source;
  return {
    kind: "select",
    place,
    sources: [source],
    dimensions: [{ kind: "wildcard", place }],
    fill: "null",
    fields: [{ expression: { kind: "wildcard", cast: "field", place }, alias: undefined }],
    where: undefined,
    descending: undefined,
    zone: undefined,
    limit: 0,
    offset: 0,
    seriesLimit: 0,
    seriesOffset: 0,
  };
}

/** The fields and tags of all sources of a statement. */
class KnownNames {
  readonly #fields = new Map<string, ValueType>();
  readonly #tags = new Set<string>();
  /** The names inside `top` and `bottom` of a subquery can be selected, but not with a wildcard. */
  readonly #unlisted = new Set<string>();

  constructor({ measurements, subqueries }: Omit<Sources, "known">) {
    const add = (name: string, type: ValueType) =>
      this.#fields.set(name, commonType([type, this.#fields.get(name) ?? "unknown"]));
    for (const measurement of [...measurements.values()].flat()) {
      for (const name of measurement.fields.keys()) add(name, typeIn(measurement, name));
      for (const name of measurement.tags) this.#tags.add(name);
    }
    for (const { fields, keys } of subqueries) {
      for (const [name, [first]] of Map.groupBy(fields, nameOf)) add(name, first?.type ?? "unknown");
      for (const { name } of fields.flatMap(({ expression }) => namesOfTop(expression))) this.#unlisted.add(name);
      for (const name of keys) this.#tags.add(name);
    }
  }

  get tags(): readonly string[] {
    return [...this.#tags];
  }

  get all(): readonly string[] {
    return [...this.#fields.keys(), ...this.#tags];
  }

  /** A field hides a tag of the same name. */
  typeOf(name: string): ValueType {
    return commonType([this.#fields.get(name) ?? "unknown", this.#tags.has(name) ? "tag" : "unknown"]);
  }

  /** Returns what `*` stands for, in order of names. The tags that GROUP BY may take are left out. */
  candidates(dimensions: readonly Expression[]): readonly Candidate[] {
    const groupsByAny = dimensions.some(({ kind }) => kind === "wildcard" || kind === "pattern");
    const grouped = new Set(dimensions.flatMap((one) => (one.kind === "name" ? [one.name] : [])));
    const tags = groupsByAny ? [] : this.tags.filter((name) => !grouped.has(name));
    return [
      ...[...this.#fields]
        .filter(([name]) => !this.#unlisted.has(name))
        .map(
          ([name, type]): Candidate => ({
            name,
            type: type === "unknown" ? "float" : type,
            isUnknown: type === "unknown",
          }),
        ),
      ...tags.map((name): Candidate => ({ name, type: "tag" })),
    ].sort((a, b) => (a.name === b.name ? 0 : a.name < b.name ? -1 : 1));
  }
}
