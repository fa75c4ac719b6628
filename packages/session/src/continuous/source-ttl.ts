import type { ClusterApi } from "@ringtide/cluster";
import {
  FOREVER_MS,
  isWildcard,
  nearestTtl,
  parentOf,
  splitSeries,
  type Ttl,
  ticksOf,
  ttlsNear,
  ttlTopOf,
} from "@ringtide/common";
import { earlier, firstKeysOf, type ResultSources, type SourcedColumn } from "@ringtide/query";
import {
  type Call,
  expressionsOf,
  hasKeyedTargets,
  hasPlainSets,
  nodesOfTarget,
  rowKeysOf,
  seriesIn,
} from "@ringtide/sql";
import type { Pattern } from "../into/paths.ts";
import { mayMatch } from "../into/pattern-index.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Assignment } from "./assignment.ts";
import type { SqlDefinition } from "./definition.ts";
import { callsIn } from "./dependences.ts";

type Cluster = Pick<ClusterApi, "metaState" | "expiry">;

/**
 * Returns the TTLs that series of these patterns may have. Series without a TTL count as `FOREVER_MS` on the path
 * `root`, and those in a storage group that does not exist yet as having `default_ttl`.
 */
export function ttlsOf(patterns: readonly Pattern[], { metaState, expiry }: Cluster): readonly Ttl[] {
  const { ttls } = metaState;
  const found = new Map<string, Ttl>();
  const add = (device: Pattern) => {
    const path = device.map((node) => (node === "**" ? "*" : node)).join(".");
    const group = device.slice(0, 2).join(".");
    const isNew = expiry.defaultTtlMs !== undefined && metaState.storageGroupOf(path) === undefined;
    const nearest = nearestTtl(ttls, path) ?? { path: "root", ttlMs: FOREVER_MS };
    const ttl = isNew ? { path: group, ttlMs: expiry.defaultTtlMs ?? FOREVER_MS } : nearest;
    found.set(ttl.path, ttl);
  };
  for (const device of new Map(patterns.map((nodes) => [parentOf(nodes), nodes.slice(0, -1)])).values()) {
    const wildcard = device.findIndex(isWildcard);
    if (wildcard < 0) {
      add(device);
      continue;
    }
    const prefix = device.slice(0, wildcard).join(".") || "root";
    const near = [...metaState.storageGroupsNear(prefix), ...ttlsNear(ttls, prefix).map(({ path }) => ttlTopOf(path))];
    const narrowed = near.flatMap((top) => below(nodesOfTarget(top), device));
    for (const one of narrowed) add(one);
    // Every device is in a storage group, so the pattern itself matters only if it matches none of them.
    if (narrowed.length === 0) add(device);
  }
  return [...found.values()];
}

/** Returns the devices of a pattern that are at or below the path `top`, as patterns. */
function below(top: Pattern, device: Pattern): readonly Pattern[] {
  for (const [at, name] of top.entries()) {
    const node = device[at];
    if (node === "**") return [top, [...top, "*"]];
    if (node === undefined || (node !== name && !(isWildcard(node) && mayMatch(node, name)))) return [];
  }
  return [[...top, ...device.slice(top.length)]];
}

/** Returns the longest TTL among the patterns, or undefined if some points may never expire. */
export function longestTtlMs(patterns: readonly Pattern[], cluster: Cluster): number | undefined {
  if (cluster.metaState.ttls.length === 0) return undefined;
  const longest = ttlsOf(patterns, cluster).reduce((most, { ttlMs }) => Math.max(most, ttlMs), 0);
  return longest === 0 || longest === FOREVER_MS ? undefined : longest;
}

/** Returns the shortest TTL among the patterns, or undefined if no points expire. */
export function shortestTtl(patterns: readonly Pattern[], cluster: Cluster): Ttl | undefined {
  const [shortest] = ttlsOf(patterns, cluster).toSorted((a, b) => a.ttlMs - b.ttlMs);
  return shortest?.ttlMs === FOREVER_MS ? undefined : shortest;
}

/**
 * Returns the time before which this TTL may have hidden or deleted points, `aheadMs` from now, or undefined if it affects
 * none. It uses the trusted time, because deleted points do not return when the clocks go back.
 */
export function expiredBefore(
  ttlMs: number | undefined,
  { cluster, precision }: SessionServiceOptions,
  aheadMs = 0,
): bigint | undefined {
  const { trustedMs } = cluster.time;
  if (ttlMs === undefined || trustedMs === undefined || ttlMs > trustedMs) return undefined;
  return ticksOf(trustedMs + aheadMs - ttlMs, precision);
}

/** Records the sources' TTL. If it has grown, the windows that had expired become final: deleted rows do not return. */
export function trackSourceTtl(
  assignment: Assignment,
  reads: readonly Pattern[],
  options: SessionServiceOptions,
): void {
  const { cluster } = options;
  const { last, progress } = assignment;
  const ttlMs = cluster.metaState.ttls.length === 0 ? undefined : shortestTtl(reads, cluster)?.ttlMs;
  const hasGrown = (ttlMs ?? FOREVER_MS) > (progress.sourceTtlMs ?? FOREVER_MS);
  const edge = hasGrown ? expiredBefore(progress.sourceTtlMs, options) : undefined;
  if (edge !== undefined && last !== undefined) assignment.markFinalBefore(earlier(edge, last));
  assignment.setSourceTtl(ttlMs);
}

/** Computes, for the columns of a result, the time before which their source points have expired. */
export class SourceExpiry {
  /** True if each column depends on only one device. Otherwise the shortest TTL of all sources applies to all. */
  readonly #isPerDevice: boolean;
  /**
   * A result does not list the devices behind a tag set, an OVER or a reference series, so all its rows have the shortest
   * TTL that the query may read.
   */
  readonly #ofSets: { readonly ttlMs: number | undefined } | undefined;
  /** The number of keys of plain tag sets. Other keyed targets share one scope, as the look-back has other partitions. */
  readonly #setKeys: number;
  readonly #ttlMsOf: (device: string) => number | undefined;
  readonly #options: SessionServiceOptions;
  readonly #shortestMs = new WeakMap<ResultSources, number | undefined>();

  constructor({ statement, reads }: SqlDefinition, options: SessionServiceOptions) {
    const { select } = statement.body;
    const { alignByDevice, groupByLevels, where, having, items } = select;
    // These two functions depend on the rows of all columns.
    const seesOtherRows = ({ function: name, parameters }: Call) =>
      name === "count_time" || (name === "diff" && parameters?.has("ignoreNull") === true);
    const isOfOneSeries = items.every(
      ({ expression }) =>
        new Set(seriesIn(expression).map(({ text }) => text)).size <= 1 && !callsIn(expression).some(seesOtherRows),
    );
    const joinsNone = groupByLevels === undefined && where === undefined && having === undefined;
    this.#isPerDevice = alignByDevice || (isOfOneSeries && joinsNone);
    const expressions = expressionsOf(select);
    const readsOtherDevices =
      expressions.flatMap(seriesIn).some(({ isReference }) => isReference) ||
      expressions.flatMap(callsIn).some((call) => call.function === "over");
    this.#ofSets =
      hasKeyedTargets(select) || readsOtherDevices ? { ttlMs: shortestTtl(reads, options.cluster)?.ttlMs } : undefined;
    this.#setKeys = hasPlainSets(select) ? rowKeysOf(select).length : 0;
    const { ttls } = options.cluster.metaState;
    this.#ttlMsOf = (device) => {
      const ttlMs = nearestTtl(ttls, device)?.ttlMs;
      return ttlMs === FOREVER_MS ? undefined : ttlMs;
    };
    this.#options = options;
  }

  /** Columns with the same scope expire together. `device` is the rows' device or tag set, with ALIGN BY. */
  scopeOf(device: string | undefined, { series }: SourcedColumn): string {
    // The look-back divides tag sets by device.
    if (this.#ofSets !== undefined) return firstKeysOf(device ?? "", this.#setKeys);
    // A column such as `hour(time)` has no series, and depends on the rows of all others.
    if (device === undefined && series === "root") return "";
    return this.#isPerDevice ? (device ?? splitSeries(series).device) : "";
  }

  edgeOf(scope: string, sources: ResultSources, aheadMs = 0): bigint | undefined {
    if (this.#ofSets !== undefined) return expiredBefore(this.#ofSets.ttlMs, this.#options, aheadMs);
    return expiredBefore(scope === "" ? this.#shortestOf(sources) : this.#ttlMsOf(scope), this.#options, aheadMs);
  }

  #shortestOf(sources: ResultSources): number | undefined {
    if (!this.#shortestMs.has(sources)) {
      const ttlMsOf = (path: string) => this.#ttlMsOf(splitSeries(path).device) ?? FOREVER_MS;
      this.#shortestMs.set(
        sources,
        sources.series.reduce((least, path) => Math.min(least, ttlMsOf(path)), FOREVER_MS),
      );
    }
    return this.#shortestMs.get(sources);
  }
}
