import { Violation } from "../checks/violation.ts";
import { stays } from "../placement.ts";
import { DATA_ASIDE, LOG_ASIDE } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { type Crash, crashSoon, KILL, POWER_LOSS } from "./crash.ts";
import { type FaultUnderWay, type Scene, type StartFault, spareNode, startAgain, upNodes } from "./fault.ts";
import { together } from "./troubles.ts";

/** Crashes a node, and starts it again after a while, unless something else has started it. */
function crashFor(scene: Scene, node: SimNode, crash: Crash, forMs: number): FaultUnderWay {
  const undo = crashSoon(scene, node, crash);
  return {
    forMs,
    end: () => {
      undo();
      startAgain(scene, node);
    },
  };
}

/** Usually picks a node that the majority can do without. Sometimes picks any node, so groups lose their quorum. */
function victim(scene: Scene): SimNode | undefined {
  const up = upNodes(scene);
  if (up.length === 0) return undefined;
  return scene.random.chance(0.2) ? scene.random.pick(up) : spareNode(scene);
}

export const kill: StartFault = (scene) => {
  const node = victim(scene);
  return node && crashFor(scene, node, KILL, scene.random.between(50, 12_000));
};

export const losePower: StartFault = (scene) => {
  const node = victim(scene);
  return node && crashFor(scene, node, POWER_LOSS, scene.random.between(50, 15_000));
};

export const losePowerOfAll: StartFault = (scene) => {
  const victims = scene.cluster.nodes.filter((node) => node.state !== "off" && node.state !== "failed");
  if (victims.length === 0) return undefined;
  scene.say("all nodes lose power");
  for (const node of victims) node.losePower();
  return {
    forMs: scene.random.between(100, 5000),
    end: () => {
      scene.say("power is back");
      for (const node of victims) if (node.state === "off") node.start();
    },
  };
};

/**
 * Maintenance steps so rare that a random crash hardly ever hits them: removing a log segment, and removing the
 * incoming files of an installed snapshot.
 */
const MAINTENANCE = [
  { step: "unlink", path: "/log/segment", crashes: [KILL, POWER_LOSS], counts: "crash as a log segment was removed" },
  { step: "rm", path: "/incoming/", crashes: [POWER_LOSS], counts: "crash as a snapshot was installed" },
] as const;

/** Crashes whichever node takes such a step first. */
export const crashInMaintenance: StartFault = (scene) => {
  const { random, say, count } = scene;
  const { step, path, crashes, counts } = random.pick(MAINTENANCE);
  const crash = random.pick<Crash>(crashes);
  let victim: SimNode | undefined;
  const undo = together(
    upNodes(scene).map((node) =>
      node.machine.disk.device.onNext(step, path, () => {
        undo();
        victim = node;
        say(`${crash.what} ${node.name}, right after its ${step} in ${path}`);
        count(counts);
        crash.run(node);
      }),
    ),
  );
  return {
    forMs: random.between(5000, 10_000),
    end: () => {
      undo();
      if (victim !== undefined) startAgain(scene, victim);
    },
  };
};

/** Much longer than the grace period for running calls. */
const STOP_LIMIT_MS = 12_000;

export const cleanRestart: StartFault = (scene) => {
  const node = spareNode(scene);
  if (node === undefined) return undefined;
  const { world } = scene.cluster;
  const { process } = node.machine;
  const beganMs = world.nowMs;
  scene.say(`${node.name} is stopped cleanly`);
  node.stop();
  return {
    forMs: scene.random.between(STOP_LIMIT_MS, 20_000),
    end: () => {
      if (node.state === "stopping" && node.machine.process === process) {
        const tookMs = world.nowMs - beganMs;
        if (tookMs >= STOP_LIMIT_MS && !scene.troubles.hadBadDisk(node, beganMs))
          scene.accuse(new Violation("a clean stop ends", `${node.name} is still stopping after ${tookMs} ms`));
        node.kill();
      }
      startAgain(scene, node);
    },
  };
};

export const pause: StartFault = (scene) => {
  const node = victim(scene);
  if (node === undefined) return undefined;
  const process = node.machine.process;
  scene.say(`${node.name} is paused`);
  process?.pause();
  return {
    forMs: scene.random.between(100, 12_000),
    end: () => {
      process?.resume();
      scene.say(`${node.name} goes on`);
    },
  };
};

/**
 * Starts a node with an empty disk, or with an empty disk for its log. Such a node (a "stranger") must not participate.
 * Afterward it gets its own disk back.
 */
export const emptyDisk: StartFault = (scene) => {
  const node = scene.strangers.size === 0 ? spareNode(scene) : undefined;
  const id = node?.node?.cluster.self;
  // If the node is being removed, the cluster would accept the one with the empty disk as a new member.
  if (node === undefined || id === undefined || !stays(scene.cluster, id)) return undefined;
  const { disk } = node.machine;
  const [own, aside] = scene.random.chance(0.6) ? ["/data", DATA_ASIDE] : ["/data/log", LOG_ASIDE];
  scene.say(`${node.name} comes up with an empty disk in the place of ${own}`);
  node.kill();
  disk.settle();
  disk.rename(own, aside);
  disk.settle();
  scene.strangers.add(node);
  node.start();
  return {
    forMs: scene.random.between(2000, 6000),
    end: () => {
      if (node.state !== "failed" && node.state !== "off") node.kill();
      if (disk.tree.find(own) !== undefined) disk.released(...disk.tree.removeDir(own));
      disk.rename(aside, own);
      disk.settle();
      scene.strangers.delete(node);
      scene.say(`${node.name} has its disk back`);
      node.start();
    },
  };
};
