import { type ClusterNode, type ClusterOptions, NEWEST_CLUSTER_VERSION, type RaftGroup } from "@ringtide/cluster";
import type { LooseValue, WrittenRow } from "@ringtide/engine";
import { encodeWrittenRows } from "@ringtide/engine";
import { GROUP, newRequest } from "./nodes.ts";
import { VirtualNodes } from "./virtual-nodes.ts";

/** Starts simulated nodes and waits until they have agreed on the newest cluster version and have a leader. */
export async function startNodes(changes: Partial<ClusterOptions> = {}): Promise<VirtualNodes> {
  const nodes = new VirtualNodes(changes);
  await nodes.during(Promise.all([1, 2, 3].map((id) => nodes.start(id))));
  const all = () => [...nodes.running.values()];
  await nodes.until("all know what is new", () =>
    all().every((node) => node.cluster.metaState.clusterVersion === (changes.clusterVersion ?? NEWEST_CLUSTER_VERSION)),
  );
  await nodes.until("the group has a leader", () => all().some((node) => raftOf(node).status().leaderReady));
  return nodes;
}

export function leaderOf(nodes: VirtualNodes): ClusterNode {
  const leader = [...nodes.running.values()].find((node) => raftOf(node).status().leaderReady);
  if (leader === undefined) throw new Error(`no node leads group ${GROUP}`);
  return leader;
}

function raftOf(node: ClusterNode): RaftGroup {
  const raft = node.cluster.replica(GROUP)?.raft;
  if (raft === undefined) throw new Error(`node ${node.cluster.self} has no replica of ${GROUP}`);
  return raft;
}

/** Writes one row through a node, as a client's statement does. */
export async function insertRow(
  node: ClusterNode,
  device: string,
  time: bigint | undefined,
  values: Readonly<Record<string, LooseValue>>,
): Promise<void> {
  const id = newRequest();
  const row: WrittenRow = { device, time, measurements: Object.keys(values), values: Object.values(values) };
  await node.cluster.coordinator.write(GROUP, id, (retry) => encodeWrittenRows({ ...id, retry }, [row]));
}
