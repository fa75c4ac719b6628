import type { ClusterFront } from "@ringtide/cluster";
import { FOREVER_MS, isPrefixPath, TICKS_PER_MS, type Ttl, ttlText, ttlTopOf } from "@ringtide/common";
import { type Duration, roughTicks } from "@ringtide/sql";
import type { Definition } from "./definition.ts";
import { shortestTtl, ttlsOf } from "./source-ttl.ts";

/**
 * What the TTLs mean for a query, where that is hardly what its creator wants. `subject` names the query. With `changed`,
 * only what a TTL at, above or below that path has a part in.
 */
export function ttlNotesOf(
  subject: string,
  definition: Definition,
  cluster: ClusterFront,
  changed = "root",
): readonly string[] {
  const isChanged = ({ path }: Ttl) => isPrefixPath(changed, ttlTopOf(path)) || isPrefixPath(ttlTopOf(path), changed);
  const sources = ttlsOf(definition.reads, cluster).filter(({ ttlMs }) => ttlMs !== FOREVER_MS);
  const target = ttlsOf(definition.writes, cluster).find((ttl) =>
    sources.some((source) => ttl.ttlMs <= source.ttlMs && (isChanged(ttl) || isChanged(source))),
  );
  const loss = sources.some(isChanged) ? lossByTtl(definition, cluster) : undefined;
  const notes = loss === undefined ? [] : [`${subject} ${loss}`];
  if (target === undefined) return notes;
  const top = ttlTopOf(target.path);
  const isStored = cluster.metaState.ttls.some(({ path }) => path === target.path);
  const cause = isStored ? `the TTL of ${top}` : `default_ttl, which ${top} will get`;
  const advice = sources.some(({ path }) => path === target.path)
    ? "write them to another storage group, with a longer TTL or INF"
    : `${isStored ? `SET TTL TO ${target.path.replace(/!$/, "")} INF` : `CREATE DATABASE ${top} WITH TTL=INF`}`;
  const note = `the results of ${subject} expire with its source, after ${ttlText(target.ttlMs)} by ${cause}`;
  return [`${note}. To keep them, ${advice}`, ...notes];
}

/** Completes a sentence about a query whose source expires before its runs read it. Undefined: it lives long enough. */
export function lossByTtl({ reads, statement }: Definition, cluster: ClusterFront): string | undefined {
  if (cluster.metaState.ttls.length === 0) return undefined;
  const { precision } = cluster.record;
  const msOf = (span: Duration | undefined) =>
    span === undefined ? 0 : Number(roughTicks(span, precision) / TICKS_PER_MS[precision]);
  const { groupBy } = statement.body.select;
  const [every, step] = [msOf(statement.every), msOf(groupBy?.step)];
  // How old the first row of a window can be when the run is due in whose range the window ends.
  const ageMs = msOf(statement.endBefore) + msOf(groupBy?.interval) + (every % step === 0 ? every - step : every);
  const ttl = shortestTtl(reads, cluster);
  if (ttl === undefined || ttl.ttlMs > ageMs) return undefined;
  return `loses rows: those of ${ttlTopOf(ttl.path)} expire after ${ttlText(ttl.ttlMs)}, and its runs read them when they are up to ${ttlText(ageMs)} old. Set a longer TTL`;
}
