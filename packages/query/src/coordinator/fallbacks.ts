import { hasCode, MAX_PATH_LENGTH, PathPattern } from "@ringtide/common";
import type { SelectStatement } from "@ringtide/sql";
import type { QueryCluster, QueryOptions, QueryResult, QueryStatement } from "../api.ts";
import { readPaths } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { isExact } from "../series.ts";
import { executeQuery } from "./execute.ts";
import { plainFragment, QueryRun } from "./reply.ts";

/*
 * What only clients of IoTDB 0.12 can ask needs all groups, or all rows. Whether a query asks for it depends on the
 * schema. So the query first runs as for other clients, and again only if that was not enough.
 */

/** `executeQuery`, with what `selectsBelow` and `ranksAnyType` of the answer style add. */
export function executeWithFallbacks(
  statement: QueryStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<QueryResult> {
  if (statement.kind !== "select") return executeQuery(statement, cluster, options);
  const selectsBelow = options.answers?.selectsBelow === true && !statement.alignByDevice;
  return selectsBelow ? withParentPaths(statement, cluster, options) : withAnyType(statement, cluster, options);
}

/** Replicas refuse the least and greatest value of TEXT and BOOLEAN. The asked node then finds them in the rows. */
function withAnyType(statement: SelectStatement, cluster: QueryCluster, options: QueryOptions): Promise<QueryResult> {
  const result = executeQuery(statement, cluster, options);
  if (options.answers?.ranksAnyType !== true) return result;
  return result.catch((error: unknown) => {
    const ranks = statement.items.some(
      ({ expression }) => expression.kind === "call" && ["min_value", "max_value"].includes(expression.function),
    );
    if (!ranks || !hasCode(error, "SQL_SEMANTIC")) throw error;
    return executeQuery(statement, cluster, { ...options, computesHere: true });
  });
}

/** A path that finds no series may have series below it. */
async function withParentPaths(
  statement: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<QueryResult> {
  const run = (parentPaths: ReadonlySet<string>) => withAnyType(statement, cluster, { ...options, parentPaths });
  const exact = readPaths(statement).filter(isExact);
  // SLIMIT hides which paths found nothing.
  if (statement.columnLimit !== undefined || statement.columnOffset !== undefined)
    return await run(await parentsAmong(exact, cluster, options));
  let first: QueryResult;
  try {
    first = await withAnyType(statement, cluster, options);
  } catch (error) {
    const parents = hasCode(error, "PATH_NOT_FOUND") ? await parentsAmong(exact, cluster, options) : undefined;
    if (parents === undefined || parents.size === 0) throw error;
    return await run(parents);
  }
  const close = () => first.batches[Symbol.asyncIterator]().return?.();
  const parents = await parentsAmong(notFound(exact, first), cluster, options).catch(async (error: unknown) => {
    await close();
    throw error;
  });
  if (parents.size === 0) return first;
  await close();
  return await run(parents);
}

function notFound(paths: readonly string[], result: QueryResult): readonly string[] {
  const sources = paths.length === 0 ? undefined : result.sources?.();
  if (sources === undefined) return [];
  // Only the columns have the paths that end with an alias.
  const found = new Set([...sources.series, ...sources.columns.map(({ series }) => series)]);
  return paths.filter((path) => !found.has(path));
}

/** The paths that are no series, and have series below them. */
async function parentsAmong(
  all: readonly string[],
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<ReadonlySet<string>> {
  const paths = all.filter(({ length }) => length + ".*".length <= MAX_PATH_LENGTH);
  if (paths.length === 0) return new Set();
  const run = new QueryRun(cluster, options);
  try {
    const patterns = [...paths, ...paths.map((path) => `${path}.*`)];
    const operation = { kind: "raw", filter: "here", offset: 0, limit: 0 } as const;
    // By device, names alone need no memory for columns.
    const names = { ...plainFragment(run, { patterns, range: ALL_TIMES }, operation), byDevice: true };
    const groups = cluster.groupsOf([new PathPattern("root.**")]);
    const replies = await run.openSelect(new Map(groups.map((group) => [group, names])));
    const found = new Set<number>();
    for (const { series } of replies) for (const one of series) for (const pattern of one.patterns) found.add(pattern);
    return new Set(paths.filter((_, at) => !found.has(at) && found.has(paths.length + at)));
  } finally {
    await run.close();
  }
}
