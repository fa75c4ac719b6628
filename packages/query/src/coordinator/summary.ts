import { lastNodeOf, listedName, MAX_PATH_LENGTH, PathPattern } from "@ringtide/common";
import type { SummaryStatement } from "@ringtide/sql";
import { type ColumnBatch, DataType } from "@ringtide/tsfile";
import type { ResultSet } from "../api.ts";
import { textColumn } from "../columns.ts";
import { mergeSorted } from "../operators/merge.ts";
import { choiceByTags } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { nodesListedAs, packed } from "../summary-rows.ts";
import { type KeyedRow, mergeByKey } from "./keyed-rows.ts";
import { measurementColumns, policyPaths } from "./measurement-columns.ts";
import { ClosingBatches, plainFragment, type QueryRun, showResult } from "./reply.ts";

type Rows = AsyncIterable<readonly KeyedRow[]>;

/** Returns the rows that `summary-rows.ts` describes, or those of SHOW MEASUREMENT COLUMNS. */
export function summary(run: QueryRun, statement: SummaryStatement): ResultSet {
  if (statement.of === "columns") {
    const paths = statement.databases.flatMap((path) => policyPaths(run, path));
    return measurementColumns(run, statement, summaryRows(run, { ...statement, databases: paths }));
  }
  const columns = ["key", "details"].map((name) => ({ name, type: DataType.TEXT }));
  return { ...showResult(columns), batches: new ClosingBatches(run, batchesOf(run, summaryRows(run, statement))) };
}

/** A row may be long, so batches are no larger than what arrives. */
async function* batchesOf(run: QueryRun, rows: Rows): AsyncGenerator<ColumnBatch> {
  for await (const some of rows) {
    const columns = [some.map(([key]) => key), some.map(([, details]) => details?.toString())].map(textColumn);
    if (some.length > 0) yield { rows: some.length, times: undefined, columns };
    await run.pacer.pace();
  }
}

function summaryRows(run: QueryRun, statement: SummaryStatement): Rows {
  const { of, keys = [], limit, tagCondition, range } = statement;
  if (of === "databases") return databases(run, statement.databaseName);
  const patterns = patternsOf(statement).filter(({ length }) => length <= MAX_PATH_LENGTH);
  const fragment = plainFragment(run, { patterns, range: range ?? ALL_TIMES }, { kind: "summary", of, keys, limit });
  const groups = run.cluster.groupsOf([new PathPattern("root.**")]);
  const pathTags = choiceByTags(tagCondition);
  const rows = mergeByKey(run.openAll(groups, { ...fragment, pathTags, needsPoint: range !== undefined }));
  return of === "names" || of === "columns" ? rows : withMergedLists(run, rows, limit);
}

/** The memory of a listed text, excluding its characters. */
const TEXT_BYTES = 32;

/** Merges the lists of each key, so that they ascend over its rows without duplicates. */
async function* withMergedLists({ budget, pacer }: QueryRun, rows: Rows, limit: number | undefined): Rows {
  let open = { key: "", lists: [] as (readonly string[])[], bytes: 0 };
  const close = async (): Promise<KeyedRow[]> => {
    const { key, lists, bytes } = open;
    const merged = await mergeSorted(lists, (text) => text, pacer);
    budget.release(bytes);
    const distinct = merged.filter((text, at) => at === 0 || text !== merged[at - 1]);
    return Array.from(packed(distinct.slice(0, limit)), (details) => [key, details]);
  };
  for await (const some of rows) {
    const complete: KeyedRow[] = [];
    for (const [key, details] of some) {
      if (key !== open.key) {
        // Only the last row of a list is short enough to share a batch.
        for (const [at, row] of (await close()).entries()) {
          if (at > 0) yield complete.splice(0);
          complete.push(row);
        }
        open = { key, lists: [], bytes: 0 };
      }
      const list = JSON.parse(String(details)) as readonly string[];
      const bytes = TEXT_BYTES * list.length + String(details).length;
      budget.reserve(bytes, "add a condition on tags, or use LIMIT");
      open.bytes += bytes;
      open.lists.push(list);
    }
    yield complete;
  }
  for (const row of await close()) yield [row];
}

function patternsOf({ databases, measurements }: SummaryStatement): readonly string[] {
  if (measurements === undefined) return databases.map((path) => `${path}.**`);
  const nodes = Array.from(new Set(measurements)).flatMap(nodesListedAs);
  return databases.flatMap((path) => [
    ...nodes.map((node) => `${path}.${node}.**`),
    ...(measurements.includes(listedName(lastNodeOf(path))) ? [`${path}.*!`] : []),
  ]);
}

async function* databases({ cluster }: QueryRun, name: string | undefined): Rows {
  yield (cluster.databases?.(name) ?? []).map((database) => [database.name, JSON.stringify(database)]);
}
