import { type Clock, inTurns, type Logger, type NodeId } from "@ringtide/common";
import type { OwnSchema } from "@ringtide/engine";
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

/** A node that has reached its limit. */
export interface FullNode {
  readonly node: NodeId;
  readonly maxSeries: number;
}

type StorageGroupOf = (device: string) => string | undefined;

/** From this share of max_series on, doctor warns. The alert in conf/monitoring uses the same number. */
export const NEAR_MAX_SERIES = 0.8;
/** The search for the tag with the most values is repeated after this time, or when the count has changed this much. */
const SEARCH_INTERVAL_MS = 60_000;
const SEARCH_CHANGE = 0.1;

/** Counts the series in all replicas of this node, and knows which nodes have reached max_series. */
export class NodeSeries {
  readonly #parts: NodeSeriesParts;
  #search: { readonly atMs: number; readonly count: number; readonly result: Promise<void> } | undefined;
  #mostValues: MostValues | undefined;
  #wasFull = false;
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

  /** This node's max_series, if it has reached that limit. */
  get reachedLimit(): number | undefined {
    const { maxSeries } = this.#parts.options;
    return this.count >= maxSeries ? maxSeries : undefined;
  }

  get status(): SeriesStatus {
    const mostValues = this.#isNear ? this.#mostValues : undefined;
    return { count: this.count, limit: this.#parts.options.maxSeries, ...(mostValues && { mostValues }) };
  }

  get #isNear(): boolean {
    return this.count >= this.#parts.options.maxSeries * NEAR_MAX_SERIES;
  }

  /** Returns this node or one of these peers, if it has reached its limit. A silent peer does not count. */
  firstFull(others: readonly { readonly id: NodeId }[]): FullNode | undefined {
    const { self, peers } = this.#parts;
    const own = this.reachedLimit;
    if (own !== undefined) return { node: self, maxSeries: own };
    for (const { id } of others) {
      const maxSeries = peers.livenessOf(id)?.reachedMaxSeries;
      if (maxSeries !== undefined && peers.isAlive(id)) return { node: id, maxSeries };
    }
    return undefined;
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

  tick(storageGroupOf: StorageGroupOf): void {
    const { logger, options, replicas } = this.#parts;
    this.sizeBytes = 0;
    for (const { storage } of replicas) this.sizeBytes += storage?.schema.sizeBytes ?? 0;
    if (this.#isNear) void this.#refresh(storageGroupOf);
    const isFull = this.reachedLimit !== undefined;
    if (isFull === this.#wasFull) return;
    this.#wasFull = isFull;
    const fields = { series: this.count, maxSeries: options.maxSeries };
    if (isFull) logger.warn("the node has reached max_series: its groups reject new series", fields);
    else logger.info("the node is below max_series again", fields);
  }
}
