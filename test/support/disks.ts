import { addressOf } from "@ringtide/cli";
import { type DiskMoveOrder, type DisksReport, type NodeDisks, operate } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { type Finished, runScript } from "./scripts.ts";

/** A node's id, and the address of its client port. */
export interface NodeAt {
  readonly number: number;
  readonly rpc: string;
}

export function nodetoolAt({ rpc }: Pick<NodeAt, "rpc">, ...words: readonly string[]): Promise<Finished> {
  return runScript("nodetool.sh", ["-h", rpc, ...words]);
}

export async function disksOf({ number, rpc }: NodeAt): Promise<NodeDisks> {
  const { nodes } = await operate<DisksReport>(addressOf(rpc), { do: "disks", node: number });
  return nodes[0] as NodeDisks;
}

/** Maps each group with a replica on the node to its data directory. */
export async function placesOf(node: NodeAt): Promise<ReadonlyMap<string, string>> {
  const { disks } = await disksOf(node);
  return new Map(disks.flatMap(({ directory, replicas }) => replicas.map(({ group }) => [group, directory] as const)));
}

/** Requests a move. Waits while the node is busy with another move, or the cluster has not enabled moves yet. */
export function beginMove({ number, rpc }: NodeAt, group: string, directory: string): Promise<void> {
  return eventually(`node ${number} accepts the move of ${group}`, () =>
    operate<DiskMoveOrder>(addressOf(rpc), { do: "moveDisk", group, node: number, directory }).then(
      () => true,
      (error: unknown) => {
        if (hasCode(error, "OVERLOADED", "UNSUPPORTED")) return false;
        throw error;
      },
    ),
  );
}

export async function move(node: NodeAt, group: string, directory: string): Promise<void> {
  await beginMove(node, group, directory);
  await eventually(`${group} of node ${node.number} is in ${directory}`, async () => {
    const { move: running, failedMove } = await disksOf(node);
    if (failedMove !== undefined) throw new Error(`the move failed: ${failedMove.code}: ${failedMove.message}`);
    return running?.group !== group && (await placesOf(node)).get(group) === directory;
  });
}
