/* Widens series, and keeps integers that a DOUBLE may round out of them. */
import { RingtideError } from "@ringtide/common";
import {
  columnAt,
  computeStatistics,
  isIntegerType,
  largeIntegerOf,
  type SeriesType,
  seriesTypeOf,
  typeAfter,
  typeChangeFor,
  widensTo,
} from "@ringtide/tsfile";
import type { Series, WidenSeriesCommand } from "../api.ts";
import type { ReplicaState } from "../memory/state.ts";
import { columnOfSeries, decodeInMemory, type Source } from "../sources/source.ts";
import type { BlockFacts } from "./row-blocks.ts";

/** `apply` cannot read files, so the leader has examined the history. This examines what was written since. */
export function widenSeries(
  state: ReplicaState,
  { series, examinedIndex, change = "integerToDouble" }: WidenSeriesCommand,
): number {
  if (state.flushIndex > examinedIndex) return 0;
  const type = typeAfter(change);
  let widened = 0;
  for (const [path, listed] of Map.groupBy(series, ({ device }) => device)) {
    const device = state.schema.device(path);
    if (device === undefined) continue;
    const ids = new Set(listed.map(({ id }) => id));
    const recent = state.memtable.sourcesOf(device.id).filter(({ index }) => index > examinedIndex);
    const chosen = device
      .series()
      .filter((one) => ids.has(one.id) && typeChangeFor(seriesTypeOf(one), type) === change)
      .map(({ id }) => id)
      .filter((id) => !recent.some((source) => hasLargeInteger(source, id)));
    if (chosen.length > 0) state.widenSeries(device, new Set(chosen), type);
    widened += chosen.length;
  }
  return widened;
}

function hasLargeInteger(source: Source, seriesId: number): boolean {
  const column = columnOfSeries(source, seriesId, 0);
  if (column < 0) return false;
  const statistics =
    source.statistics(column) ?? computeStatistics(columnAt(decodeInMemory(source, [column]), 0), undefined);
  return largeIntegerOf(statistics) !== undefined;
}

/**
 * True if a widened series accepts columns of a narrower type, so that its former writers keep working. A former integer
 * series must go on rejecting FLOAT, because the logs of earlier releases may contain such inserts.
 */
export function takesNarrower(series: Pick<Series, "type" | "widenedFrom"> | undefined, type: SeriesType): boolean {
  if (series?.widenedFrom === undefined) return false;
  return widensTo(type, series.type) && isIntegerType(type) === isIntegerType(series.widenedFrom);
}

/** Returns the error for an integer column that a widened series must refuse. */
export function refusalOfIntegers(
  path: string,
  block: Pick<BlockFacts, "statistics">,
  column: number,
): RingtideError | undefined {
  const value = largeIntegerOf(block.statistics(column));
  return value === undefined ? undefined : largeIntegerError(path, value);
}

export function largeIntegerError(path: string, value: bigint): RingtideError {
  const message = `${path} was widened to DOUBLE, and takes no integer beyond ±2^53, such as ${value}`;
  return new RingtideError("VALUE_OUT_OF_RANGE", message, { details: { path, have: "INT64", want: "DOUBLE" } });
}
