import type { SeededRandom } from "../../random/seeded-random.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

/** The longest time that a call may take during a fault, with the default timeouts. */
const STALL_MS = 3500;
const HUNG_DISK_STALL_MS = 5500;
/** If heartbeats still arrive, a node first has to rule out that the connection is only congested. */
export const BLOCKED_STALL_MS = 5500;
export const VPN_MTU_BYTES = 1400;

interface FaultScene {
  readonly cluster: SimCluster;
  readonly random: SeededRandom;
  readonly victim: SimNode;
  /** The other end of a broken link. */
  readonly other: SimNode;
}

/** A fault that lasts until `endFaults`, and what the cluster promises during it. */
export interface LastingFault {
  /**
   * `node`: callers at the victim may fail. `link`: all callers must be served. `speed`: callers at the victim may be
   * slow. `all`: every caller may be slow.
   */
  readonly affects: "node" | "link" | "speed" | "all";
  readonly stallMs: number;
  /** The nodes find the fault by probing, one link after the other. */
  readonly sparesHeartbeats?: boolean;
  readonly begin: (scene: FaultScene) => void;
}

function fault(affects: LastingFault["affects"], begin: LastingFault["begin"], stallMs = STALL_MS): LastingFault {
  return { affects, stallMs, begin };
}

function blockage(affects: LastingFault["affects"], begin: LastingFault["begin"]): LastingFault {
  return { affects, stallMs: BLOCKED_STALL_MS, sparesHeartbeats: true, begin };
}

/** Drops the large packets either to or from the victim. */
function limitMtu({ cluster, random, victim }: FaultScene, peers: readonly string[]): void {
  const { network } = cluster.world;
  const isIncoming = random.chance(0.5);
  for (const peer of peers) {
    if (isIncoming) network.limitMtu(peer, victim.name, VPN_MTU_BYTES);
    else network.limitMtu(victim.name, peer, VPN_MTU_BYTES);
  }
}

/** The machines of all other nodes and of the clients. */
function otherMachines({ cluster, victim }: FaultScene): readonly string[] {
  return cluster.world.machines.map(({ name }) => name).filter((name) => name !== victim.name);
}

function otherNodes({ cluster, victim }: FaultScene): readonly string[] {
  return cluster.nodes.filter((node) => node !== victim).map(({ name }) => name);
}

/** Blocks the victim's meta or data port, plus each of `offsets`, for the other node. */
function blockPorts({ cluster, random, victim, other }: FaultScene, offsets: readonly number[]): void {
  const port = random.pick([victim.config.internalMetaPort, victim.config.internalDataPort]);
  for (const offset of offsets) cluster.world.network.blockPort(other.name, victim.name, port + offset);
}

export const LASTING_FAULTS: Readonly<Record<string, LastingFault>> = {
  "power loss": fault("node", ({ victim }) => victim.losePower()),
  pause: fault("node", ({ victim }) => victim.pause()),
  "cut off from the other nodes": fault("node", (scene) =>
    scene.cluster.world.network.partition([scene.victim.name], otherNodes(scene)),
  ),
  "cannot send": fault("node", (scene) => {
    for (const name of otherMachines(scene)) scene.cluster.world.network.cut(scene.victim.name, name);
  }),
  "cannot receive": fault("node", (scene) => {
    for (const name of otherMachines(scene)) scene.cluster.world.network.cut(name, scene.victim.name);
  }),
  "hung disk": fault("node", ({ victim }) => victim.machine.disk.device.stall(), HUNG_DISK_STALL_MS),
  "link cut": fault("link", ({ cluster, victim, other }) => cluster.world.network.cutBoth(victim.name, other.name)),
  "one direction cut": fault("link", ({ cluster, victim, other }) =>
    cluster.world.network.cut(victim.name, other.name),
  ),
  "port and its heartbeats blocked": fault("link", (scene) => blockPorts(scene, [0, 1])),
  "port blocked": blockage("link", (scene) => blockPorts(scene, [0])),
  "slow disk": fault("speed", ({ victim, random }) => victim.machine.disk.device.delaySyncs(random.between(60, 200))),
  "slow network": fault("speed", (scene) => {
    const delayMs = scene.random.between(40, 200);
    for (const name of otherNodes(scene)) {
      scene.cluster.world.network.delay(name, scene.victim.name, delayMs);
      scene.cluster.world.network.delay(scene.victim.name, name, delayMs);
    }
  }),
  "all disks slow": fault("all", ({ cluster }) => {
    for (const { machine } of cluster.nodes) machine.disk.device.delaySyncs(100);
  }),
  "small MTU on a link": blockage("link", (scene) => limitMtu(scene, [scene.other.name])),
  "small MTU at a node": blockage("node", (scene) => limitMtu(scene, otherNodes(scene))),
  "data port blocked for all": blockage("node", (scene) => {
    const { name, config } = scene.victim;
    for (const other of otherNodes(scene)) scene.cluster.world.network.blockPort(other, name, config.internalDataPort);
  }),
};

export function endFaults({ nodes, world }: SimCluster): void {
  world.network.healAll();
  for (const node of nodes) {
    node.machine.disk.device.delaySyncs(0);
    node.machine.disk.device.release();
    node.resume();
    if (node.state === "off") node.start();
  }
}
