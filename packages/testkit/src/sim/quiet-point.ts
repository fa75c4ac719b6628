import { groupName, META_GROUP, tenantOf, utf8Text } from "@ringtide/common";
import type { SnapshotManifest } from "@ringtide/engine";
import type { DifferenceCheck } from "./checks/difference-check.ts";
import { Violation } from "./checks/violation.ts";
import { misplaced } from "./placement.ts";
import type { SimCluster } from "./sim-cluster.ts";
import type { SimNode } from "./sim-node.ts";

const NO_STATE = new Uint8Array(0);

function replicas(node: SimNode) {
  const cluster = node.node?.cluster;
  if (cluster === undefined) return [];
  const groups = [META_GROUP, ...cluster.metaState.table.groups.map(({ group }) => group)];
  return groups.flatMap((group) => {
    const found = cluster.replica(group);
    // A spread would lose `storage`, which is a getter.
    return found === undefined ? [] : [{ group, raft: found.raft, storage: found.storage }];
  });
}

/**
 * True when every replica of every group is up, undamaged, where it should be, and has everything that is committed.
 */
export function isSettled(cluster: SimCluster): boolean {
  if (misplaced(cluster) !== undefined) return false;
  const commits = new Map<number, number>();
  for (const node of cluster.nodes)
    for (const { group, raft } of replicas(node))
      commits.set(group, Math.max(commits.get(group) ?? 0, raft.status().commit));
  return cluster.nodes.every((node) =>
    replicas(node).every(({ group, raft, storage }) => {
      const { applied, mayVote, leader, lastIndex } = raft.status();
      const commit = commits.get(group) ?? 0;
      const isWhole = storage === undefined || storage.damagedFiles().length === 0;
      return (
        raft.stopped === undefined && leader !== 0 && mayVote && isWhole && applied === commit && lastIndex === commit
      );
    }),
  );
}

/** Describes why `isSettled` or `restsEvenly` is false. */
export function whatIsMissing(cluster: SimCluster): string {
  const nodes = cluster.nodes
    .map((node) => {
      const groups = replicas(node).map(({ group, raft, storage }) => {
        const { role, leader, term, commit, applied, lastIndex, mayVote } = raft.status();
        const problem = raft.stopped === undefined ? "" : ` stopped: ${raft.stopped.message}`;
        const damaged = (storage?.damagedFiles().length ?? 0) > 0 ? " damaged files" : "";
        const files =
          storage === undefined
            ? ""
            : ` checkpoint ${storage.checkpointIndex}, ${storage.pendingCompactions} pending compactions`;
        return `${groupName(group)} ${role} leader ${leader} term ${term} ${applied}/${commit}/${lastIndex}${mayVote ? "" : " may not vote"}${files}${damaged}${problem}`;
      });
      return `${node.name} ${node.state}${node.failure === undefined ? "" : ` (${node.failure.message})`}: ${groups.join("; ")}`;
    })
    .join("\n");
  return `${misplaced(cluster) ?? "every replica is where it should be"}\n${nodes}`;
}

/** Nodes compare their replicas once a minute, and it takes some seconds to replace one. */
const COMPARED_MS = 90_000;
const CLOSE_EVERY_MS = 2000;

/** Flushes repeatedly to expose an injected difference, and checks that the replica is then repaired. */
export async function findDifferences(cluster: SimCluster, differences: DifferenceCheck): Promise<void> {
  const untilMs = cluster.world.nowMs + COMPARED_MS;
  for (let { open } = differences; open !== undefined; { open } = differences) {
    if (cluster.world.nowMs > untilMs)
      throw new Violation(
        "a replica that differs gets the state of the others",
        `${groupName(open.group)} on node ${open.node} has differed since entry ${open.index}`,
      );
    const closed = cluster.node(0).node?.cluster.coordinator.flush(open.group);
    closed?.catch(() => undefined); // the next one may succeed
    await cluster.run(CLOSE_EVERY_MS);
    const members = cluster.node(0).node?.cluster.metaState.membersOf(open.group);
    if (members !== undefined) differences.endIfEverywhere(members);
  }
}

/** Leaders check for compactions at least this often, and may flush again for them. */
const REST_MS = 500;

/**
 * Returns a function that is true once the cluster has been at rest for a while. At rest, the replicas of each group
 * have the same checkpoint, all nodes have applied the same part of the meta group's log, and no work is left.
 */
export function restsEvenly(cluster: SimCluster): () => boolean {
  let before: string | undefined;
  let sinceMs = 0;
  return () => {
    const { nowMs } = cluster.world;
    const checkpoints = evenCheckpoints(cluster);
    if (checkpoints !== before) sinceMs = nowMs;
    before = checkpoints;
    return checkpoints !== undefined && nowMs - sinceMs >= REST_MS;
  };
}

/** The checkpoints of the data groups. Undefined while they differ or some work is left. */
function evenCheckpoints(cluster: SimCluster): string | undefined {
  const metas = cluster.nodes.map((node) => node.node?.cluster.metaState);
  if (metas.some((meta) => meta?.appliedIndex !== metas[0]?.appliedIndex || meta?.drops.length !== 0)) return undefined;
  const byGroup = new Map<number, number>();
  for (const node of cluster.nodes)
    for (const { group, storage } of replicas(node)) {
      if (storage === undefined) continue;
      const { checkpointIndex, pendingCompactions } = storage;
      // A read has just found the damage, and the repair is under way.
      if (storage.damagedFiles().length > 0) return undefined;
      // After a split, groups take turns to clean their files, with pauses longer than REST_MS.
      if (storage.filesToClean().length > 0) return undefined;
      if (pendingCompactions > 0 || (byGroup.get(group) ?? checkpointIndex) !== checkpointIndex) return undefined;
      byGroup.set(group, checkpointIndex);
    }
  return JSON.stringify([...byGroup]);
}

const FLUSH_LIMIT_MS = 60_000;
/** Without faults, replicas finish flushing within this time. */
const EVEN_LIMIT_MS = 30_000;

/** Flushes all groups, waits until the cluster is at rest, and compares the replicas. */
export async function requireEqualReplicas(
  cluster: SimCluster,
  session: { execute(sql: string): Promise<unknown> },
): Promise<void> {
  const { world } = cluster;
  const flush = async () => {
    await cluster.runFor(session.execute("FLUSH"), FLUSH_LIMIT_MS);
    if (!(await world.scheduler.runUntil(restsEvenly(cluster), world.nowMs + EVEN_LIMIT_MS)))
      throw new Violation(
        "equal digests of caught-up replicas",
        `the replicas differ in their checkpoint or applied index: ${whatIsMissing(cluster)}`,
      );
  };
  await flush();
  // A replica cannot tell which deletions a damaged file needs, so it keeps them until its first flush after the
  // repair. A diverged state still shows after the second flush, because each state digest includes the previous one.
  await flush();
  const compare = () => cluster.runFor(compareReplicas(cluster), FLUSH_LIMIT_MS);
  const checkpoints = evenCheckpoints(cluster);
  await compare().catch(async (error: unknown) => {
    if (!(error instanceof Violation) || evenCheckpoints(cluster) === checkpoints) throw error;
    // A leader has flushed during the comparison, which takes some milliseconds for each replica.
    await flush();
    await compare();
  });
}

/**
 * Compares the replicas of each group, which must have caught up: the digests of their files, and everything else that
 * a snapshot would contain. That includes change feeds, the deletions kept for them, and the sync state of other
 * clusters.
 */
export async function compareReplicas(cluster: SimCluster): Promise<void> {
  cluster.checks.checkRequests();
  compareMetaStates(cluster);
  checkTenantCounts(cluster);
  const seen = new Map<number, { readonly node: string; readonly manifest: SnapshotManifest }>();
  for (const node of cluster.nodes) {
    const disks = node.node?.cluster.localStatus().disks ?? [];
    for (const { group, storage } of replicas(node)) {
      if (storage === undefined || storage.checkpointIndex === 0) continue;
      const disk = disks.find((one) => one.replicas.some((replica) => replica.group === group));
      const directory = `${disk?.directory}/compare/${group}`;
      const manifest = await storage.exportSnapshot(directory);
      await node.machine.process?.disk.removeDir(directory);
      const known = seen.get(group);
      if (known === undefined) seen.set(group, { node: node.name, manifest });
      else if (JSON.stringify(known.manifest) !== JSON.stringify(manifest))
        throw new Violation(
          "equal digests of caught-up replicas",
          `${groupName(group)}: ${known.node} has ${JSON.stringify(known.manifest)}, ${node.name} has ${JSON.stringify(manifest)}`,
        );
    }
  }
}

/** Compares each replica's counts of series by tenant with a recount. Long names weigh more, so there only sums compare. */
export function checkTenantCounts(cluster: SimCluster): void {
  for (const node of cluster.nodes)
    for (const { group, raft, storage } of replicas(node)) {
      if (storage === undefined || raft.stopped !== undefined) continue;
      const { schema } = storage;
      const kept = new Map(schema.seriesByTenant());
      const found = new Map<string, number>();
      for (const device of schema.devicePaths())
        found.set(tenantOf(device), (found.get(tenantOf(device)) ?? 0) + schema.ofDevice(device).length);
      const extra = Array.from(found, ([tenant, series]) => (kept.get(tenant) ?? 0) - series);
      const extraSum = extra.reduce((sum, series) => sum + series, 0);
      const roundingError = schema.nameWeight === 0 ? 0 : found.size / 2;
      const isRight = extra.every((series) => series >= 0) && Math.abs(extraSum - schema.nameWeight) <= roundingError;
      if (kept.size !== found.size || !isRight)
        throw new Violation(
          "the series of each tenant are counted exactly",
          `${groupName(group)} on ${node.name} counts ${JSON.stringify([...kept])}, but has ${JSON.stringify([...found])}`,
        );
    }
}

/** Compares the complete meta state of all nodes, as a checkpoint would contain it. */
function compareMetaStates(cluster: SimCluster): void {
  const texts = cluster.nodes.map((node) => utf8Text(node.node?.cluster.metaState.encode(NO_STATE) ?? NO_STATE));
  const other = texts.findIndex((text) => text !== texts[0]);
  if (other > 0)
    throw new Violation(
      "equal digests of caught-up replicas",
      `meta group: ${cluster.node(0).name} has ${texts[0]}, ${cluster.node(other).name} has ${texts[other]}`,
    );
}
