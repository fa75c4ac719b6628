import { type FeedStatus, type RunningCluster, replicaIn, secondsSince } from "@ringtide/cluster";
import { groupName, RingtideError, supports } from "@ringtide/common";
import type {
  AcknowledgedSync,
  Changed,
  ChangeFeed,
  CopyNotices,
  CopyReport,
  CopyState,
  ForgottenSync,
  SourceReport,
  SyncReport,
} from "@ringtide/proto";
import { formatTimestamp } from "@ringtide/sql";
import { type ClusterFacts, collectFacts, leaderOf } from "./facts.ts";

/** An active sync client reports its progress to the groups more often than this. */
const BUSY_SECONDS = 60;

export type SyncFacts = Pick<
  ClusterFacts,
  "statuses" | "groups" | "copies" | "sources" | "sourceContacts" | "nowMs" | "precision"
>;

export function syncReport(facts: SyncFacts): SyncReport {
  const troubles = Array.from(facts.statuses).flatMap(([node, status]) =>
    (status?.senderTroubles ?? []).map((trouble) => ({ node, ...trouble })),
  );
  return { copies: facts.copies.map((copy) => copyReport(copy, facts)), troubles, sources: sourceReports(facts) };
}

export function copyReport({ id, name, settings, isPaused }: ChangeFeed, facts: SyncFacts): CopyReport {
  const found = facts.groups.map(({ group }) => ({ group, status: statusOf(id, group, facts) }));
  const known = found.flatMap(({ status }) => status ?? []);
  const bytesBehind = known.reduce((sum, one) => sum + one.bytesBehind, 0);
  const secondsBehind = known.some((one) => one.secondsBehind === undefined)
    ? undefined
    : Math.max(0, ...known.map((one) => one.secondsBehind ?? 0));
  const silences = known.flatMap(({ secondsSilent }) => secondsSilent ?? []);
  const secondsSilent = silences.length === 0 ? undefined : Math.min(...silences);
  const waits = known.flatMap((one) => one.secondsWaiting ?? []);
  const refused = known.flatMap((one) => one.refused ?? []);
  const lost = lostTimes(known, facts);
  const [conflicts, heldBack] = [totalOf(known, "conflicts"), totalOf(known, "heldBack")];
  return {
    ...{ id: String(id), name, settings, bytesBehind },
    state: isPaused ? "paused" : stateOf(bytesBehind, secondsBehind, secondsSilent),
    ...(secondsBehind !== undefined && { secondsBehind }),
    ...(secondsSilent !== undefined && { secondsSilent }),
    ...(waits.length > 0 && { secondsWaiting: Math.max(...waits) }),
    ...(lost !== undefined && { lost }),
    missesDeletions: known.some(({ missesDeletions }) => missesDeletions === true),
    refused: {
      count: refused.reduce((sum, { count }) => sum + count, 0),
      newest: refused.flatMap(({ newest }) => newest),
    },
    ...(conflicts !== undefined && { conflicts }),
    ...(heldBack !== undefined && { heldBack }),
    silentGroups: found.flatMap(({ group, status }) => (status === undefined ? [groupName(group)] : [])),
  };
}

/** There is no order across groups, so the example is the latest case in one of them. */
function totalOf(known: readonly FeedStatus[], kind: "conflicts" | "heldBack"): CopyNotices | undefined {
  const all = known.flatMap((one) => one[kind] ?? []);
  return all[0] && { count: all.reduce((sum, { count }) => sum + count, 0), latest: all[0].latest };
}

/** Returns the status of a change feed as reported by the group's leader. */
function statusOf(feed: number, group: number, facts: SyncFacts): FeedStatus | undefined {
  const replica = replicaIn(facts.statuses.get(leaderOf(facts, group)), group);
  return replica?.feeds?.find((one) => one.feed === feed);
}

function stateOf(bytesBehind: number, secondsBehind = 1, secondsSilent = Number.POSITIVE_INFINITY): CopyState {
  if (bytesBehind === 0 && secondsBehind === 0) return "complete";
  return secondsSilent < BUSY_SECONDS ? "sends" : "waits";
}

function lostTimes(known: readonly FeedStatus[], { precision }: SyncFacts): CopyReport["lost"] {
  const lost = known.flatMap((one) => one.lost ?? []);
  const [first] = lost.map(({ from }) => BigInt(from)).sort(ascending);
  const last = lost
    .map(({ to }) => BigInt(to))
    .sort(ascending)
    .at(-1);
  if (first === undefined || last === undefined) return undefined;
  return { from: formatTimestamp(first, precision, "UTC"), to: formatTimestamp(last, precision, "UTC") };
}

function ascending(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function sourceReports({ sources, statuses, sourceContacts, nowMs }: SyncFacts): readonly SourceReport[] {
  const contacts = Map.groupBy(
    Array.from(statuses.values()).flatMap((status) => status?.sources ?? []),
    ({ feed }) => feed,
  );
  return sources.map(({ feed, clusterName, clusterUuid, targetPath }) => {
    const heard = contacts.get(feed);
    const saved = sourceContacts?.get(feed);
    const silences = heard?.map(({ silentMs }) => silentMs / 1000) ?? [];
    if (saved !== undefined) silences.push(secondsSince(saved.atMs, nowMs));
    return {
      ...{ id: String(feed), clusterName, clusterUuid, targetPath },
      ...(silences.length > 0 && { secondsSilent: Math.min(...silences) }),
      ...(saved?.completeMs !== undefined && { secondsBehind: secondsSince(saved.completeMs, nowMs) }),
      bytesPerSecond: heard?.reduce((sum, { bytesPerSecond }) => sum + bytesPerSecond, 0) ?? 0,
    };
  });
}

export async function pauseCopy(
  { coordinator, metaState }: RunningCluster,
  given: string,
  isPaused: boolean,
): Promise<Changed> {
  await coordinator.catchUpMetaForWrite();
  const { name } = copyNamed(metaState.feeds, given);
  const { affected } = await coordinator.writeMeta(undefined, { kind: "pauseFeed", name, isPaused });
  return { changed: affected > 0 };
}

/** Clears, in all groups, the record of what a sync target will never receive, once an operator has seen it. */
export async function acknowledgeLosses(cluster: RunningCluster, given: string): Promise<AcknowledgedSync> {
  const { coordinator, metaState } = cluster;
  await coordinator.catchUpMetaForWrite();
  const { id, name } = copyNamed(metaState.feeds, given);
  const known = syncReport(await collectFacts(cluster)).copies.find((copy) => copy.id === String(id));
  const silent = known?.silentGroups ?? [];
  // Groups that did not respond may have losses that the operator has not seen.
  if (silent.length > 0)
    throw new RingtideError("NO_LEADER", `${silent.join(", ")} did not report what ${name} is missing: retry`);
  await forgetLosses(cluster, id);
  const { lost, missesDeletions = false } = known ?? {};
  return { name, missesDeletions, ...(lost !== undefined && { lost }) };
}

export async function forgetLosses({ coordinator, metaState }: RunningCluster, id: number): Promise<void> {
  for (const { group } of metaState.table.groups)
    await coordinator.nextRange({ group, id, has: undefined, note: undefined, acknowledgesLosses: true, everyMs: 0 });
}

/** Excludes the change feeds of exports, which end with their tasks. */
function isOfSync({ settings }: ChangeFeed): boolean {
  return settings.kind !== "table";
}

function copyNamed(feeds: readonly ChangeFeed[], given: string): ChangeFeed {
  return only(
    feeds.filter(isOfSync).filter(({ id, name }) => given === name || given === String(id)),
    given,
  );
}

/** Drops a sync target of this cluster, or forgets a source cluster that syncs to it, or the path of a forgotten one. */
export async function forgetSync({ coordinator, metaState }: RunningCluster, given: string): Promise<ForgottenSync> {
  await coordinator.catchUpMetaForWrite();
  const isInUse = metaState.sources.values().some(({ targetPath }) => targetPath === given);
  if (!isInUse && metaState.sourcePaths.targetPaths.includes(given)) {
    await coordinator.writeMeta(undefined, { kind: "forgetTargetPath", path: given });
    return { was: "source", name: given };
  }
  const copies = metaState.feeds.filter(isOfSync).map(({ id, name }) => ({ was: "copy", id, name }) as const);
  const sources = Array.from(
    metaState.sources.values(),
    ({ feed, clusterName }) => ({ was: "source", id: feed, name: clusterName }) as const,
  );
  const pathOf = (feed: number): string | undefined => metaState.sources.get(feed)?.targetPath;
  const { was, id, name } = only(
    [...copies, ...sources].filter((one) => [one.name, String(one.id), pathOf(one.id)].includes(given)),
    given,
  );
  const path = pathOf(id) ?? "root";
  const leavesRows = path !== "root" && metaState.storageGroupsNear(path).length > 0 && supports(metaState, "sites");
  await coordinator.writeMeta(
    undefined,
    was === "copy" ? { kind: "dropFeed", name } : { kind: leavesRows ? "retireSource" : "forgetSource", feed: id },
  );
  return { was, name };
}

/** The maximum number of ids that a message lists. */
const NAMED_IDS = 10;

function only<T extends { readonly id: number }>(found: readonly T[], given: string): T {
  const [first, second] = found;
  if (first === undefined)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `there is no sync target or source cluster '${given}': see nodetool sync`,
    );
  if (second === undefined) return first;
  const ids = found.slice(0, NAMED_IDS).map(({ id }) => id);
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `${found.length} clusters are named '${given}': specify one by its id (${ids.join(", ")})`,
  );
}
