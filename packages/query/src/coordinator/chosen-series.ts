import {
  type Expression,
  isAggregate,
  type SelectItem,
  type SelectStatement,
  selectedSeries,
  seriesIn,
} from "@ringtide/sql";
import { isCollected } from "../functions/collectors.ts";
import type { ResolvedSeries } from "../model.ts";
import { checkColumnOffset } from "../operators/choose-columns.ts";
import { sourceOf } from "../plan/select.ts";
import { checkFound, findSeries } from "../series.ts";
import { plainFragment, QueryRun } from "./reply.ts";

/**
 * With SLIMIT or SOFFSET, rewrites the statement to select only the chosen series, so that no others are read. This
 * first fetches the series names from the groups. If columns do not map to series, a `choose` step selects them
 * instead.
 */
export async function withChosenSeries(run: QueryRun, statement: SelectStatement): Promise<SelectStatement> {
  const { columnLimit, columnOffset = 0 } = statement;
  return columnLimit === undefined && columnOffset === 0 ? statement : await ofChosenSeries(run, statement);
}

async function ofChosenSeries(run: QueryRun, statement: SelectStatement): Promise<SelectStatement> {
  const { columnLimit, columnOffset = 0, ...rest } = statement;
  // The boundaries of data-driven windows depend on the rows of all series.
  const isJoined = rest.alignByDevice || rest.groupByLevels !== undefined || rest.groupByRows !== undefined;
  // With a condition on tags, the selected series decide which devices a filter reads.
  const decidesFilter = rest.tagCondition !== undefined && seriesIn(rest.where).length > 0;
  if (isJoined || decidesFilter || !rest.items.every(isOfSeries)) return statement;
  const found = await seriesOfItems(run, statement);
  if (found.length === 0) return rest;
  checkColumnOffset(columnOffset, found.length);
  const chosen = found.slice(columnOffset, columnLimit === undefined ? undefined : columnOffset + columnLimit);
  return { ...withoutAliases(rest), items: chosen.map(({ item, series }) => ofOneSeries(item, series)) };
}

/** Replaces aliases with their expressions, because other clauses may refer to a column that was not chosen. */
function withoutAliases(statement: SelectStatement): SelectStatement {
  const { items, orderBy, withoutNull } = statement;
  const named = new Map(items.map(({ alias, expression }) => [alias, expression]));
  const unnamed = <Column extends { readonly expression: Expression }>(column: Column): Column => {
    const { expression } = column;
    return expression.kind === "series"
      ? { ...column, expression: named.get(expression.path.text) ?? expression }
      : column;
  };
  return {
    ...statement,
    ...(orderBy !== undefined && { orderBy: orderBy.map(unnamed) }),
    ...(withoutNull !== undefined && { withoutNull: { ...withoutNull, columns: withoutNull.columns.map(unnamed) } }),
  };
}

/** True for a series or an aggregate of a series. */
function isOfSeries({ expression }: SelectItem): boolean {
  if (expression.kind !== "call") return expression.kind === "series";
  const { function: name, inputs } = expression;
  return isAggregate(name) && !isCollected(name) && inputs[0]?.kind === "series";
}

interface Column {
  readonly item: SelectItem;
  readonly series: ResolvedSeries;
}

async function seriesOfItems({ cluster, options, signal }: QueryRun, statement: SelectStatement): Promise<Column[]> {
  const { items } = statement;
  const named = items.map(
    (item) => ({ expression: { kind: "series", path: selectedSeries(item) }, alias: undefined }) as const,
  );
  const source = sourceOf({ ...statement, items: named, where: undefined, groupBy: undefined }, cluster, options);
  const run = new QueryRun(cluster, { ...options, signal });
  try {
    // With `byDevice`, listing the names is not charged any column memory.
    const names = {
      ...plainFragment(run, source, { kind: "raw", filter: "here", offset: 0, limit: 0 }),
      byDevice: true,
      pathTags: source.pathTags,
    };
    const replies = await run.openSelect(new Map(source.groups.map((group) => [group, names])));
    const found = findSeries(
      source,
      replies.map(({ series }) => series),
    );
    checkFound(source, found);
    return items.flatMap((item, at) =>
      (source.items[at]?.patterns ?? []).flatMap((pattern) =>
        (found[pattern] ?? []).map((series) => ({ item, series })),
      ),
    );
  } finally {
    await run.close();
  }
}

function ofOneSeries({ expression, alias }: SelectItem, { path }: ResolvedSeries): SelectItem {
  const series = { kind: "series", path: { text: path, place: selectedSeries({ expression, alias }).place } } as const;
  return { expression: expression.kind === "call" ? { ...expression, inputs: [series] } : series, alias };
}
