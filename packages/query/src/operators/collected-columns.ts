import { resultTypeOf } from "@ringtide/sql";
import { DataType, typeName } from "@ringtide/tsfile";
import { isCollected } from "../functions/collectors.ts";
import type { AggregateOfComputed, RowColumn } from "../model.ts";
import { type Combination, inOrderOfPrefixes } from "./computed-columns.ts";

/** Returns the index of an aggregate's input item. The virtual input of a collector has a negative index. */
export function inputOf({ name, inputs }: AggregateOfComputed, item: number): number {
  return isCollected(name) ? -1 - item : (inputs[0] ?? 0);
}

/** Returns the virtual columns that represent the inputs of collectors. */
export function collectedColumns(
  items: readonly AggregateOfComputed[],
  read: readonly RowColumn[],
): readonly RowColumn[] {
  return items.flatMap((aggregate, item) => {
    if (!isCollected(aggregate.name)) return [];
    const number = inputOf(aggregate, item);
    const lists = aggregate.inputs.map((input) =>
      read.flatMap((column, at) => (column.item === input ? [{ ...column, at }] : [])),
    );
    // count_time takes all columns together; the other aggregates take each combination.
    const together = lists.flat();
    const joined = together.length === 0 ? [] : [{ operands: together, prefix: 0 }];
    const combinations = aggregate.name === "count_time" ? joined : inOrderOfPrefixes(lists);
    return Array.from(combinations, (combination) => collectedColumn(aggregate, number, combination));
  });
}

/** Throws SQL_SEMANTIC if the aggregate does not support the types of the columns. */
function collectedColumn(
  { name, parameters, shownParameters = written(parameters), text }: AggregateOfComputed,
  item: number,
  { operands: columns, prefix }: Combination,
): RowColumn {
  if (text === undefined)
    resultTypeOf(
      name,
      columns.map(({ type, key }) => ({ type: typeName(type), name: key })),
      parameters,
    );
  const key = text ?? [...columns.map((column) => column.key), ...shownParameters].join(", ");
  return {
    ...{ name: key, key, aggregate: undefined, item, type: columns[0]?.type ?? DataType.TEXT },
    operands: columns.flatMap(({ operands = [] }) => operands),
    prefix,
    ...(isCollected(name) && { collected: { name, inputs: columns.map(({ at }) => at), parameters } }),
  };
}

/** Formats the parameters as written. The `keep` parameter of count_if comes first, without its name. */
function written(parameters: ReadonlyMap<string, string>): readonly string[] {
  const { keep = [], others = [] } = Object.groupBy(parameters, ([key]) => (key === "keep" ? "keep" : "others"));
  return [
    ...keep.map(([, value]) => (value.startsWith(">=") ? value.slice(2) : `KEEP${value}`)),
    ...others.map(([key, value]) => `"${key}"="${value}"`),
  ];
}
