/* Tells expiry which rows the continuous queries still have to read. */

import type { ChangeReader, ContinuousQuery } from "@ringtide/cluster";
import { PathPattern, type Precision, RingtideError } from "@ringtide/common";
import { earlier } from "@ringtide/query";
import { MIN_TIME } from "@ringtide/tsfile";
import type { SessionServiceOptions } from "../options.ts";
import { type Definition, type Definitions, firstUndoneRun, rangeOfRuns, windowTicksOf } from "./definition.ts";

/** The limit on queries parsed per call, so that it does not block the event loop. The others need all rows until then. */
const MAX_PARSED_AT_ONCE = 50;

/** Returns a function that lists a reader for each query, from the progress that the meta group has stored. */
export function expiryReaders(
  { cluster, precision }: SessionServiceOptions,
  definitions: Definitions,
): () => readonly ChangeReader[] {
  const known = new WeakMap<ContinuousQuery, ChangeReader>();
  return () => {
    let parsed = 0;
    return cluster.metaState.continuousQueries.flatMap((query): ChangeReader | readonly ChangeReader[] => {
      const { order, progress, isOrphan } = query;
      if (isOrphan === true) return [];
      const name = `continuous query ${order.name}`;
      if (!definitions.isParsed(order) && ++parsed > MAX_PARSED_AT_ONCE)
        return { name, prefixes: ["root"], position: progress.position, needsFrom: MIN_TIME };
      const definition = definitions.of(order);
      if (definition instanceof RingtideError) return [];
      const reader = known.get(query) ?? {
        name,
        prefixes: [
          ...new Set(definition.reads.map((nodes) => new PathPattern(nodes.slice(0, -1).join(".")).prefixPath)),
        ],
        position: progress.position,
        needsFrom: firstNeededTime(definition, query, precision),
      };
      known.set(query, reader);
      return reader;
    });
  };
}

function firstNeededTime(
  definition: Definition,
  { progress, refreshes = [] }: ContinuousQuery,
  precision: Precision,
): bigint {
  const { grid, reach, translated } = definition;
  const starts = refreshes.map(({ from }) => BigInt(from));
  const undone = firstUndoneRun(definition, progress);
  // The windows that a run only computes again do not count, or a long FOR would override the TTL.
  const start = starts.reduce(earlier, rangeOfRuns(definition, undone, undone + 1n).start);
  // Most series have the earlier point that a window needs in the window before it.
  const before = reach.forward === "none" ? (translated?.lookBackTicks ?? 0n) : windowTicksOf(definition, precision);
  return grid.rowsOf({ start, end: start }).start - before;
}
