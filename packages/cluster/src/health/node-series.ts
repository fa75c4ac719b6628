import { type Clock, inTurns, type Logger, type NodeId, supports, tenantOf } from "@ringtide/common";
import type { OwnSchema } from "@ringtide/engine";
import type { SeriesLimitReport } from "../base/liveness-report.ts";
import type { MostValues, SeriesStatus } from "../base/status.ts";
import { findMostValues } from "./most-values.ts";
import type { Peers } from "./peers.ts";

interface NodeSeriesParts {
  readonly self: NodeId;
  /** `maxSeries` may change while the node runs. */
  readonly options: { readonly maxSeries: number };
  readonly clock: Clock;
  readonly logger: Logger;
  readonly peers: Pick<Peers, "isAlive" | "livenessOf">;
  readonly replicas: Iterable<{ readonly storage?: { readonly schema: OwnSchema } | undefined }>;
}

/** A node that has reached its limit, and rejects the new series of some tenants. */
export interface FullNode extends SeriesLimitReport {
  readonly node: NodeId;
}

interface MetaView {
  readonly clusterVersion: number;
  storageGroupOf(device: string): string | undefined;
}

type StorageGroupOf = (device: string) => string | undefined;

/** From this share of max_series on, doctor warns. The alert in conf/monitoring uses the same number. */
export const NEAR_MAX_SERIES = 0.8;
/** The search for the tag with the most values is repeated after this time, or when the count has changed this much. */
const SEARCH_INTERVAL_MS = 60_000;
const SEARCH_CHANGE = 0.1;

/** Beyond max_series, smaller tenants share this fraction of it: one in ten. */
const RESERVE_DIVISOR = 10;
/** Bounds a heartbeat. More tenants than this are rejected only once 93% of the reserve is used, and then all are. */
const MAX_NAMED_TENANTS = 16;
/** Series may move between tenants while their total stays the same. */
const RECOUNT_MS = 1000;

/**
 * Decides whose new series a node with `total` series, at least `maxSeries`, rejects. The more of the reserve is used,
 * the smaller are the tenants that it rejects, so no tenant can take all of it.
 */
export function rejectedTenants(
  counts: ReadonlyMap<string, number>,
  total: number,
  maxSeries: number,
): SeriesLimitReport {
  const all = Array.from(counts, ([tenant, series]) => ({ tenant, series }));
  // The last write of the largest tenant may have gone far beyond the limit. That must not use up the others' reserve.
  const largest = all.reduce((most, { series }) => Math.max(most, series), maxSeries);
  const allowed = maxSeries - RESERVE_DIVISOR * (total - largest);
  const rejected = all
    .filter(({ series }) => series >= allowed)
    .sort((a, b) => b.series - a.series || (a.tenant < b.tenant ? -1 : 1));
  const acceptsOthers = allowed > 0 && rejected.length <= MAX_NAMED_TENANTS;
  return { maxSeries, tenants: rejected.slice(0, MAX_NAMED_TENANTS), acceptsOthers };
}

/** Returns the first of these nodes that rejects new series at a path. */
export function rejectingNode(nodes: readonly FullNode[], path: string): FullNode | undefined {
  const own = tenantOf(path);
  return nodes.find(({ acceptsOthers, tenants }) => !acceptsOthers || tenants.some(({ tenant }) => tenant === own));
}

/** Counts the series in all replicas of this node, and knows which nodes reject new series of which tenants. */
export class NodeSeries {
  readonly #parts: NodeSeriesParts;
  #search: { readonly atMs: number; readonly count: number; readonly result: Promise<void> } | undefined;
  #mostValues: MostValues | undefined;
  #hasTenantLimits = false;
  #counted: { readonly atMs: number; readonly count: number; readonly report: SeriesLimitReport } | undefined;
  /** The rejected tenants that were last logged. Undefined below the limit. */
  #logged: string | undefined;
  /** The estimated memory of the series, as of the last tick. */
  sizeBytes = 0;

  constructor(parts: NodeSeriesParts) {
    this.#parts = parts;
  }

  /** Long names count as additional series, so that max_series bounds their memory too. */
  get count(): number {
    let count = 0;
    for (const { storage } of this.#parts.replicas)
      if (storage !== undefined) count += storage.schema.seriesCount + storage.schema.nameWeight;
    return count;
  }

  /** Undefined below max_series. */
  get report(): SeriesLimitReport | undefined {
    const { options, replicas } = this.#parts;
    const { maxSeries } = options;
    const { count } = this;
    if (count < maxSeries) return undefined;
    if (!this.#hasTenantLimits) return { maxSeries, tenants: [], acceptsOthers: false };
    const atMs = this.#parts.clock.monotonicMs();
    const last = this.#counted;
    if (last?.count === count && last.report.maxSeries === maxSeries && atMs - last.atMs < RECOUNT_MS)
      return last.report;
    const counts = new Map<string, number>();
    for (const { storage } of replicas)
      for (const [tenant, series] of storage?.schema.seriesByTenant() ?? [])
        counts.set(tenant, (counts.get(tenant) ?? 0) + series);
    this.#counted = { atMs, count, report: rejectedTenants(counts, count, maxSeries) };
    return this.#counted.report;
  }

  get status(): SeriesStatus {
    const mostValues = this.#isNear ? this.#mostValues : undefined;
    const { report } = this;
    return {
      count: this.count,
      limit: this.#parts.options.maxSeries,
      ...(mostValues && { mostValues }),
      ...(report && { rejected: { tenants: report.tenants, acceptsOthers: report.acceptsOthers } }),
    };
  }

  get #isNear(): boolean {
    return this.count >= this.#parts.options.maxSeries * NEAR_MAX_SERIES;
  }

  /** Returns those of this node and these peers that reject any tenant. A silent peer does not count. */
  fullNodes(others: readonly { readonly id: NodeId }[]): readonly FullNode[] {
    const { self, peers } = this.#parts;
    const full: FullNode[] = [];
    const own = this.report;
    if (rejectsAny(own)) full.push({ node: self, ...own });
    for (const { id } of others) {
      const report = peers.livenessOf(id)?.seriesLimit;
      if (rejectsAny(report) && peers.isAlive(id)) full.push({ node: id, ...report });
    }
    return full;
  }

  /** Devices are spread by hash, so this node's devices also stand for those of a full peer. */
  async mostValues(storageGroupOf: StorageGroupOf): Promise<MostValues | undefined> {
    await this.#refresh(storageGroupOf);
    return this.#mostValues;
  }

  #refresh(storageGroupOf: StorageGroupOf): Promise<void> {
    const { clock, logger, replicas } = this.#parts;
    const [atMs, count, last] = [clock.monotonicMs(), this.count, this.#search];
    if (last && atMs - last.atMs < SEARCH_INTERVAL_MS && Math.abs(count - last.count) <= last.count * SEARCH_CHANGE)
      return last.result;
    const schemas = Array.from(replicas).flatMap(({ storage }) => storage?.schema ?? []);
    const result = inTurns(clock, findMostValues(schemas, storageGroupOf)).then(
      (found) => {
        this.#mostValues = found;
      },
      (error: unknown) => logger.warn("searching for the tag with the most values failed", { reason: String(error) }),
    );
    this.#search = { atMs, count, result };
    return result;
  }

  tick(metaState: MetaView): void {
    this.#hasTenantLimits = supports(metaState, "tenantLimits");
    this.sizeBytes = 0;
    for (const { storage } of this.#parts.replicas) this.sizeBytes += storage?.schema.sizeBytes ?? 0;
    if (this.#isNear) void this.#refresh((device) => metaState.storageGroupOf(device));
    this.#logChange();
  }

  #logChange(): void {
    const { logger, options } = this.#parts;
    const { report } = this;
    const tenants =
      report &&
      (report.acceptsOthers
        ? report.tenants
            .map(({ tenant }) => tenant)
            .sort()
            .join(", ")
        : "all");
    if (tenants === this.#logged) return;
    this.#logged = tenants;
    const fields = { series: this.count, maxSeries: options.maxSeries };
    if (tenants === undefined) logger.info("the node is below max_series again", fields);
    else if (tenants === "") logger.warn("the node has reached max_series, but rejects no tenant yet", fields);
    else logger.warn("the node has reached max_series: its groups reject new series", { ...fields, tenants });
  }
}

function rejectsAny(report: SeriesLimitReport | undefined): report is SeriesLimitReport {
  return report !== undefined && (!report.acceptsOthers || report.tenants.length > 0);
}
