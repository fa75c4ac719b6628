import { assert, RingtideError } from "@ringtide/common";
import type { PathText, SelectItem } from "@ringtide/sql";
import { type Column, columnAt, DataType, typeName } from "@ringtide/tsfile";
import { textColumn } from "../../columns.ts";
import type { RowColumn } from "../../model.ts";
import { type SetBatch, type SetRows, tagSetOf, valuesOfSet } from "../../set-batch.ts";
import { SetList, type SetRun, sortEachSet } from "./each-set.ts";
import { type MergedSource, mergeSubqueries } from "./merge-subqueries.ts";

export interface SubqueryRows extends SetRows {
  readonly keys: readonly string[];
  readonly descending: boolean;
}

export interface SubqueryRead {
  /** Columns of the subqueries, and tags. */
  readonly items: readonly SelectItem[];
  readonly keys: readonly string[];
  readonly joins: boolean;
  readonly descending: boolean;
  readonly reversesSets: boolean;
}

/** Like `readSets`, but reads the rows of subqueries. A name that none of them has gets a column with `isMissing`. */
export function readSubqueries(subqueries: readonly SubqueryRows[], read: SubqueryRead, run: SetRun): SetRows {
  const paths = read.items.map(({ expression }) => {
    assert(expression.kind === "series", "only columns and tags are read from subqueries");
    return expression.path;
  });
  const byName = Map.groupBy(
    subqueries.flatMap(({ columns }) => columns),
    ({ name }) => name,
  );
  const columns = paths.map((path, item) => columnOf(path, item, read.items[item]?.alias, byName.get(path.text) ?? []));
  const sources = subqueries.map((rows) => sourceOf(rows, paths, columns, read, run));
  const [only] = sources;
  if (only !== undefined && sources.length === 1 && only.places.every((place, at) => place === at))
    return { columns, batches: only.batches };
  return { columns, batches: mergeSubqueries(sources, { ...read, types: columns.map(({ type }) => type) }, run) };
}

/** `all` are the columns of the subqueries that have this name. */
function columnOf(
  { text, isTag }: PathText,
  item: number,
  alias: string | undefined,
  all: readonly RowColumn[],
): RowColumn {
  const column = { name: alias ?? text, key: text, item, aggregate: undefined };
  if (isTag === true) return { ...column, type: DataType.TEXT };
  const found = all.filter(({ isMissing }) => isMissing !== true);
  const { type = DataType.TEXT } = found[0] ?? all[0] ?? {};
  const other = found.find((one) => one.type !== type);
  if (other === undefined) return { ...column, type, isMissing: found.length === 0 };
  throw new RingtideError("SQL_SEMANTIC", `the subqueries mix ${typeName(type)} and ${typeName(other.type)} values`);
}

/** Reduces a subquery's rows to the columns that are read, in the sets and the order of the outer query. */
function sourceOf(
  rows: SubqueryRows,
  paths: readonly PathText[],
  columns: readonly RowColumn[],
  { keys, descending }: SubqueryRead,
  run: SetRun,
): MergedSource {
  const makers: ((batch: SetBatch) => Column)[] = [];
  const byName = Map.groupBy(rows.columns.keys(), (at) => rows.columns[at]?.name);
  const places = paths.map(({ text, isTag }, item) => {
    const at = isTag
      ? rows.keys.indexOf(text)
      : (byName.get(text)?.find((place) => rows.columns[place]?.type === columns[item]?.type) ?? -1);
    return at < 0
      ? undefined
      : makers.push(isTag ? (batch) => tagColumn(batch, at) : (batch) => columnAt(batch, at)) - 1;
  });
  const regroups = rows.keys.length > keys.length;
  async function* projected(): AsyncGenerator<SetBatch> {
    for await (const batch of rows.batches) {
      const own = { ...batch, columns: makers.map((make) => make(batch)) };
      yield regroups ? withFewerKeys(own, keys.length) : own;
    }
  }
  const sorts = regroups || rows.descending !== descending;
  return { places, batches: sorts ? sortEachSet(projected(), descending, undefined, run) : projected() };
}

/** Returns the values of a key as a column, with null for a missing tag. */
export function tagColumn({ rows, sets, ends }: SetBatch, key: number): Column {
  const texts = new Array<string | undefined>(rows);
  for (const [at, set] of sets.entries()) texts.fill(valuesOfSet(set)[key] || undefined, ends[at - 1] ?? 0, ends[at]);
  return textColumn(texts);
}

function withFewerKeys(batch: SetBatch, keys: number): SetBatch {
  const list = new SetList();
  for (const [at, set] of batch.sets.entries())
    list.add(keys === 0 ? "" : tagSetOf(valuesOfSet(set).slice(0, keys)), batch.ends[at] as number);
  return list.of(batch);
}
