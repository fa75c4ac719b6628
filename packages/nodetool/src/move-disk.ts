import { setTimeout as sleep } from "node:timers/promises";
import { type DiskMoveOrder, fetchRing, type NodeDisks, operate } from "@ringtide/client";
import { type Address, asRingtideError, bytesText, isNodeAway, RingtideError } from "@ringtide/common";
import type { Answer, Call, Command } from "./command.ts";
import { numberIn, textIn } from "./values.ts";

export const moveDisk: Command = {
  usage: "move-disk <group> <node> <directory>",
  describe: "move a node's replica of a group, such as 'data(1,0)', to another of its data directories",
  options: {
    wait: { type: "boolean", default: true, describe: "wait until the replica has moved (disable with --no-wait)" },
  },
  run: async (call) => {
    const { args } = call;
    const [group = "", directory = ""] = [textIn(args, "group"), textIn(args, "directory")];
    const node = numberIn(args, "node");
    const atNode = { ...call, address: await addressOf(call, node) };
    try {
      const order = await operate(atNode.address, { do: "moveDisk", group, node, directory }, call.access);
      if (!order.changed) return answer(order, "moved", `${group} of node ${node} is already in ${order.to}`);
      if (args["wait"] === false) return answer(order, "moving", "moving: to follow the move, run nodetool disks");
      return await untilMoved(atNode, order);
    } catch (error) {
      if (!isNodeAway(error)) throw error;
      // With another code, the tool would repeat the command through the next node, in vain.
      throw new RingtideError(
        "OUTCOME_UNKNOWN",
        `node ${node} does not respond (${asRingtideError(error).message}). When it runs again, nodetool disks shows where the replica is`,
        { cause: error },
      );
    }
  },
};

const LOOK_MS = 250;
const NOTE_MS = 10_000;

/** Only the node itself accepts the command. */
async function addressOf({ address, access }: Call, node: number): Promise<Address> {
  const { nodes } = await fetchRing(address, access);
  const found = nodes.find((one) => one.node === node);
  if (found !== undefined) return { host: found.host, port: found.clientPort };
  const known = nodes.map((one) => one.node).join(", ");
  throw new RingtideError("NODE_UNKNOWN", `there is no node ${node}; the nodes are ${known}`);
}

async function untilMoved(call: Call, order: DiskMoveOrder): Promise<Answer> {
  const { node, group, from, to, bytes } = order;
  call.note(`copying ${bytesText(bytes)} from ${from} to ${to}. The move continues if you interrupt this command`);
  for (let notedMs = performance.now(); ; await sleep(LOOK_MS)) {
    const { nodes } = await operate(call.address, { do: "disks", node }, call.access);
    const { disks, move, failedMove } = nodes[0] as NodeDisks;
    if (move?.group !== group || move.to !== to) {
      const replicas = disks.find(({ directory }) => directory === to)?.replicas ?? [];
      if (replicas.some((replica) => replica.group === group))
        return answer(order, "moved", `moved: ${group} of node ${node} is now in ${to}`);
      const reason =
        failedMove?.group === group
          ? `${failedMove.code}: ${failedMove.message}`
          : "the node's log has the reason, and nodetool disks shows where the replica is";
      return answer(order, "failed", `failed: ${group} of node ${node} was not moved: ${reason}`, reason);
    }
    if (performance.now() - notedMs < NOTE_MS) continue;
    notedMs = performance.now();
    call.note(`${bytesText(move.copiedBytes)} of ${bytesText(move.totalBytes)} copied`);
  }
}

function answer(order: DiskMoveOrder, state: "moved" | "moving" | "failed", text: string, reason?: string): Answer {
  return { json: { ...order, state, reason }, text, isBad: state === "failed" };
}
