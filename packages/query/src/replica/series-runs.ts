/* Walks the schema for SHOW and COUNT. It decides per device where it can, which is much cheaper than per series. */

import { endOfNode, nodesOf, PathPattern, parentOf } from "@ringtide/common";
import type { Series } from "@ringtide/engine";
import { comparePaths, pathOf } from "../series.ts";
import { SeriesPattern } from "./device-paths.ts";
import type { ReplicaContext } from "./resolve.ts";

/** Series of one device. */
export type Run = readonly Series[];

/** Returns those of a device's series that pass a test. */
export type RunFilter = (run: Run, device: string) => Run;

export interface Walk {
  readonly filter?: RunFilter | undefined;
  /** For a caller that needs only the nodes at this level in order. A device at or below it is one unsorted run. */
  readonly level?: number;
  /** Set if one device is enough for each node at `level`. Not for a filter or a pattern with wildcards. */
  readonly skipsDevices?: boolean;
}

const NONE: Run = [];
/** The caller counts memory and time between runs, so the sorted series of a wide device come in parts. */
const MAX_SORTED_RUN = 256;

/**
 * Yields the series at or below the pattern in path order. It yields at least once per device, if only an empty run, so
 * that the caller can pause during a search that finds nothing.
 */
export function* seriesRuns(context: ReplicaContext, pattern: PathPattern, walk: Walk): Generator<Run> {
  const { filter = (run) => run, level = Number.POSITIVE_INFINITY } = walk;
  const { schema } = context.reader;
  const matching = patternFilter(context, pattern);
  /** The series of the devices above the current one that sort after it, last first. */
  const waiting: Series[] = [];
  for (const device of candidatesOf(context, pattern, walk)) {
    const matched = matching(schema.ofDevice(device), device);
    const run = matched.length === 0 ? NONE : filter(matched, device);
    if (run.length > 0 && waiting.length > 0) yield* takeBefore(waiting, `${device}.`);
    if (run.length === 0 || reachesLevel(device, level)) yield run;
    else {
      for (const series of run.toSorted((a, b) => comparePaths(b.measurement, a.measurement))) waiting.push(series);
      yield NONE;
    }
  }
  yield* takeBefore(waiting, undefined);
}

function* takeBefore(waiting: Series[], end: string | undefined): Generator<Run> {
  let run: Series[] = [];
  for (let next = waiting.at(-1); next !== undefined; next = waiting.at(-1)) {
    if (end !== undefined && !isBefore(next, end)) break;
    if (run.length === MAX_SORTED_RUN || (run.length > 0 && run[0]?.device !== next.device)) {
      yield run;
      run = [];
    }
    run.push(next);
    waiting.pop();
  }
  if (run.length > 0) yield run;
}

/** `end` belongs to a later device, so the series' own name matters only if that device may be below its own. */
function isBefore(series: Series, end: string): boolean {
  return !end.startsWith(series.device) || pathOf(series) < end;
}

function reachesLevel(device: string, level: number): boolean {
  if (level > device.length) return false;
  let start = 0;
  for (let depth = 0; depth < level && start < device.length; depth++) start = endOfNode(device, start) + 1;
  return start < device.length;
}

/** The devices that may have matching series, in the order of their series. */
function* candidatesOf({ reader }: ReplicaContext, pattern: PathPattern, walk: Walk): Generator<string> {
  const { nodes, exactPrefix, isExact, hasFixedDepth } = pattern;
  const isOneLevel = hasFixedDepth && exactPrefix.length >= nodes.length - 1 && nodes.at(-1) !== "**";
  if ((isExact || isOneLevel) && nodes.length > 1) yield parentOf(nodes);
  if (isOneLevel) return;
  const below = new PathPattern(pattern.prefixPath);
  yield* reader.schema.matchDevices(below, walk.skipsDevices === true ? walk.level : undefined);
}

/** Keeps the series that the pattern matches by their path, by an ancestor, or by their alias. */
function patternFilter({ reader: { schema } }: ReplicaContext, pattern: PathPattern): RunFilter {
  const own = new SeriesPattern(pattern, 0);
  const { measurement } = own;
  const allFromLength = pattern.takesAllBelow ? pattern.exactPrefix.join(".").length : Number.POSITIVE_INFINITY;
  return (run, device) => {
    if (device.length >= allFromLength) return run;
    const nodes = nodesOf(device);
    if (!pattern.hasFixedDepth && pattern.matchesPrefixOf(nodes)) return run;
    if (!own.matchesDevice(nodes)) return NONE;
    if (measurement === undefined) return run.filter((series) => own.matchesMeasurement(series.measurement));
    const series = schema.find(device, measurement) ?? schema.findByAlias(device, measurement);
    return series === undefined ? NONE : [series];
  };
}
