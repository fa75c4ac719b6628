import { type GroupNumber, groupName, RingtideError, splitSeries, tenantOf } from "@ringtide/common";
import { decodeWrite, insertedNames, type ReplicaStorage } from "@ringtide/engine";
import type { MostValues } from "../base/status.ts";
import { type FullNode, rejectingNode } from "../health/node-series.ts";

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

/** The limits on a group's new series at one moment. */
export class SeriesLimits {
  readonly #fullNodes: readonly FullNode[];
  readonly #hasUsedUpIds: boolean;

  constructor(fullNodes: readonly FullNode[], hasUsedUpIds: boolean) {
    this.#fullNodes = fullNodes;
    this.#hasUsedUpIds = hasUsedUpIds;
  }

  rejects(device: string): boolean {
    return this.#hasUsedUpIds || rejectingNode(this.#fullNodes, device) !== undefined;
  }

  /** An error has one reason, so it lists only the series that share that of the first. The next attempt gets the others. */
  errorFor(newSeries: readonly NewSeries[], group: GroupNumber, most: MostValues | undefined): RingtideError {
    const device = newSeries[0]?.[0] ?? "";
    const full = rejectingNode(this.#fullNodes, device);
    if (full === undefined) return seriesLimitError(newSeries, usedUpIdsReason(group));
    const own = namedTenant(full, device);
    const alike = newSeries.filter(([one]) => namedTenant(full, one) === own && rejectingNode([full], one));
    return seriesLimitError(alike, fullNodeReason(full, own, most), {
      node: full.node,
      maxSeries: full.maxSeries,
      ...own,
    });
  }
}

type NamedTenant = FullNode["tenants"][number];

function namedTenant({ tenants }: FullNode, device: string): NamedTenant | undefined {
  const own = tenantOf(device);
  return tenants.find(({ tenant }) => tenant === own);
}

/** Lists the series that a write would create, and that `limits` reject. Each step examines one device. */
export function* newSeriesOf(
  payload: Uint8Array,
  storage: Storage,
  limits: SeriesLimits,
): Generator<void, readonly NewSeries[]> {
  const found = new Map<string, Set<string>>();
  let units = 0;
  for (const [device, measurements] of namedSeries(payload, storage)) {
    for (const name of measurements) {
      if (storage.schema.find(device, name) !== undefined || found.get(device)?.has(name) === true) continue;
      if (!found.has(device) && !limits.rejects(device)) break;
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

/** Explains a full node. The writer may lack the privilege to see other tenants, so only its own is named. */
function fullNodeReason(
  { node, maxSeries, tenants }: FullNode,
  own: NamedTenant | undefined,
  most: MostValues | undefined,
): string {
  let reached = `node ${node} has reached max_series (${maxSeries.toLocaleString("en-US")})`;
  if (own !== undefined) reached += `, and ${own.tenant} holds ${own.series.toLocaleString("en-US")} series there`;
  else if (tenants.length > 0) reached += ", and the further 10% for smaller tenants are used up";
  if (own !== undefined && own.series < maxSeries) reached += ", which is all of its share";
  const cause = most?.text ?? "nodetool doctor names the tag with the most values";
  return `${reached}; ${cause}. Existing series still accept writes. Send values that keep changing as fields, not as tags or path levels. To make room, use DELETE TIMESERIES, let series expire, or raise max_series`;
}

function usedUpIdsReason(group: GroupNumber): string {
  return `${groupName(group)} has used up its 32-bit series ids, which are never reused. Existing series still accept writes. To add series, copy the data to a new cluster with sync`;
}

function seriesLimitError(
  newSeries: readonly NewSeries[],
  reason: string,
  cause?: RingtideError["details"],
): RingtideError {
  const path = `${newSeries[0]?.[0]}.${newSeries[0]?.[1][0]}`;
  const details = { path, ...cause, reason, newSeries };
  return new RingtideError("SERIES_LIMIT", `cannot create ${path}: ${reason}`, { details });
}
