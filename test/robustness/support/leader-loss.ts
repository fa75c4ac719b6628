import type { Cluster } from "./cluster.ts";
import { LeaderWatch } from "./leaders.ts";
import { Load, type LoadOptions } from "./load.ts";
import type { NodeProcess } from "./node-process.ts";
import { verify } from "./verify.ts";

/**
 * The faults of a leader:
 * - `kill`: its process crashes;
 * - `pause`: its process is suspended (SIGSTOP), and its sockets stay open;
 * - `hang`: its log syncs never complete, while the rest of the node works;
 * - `full`: every write fails as on a full disk.
 */
export const FAULTS = ["kill", "pause", "hang", "full"] as const;
export type LeaderFault = (typeof FAULTS)[number];

export interface LeaderLoss {
  readonly fault: LeaderFault;
  readonly node: number;
  readonly groups: readonly string[];
  /** The time until all of the node's groups had a new leader. */
  readonly otherLeadsMs: number;
  /** The longest time that a writer waited for an acknowledgment. */
  readonly longestPauseMs: number;
}

const OTHER_LEADS_MS = 120_000;

async function strike(node: NodeProcess, fault: LeaderFault): Promise<void> {
  switch (fault) {
    case "kill":
      return await node.kill();
    case "pause":
      return node.freeze();
    case "hang":
      return await node.order({ hang: ["log.segment.sync"] });
    case "full":
      return await node.order({ full: true });
  }
}

/**
 * Ends the fault, and restarts the node if it has died. Waits until all nodes serve and have disk space, so that faults
 * do not overlap.
 */
async function mend(cluster: Cluster, node: NodeProcess, fault: LeaderFault): Promise<void> {
  if (fault === "pause") node.thaw();
  else if (node.isRunning) await node.order({});
  await cluster.revive();
  await cluster.caughtUp();
  await cluster.haveRoom();
}

/**
 * Applies each fault in turn to the leader of a data group, in a cluster under load. The cluster must run the server
 * with failpoints. Fails when a row is lost.
 */
export async function loseLeaders(
  cluster: Cluster,
  faults: readonly LeaderFault[],
  clients: Pick<LoadOptions, "requestTimeoutMs">,
  onRun: (loss: LeaderLoss) => void = () => undefined,
): Promise<LeaderLoss[]> {
  const watch = new LeaderWatch(cluster);
  const load = await Load.start({ addresses: cluster.addresses, writers: 6, paceMs: 20, ...clients });
  const losses: LeaderLoss[] = [];
  for (const [turn, fault] of faults.entries()) {
    await load.goesOn("the fault before");
    const { node, groups } = await someLeader(cluster, turn);
    load.takePausesMs();
    const sinceMs = Date.now();
    await strike(node, fault);
    const otherLeadsMs = await watch.allLedByOthers(groups, node.number, sinceMs, OTHER_LEADS_MS);
    await load.goesOn(fault);
    const longestPauseMs = Math.max(...load.takePausesMs());
    const loss = { fault, node: node.number, groups, otherLeadsMs, longestPauseMs };
    losses.push(loss);
    onRun(loss);
    await mend(cluster, node, fault);
  }
  await verify(cluster, load);
  return losses;
}

/** Picks the nodes in turn. Skips a node that leads no data group at the moment. */
async function someLeader(cluster: Cluster, turn: number): Promise<{ node: NodeProcess; groups: readonly string[] }> {
  for (let i = 0; i < cluster.nodes.length; i++) {
    const node = cluster.node(((turn + i) % cluster.nodes.length) + 1);
    const groups = await cluster.groupsLedBy(node.number);
    if (groups.some((group) => group.startsWith("data"))) return { node, groups };
  }
  throw new Error("no node leads a data group");
}
