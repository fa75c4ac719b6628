import { type GroupNumber, hasCode, META_GROUP } from "@ringtide/common";
import type { SimNode } from "../sim-node.ts";
import { type Scene, type StartFault, shuffled, upNodes } from "./fault.ts";
import type { Undo } from "./overlap.ts";

const AT_ONCE = { forMs: 0, end: () => undefined };

/** Picks a node and a group that it leads. */
function ledGroup(scene: Scene): { readonly node: SimNode; readonly group: number } | undefined {
  const led = upNodes(scene).flatMap((node) =>
    (node.node?.cluster.localStatus().replicas ?? [])
      .filter(({ role }) => role === "leader")
      .map(({ group }) => ({ node, group })),
  );
  return led.length === 0 ? undefined : scene.random.pick(led);
}

/** Returns false when the group refused the action because of its current state. */
function isTaken(act: () => void): boolean {
  try {
    act();
    return true;
  } catch (error) {
    if (hasCode(error, "NOT_LEADER", "NO_LEADER", "NOT_A_VOTER", "CONFIG_CHANGE_PENDING", "GROUP_STOPPED"))
      return false;
    throw error;
  }
}

/** The leader gives up a transfer that takes longer than this. */
const TRANSFER_MS = 3000;

export const leaderTransfer: StartFault = (scene) => {
  const led = ledGroup(scene);
  const raft = led?.node.node?.cluster.replica(led.group)?.raft;
  if (led === undefined || raft === undefined) return undefined;
  const peers = raft.status().peers.filter(({ learner }) => !learner);
  if (peers.length === 0) return undefined;
  const to = scene.random.pick(peers).id;
  scene.say(`group ${led.group}: leadership goes from ${led.node.name} to node ${to}`);
  const { term } = raft.status();
  if (!isTaken(() => raft.transferLeadership(to))) return undefined;
  return {
    forMs: TRANSFER_MS,
    end: () => {
      const target = scene.cluster.nodes.find(({ node }) => node?.cluster.self === to);
      const { role, term: reached } = target?.node?.cluster.replica(led.group)?.raft.status() ?? {};
      if (role === "leader" && reached === term + 1) scene.count("leadership transferred");
    },
  };
};

const MAX_CHANGES = 3;
/** Range of the pauses between rapid changes, so short that the previous change is rarely committed. */
const IMPATIENT_MS = [1, 8] as const;
const IMPATIENT_CHANGES = 12;

/**
 * Changes the members of one group, once or several times in a row. Sometimes a change starts before the previous one
 * is done, at any node that considers itself leader. Sometimes the leader has just been isolated, and the change must
 * not take effect.
 */
export const membershipChange: StartFault = (scene) => {
  const { cluster, random } = scene;
  const led = ledGroup(scene);
  if (led === undefined || led.group === META_GROUP) return undefined;
  if (!changeMembers(scene, led.node, led.group)) return undefined;
  // Isolate the node immediately, before it sends any message about the change.
  const undo = random.chance(0.35) ? cutOff(scene, led.node) : undefined;
  const isImpatient = random.chance(0.3);
  let atMs = 0;
  for (let more = isImpatient ? IMPATIENT_CHANGES : random.below(MAX_CHANGES); more > 0; more--) {
    atMs += isImpatient ? random.between(...IMPATIENT_MS) : random.between(10, 1500);
    cluster.world.network.owner.after(atMs, "another change", () => {
      const leaders = upNodes(scene).filter((node) => leads(node, led.group));
      if (leaders.length > 0) changeMembers(scene, random.pick(leaders), led.group);
    });
  }
  if (undo === undefined) return AT_ONCE;
  return {
    forMs: random.between(1500, 6000),
    end: () => {
      undo();
      scene.say(`${led.node.name} is back`);
    },
  };
};

function cutOff({ cluster, troubles, say }: Scene, { name }: SimNode): Undo {
  say(`${name} is cut off`);
  const others = cluster.nodes.map((node) => node.name).filter((other) => other !== name);
  return troubles.part([name], others);
}

function leads(node: SimNode, group: GroupNumber): boolean {
  return (node.node?.cluster.localStatus().replicas ?? []).some((one) => one.group === group && one.role === "leader");
}

/**
 * Demotes some voters (usually one) to learners, or promotes all learners again. Each change goes through a joint
 * configuration. Returns false if the leader refuses it.
 */
function changeMembers(scene: Scene, node: SimNode, group: GroupNumber): boolean {
  const raft = node.node?.cluster.replica(group)?.raft;
  if (raft === undefined || scene.damaged.size > 0) return false;
  // Entries committed by now were committed under the current members: check them first.
  scene.look(node);
  const { voters, learners } = raft.status().configuration;
  const demoted = shuffled(scene.random, voters).slice(0, scene.random.chance(0.7) ? 1 : voters.length - 1);
  if (learners.length > 0) {
    scene.say(`group ${group}: ${node.name} has nodes ${learners.join(", ")} vote again`);
    return isTaken(() => raft.changeConfiguration({ voters: [...voters, ...learners], learners: [] }));
  }
  if (voters.length <= 2) return false;
  scene.say(`group ${group}: ${node.name} has nodes ${demoted.join(", ")} become learners`);
  const stay = voters.filter((id) => !demoted.includes(id));
  return isTaken(() => raft.changeConfiguration({ voters: stay, learners: demoted }));
}

/** Flushes a memtable, whatever its size. */
export const flush: StartFault = (scene) => {
  const led = ledGroup(scene);
  const cluster = led?.node.node?.cluster;
  if (led === undefined || cluster === undefined || led.group === META_GROUP) return undefined;
  scene.say(`group ${led.group} is flushed`);
  cluster.coordinator.flush(led.group).catch((error: unknown) => scene.say(`flush failed: ${String(error)}`));
  return AT_ONCE;
};
