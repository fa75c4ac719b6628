import type { EndFault, System } from "./system.ts";

/**
 * The faults of a leading node:
 * - `drop`: all its packets are dropped, including those of clients;
 * - `pause`: its process is suspended (SIGSTOP), and its sockets stay open;
 * - `link`: the link between it and the next node is cut;
 * - `one-way`: only its packets to the next node are dropped;
 * - `slow`: each of its syncs takes SLOW_SYNC_MS longer;
 * - `hang`: its syncs do not return.
 */
export const HELD_FAULTS = ["drop", "pause", "link", "one-way", "slow", "hang"] as const;
export type HeldFault = (typeof HELD_FAULTS)[number];

export const SLOW_SYNC_MS = 200;
const HUNG_SYNC_MS = 24 * 3_600_000;

/** Both ends of a cut link count as healthy. */
export function isLinkFault(fault: HeldFault): boolean {
  return fault === "link" || fault === "one-way";
}

export async function inject(system: System, fault: HeldFault, node: number): Promise<EndFault> {
  const { network, pids } = system;
  const pid = pids[node - 1];
  if (pid === undefined || pid === 0) throw new Error(`node ${node} is not running`);
  const nextNode = (node % pids.length) + 1;
  switch (fault) {
    case "drop":
      await network.dropAll(node);
      return () => network.heal();
    case "pause":
      process.kill(pid, "SIGSTOP");
      return () => void process.kill(pid, "SIGCONT");
    case "link":
      await network.cutLink(node, nextNode);
      return () => network.heal();
    case "one-way":
      await network.cut(node, nextNode);
      return () => network.heal();
    case "slow":
      return await system.delaySyncs(node, SLOW_SYNC_MS);
    case "hang":
      return await system.delaySyncs(node, HUNG_SYNC_MS);
  }
}
