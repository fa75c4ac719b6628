/* Statements with too many series to list are read device by device. This file decides which can be, and rewrites them. */

import { hasCode, hasWildcard, RingtideError } from "@ringtide/common";
import { countSeries, type DialectRules, type QueryResult, readPaths, resolveSelectQuotes } from "@ringtide/query";
import {
  callOf,
  type Expression,
  entryOf,
  hasKeyedTargets,
  hasPlaceholder,
  type IntoDevice,
  isAggregate,
  nodesOfTarget,
  PLAIN_SELECT,
  SAME,
  type SelectIntoStatement,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import type { WorkingQuery } from "../queries.ts";
import { partitionOptions } from "./partitions.ts";
import { TARGET_BYTES } from "./targets.ts";

/** The query memory that a listed series takes with its target: at least, and if it has large blocks. */
const MIN_LISTED_BYTES = 2 * 1024 + TARGET_BYTES;
const MAX_LISTED_BYTES = 256 * 1024;
/** Reading by device gives every device a column for each measurement, so it suits devices that share theirs. */
const MAX_SHARED_MEASUREMENTS = 1000;

/**
 * Decides from the schema whether a query for which `runsByDevice` is true is read that way. With `keepsOrder`, a list
 * that may fit is preferred, because only it has the order of the columns. Needs `streamedDevices`.
 */
export async function isFleet(
  query: WorkingQuery,
  select: SelectStatement,
  { keepsOrder = false } = {},
): Promise<boolean> {
  const { maxMemoryBytes } = query.options;
  const paths = readPaths(select);
  if (!paths.some(hasWildcard) && paths.length * MAX_LISTED_BYTES <= maxMemoryBytes) return false;
  const { count, types } = await query.askVisible(async (cluster) =>
    countSeries(await resolveSelectQuotes(select, cluster, query.options), cluster, query.options),
  );
  if (types.size === 0) return false;
  const keepsTypes =
    select.items.every(({ expression }) => hasFixedType(expression)) || types.values().every(({ size }) => size === 1);
  const isSuitable = select.alignByDevice || (!keepsOrder && keepsTypes && types.size <= MAX_SHARED_MEASUREMENTS);
  // With ALIGN BY DEVICE, each device also has targets for the measurements that it lacks.
  const sparseBytes = select.alignByDevice ? types.size * TARGET_BYTES : 0;
  return count * (isSuitable ? MAX_LISTED_BYTES + sparseBytes : MIN_LISTED_BYTES) > maxMemoryBytes;
}

/** Returns the one INTO item that serves all source devices, or undefined if the statement needs a list of its series. */
export function fleetItemOf({ select, into }: SelectIntoStatement, rules: DialectRules): IntoDevice | undefined {
  if (!runsByDevice(select, rules)) return undefined;
  const items =
    into.form === "devices"
      ? into.devices
      : into.series.map((nodes) => ({
          isAligned: into.isAligned,
          device: nodes.slice(0, -1),
          measurements: nodes.slice(-1),
        }));
  const [item, second] = items;
  if (item === undefined || second !== undefined || !item.device.some(hasPlaceholder)) return undefined;
  if (into.form === "series" && (item.measurements[0] === SAME || !hasWildcard(select.from[0]?.text ?? "")))
    return undefined;
  return select.alignByDevice || item.measurements.length === 1 ? item : undefined;
}

/** True if the query has ALIGN BY DEVICE, or gives each series the same values with it. */
export function runsByDevice(select: SelectStatement, rules: DialectRules): boolean {
  if (select.orderBy !== undefined || hasKeyedTargets(select)) return false;
  if (select.alignByDevice) return true;
  if (rules.selectsBelow || rules.findsDeepDevices) return false;
  // These clauses make the rows of one series depend on other series.
  if ((select.groupByLevels ?? select.groupByRows ?? select.having ?? select.withoutNull) !== undefined) return false;
  if (select.limit !== undefined || select.offset > 0 || !testsOnlyTime(select.where)) return false;
  if (select.fill.length > 0 && (select.groupBy ?? select.groupByClock) === undefined) return false;
  return select.items.every(({ expression, alias }) => {
    const name = measurementOf(expression);
    // `*` also matches deeper devices, so several items could select different devices for one measurement.
    return name !== undefined && alias === undefined && (select.items.length === 1 || !hasWildcard(name));
  });
}

function testsOnlyTime(condition: Expression | undefined): boolean {
  const hasTime = (one: Expression): boolean =>
    one.kind === "time" || (one.kind === "call" && one.inputs.some(hasTime));
  return condition === undefined || (seriesIn(condition).length === 0 && hasTime(condition));
}

/** Returns the measurement of an item that is a measurement, or an aggregate of one. */
function measurementOf(item: Expression): string | undefined {
  const isOfSeries = item.kind === "call" && isAggregate(item.function) && item.function !== "count_time";
  const [input, second] = isOfSeries ? item.inputs : [item];
  if (input?.kind !== "series" || second !== undefined) return undefined;
  const { text } = input.path;
  return nodesOfTarget(text).length === 1 && text !== "**" ? text : undefined;
}

/**
 * Starts the query with ALIGN BY DEVICE, which gives a measurement one type in all devices. With `keepsTypes`, it fails
 * if that would change the type of a result.
 */
export async function openByDevice(
  query: WorkingQuery,
  select: SelectStatement,
  rules: DialectRules,
  keepsTypes: boolean,
): Promise<QueryResult> {
  const byDevice = { ...select, alignByDevice: true };
  if (!keepsTypes || select.items.every(({ expression }) => hasFixedType(expression)))
    return await query.open(byDevice, partitionOptions(byDevice));
  try {
    return await query.open(byDevice, {
      ...partitionOptions(byDevice),
      rules: { ...rules, mixesTypes: false, mixedNumbers: "refused" },
    });
  } catch (error) {
    if (!hasCode(error, "SQL_SEMANTIC")) throw error;
    throw new RingtideError(
      "QUERY_TOO_LARGE",
      `INTO has too many series to align them by time, and their types differ (${error.message}). Add ALIGN BY DEVICE, or narrow its paths`,
      { cause: error },
    );
  }
}

function hasFixedType(item: Expression): boolean {
  const result = item.kind === "call" ? entryOf(item.function).result : "input";
  return typeof result === "string" && result !== "input";
}

/**
 * Returns a query with one row for each device that `select` reads. It has a `count` for each measurement, which is null
 * if the device lacks that series. With `skipsSeries`, it also has the aggregates of `select`, and so skips the same
 * series for their type.
 */
export function deviceListQuery(select: SelectStatement, skipsSeries: boolean): SelectStatement {
  const { items, where, having, groupByRows, tagCondition } = select;
  const selected = items.map(({ expression }) => expression);
  const read = [...selected, where, having, groupByRows?.decider].flatMap(seriesIn);
  const paths = new Map(
    read.filter(({ isTag, isReference }) => (isTag ?? isReference) !== true).map((path) => [path.text, path]),
  );
  const counts = Array.from(paths.values(), (path) => callOf("count", [{ kind: "series", path }]));
  const aggregates = skipsSeries ? selected.filter(({ kind }) => kind === "call") : [];
  return {
    ...PLAIN_SELECT,
    items: [...counts, ...aggregates].map((expression) => ({ expression, alias: undefined })),
    from: select.from,
    where: callOf("<=", [{ kind: "time" }, { kind: "constant", value: { kind: "ticks", value: MIN_TIME } }]),
    ...(tagCondition && { tagCondition }),
    alignByDevice: true,
  };
}
