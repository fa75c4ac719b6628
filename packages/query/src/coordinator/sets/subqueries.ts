import { assert, RingtideError } from "@ringtide/common";
import type { PathText, SelectItem } from "@ringtide/sql";
import { columnAt, DataType, typeName } from "@ringtide/tsfile";
import type { RowColumn } from "../../model.ts";
import { type PartitionedBatch, PartitionList } from "../../partitions.ts";
import { type SetRows, tagSetOf, valuesOfSet } from "../../set-batch.ts";
import { type SetRun, sortEachSet, withKeyColumns } from "./each-set.ts";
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
  readonly keepsOrder?: boolean;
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
  { keys, descending, keepsOrder }: SubqueryRead,
  run: SetRun,
): MergedSource {
  const tagKeys: number[] = [];
  /** Positions among the subquery's columns, which are followed by those of `tagKeys`. */
  const taken: number[] = [];
  const byName = Map.groupBy(rows.columns.keys(), (at) => rows.columns[at]?.name);
  const places = paths.map(({ text, isTag }, item) => {
    const at = isTag
      ? rows.keys.indexOf(text)
      : (byName.get(text)?.find((place) => rows.columns[place]?.type === columns[item]?.type) ?? -1);
    return at < 0 ? undefined : taken.push(isTag ? rows.columns.length + tagKeys.push(at) - 1 : at) - 1;
  });
  const regroups = rows.keys.length > keys.length;
  async function* projected(): AsyncGenerator<PartitionedBatch> {
    for await (const batch of rows.batches)
      for (const [part, tags] of withKeyColumns(batch, tagKeys)) {
        const own = { ...part, columns: taken.map((at) => tags[at - rows.columns.length] ?? columnAt(part, at)) };
        yield regroups ? withFewerKeys(own, keys.length) : own;
      }
  }
  const sorts = (regroups && keepsOrder !== true) || rows.descending !== descending;
  return { places, batches: sorts ? sortEachSet(projected(), descending, undefined, run) : projected() };
}

function withFewerKeys(batch: PartitionedBatch, keys: number): PartitionedBatch {
  const list = new PartitionList();
  for (const [at, set] of batch.partitions.entries())
    list.add(keys === 0 ? "" : tagSetOf(valuesOfSet(set).slice(0, keys)), batch.ends[at] as number);
  return list.of(batch);
}
