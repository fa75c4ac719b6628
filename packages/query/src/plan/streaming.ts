/*
 * GROUP BY TAGS has a column for each tag group, and an aggregate of an expression by level has one for each series.
 * Many of these statements can stream tag sets or devices instead. That is much faster for a large fleet, and slower for
 * a few series with many windows. Devices are also slower for a few series with many points.
 */

import { hasWildcard } from "@ringtide/common";
import { type Expression, seriesIn } from "@ringtide/sql";
import type { QueryOptions } from "../api.ts";
import { propagatesNull, takesNull } from "../expressions/nulls.ts";
import { looksAround } from "../expressions/operands.ts";
import { needsAllPoints, needsCoordinator } from "../functions/aggregates.ts";
import type {
  AggregateLevelsStep,
  AggregateStep,
  ComputeStep,
  ResolvedSeries,
  RowsPlan,
  Source,
  Streaming,
  TagsStep,
} from "../model.ts";
import { windowsOrRange } from "../operators/window-grid.ts";
import { COLUMN_BYTES } from "../series.ts";
import { isMeasurementName } from "./devices.ts";

/** By level, up to this many columns cost no more than the additional requests of streaming. */
const FEW_COLUMNS = 256;
/** Streaming buffers the windows of all groups. With more than these, that costs more than the columns do. */
const FEW_WINDOWS = 64;
/** The same for tag sets. With a LIMIT, it is FEW_WINDOWS, because the columns of later windows need not be read. */
const FEW_SET_WINDOWS = 512;
/** A column is charged when it is read and when it is computed, and its rows need memory too. */
const BYTES_PER_COLUMN = 3 * COLUMN_BYTES;

/** False if the result depends on having all its columns at once. */
function mayStream({ compared, keepsMissing, assumesFlat }: Source): boolean {
  return compared.length === 0 && keepsMissing !== true && assumesFlat !== true;
}

/** For a plan whose `tags` step directly gets the aggregates of the replicas. */
export function tagSetStreaming(source: Source, lastStep: TagsStep): Streaming | undefined {
  return mayStream(source) ? { of: "tag sets", lastStep } : undefined;
}

/** For a plan whose `compute` step directly gets the rows of the replicas, and is followed by `lastStep`. */
export function deviceStreaming(
  source: Source,
  compute: ComputeStep,
  lastStep: AggregateStep | AggregateLevelsStep,
): Streaming | undefined {
  if (!("levels" in lastStep) || source.tagKeys !== undefined || !mayStream(source)) return undefined;
  const isPerSeries = compute.items.every(
    ({ operands, expression }) =>
      (operands.length === 1 || combinesMeasurements(expression, source)) &&
      propagatesNull(expression) &&
      !looksAround(expression),
  );
  const mixesSeries = lastStep.items.every(({ name }) => name === "percentile" || !needsCoordinator(name));
  return isPerSeries && mixesSeries ? { of: "devices", compute, lastStep } : undefined;
}

/** True if an expression reads measurements of one device, and is null for a device that lacks one of them. */
function combinesMeasurements(expression: Expression, { matchedPaths }: Source): boolean {
  return (
    matchedPaths !== undefined &&
    seriesIn(expression).every(({ text }) => isMeasurementName(text)) &&
    !takesNull(expression)
  );
}

export function fittingColumns({ maxMemoryBytes }: QueryOptions): number {
  return maxMemoryBytes / BYTES_PER_COLUMN;
}

/** Returns the number of columns above which a plan streams. `samples` has a series of each measurement and type. */
export function maxColumnsOf(
  plan: RowsPlan,
  { lastStep }: Streaming,
  samples: readonly ResolvedSeries[],
  options: QueryOptions,
): number {
  const { source } = plan;
  const { maxFleetColumns, listsDevices } = options;
  const fitting = fittingColumns(options);
  const windows = windowsOrRange(source.windows, source.range).count;
  // Streaming converts the series of a measurement to a common type before it computes, and does not list them all.
  const prefersColumns = windows > fewWindowsOf(plan, lastStep) || hasMixedTypes(samples) || listsDevices === true;
  const few = lastStep.kind === "tags" ? 0 : FEW_COLUMNS;
  const limit = prefersColumns || ordersBySeries(source, lastStep) ? fitting : Math.min(fitting, few);
  return maxFleetColumns ?? limit;
}

function fewWindowsOf({ steps }: RowsPlan, lastStep: Streaming["lastStep"]): number {
  if (lastStep.kind !== "tags") return lastStep.items.some(({ name }) => needsAllPoints(name)) ? 1 : FEW_WINDOWS;
  const limit = steps.find((step) => step.kind === "limit")?.limit;
  if (limit === undefined) return FEW_SET_WINDOWS;
  // A result without rows does not wait for its columns' values.
  return limit === 0 ? 0 : FEW_WINDOWS;
}

/** IoTDB's order depends on which series are listed, and streaming lists only samples. Clients read columns by position. */
function ordersBySeries({ rules, items }: Source, lastStep: Streaming["lastStep"]): boolean {
  if (rules.order === undefined) return false;
  return lastStep.kind === "tags" ? items.some(({ text }) => hasWildcard(text)) : !rules.ordersLevelsByName;
}

/** If no data group names more series than this, the plan uses its columns. */
export function maxSeriesPerGroup(plan: RowsPlan, streaming: Streaming, options: QueryOptions): number {
  const { items, groups } = plan.source;
  const columns = streaming.of === "devices" ? streaming.compute.items : items;
  const columnsPerSeries = Math.max(1, columns.length - new Set(items.map(({ text }) => text)).size + 1);
  const maxColumns = Math.min(maxColumnsOf(plan, streaming, [], options), Number.MAX_SAFE_INTEGER);
  return Math.floor(maxColumns / columnsPerSeries / Math.max(1, groups.length));
}

function hasMixedTypes(series: readonly ResolvedSeries[]): boolean {
  const types = new Map(series.map(({ measurement, type }) => [measurement, type]));
  return series.some(({ measurement, type }) => types.get(measurement) !== type);
}
