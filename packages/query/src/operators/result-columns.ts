/* Resolves the names in an outer query to the columns of its inner queries. */

import { nameOfNode, plainNode, RingtideError, withoutNeedlessQuotes } from "@ringtide/common";
import { DEVICE_KEY, isAggregate, LEVEL_KEY, PATH_TAG } from "@ringtide/sql";
import { DataType, typeName } from "@ringtide/tsfile";
import { keyNamesOf } from "../bound-select.ts";
import type { ResultInput, ResultNames, ResultsMerge, RowColumn, Rows } from "../model.ts";
import { sourceOfColumn } from "../series.ts";
import { checkAlias } from "./columns.ts";

/** Stands for `SELECT *`. Unlike `*` in an expression, it includes the device and the tags. */
export const ALL_COLUMNS = "\0all";
/** A column that has a value in every row, for `count(*)`. */
export const EVERY_ROW = "\0row";

const MAX_LISTED_COLUMNS = 20;

/** Column names are case-sensitive, except for the Device column. */
export function isSameName(a: string, b: string): boolean {
  return a === b || (a.toLowerCase() === "device" && b.toLowerCase() === "device");
}

/** A column of an inner result, with the position of its values. */
interface InnerColumn
  extends Pick<RowColumn, "name" | "type" | "hasFloats">,
    Partial<Pick<RowColumn, "isMissing" | "prefix" | "item" | "aggregate" | "match">> {
  readonly source?: string | undefined;
  readonly origin: "column" | "key" | "row";
  readonly at: number;
  readonly isKey?: boolean;
  /** If set, the column has devices, and is read as their names at these levels. */
  readonly levels?: readonly number[];
}

/** A column that the outer query reads. */
export interface OuterColumn extends Omit<InnerColumn, "origin" | "at"> {
  /** See `ResultInput`. */
  readonly addsDevices?: boolean;
  /** Where each input has it. */
  readonly inner: readonly (InnerColumn | undefined)[];
}

interface Resolver {
  readonly keys: readonly OuterColumn[];
  columnsOf(item: ResultsMerge["items"][number]): readonly OuterColumn[];
}

interface ResolvedColumns {
  readonly columns: readonly RowColumn[];
  /** One for each of `columns`. */
  readonly read: readonly OuterColumn[];
  readonly keys: readonly OuterColumn[];
}

/** The columns of each input, beginning with its device or tags. */
type InputColumns = readonly (readonly InnerColumn[])[];

export function resolveColumns(results: readonly Rows[], merge: ResultsMerge): ResolvedColumns {
  const inputs = results.map((rows, at) => innerColumns(rows, merge.inputs[at] as ResultInput));
  const resolver = resolverOf(inputs, merge);
  const read: OuterColumn[] = [];
  const columns = merge.items.flatMap((planned, item) => {
    const found = resolver.columnsOf(planned);
    checkAlias(planned.alias, found.length);
    return found.map((column): RowColumn => {
      const {
        name,
        type,
        hasFloats,
        aggregate,
        source = plainNode(name),
        isMissing = false,
        prefix = 0,
        match,
      } = column;
      read.push(column);
      const own = {
        name: planned.alias ?? name,
        key: name,
        type,
        hasFloats,
        item,
        prefix,
        isMissing,
        aggregate,
        source,
      };
      // In an outer query of SQL, a name is a column, and does not stand for devices.
      return merge.names.of === "operands" && merge.keys.length === 0 ? { ...own, match } : own;
    });
  });
  return { columns, read, keys: resolver.keys };
}

function innerColumns({ columns }: Rows, { plan, select }: ResultInput): readonly InnerColumn[] {
  const keys = plan.partitionKey === "device" ? [DEVICE_KEY] : (plan.partitionKey ?? []);
  const tags = select.shape === "pivot" ? keyNamesOf(select) : [];
  const aliases = new Set(select.items.map(({ alias }) => alias));
  const values = columns.map((column, at): InnerColumn => {
    const { name, type, hasFloats, item, isMissing = false, prefix = 0, match } = column;
    const isKey = column.isPartitionKey ?? tags.includes(name);
    const source = aliases.has(name) ? undefined : sourceOfColumn(column);
    return { name, type, hasFloats, item, isMissing, prefix, match, isKey, origin: "column", at, source };
  });
  return [...keys.map((name, at): InnerColumn => ({ name, type: DataType.TEXT, origin: "key", at })), ...values];
}

function resolverOf(inputs: InputColumns, merge: ResultsMerge): Resolver {
  const { names } = merge;
  switch (names.of) {
    case "columns":
      return columnResolver(inputs[0] ?? [], merge, names.levels);
    case "operands":
      return operandResolver(inputs, merge, names);
    case "fields":
      return fieldResolver(inputs, merge);
  }
}

function columnResolver(
  all: readonly InnerColumn[],
  merge: ResultsMerge,
  levels: readonly number[] | undefined,
): Resolver {
  const keys = merge.keys.map((name) =>
    name === LEVEL_KEY && levels !== undefined ? { ...findColumn(all, DEVICE_KEY), levels } : findColumn(all, name),
  );
  const find = (text: string): readonly InnerColumn[] => {
    if (text === EVERY_ROW) return [{ name: "*", type: DataType.BOOLEAN, origin: "row", at: 0 }];
    if (text === "*") return all.filter(({ origin, isKey }) => origin === "column" && isKey !== true);
    if (text === ALL_COLUMNS)
      return all.filter((one) => one.name !== PATH_TAG && !keys.slice(0, merge.resultKeys).includes(one));
    const column = findColumn(all, text);
    return [column.name.startsWith("root.") ? { ...column, name: nameOfNode(text) } : column];
  };
  const outer = (column: InnerColumn): OuterColumn => ({ ...column, inner: [column] });
  return { keys: keys.map(outer), columnsOf: ({ text }) => find(text).map(outer) };
}

function operandResolver(
  inputs: InputColumns,
  merge: ResultsMerge,
  { operands }: Extract<ResultNames, { of: "operands" }>,
): Resolver {
  const find = (text: string): readonly OuterColumn[] => {
    const { input, item } = operands.get(text) ?? { input: 0, item: 0 };
    const ofInputs = inputs.map((all, at) => (at === (input ?? at) ? all.filter((one) => one.item === item) : []));
    const { select, shift, addsDevices } = merge.inputs[input ?? 0] as ResultInput;
    const call = select.items[item]?.expression;
    // The step `zeroCounts` must not invent counts for a shifted period, which may lack some windows.
    const aggregate =
      shift === undefined && call?.kind === "call" && isAggregate(call.function) ? call.function : undefined;
    return (ofInputs[input ?? 0] ?? []).map((column, at) => ({
      ...column,
      name: shift === undefined ? column.name : `time_shift(${column.name}, ${shift.text})`,
      aggregate,
      addsDevices: addsDevices === true && input !== undefined,
      inner: ofInputs.map((own) => own[at]),
    }));
  };
  return {
    keys: [
      ...leadingKeys(inputs, merge.keys.slice(0, merge.resultKeys)),
      ...merge.keys.slice(merge.resultKeys).flatMap(find),
    ],
    columnsOf: ({ text }) => find(text),
  };
}

/** A name that no input has gets a column with `isMissing`. */
function fieldResolver(inputs: InputColumns, merge: ResultsMerge): Resolver {
  const byName = inputs.map((all) => Map.groupBy(all, ({ origin, name }) => `${origin} ${name}`));
  const columnsOf: Resolver["columnsOf"] = ({ text: name, isTag }) => {
    const ofInputs = byName.map((columns) => columns.get(`${isTag ? "key" : "column"} ${name}`) ?? []);
    const all = ofInputs.flat();
    const found = all.filter(({ isMissing }) => isMissing !== true);
    const { type = DataType.TEXT } = found[0] ?? all[0] ?? {};
    const other = found.find((one) => one.type !== type);
    if (other !== undefined)
      throw new RingtideError(
        "SQL_SEMANTIC",
        `the subqueries mix ${typeName(type)} and ${typeName(other.type)} values`,
      );
    const inner = ofInputs.map((own) => own.find((one) => one.type === type));
    return [{ name, type, isMissing: !isTag && found.length === 0, inner }];
  };
  return { keys: leadingKeys(inputs, merge.keys), columnsOf };
}

function leadingKeys(inputs: InputColumns, names: readonly string[]): readonly OuterColumn[] {
  return names.map((name, at) => ({ name, type: DataType.TEXT, inner: inputs.map((all) => all[at]) }));
}

/** Finds a column by its name. A column that is named by a series' path is also found by the end of that path. */
function findColumn(columns: readonly InnerColumn[], text: string): InnerColumn {
  const wanted = nameOfNode(text);
  const isPath = (name: string): boolean => /^root\.[^ ]*$/.test(name.replaceAll(/"[^"]*"/g, ""));
  const exact = columns.filter(({ name }) => name === wanted || name === text);
  const found =
    exact.length > 0
      ? exact
      : columns.filter(({ name }) => isSameName(name, wanted) || (name.endsWith(`.${text}`) && isPath(name)));
  if (found.length === 0 && withoutNeedlessQuotes(text) !== text)
    return findColumn(columns, withoutNeedlessQuotes(text));
  if (found.length === 1) return found[0] as InnerColumn;
  const names = (found.length === 0 ? columns : found).map(({ name }) => name).filter((name) => name !== PATH_TAG);
  const list = names.slice(0, MAX_LISTED_COLUMNS).join(", ") + (names.length > MAX_LISTED_COLUMNS ? ", …" : "");
  throw new RingtideError(
    "SQL_SEMANTIC",
    found.length === 0
      ? `the subquery has no column ${wanted}: its columns are ${list}. ${adviceOnMissing(wanted)}`
      : `${wanted} matches several columns of the subquery: ${list}. Name them with AS, or add ALIGN BY DEVICE to the subquery`,
  );
}

function adviceOnMissing(name: string): string {
  if (isSameName(name, "device")) return "Add ALIGN BY DEVICE to the subquery";
  if (name.toLowerCase() === "time") return "To aggregate the time, select time AS t in the subquery";
  return "Select it in the subquery, or name a column with AS";
}
