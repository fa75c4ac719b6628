import type { DiskOperationName } from "../../ports/disk/disk-device.ts";
import type { SimNode } from "../sim-node.ts";
import type { Scene } from "./fault.ts";
import type { Undo } from "./overlap.ts";

/** Operations that modify a disk, with their paths. All are picked equally often, because rare ones matter as much. */
const STEPS: readonly (readonly [DiskOperationName, string])[] = [
  ["write", "/log/segment"],
  ["datasync", "/log/segment"],
  ["datasync", "/log/hardstate"],
  ["rename", "/log/cuts"],
  ["unlink", "/log/segment"],
  ["fsync", "/log"],
  ["write", "/groups/"],
  ["datasync", "/groups/"],
  ["rename", "/groups/"],
  ["unlink", "/groups/"],
  ["kv sync", ""],
];
const MAX_STEPS = 3;

const NOTHING: Undo = () => undefined;

/** A way for a process to end, and its description. */
export interface Crash {
  readonly what: string;
  readonly run: (node: SimNode) => void;
}

export const KILL: Crash = { what: "kill -9 of", run: (node) => node.kill() };
export const POWER_LOSS: Crash = { what: "loss of power of", run: (node) => node.losePower() };

/**
 * Crashes a node immediately, or between two disk operations, where a crash is worst. Returns a function that cancels
 * the crash if it has not happened yet.
 */
export function crashSoon(scene: Scene, node: SimNode, crash: Crash): Undo {
  if (scene.random.chance(0.5)) return crashBetweenSteps(scene, node, crash);
  scene.say(`${crash.what} ${node.name}`);
  crash.run(node);
  return NOTHING;
}

/** Crashes a node after its disk has completed a random operation a few times, for any process. */
export function crashBetweenSteps({ random, say }: Scene, node: SimNode, crash: Crash): Undo {
  const [step, path] = random.pick(STEPS);
  const { device } = node.machine.disk;
  let left = 1 + random.below(MAX_STEPS);
  let undo: Undo;
  const wait = () => {
    undo = device.onNext(step, path, () => {
      if (--left > 0) return wait();
      say(`${crash.what} ${node.name}, right after its ${step} in ${path}`);
      crash.run(node);
    });
  };
  wait();
  return () => undo();
}
