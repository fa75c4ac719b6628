import { type GroupNumber, groupName, RingtideError, splitSeries } from "@ringtide/common";
import { decodeWrite, insertedNames, type ReplicaStorage } from "@ringtide/engine";
import type { MostValues } from "../base/status.ts";
import type { FullNode } from "../health/node-series.ts";

/**
 * Data files store ids in 32 bits. Every device takes at least one series id, so device ids are smaller. The margin is
 * for entries that are in the log but not applied yet.
 */
export const MAX_SERIES_ID = 2 ** 32 - 2 ** 27;
/** An error lists new series up to this many characters. The next attempt gets the others. */
const MAX_LISTED_UNITS = 512 * 1024;

/** Series of one device. `details.newSeries` of SERIES_LIMIT is a list of these. */
export type NewSeries = readonly [device: string, measurements: readonly string[]];

type Storage = Pick<ReplicaStorage, "schema" | "missingOf">;

/** Lists the series that a write would create. Each step examines one device. */
export function* newSeriesOf(payload: Uint8Array, storage: Storage): Generator<void, readonly NewSeries[]> {
  const found = new Map<string, Set<string>>();
  let units = 0;
  for (const [device, measurements] of namedSeries(payload, storage)) {
    for (const name of measurements) {
      if (storage.schema.find(device, name) !== undefined || found.get(device)?.has(name) === true) continue;
      units += name.length + (found.has(device) ? 0 : device.length);
      found.set(device, (found.get(device) ?? new Set<string>()).add(name));
    }
    if (units > MAX_LISTED_UNITS) break;
    yield;
  }
  return Array.from(found, ([device, names]) => [device, Array.from(names)]);
}

/** Yields the series that must exist after a write. */
function* namedSeries(payload: Uint8Array, storage: Storage): Generator<NewSeries> {
  const { write } = decodeWrite(payload);
  switch (write.kind) {
    case "insertBlocks":
    case "insertBatch":
      for (const { device, measurements } of insertedNames(write)) yield [device, measurements];
      break;
    case "insertRows":
      for (const { device, measurements, values } of write.rows)
        yield [device, measurements.filter((_, i) => values[i]?.kind !== "null")];
      break;
    case "createSeries":
    case "ensureSeries":
      for (const { path } of write.series) {
        const { device, measurement } = splitSeries(path);
        if (storage.schema.findByAlias(device, measurement) === undefined) yield [device, [measurement]];
      }
      break;
    case "import":
      for (const { kind, device, measurements } of storage.missingOf(write))
        if (kind === "series" || kind === "rows") yield [device, measurements];
      break;
    default:
  }
}

/** Explains a full node. The writer may lack the privilege to see the names in other storage groups. */
export function fullNodeReason(
  { node, maxSeries }: FullNode,
  most: MostValues | undefined,
  storageGroup: string | undefined,
): string {
  const reached = `node ${node} has reached max_series (${maxSeries.toLocaleString("en-US")})`;
  const cause =
    most !== undefined && most.storageGroup === storageGroup
      ? most.text
      : "nodetool doctor names the tag with the most values";
  return `${reached}; ${cause}. Existing series still accept writes. Send values that keep changing as fields, not as tags or path levels. To make room, use DELETE TIMESERIES, let series expire, or raise max_series`;
}

export function usedUpIdsReason(group: GroupNumber): string {
  return `${groupName(group)} has used up its 32-bit series ids, which are never reused. Existing series still accept writes. To add series, copy the data to a new cluster with sync`;
}

export function seriesLimitError(newSeries: readonly NewSeries[], reason: string, full?: FullNode): RingtideError {
  const path = `${newSeries[0]?.[0]}.${newSeries[0]?.[1][0]}`;
  const details = { path, ...full, reason, newSeries };
  return new RingtideError("SERIES_LIMIT", `cannot create ${path}: ${reason}`, { details });
}
