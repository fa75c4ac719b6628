import { MAX_PATH_LENGTH, PathPattern, splitPath } from "@ringtide/common";
import type { SummaryStatement } from "@ringtide/sql";
import { type ColumnBatch, DataType } from "@ringtide/tsfile";
import type { ResultSet } from "../api.ts";
import { textColumn } from "../columns.ts";
import { choiceByTags } from "../plan/path-tags.ts";
import { ALL_TIMES } from "../ranges.ts";
import { listedName, nodesListedAs } from "../summary-rows.ts";
import { type KeyedRow, limitKeys, mergeByKey } from "./keyed-rows.ts";
import { closingBatches, plainFragment, type QueryRun, showResult } from "./reply.ts";

type Rows = AsyncIterable<readonly KeyedRow[]>;

/** Returns the rows that `summary-rows.ts` describes. */
export function summary(run: QueryRun, statement: SummaryStatement): ResultSet {
  const columns = ["key", "details"].map((name) => ({ name, type: DataType.TEXT }));
  return { ...showResult(columns), batches: closingBatches(run, batchesOf(run, summaryRows(run, statement))) };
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
  const { of, keys = [], limit, tagCondition } = statement;
  if (of === "databases") return databases(run);
  const patterns = patternsOf(statement).filter(({ length }) => length <= MAX_PATH_LENGTH);
  const fragment = plainFragment(run, { patterns, range: ALL_TIMES }, { kind: "summary", of, keys, limit });
  const groups = run.cluster.groupsOf([new PathPattern("root.**")]);
  const rows = mergeByKey(run.openAll(groups, { ...fragment, pathTags: choiceByTags(tagCondition, run.cluster) }));
  return of === "names" ? rows : limitKeys(rows, { offset: 0, limit });
}

function patternsOf({ databases, measurements }: SummaryStatement): readonly string[] {
  if (measurements === undefined) return databases.map((path) => `${path}.**`);
  const nodes = Array.from(new Set(measurements)).flatMap(nodesListedAs);
  return databases.flatMap((path) => [
    ...nodes.map((node) => `${path}.${node}.**`),
    ...(measurements.includes(listedName(splitPath(path)[1] ?? "")) ? [`${path}.*!`] : []),
  ]);
}

async function* databases({ cluster }: QueryRun): Rows {
  const nodes = new Set(cluster.storageGroups().map((path) => splitPath(path)[1] ?? ""));
  yield Array.from(nodes, (node) => [node, cluster.ttlMsOf?.(`root.${node}.*`)?.toString() ?? null]);
}
