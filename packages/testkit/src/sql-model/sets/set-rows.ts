import { callOf, type Expression, type FunctionName, type SelectStatement, type TypeName } from "@ringtide/sql";
import { columnOf, type Operand } from "../expand.ts";
import { type Cell, type Row, valueIn } from "../expressions.ts";
import { allTags, isChosen } from "../random-tags.ts";
import { matching, type Series, seriesTexts } from "../selects.ts";
import { Unspecified } from "./unspecified.ts";

/** The rows of a tag set, in time order. */
export interface TagSet {
  /** The value of each key, or the empty string. */
  readonly values: readonly string[];
  readonly rows: readonly Row[];
  /** The same rows by device. */
  readonly devices: readonly (readonly Row[])[];
}

/** What the expressions of a query with ALIGN BY TAGS read. */
export interface Read {
  /** The measurements that a name matches. */
  readonly find: (text: string) => readonly Operand[];
  /** The type of each measurement's column, or undefined if its series have types that cannot be mixed. */
  readonly types: ReadonlyMap<string, TypeName | undefined>;
  readonly sets: () => readonly TagSet[];
}

const TAG = "\0tag ";

/** Replaces each `TAGS(key)` with a column, whose name cannot be that of a measurement. */
export function withTagColumns(part: Expression): Expression {
  if (part.kind === "series") return part.path.isTag ? columnOf(TAG + part.path.text) : part;
  return part.kind === "call" ? { ...part, inputs: part.inputs.map(withTagColumns) } : part;
}

/** The measurements in an expression with tag columns. */
export function measurementsIn(expression: Expression): readonly string[] {
  return seriesTexts(expression).filter((text) => !text.startsWith(TAG));
}

export function readSets(statement: SelectStatement, expressions: readonly Expression[], all: readonly Series[]): Read {
  const { from, tagCondition, alignByTags } = statement;
  const chosen = all.filter((one) => isChosen(tagCondition, one));
  const texts = new Set(expressions.flatMap(measurementsIn));
  const found = new Map(Array.from(texts, (text) => [text, from.flatMap((path) => matching(chosen, path.text, text))]));
  const selected = [...new Set([...found.values()].flat())];
  const ofNames = Map.groupBy(selected, ({ measurement }) => measurement);
  const types = new Map(Array.from(ofNames, ([name, series]) => [name, commonType(series)]));
  const find = (text: string) => {
    const names = new Set(found.get(text)?.map(({ measurement }) => measurement));
    // A measurement that no device has still gets a column.
    return Array.from(names.size === 0 && text !== "*" ? [text] : [...names].sort(), (name) => ({ prefix: 0, name }));
  };
  const sets = () => {
    const valuesOf = (series: Series) => (alignByTags?.keys ?? []).map((key) => tagsOf(series).get(key) ?? "");
    const ofSets = Map.groupBy(selected, (series) => JSON.stringify(valuesOf(series)));
    const byPath = new Map(all.map((one) => [one.path, one]));
    const where = statement.where && withTagColumns(withInverseTests(statement.where));
    return Array.from(ofSets.values(), (members): TagSet => {
      const devices = [...Map.groupBy(members, ({ device }) => device).values()];
      const rows = devices.map((own) => interleaved([rowsOfDevice(own, { where, byPath, types })]));
      return { values: valuesOf(members[0] as Series), rows: interleaved(rows), devices: rows };
    }).sort(bySetValues);
  };
  return { find, types, sets };
}

export function interleaved<Timed extends { readonly time: bigint | undefined }>(
  lists: readonly (readonly Timed[])[],
): readonly Timed[] {
  return lists.flat().sort((a, b) => Math.sign(Number((a.time ?? 0n) - (b.time ?? 0n))));
}

const knownTags = new WeakMap<Series, ReadonlyMap<string, string>>();

/** Cached, because many queries share the series. */
function tagsOf(series: Series): ReadonlyMap<string, string> {
  const tags = knownTags.get(series) ?? allTags(series);
  knownTags.set(series, tags);
  return tags;
}

function bySetValues(a: TagSet, b: TagSet): number {
  const at = a.values.findIndex((value, key) => value !== b.values[key]);
  return (a.values[at] ?? "") < (b.values[at] ?? "") ? -1 : 1;
}

function commonType(series: readonly Series[]): TypeName | undefined {
  const types = [...new Set(series.map(({ type }) => type))];
  if (types.length === 1) return types[0];
  if (types.every((type) => type === "INT32" || type === "INT64")) return "INT64";
  return types.every((type) => ["INT32", "INT64", "FLOAT", "DOUBLE"].includes(type)) ? "DOUBLE" : undefined;
}

interface Source extends Pick<Read, "types"> {
  readonly where: Expression | undefined;
  readonly byPath: ReadonlyMap<string, Series>;
}

/** The rows that some series of one device contribute to their set. The condition can read all series of the device. */
function rowsOfDevice(own: readonly Series[], { where, byPath, types }: Source): readonly Row[] {
  const { device } = own[0] as Series;
  const tags = own.map(tagsOf);
  const tagOf = (name: string): string => {
    const [value = "", ...others] = new Set(tags.map((one) => one.get(name.slice(TAG.length)) ?? ""));
    if (others.length > 0) throw new Unspecified("the series of a row differ in a tag that is an operand");
    return value;
  };
  const passes = (time: bigint) => {
    const get = (name: string): Cell => {
      if (name.startsWith(TAG)) return { type: "TEXT", value: tagOf(name) };
      const series = byPath.get(`${device}.${name}`);
      return { type: series?.type ?? "TEXT", value: series?.points.get(time) ?? null };
    };
    return where === undefined || valueIn(where, { time, series: { get } }).value === true;
  };
  const byName = new Map(own.map((one) => [one.measurement, one]));
  return [...new Set(own.flatMap(({ points }) => [...points.keys()]))].filter(passes).map((time): Row => {
    const get = (name: string): Cell => {
      if (name.startsWith(TAG)) return { type: "TEXT", value: tagOf(name) || null };
      const [type = "TEXT", value = null] = [types.get(name), byName.get(name)?.points.get(time)];
      if (value === null) return { type, value };
      return { type, value: type === "DOUBLE" ? Number(value) : type === "INT64" ? BigInt(value) : value };
    };
    return { time, series: { get } };
  });
}

const INVERSE: Partial<Record<FunctionName, FunctionName>> = { "<": ">=", "<=": ">", ">": "<=", ">=": "<" };

/** Moves NOT down to the tests. `NOT s > 5` means `s <= 5`, which differs from the negation if either side is NaN. */
function withInverseTests(condition: Expression, negated = false): Expression {
  const kept = negated ? callOf("not", [condition]) : condition;
  if (condition.kind !== "call") return kept;
  const { function: name, inputs } = condition;
  if (name === "not") return withInverseTests(inputs[0] as Expression, !negated);
  if (name === "and" || name === "or") {
    const parts = inputs.map((input) => withInverseTests(input, negated));
    return callOf((name === "and") === negated ? "or" : "and", parts);
  }
  const inverse = INVERSE[name];
  const isTest = ["series", "constant"].every((kind) => inputs.some((input) => input.kind === kind));
  return negated && isTest && inverse !== undefined ? callOf(inverse, inputs) : kept;
}
