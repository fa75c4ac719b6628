import { EPOCH_MS } from "../../ports/sim-clock.ts";
import { Violation } from "../checks/violation.ts";
import type { SimNode } from "../sim-node.ts";
import { type FaultUnderWay, type Scene, type StartFault, spareNode, upNodes } from "./fault.ts";
import { together } from "./troubles.ts";

/** Real clocks drift far less, but clocks of virtual machines can drift like this while the machine is moved. */
const MAX_DRIFT = 0.1;
const DAY_MS = 86_400_000;
/** Ten years ahead, a month ahead, and in January 1970. */
const BOOT_ERRORS_MS = [3650 * DAY_MS, 30 * DAY_MS, 10 * DAY_MS - EPOCH_MS];
/** More than the jumps of `clockJump` add up to in one seed. */
const MAX_TRUSTED_ERROR_MS = 5 * DAY_MS;

export const clockSkew: StartFault = (scene) => {
  const node = scene.random.pick(scene.cluster.nodes);
  const rate = scene.random.between(1 - MAX_DRIFT, 1 + MAX_DRIFT);
  scene.say(`clock of ${node.name} runs at ${rate.toFixed(3)}`);
  const undo = scene.troubles.clockRate(node, rate);
  return {
    forMs: scene.random.between(2000, 20_000),
    end: () => {
      undo();
      scene.say(`clock of ${node.name} runs well again`);
    },
  };
};

export const clockJump: StartFault = (scene) => {
  const node = scene.random.pick(scene.cluster.nodes);
  const byMs = Math.round(scene.random.between(-3_600_000, 3_600_000));
  scene.say(`wall clock of ${node.name} jumps by ${byMs} ms`);
  node.machine.jumpWall(byMs);
  return { forMs: 0, end: () => undefined };
};

export const wrongClockAtBoot: StartFault = (scene) => {
  const node = spareNode(scene);
  return node && bootWithWrongClocks(scene, [node]);
};

export const wrongClocksAtBootOfAll: StartFault = (scene) => bootWithWrongClocks(scene, scene.cluster.nodes);

/** The clocks stay wrong through further restarts, until the fault ends. */
function bootWithWrongClocks(scene: Scene, nodes: readonly SimNode[]): FaultUnderWay {
  const errorMs = scene.random.pick(BOOT_ERRORS_MS);
  scene.say(`${nodes.map(({ name }) => name).join(", ")} lose power, and boot with clocks off by ${errorMs} ms`);
  const victims = nodes.filter(({ state }) => state !== "off" && state !== "failed");
  for (const node of victims) node.losePower();
  const undo = together(nodes.map((node) => scene.troubles.clockError(node, errorMs)));
  for (const node of victims) node.start();
  return {
    forMs: scene.random.between(3000, 20_000),
    end: () => {
      checkTrustedTimes(scene);
      undo();
      scene.say("the wrong clocks are corrected");
    },
  };
}

function checkTrustedTimes(scene: Scene): void {
  const trueMs = EPOCH_MS + scene.cluster.world.nowMs;
  for (const { name, node } of upNodes(scene)) {
    const errorMs = (node?.cluster.time.trustedMs ?? trueMs) - trueMs;
    if (Math.abs(errorMs) > MAX_TRUSTED_ERROR_MS)
      scene.accuse(
        new Violation("no node trusts a wrong clock", `the trusted time of ${name} is off by ${errorMs} ms`),
      );
  }
}
