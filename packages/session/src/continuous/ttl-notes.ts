import type { ClusterApi } from "@ringtide/cluster";
import { FOREVER_MS, isPrefixPath, TICKS_PER_MS, type Ttl, ticksOf, ttlText, ttlTopOf } from "@ringtide/common";
import type { Chains } from "./chains.ts";
import type { Definition } from "./definition.ts";
import { shortestTtl, ttlsOf } from "./source-ttl.ts";
import { ageWhenDue, usablePart } from "./waiting.ts";

/**
 * Returns notes on effects of TTLs that the query's creator probably does not intend. `subject` names the query. With
 * `changed`, only effects of TTLs at, above or below that path are reported.
 */
export function ttlNotesOf(
  subject: string,
  definition: Definition,
  chains: Chains,
  cluster: ClusterApi,
  changed = "root",
): readonly string[] {
  const isChanged = ({ path }: Ttl) => isPrefixPath(changed, ttlTopOf(path)) || isPrefixPath(ttlTopOf(path), changed);
  const sources = ttlsOf(definition.reads, cluster).filter(({ ttlMs }) => ttlMs !== FOREVER_MS);
  const target = ttlsOf(definition.writes, cluster).find((ttl) =>
    sources.some((source) => ttl.ttlMs <= source.ttlMs && (isChanged(ttl) || isChanged(source))),
  );
  const loss = sources.some(isChanged) ? lossByTtl(definition, chains, cluster) : undefined;
  const notes = loss === undefined ? [] : [`${subject} ${loss}`];
  if (target === undefined) return notes;
  const top = ttlTopOf(target.path);
  const isStored = cluster.metaState.ttls.some(({ path }) => path === target.path);
  const cause = isStored ? `the TTL of ${top}` : `default_ttl, which ${top} will get`;
  const advice = sources.some(({ path }) => path === target.path)
    ? "write them to another database, with a longer TTL or INF"
    : `${isStored ? `SET TTL TO ${target.path.replace(/!$/, "")} INF` : `CREATE DATABASE ${top} WITH TTL=INF`}`;
  const note = `the results of ${subject} expire with its source, after ${ttlText(target.ttlMs)} because of ${cause}`;
  return [`${note}. To keep them, ${advice}`, ...notes];
}

/** Completes a sentence about a query whose source may expire before its runs read it. Undefined if it cannot. */
export function lossByTtl(definition: Definition, chains: Chains, cluster: ClusterApi): string | undefined {
  const ttl = cluster.metaState.ttls.length === 0 ? undefined : shortestTtl(definition.reads, cluster);
  if (ttl === undefined) return undefined;
  const { precision } = cluster.record;
  const text = (ticks: bigint) => ttlText(Number(ticks / TICKS_PER_MS[precision]));
  const expiry = `of ${ttlTopOf(ttl.path)} expire after ${ttlText(ttl.ttlMs)}`;
  const age = ageWhenDue(definition, precision);
  const left = ticksOf(ttl.ttlMs, precision) - age;
  // Expiry waits for the runs, but not while disk space is short.
  if (left <= 0n)
    return `may lose rows: the rows ${expiry}, but its runs read them when they are up to ${text(age)} old. Set a longer TTL`;
  if (definition.statement === undefined) return undefined;
  const wait = chains.longestWaitOf(definition);
  if (wait < usablePart(left, precision)) return undefined;
  return `may miss results of its upstream queries: they arrive up to ${text(wait)} after a run is due, but the run stops waiting before the rows ${expiry}. Set a longer TTL, or a FROM that does not match those results`;
}
