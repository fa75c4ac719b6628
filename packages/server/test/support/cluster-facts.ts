import type { NodeStatus, ReplicaStatus } from "@ringtide/cluster";
import { dataGroup, groupName, META_GROUP, type NodeId } from "@ringtide/common";
import type { Evidence } from "../../src/operator/facts.ts";

export const MIB = 1_048_576;
export const GIB = 1024 * MIB;

/** Changes what a node, or one of its replicas, reports. */
export interface Changes {
  readonly node?: Partial<NodeStatus>;
  readonly replicas?: Partial<ReplicaStatus>;
}

/** The status of a healthy node. It leads the group with its number, and node 1 also leads the meta group. */
function statusOf(node: NodeId, groups: Evidence["groups"], changes: Changes = {}): NodeStatus {
  const held = groups.filter(({ members, wanted = [] }) => members.includes(node) || wanted.includes(node));
  const replica = (group: number, leader: NodeId): ReplicaStatus => ({
    group,
    name: groupName(group),
    role: leader === node ? "leader" : "follower",
    leader,
    term: 3,
    commitIndex: 5000,
    appliedIndex: 5000,
    lastIndex: 5000,
    durableIndex: 5000,
    checkpointIndex: 4000,
    firstIndex: 3000,
    fileBytes: group === META_GROUP ? 0 : 100 * MIB,
    damagedFiles: 0,
    serves: true,
    stopped: "",
    ...changes.replicas,
  });
  return {
    node,
    version: "0.2.0",
    longestTurnMs: 3,
    oldestPendingSyncMs: 4,
    diskLevel: 0,
    diskFreeBytes: 50 * GIB,
    wallMs: 1_800_000_000_000 + node,
    drains: false,
    settings: {
      replicas: 3,
      bindHost: "127.0.0.1",
      hasSecret: false,
      diskStallLimitMs: 3000,
      diskLowWaterBytes: GIB,
      snapshotBytesPerSecond: 64 * MIB,
    },
    replicas: [replica(META_GROUP, 1), ...held.map(({ group, home }) => replica(group, home))],
    ...changes.node,
  };
}

/**
 * A healthy cluster of nodes 1 to 4 with 3 replicas per group. `changed` overrides what nodes report; undefined means
 * that the node is down.
 */
export function soundCluster(
  changed: Readonly<Record<NodeId, Changes | undefined>> = {},
  plan: Partial<Evidence> = {},
): Evidence {
  const ids = [1, 2, 3, 4];
  const groups = ids.map((home) => ({
    group: dataGroup(home, 0),
    home,
    members: [0, 1, 2].map((step) => ((home - 1 + step) % 4) + 1),
    slots: 2500,
  }));
  const placed = plan.groups ?? groups;
  const statuses = new Map(
    ids.map((id) => [id, id in changed && changed[id] === undefined ? undefined : statusOf(id, placed, changed[id])]),
  );
  const nodes = ids.map((id) => ({
    id,
    uuid: `uuid-${id}`,
    addresses: { host: "127.0.0.1", metaPort: 9000 + id, dataPort: 40000 + id, clientPort: 55560 + id },
  }));
  const sync = { copies: [], sources: [], exports: [], exportFeeds: [], ttls: [], nowMs: 0, precision: "ms" } as const;
  const facts = { nodes, groups: placed, replicas: 3, isPaused: false, isOpen: false, statuses, notices: [], ...sync };
  return { ...facts, earlier: statuses, ...plan };
}
