import { asRingtideError, hasCode, MAX_PATH_LENGTH, PathPattern } from "@ringtide/common";
import type { SelectStatement } from "@ringtide/sql";
import { isTimeName } from "@ringtide/sql";
import type { QueryCluster, QueryOptions, QueryResult, QueryStatement } from "../api.ts";
import { plainFragment, QueryRun } from "../coordinator/reply.ts";
import { readPaths } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { isExact } from "../series.ts";
import { withoutBuiltInItems } from "./built-in-columns.ts";
import { withMixedTypes } from "./mixed-types.ts";
import { explainingQuotedTexts, hasNeedlessQuotes, resolveQuotes } from "./quoted-names.ts";

/*
 * Two features of IoTDB 0.12 are expensive, because they need all groups or all rows. Whether a query uses them depends
 * on the schema, so it first runs as for other clients, and is rerun only if that was not enough.
 */

/** Runs a statement once. */
type Execute = (statement: QueryStatement, cluster: QueryCluster, options: QueryOptions) => Promise<QueryResult>;

/** Like `execute`, but also implements `mixesTypes`, `selectsBelow` and `ranksAnyType` of the dialect. */
export function executeWithFallbacks(
  statement: QueryStatement,
  cluster: QueryCluster,
  options: QueryOptions,
  execute: Execute,
): Promise<QueryResult> {
  const result = hasNeedlessQuotes(statement, options)
    ? resolveQuotes(statement, cluster, options).then((resolved) => withTimeItems(resolved, cluster, options, execute))
    : withTimeItems(statement, cluster, options, execute);
  return statement.kind === "select" ? explainingQuotedTexts(result, statement, options) : result;
}

function withTimeItems(
  statement: QueryStatement,
  cluster: QueryCluster,
  options: QueryOptions,
  execute: Execute,
): Promise<QueryResult> {
  const result = executeStatement(statement, cluster, options, execute);
  const select = statement.kind === "explain" ? statement.select : statement;
  if (select.kind !== "select" || !select.items.some(({ expression }) => isTimeName(expression))) return result;
  // In `SELECT time, s1`, a series of that name takes precedence over the time of the row.
  return result.catch((error: unknown) => {
    const rest = withoutBuiltInItems(select, isTimeName);
    if (!hasCode(error, "PATH_NOT_FOUND") || rest === undefined || !lacksTimeSeries(error)) throw error;
    return executeStatement(
      statement.kind === "explain" ? { ...statement, select: rest } : rest,
      cluster,
      options,
      execute,
    );
  });
}

function lacksTimeSeries(error: unknown): boolean {
  return /\.time(?:stamp)?$/i.test(String(asRingtideError(error).details?.["paths"]));
}

function executeStatement(
  statement: QueryStatement,
  cluster: QueryCluster,
  options: QueryOptions,
  execute: Execute,
): Promise<QueryResult> {
  if (statement.kind === "explain")
    return withMixedTypes(statement.select, cluster, options, (select) =>
      execute({ ...statement, select }, cluster, options),
    );
  if (statement.kind !== "select") return execute(statement, cluster, options);
  return withMixedTypes(statement, cluster, options, (select) => executeSelect(select, cluster, options, execute));
}

function executeSelect(
  statement: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
  execute: Execute,
): Promise<QueryResult> {
  if (innermostOf(statement).alignByTags !== undefined) return execute(statement, cluster, options);
  const selectsBelow = options.rules?.selectsBelow === true && !statement.alignByDevice;
  return selectsBelow
    ? withParentPaths(statement, cluster, options, execute)
    : withAnyType(statement, cluster, options, execute);
}

/** Replicas reject `min_value` and `max_value` of TEXT and BOOLEAN, so the coordinator computes them from rows. */
function withAnyType(
  statement: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
  execute: Execute,
): Promise<QueryResult> {
  const result = execute(statement, cluster, options);
  if (options.rules?.ranksAnyType !== true) return result;
  return result.catch((error: unknown) => {
    const ranks = statement.items.some(
      ({ expression }) => expression.kind === "call" && ["min_value", "max_value"].includes(expression.function),
    );
    if (!ranks || !hasCode(error, "SQL_SEMANTIC")) throw error;
    return execute(statement, cluster, { ...options, computesHere: true });
  });
}

function innermostOf(select: SelectStatement): SelectStatement {
  return select.subquery === undefined ? select : innermostOf(select.subquery.select);
}

/** Reruns the query if a path that matches no series has series below it. */
async function withParentPaths(
  statement: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
  execute: Execute,
): Promise<QueryResult> {
  const run = (parentPaths: ReadonlySet<string>) =>
    withAnyType(statement, cluster, { ...options, parentPaths }, execute);
  const exact = readPaths(statement).filter(isExact);
  // SLIMIT hides which paths had no match.
  if (statement.columnLimit !== undefined || statement.columnOffset !== undefined)
    return await run(await parentsAmong(exact, cluster, options));
  let first: QueryResult;
  try {
    first = await withAnyType(statement, cluster, options, execute);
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
  // Paths that end in an alias appear only in the columns.
  const found = new Set([...sources.series, ...sources.columns.map(({ series }) => series)]);
  return paths.filter((path) => !found.has(path));
}

/** Returns the paths that are not series but have series below them. */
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
    // With `byDevice`, listing the names is not charged any column memory.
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
