/*
 * The building blocks for the schemas of meta commands. Log replay uses those schemas, so none may become stricter.
 * Their output becomes part of the stored state, so the order of their properties must not change either.
 */

import { splitPath } from "@ringtide/common";
import * as v from "valibot";

export type Schema<Output> = v.GenericSchema<unknown, Output>;

type Plain<Entries extends v.ObjectEntries> = v.ObjectSchema<Entries, undefined>;
type FieldsSchema<Entries extends v.ObjectEntries> = v.SchemaWithPipe<
  readonly [Plain<Entries>, v.TransformAction<v.InferOutput<Plain<Entries>>, Readonly<v.InferOutput<Plain<Entries>>>>]
>;

/** An object. Its output has neither unknown nor undefined properties. */
export function fields<Entries extends v.ObjectEntries>(entries: Entries): FieldsSchema<Entries> {
  return v.pipe(v.object(entries), v.transform(withoutUndefined));
}

function withoutUndefined<Fields extends object>(object: Fields): Readonly<Fields> {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as Fields;
}

/** One option of `v.variant("kind", …)`. */
export function ofKind<const Kind extends string, Entries extends v.ObjectEntries>(
  kind: Kind,
  entries: Entries,
): FieldsSchema<{ kind: v.LiteralSchema<Kind, undefined> } & Entries> {
  return fields({ kind: v.literal(kind), ...entries });
}

/** An optional property of `fields` or `ofKind`. An invalid value is omitted, and the command is still accepted. */
export function ifValid<Output>(schema: Schema<Output>): v.ExactOptionalSchema<Schema<Output>, undefined> {
  return v.exactOptional(v.fallback(schema, undefined as Output));
}

/** Validates a value, but keeps its unknown properties and the order of its properties. */
export function verbatim<Output>(schema: Schema<Output>): Schema<Output> {
  return v.custom<Output>((value) => v.is(schema, value));
}

export function listOf<Item>(item: Schema<Item>, maxLength = Number.POSITIVE_INFINITY): Schema<readonly Item[]> {
  return v.pipe(v.array(item), v.maxLength(maxLength));
}

export function textUpTo(maxLength: number): Schema<string> {
  return v.pipe(v.string(), v.maxLength(maxLength));
}

/** Runs a check that throws an error with its own code, such as PATH_INVALID. */
export function checkedBy<Value>(check: (value: Value) => unknown): v.CheckAction<Value, undefined> {
  return v.check((value) => {
    check(value);
    return true;
  });
}

export const INTEGER: Schema<number> = v.pipe(v.number(), v.safeInteger());
export const COUNT: Schema<number> = v.pipe(INTEGER, v.minValue(0));
export const POSITIVE: Schema<number> = v.pipe(INTEGER, v.minValue(1));
export const NAME: Schema<string> = v.pipe(v.string(), v.nonEmpty());
export const TICKS: Schema<string> = v.pipe(v.string(), v.regex(/^-?\d{1,20}$/));
/** Ticks with no more digits than a 64-bit timestamp. */
export const TIMESTAMP: Schema<string> = v.pipe(v.string(), v.regex(/^-?\d{1,19}$/));
/** Throws PATH_INVALID for an invalid path. */
export const PATH: Schema<string> = v.pipe(v.string(), checkedBy(splitPath));
/** A property that is either true or absent. */
export const FLAG = ifValid(v.literal(true));
/** `v.record` would drop keys such as `constructor`, which are valid names of labels and measurements. */
export const TEXTS = v.custom<Readonly<Record<string, string>>>(
  (value) =>
    typeof value === "object" && value !== null && Object.values(value).every((one) => typeof one === "string"),
);
