import { type Expression, isAggregate, type SelectItem, selectedSeries, seriesIn } from "@ringtide/sql";
import { type BoundSelect, columnLevelsOf, withParameters } from "../bound-select.ts";
import { Catalog } from "../coordinator/catalog.ts";
import type { QueryRun } from "../coordinator/reply.ts";
import { needsCoordinator } from "../functions/aggregates.ts";
import type { ResolvedSeries } from "../model.ts";
import { checkColumnOffset } from "../operators/columns.ts";
import { matchesDevices, testsEachDevice } from "../plan/devices.ts";
import { usesHeldValues } from "../plan/held.ts";
import { sourceOf } from "../plan/select.ts";
import { checkFound, findSeries } from "../series.ts";

/**
 * With SLIMIT or SOFFSET, rewrites the query to select only the chosen series, so that no others are read. This first
 * fetches the series names from the groups. If columns do not map to series, a `choose` step selects them instead.
 */
export async function withChosenSeries(select: BoundSelect, run: QueryRun): Promise<BoundSelect> {
  const { columnLimit, columnOffset = 0, ...rest } = select;
  // The boundaries of data-driven windows depend on the rows of all series.
  const isJoined = rest.shape === "devices" || (columnLevelsOf(rest) ?? rest.groupByRows) !== undefined;
  // With a condition on tags, the selected series decide which devices a filter reads.
  const decidesFilter = rest.parameters.tagCondition !== undefined && seriesIn(rest.where).length > 0;
  // Full paths would not say which device a condition tests.
  const testsDevices =
    testsEachDevice(rest, run.rules) || (rest.having !== undefined && matchesDevices(rest, run.rules));
  if (isJoined || decidesFilter || testsDevices || usesHeldValues(select) || !rest.items.every(isOfSeries))
    return select;
  const found = await seriesOfItems(select, run);
  if (found.length === 0) return rest;
  checkColumnOffset(columnOffset, found.length);
  const chosen = found.slice(columnOffset, columnLimit === undefined ? undefined : columnOffset + columnLimit);
  return { ...withoutAliases(rest), items: chosen.map(({ item, series }) => ofOneSeries(item, series)) };
}

/** Replaces aliases with their expressions, because other clauses may refer to a column that was not chosen. */
function withoutAliases(select: BoundSelect): BoundSelect {
  const { items, orderBy, withoutNull } = select;
  const named = new Map(items.map(({ alias, expression }) => [alias, expression]));
  const unnamed = <Column extends { readonly expression: Expression }>(column: Column): Column => {
    const { expression } = column;
    return expression.kind === "series"
      ? { ...column, expression: named.get(expression.path.text) ?? expression }
      : column;
  };
  return {
    ...select,
    ...(orderBy !== undefined && { orderBy: orderBy.map(unnamed) }),
    ...(withoutNull !== undefined && { withoutNull: { ...withoutNull, columns: withoutNull.columns.map(unnamed) } }),
  };
}

/** True for a series or an aggregate of a series. */
function isOfSeries({ expression }: SelectItem): boolean {
  if (expression.kind !== "call") return expression.kind === "series";
  const { function: name, inputs } = expression;
  return isAggregate(name) && !needsCoordinator(name) && inputs[0]?.kind === "series";
}

interface Column {
  readonly item: SelectItem;
  readonly series: ResolvedSeries;
}

async function seriesOfItems(select: BoundSelect, run: QueryRun): Promise<Column[]> {
  const { items, timeWindows } = select;
  const named = items.map(
    (item) => ({ expression: { kind: "series", path: selectedSeries(item) }, alias: undefined }) as const,
  );
  const clock = timeWindows?.kind === "clock" ? timeWindows : undefined;
  const unfiltered = { ...withParameters(select, { range: undefined }), where: undefined };
  const source = sourceOf({ ...unfiltered, items: named, timeWindows: clock }, run);
  const options = { ...run.options, signal: run.signal };
  const found = findSeries(source, [
    await Catalog.ask(run.cluster, options, (catalog) => catalog.series(source.patterns, source)),
  ]);
  checkFound(source, found);
  return items.flatMap((item, at) =>
    (source.items[at]?.patterns ?? []).flatMap((pattern) => (found[pattern] ?? []).map((series) => ({ item, series }))),
  );
}

function ofOneSeries({ expression, alias }: SelectItem, { path }: ResolvedSeries): SelectItem {
  const series = { kind: "series", path: { text: path, place: selectedSeries({ expression, alias }).place } } as const;
  return { expression: expression.kind === "call" ? { ...expression, inputs: [series] } : series, alias };
}
