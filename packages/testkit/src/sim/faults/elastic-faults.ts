import type { NodeId } from "@ringtide/common";
import { hasSettledMembers } from "../placement.ts";
import type { SimNode } from "../sim-node.ts";
import { isKnownAtOwnAddress } from "./address-faults.ts";
import { canSpareCopies, type Scene, type StartFault, spareNode, startAgain, upNodes } from "./fault.ts";

const MOST_NODES = 6;
const AT_ONCE = { forMs: 0, end: () => undefined };

/** Picks a node that can accept an operator's membership command. */
function adviser(scene: Scene): SimNode | undefined {
  const up = upNodes(scene).filter(({ node }) => node !== undefined);
  return up.length === 0 ? undefined : scene.random.pick(up);
}

/** Adds a machine, usually one that was removed before, with an empty disk. */
export const nodeJoins: StartFault = (scene) => {
  const { cluster, random, say } = scene;
  if (adviser(scene) === undefined || cluster.nodes.length >= MOST_NODES) return undefined;
  const { idle } = cluster;
  const node = idle.length > 0 && random.chance(0.7) ? random.pick(idle) : cluster.addNode();
  say(`${node.name} joins`);
  scene.join(node, { replace: false });
  return AT_ONCE;
};

/** Removes a node. Sometimes the node is down during its removal and learns of it later. */
export const nodeLeaves: StartFault = (scene) => {
  const { cluster, random, say } = scene;
  const asked = adviser(scene);
  const node = spareNode(scene);
  const id = node?.node?.cluster.self;
  if (asked === undefined || node === undefined || id === undefined) return undefined;
  const { plan } = asked.node?.cluster.metaState ?? {};
  if (plan === undefined || plan.nodes.length <= plan.replicas || plan.nodes.some(({ isLeaving }) => isLeaving))
    return undefined;
  say(`${node.name}, node ${id}, is to be removed`);
  asked.node?.cluster.coordinator
    .writeMeta(undefined, { kind: "removeNode", node: id })
    .catch((error: unknown) => say(`node ${id} is not removed: ${String(error)}`));
  if (random.chance(0.7)) return AT_ONCE;
  let isOver = false;
  cluster.world.network.owner.after(random.between(10, 3000), "node goes down", () => {
    if (!isOver && node.state === "runs" && node.node?.cluster.self === id) node.kill();
  });
  const end = () => {
    isOver = true;
    startAgain(scene, node);
  };
  return { forMs: random.between(3000, 20_000), end };
};

const LOOK_MS = 100;
const MOVE_LIMIT_MS = 10_000;

/**
 * Moves a replica to another node, and back as soon as it has arrived. Replicas are thus deleted and recreated while
 * some nodes do not know of the previous move yet.
 */
export const groupMoves: StartFault = (scene) => {
  const { random, say, cluster } = scene;
  const asked = adviser(scene)?.node?.cluster;
  if (asked === undefined) return undefined;
  const { plan, table } = asked.metaState;
  const { group, home, members, wanted } = random.pick(table.groups);
  const free = plan.nodes.filter(({ id, isLeaving }) => !isLeaving && !members.includes(id));
  if (free.length === 0 || wanted !== undefined) return undefined;
  const from = random.pick(members);
  const to = random.pick(free).id;
  const move = (where: readonly NodeId[]): void => {
    asked.coordinator
      .writeMeta(undefined, { kind: "moveGroup", group, home: where.includes(home) ? home : to, wanted: where })
      .catch((error: unknown) => say(`group ${group} does not move: ${String(error)}`));
  };
  say(`group ${group} moves from node ${from} to node ${to}, and back`);
  move([...members.filter((id) => id !== from), to]);
  const untilMs = cluster.world.nowMs + MOVE_LIMIT_MS;
  const look = () => {
    const now = asked.metaState.table.plan(group);
    if (now?.wanted === undefined && now?.members.includes(to)) move(members);
    else if (cluster.world.nowMs < untilMs) cluster.world.network.owner.after(LOOK_MS, "group has moved", look);
  };
  cluster.world.network.owner.after(LOOK_MS, "group has moved", look);
  return AT_ONCE;
};

/** Destroys the disk of a node permanently. A new node on the same machine replaces it. */
export const lostDisk: StartFault = (scene) => {
  const { cluster, damaged, say } = scene;
  const isSafe = adviser(scene) !== undefined && canSpareCopies(scene);
  const node = isSafe ? spareNode(scene) : undefined;
  if (node === undefined || !isKnownAtOwnAddress(scene, node)) return undefined;
  say(`${node.name} has lost its disk, and is replaced`);
  node.kill();
  damaged.set(node, { repair: () => undefined, isGone: () => hasSettledMembers(cluster) });
  scene.join(node, { replace: true });
  return AT_ONCE;
};
