import type { SimNode } from "../sim-node.ts";
import { type Scene, type StartFault, shuffled, startAgain, upNodes } from "./fault.ts";

/** True if all nodes run at their own addresses, and each of them has recorded that for `member`. */
export function isKnownAtOwnAddress({ cluster }: Scene, member: SimNode): boolean {
  const expected = String(cluster.checks.idOf(member));
  return cluster.nodes.every(({ advertisedHost, node }) => {
    const there = node?.cluster.metaState.members.filter(({ addresses }) => addresses.host === member.name);
    return advertisedHost === undefined && (there === undefined || there.map(({ id }) => id).join() === expected);
  });
}

/** Picks two or more running nodes, and gives each the host name of the next. Picks none during another such fault. */
function rotateNames(scene: Scene): ReadonlyMap<SimNode, string> {
  const { cluster, random } = scene;
  const { network } = cluster.world;
  const up = upNodes(scene);
  if (up.length < 2 || cluster.nodes.some(({ name }) => network.resolve(name, name) !== name)) return new Map();
  const nodes = shuffled(random, up).slice(0, 2 + random.below(up.length - 1));
  const names = new Map(nodes.map((node, i) => [node, (nodes[(i + 1) % nodes.length] as SimNode).name]));
  for (const [node, name] of names) {
    scene.say(`the name ${name} leads to the machine of ${node.name}`);
    network.assignName(name, node.name);
  }
  return names;
}

function restoreNames({ cluster, say }: Scene, nodes: Iterable<SimNode>): void {
  for (const { name } of nodes) cluster.world.network.assignName(name, name);
  say("all names lead to their own machines");
}

/** Host names lead to the wrong machines, whose nodes keep advertising their own names. */
export const staleHostNames: StartFault = (scene) => {
  const names = rotateNames(scene);
  if (names.size === 0) return undefined;
  const { nodes, world } = scene.cluster;
  for (const { name } of names.keys()) for (const other of nodes) world.network.reset(name, other.name);
  return { forMs: scene.random.between(500, 12_000), end: () => restoreNames(scene, names.keys()) };
};

/** Machines lose power, and boot with each other's addresses. Sometimes one of them stays off. */
export const swappedAddresses: StartFault = (scene) => {
  // `--replace` identifies the lost member by its address, so an operator has to give the new node that one.
  if (scene.cluster.nodes.some(({ join }) => join?.replace === true)) return undefined;
  const names = rotateNames(scene);
  if (names.size === 0) return undefined;
  const nodes = [...names.keys()];
  for (const [node, name] of names) {
    node.losePower();
    node.advertisedHost = name;
  }
  for (const node of nodes.slice(scene.random.chance(0.3) ? 1 : 0)) startAgain(scene, node);
  const processes = nodes.map(({ machine }) => machine.process);
  return {
    forMs: scene.random.between(2000, 15_000),
    end: () => {
      restoreNames(scene, nodes);
      for (const [i, node] of nodes.entries()) {
        node.advertisedHost = undefined;
        const isUp = node.machine.process !== undefined;
        if (isUp) node.kill();
        // A node that another fault has stopped stays down until that fault ends.
        if (isUp || processes[i] === undefined) startAgain(scene, node);
      }
    },
  };
};
