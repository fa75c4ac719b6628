import { fetchStatus, parseAddress, type StatusReport } from "@ringtide/client";

const POLL_MS = 100;

/** The cluster's status as the node at this address sees it. */
export function statusAt(address: string): Promise<StatusReport> {
  return fetchStatus(parseAddress(address));
}

/** The commit index of each group. */
export function committedOf({ groups }: StatusReport): ReadonlyMap<string, number> {
  return new Map(
    groups.map(({ group, replicas }) => [group, Math.max(...replicas.map(({ commitIndex }) => commitIndex ?? 0))]),
  );
}

/** The id of the node with this client address. */
export function nodeNumber(status: StatusReport, address: string): number {
  const { port } = parseAddress(address);
  const found = status.nodes.find(({ clientPort }) => clientPort === port);
  if (found === undefined) throw new Error(`${address} is not a node of the cluster`);
  return found.node;
}

/** True when this node's replicas have applied everything up to the `committed` indexes. */
export function hasApplied(status: StatusReport, node: number, committed: ReadonlyMap<string, number>): boolean {
  return status.groups.every(({ group, replicas }) => {
    const own = replicas.find((replica) => replica.node === node);
    return own !== undefined && (own.appliedIndex ?? -1) >= (committed.get(group) ?? 0);
  });
}

/** Polls a node's status until `isDone` returns true. */
export async function untilStatus(
  address: string,
  what: string,
  isDone: (status: StatusReport) => boolean,
  timeoutMs: number,
): Promise<StatusReport> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const status = await statusAt(address);
    if (isDone(status)) return status;
    if (performance.now() > untilMs) throw new Error(`timed out after ${timeoutMs} ms waiting until ${what}`);
    await new Promise((wake) => setTimeout(wake, POLL_MS));
  }
}
