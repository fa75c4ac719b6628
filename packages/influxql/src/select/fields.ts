/* The selected expressions: their wildcards and patterns, and the names of their columns. */

import type { Call, Expression, Field, Name, Pattern } from "../ast.ts";
import { innermost, namesOfTop, signatureOf } from "./calls.ts";
import { invalid } from "./errors.ts";
import { isNumeric, MATH, type ValueType } from "./values.ts";

/** A field or tag that a wildcard can stand for. */
export interface Candidate {
  readonly name: string;
  readonly type: Exclude<ValueType, "unknown">;
  /** A column of a subquery that names no field. `*` includes it, and `mean(*)` does not. */
  readonly isUnknown?: boolean;
}

/** Tests a name of the statement's sources against a pattern of its fields or of GROUP BY. */
export type Matches = (pattern: Pattern, name: string) => boolean;

/** Returns the part of a field that may be a wildcard or a pattern. */
export function subjectOf(expression: Expression): Expression | undefined {
  return expression.kind === "call" ? innermost(expression).inputs[0] : expression;
}

/** Bounds the columns of a result, which wildcards multiply. */
const MAX_COLUMNS = 10_000;

/**
 * Replaces wildcards and patterns with names, and adds the tags of `top` and `bottom` as fields of their own. It pauses
 * before each wildcard.
 */
export function* expandedFields(
  fields: readonly Field[],
  candidates: readonly Candidate[],
  matches: Matches,
): Generator<void, readonly Field[]> {
  const all: Field[] = [];
  for (const field of fields) {
    const { expression } = field;
    const subject = subjectOf(expression);
    if (subject?.kind === "wildcard" || subject?.kind === "pattern") {
      yield;
      for (const one of expanded(field, subject, candidates, matches)) all.push(one);
    } else
      for (const one of [expression, ...namesOfTop(expression)]) all.push(one === expression ? field : unnamed(one));
    if (all.length > MAX_COLUMNS) invalid(expression, `the result would have more than ${MAX_COLUMNS} columns`);
  }
  return all;
}

function unnamed(expression: Expression): Field {
  return { expression, alias: undefined };
}

function expanded(
  field: Field,
  subject: Extract<Expression, { kind: "wildcard" | "pattern" }>,
  candidates: readonly Candidate[],
  matches: Matches,
): readonly Field[] {
  const { expression } = field;
  const only = subject.kind === "wildcard" ? subject.cast : undefined;
  const names = candidates
    .filter(({ isUnknown }) => isUnknown !== true || expression.kind !== "call")
    .filter(({ name, type }) =>
      subject.kind === "pattern" ? matches(subject, name) : only === undefined || (only === "tag") === (type === "tag"),
    )
    .map(({ name, type }) => ({ kind: "name", name, cast: type, isExpanded: true, place: subject.place }) as const);
  if (expression.kind !== "call") return names.map(unnamed);
  const call = innermost(expression);
  if (only === "tag") invalid(subject, `unable to use tag wildcard in ${call.name}()`);
  const takes = (type: ValueType) => (MATH.has(call.name) ? isNumeric(type) : signatureOf(call).takes.includes(type));
  return names
    .filter(({ cast }) => takes(cast))
    .map((name) => ({ expression: withField(expression, name), alias: `${nameOf(field)}_${name.name}` }));
}

function withField(call: Call, name: Name): Call {
  const [input, ...others] = call.inputs;
  return { ...call, inputs: [input?.kind === "call" ? withField(input, name) : name, ...others] };
}

/** Returns the name of a field, by which an outer statement refers to it. */
export function nameOf({ expression, alias }: Field): string {
  return alias ?? wordsOfName(expression).join("_");
}

/** A call contributes its own name, and not those of its arguments. */
function wordsOfName(expression: Expression): readonly string[] {
  if (expression.kind === "binary") return [...wordsOfName(expression.left), ...wordsOfName(expression.right)];
  return expression.kind === "name" || expression.kind === "call" ? [expression.name] : [];
}

/** Returns the names of the columns. A name that is taken gets a number, unless it is an alias. */
export function columnNames(fields: readonly Field[], timeColumn: string): readonly string[] {
  const nextNumbers = new Map<string, number>(
    fields.flatMap(({ alias }) => (alias === undefined ? [] : [[alias, 1] as const])),
  );
  // Unlike in InfluxDB, a series can be called time. Clients that read rows by name would take it for the timestamp.
  if (timeColumn === "time") nextNumbers.set(timeColumn, 1);
  return fields.map((field) => {
    const wanted = nameOf(field);
    if (field.alias !== undefined) return wanted;
    let name = wanted;
    for (let number = nextNumbers.get(wanted) ?? 0; nextNumbers.has(name); nextNumbers.set(wanted, ++number))
      name = `${wanted}_${number}`;
    nextNumbers.set(name, 1);
    return name;
  });
}
