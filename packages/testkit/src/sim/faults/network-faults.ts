import type { MessageFaults } from "../../ports/net/medium.ts";
import { type FaultUnderWay, type Scene, type StartFault, shuffled, upNodes } from "./fault.ts";
import type { Undo } from "./overlap.ts";
import { together } from "./troubles.ts";

function names(scene: Scene): string[] {
  return scene.cluster.nodes.map((node) => node.name);
}

function healed(scene: Scene, undo: Undo, forMs: number, what: string): FaultUnderWay {
  return {
    forMs,
    end: () => {
      undo();
      scene.say(`${what} ends`);
    },
  };
}

export const partition: StartFault = (scene) => {
  const hosts = shuffled(scene.random, names(scene));
  const at = 1 + scene.random.below(hosts.length - 1);
  const [these, those] = [hosts.slice(0, at), hosts.slice(at)];
  scene.say(`partition: ${these.join(" ")} | ${those.join(" ")}`);
  const undo = scene.troubles.part(these, those);
  return healed(scene, undo, scene.random.between(200, 10_000), "partition");
};

export const oneWayPartition: StartFault = (scene) => {
  const [from = "", ...others] = shuffled(scene.random, names(scene));
  const outgoing = scene.random.chance(0.5);
  scene.say(`${from} ${outgoing ? "is not heard" : "hears nothing"}`);
  const { troubles } = scene;
  const undo = together(others.map((other) => (outgoing ? troubles.cut(from, other) : troubles.cut(other, from))));
  return healed(scene, undo, scene.random.between(200, 8000), "one-way partition");
};

export const isolatedNode: StartFault = (scene) => {
  const [alone = "", ...others] = shuffled(scene.random, names(scene));
  scene.say(`${alone} is cut off`);
  const undo = scene.troubles.part([alone], others);
  return healed(scene, undo, scene.random.between(500, 15_000), "isolation");
};

/** Picks one direction of one link, or of all links of a node. */
function someDirections(scene: Scene): readonly (readonly [from: string, to: string])[] {
  const { random } = scene;
  const [node = "", ...others] = shuffled(random, names(scene));
  const isOutgoing = random.chance(0.5);
  return (random.chance(0.5) ? others : others.slice(0, 1)).map((other) =>
    isOutgoing ? [node, other] : [other, node],
  );
}

export const smallMtu: StartFault = (scene) => {
  const bytes = scene.random.pick([576, 1400, 8500]);
  const undos = someDirections(scene).map(([from, to]) => {
    scene.say(`${from} to ${to} drops packets above ${bytes} bytes`);
    return scene.troubles.limitMtu(from, to, bytes);
  });
  return healed(scene, together(undos), scene.random.between(1000, 15_000), "small MTU");
};

/** Blocks a meta or data port, but not its heartbeats. */
export const blockedPort: StartFault = (scene) => {
  const { internalMetaPort, internalDataPort } = scene.cluster.node(0).config;
  const port = scene.random.pick([internalMetaPort, internalDataPort]);
  const undos = someDirections(scene).map(([from, to]) => {
    scene.say(`${from} cannot reach ${to}:${port}`);
    return scene.troubles.blockPort(from, to, port);
  });
  return healed(scene, together(undos), scene.random.between(1000, 15_000), "blocked port");
};

export const resetConnections: StartFault = (scene) => {
  const [a, b] = shuffled(scene.random, upNodes(scene));
  if (a === undefined || b === undefined) return undefined;
  scene.say(`connections of ${a.name} and ${b.name} break`);
  scene.cluster.world.network.reset(a.name, b.name);
  return { forMs: 0, end: () => undefined };
};

export const slowLink: StartFault = (scene) => {
  const [from = "", to = ""] = shuffled(scene.random, names(scene));
  const extraMs = scene.random.between(5, scene.random.pick([600, 600, 4000]));
  scene.say(`${from} to ${to} takes ${extraMs.toFixed(0)} ms more`);
  const undo = scene.troubles.delay(from, to, extraMs);
  return {
    forMs: scene.random.between(500, 10_000),
    end: () => {
      undo();
      scene.say(`${from} to ${to} is quick again`);
    },
  };
};

/** The largest single increase of a delay. The leader hears nothing from its quorum for the length of a step. */
const MAX_STEP_MS = 700;
const STEP_PAUSE_MS = 800;

/**
 * Makes a node believe that it still leads because of old responses. The node loses one peer, and messages from the
 * other arrive later and later. Then its own messages are blocked, but it still receives old responses for a while.
 */
export const lateAnswers: StartFault = (scene) => {
  const { random, troubles } = scene;
  const [alone = "", slow = "", ...lost] = shuffled(random, names(scene));
  const steps = 2 + random.below(5);
  const stepMs = random.between(300, MAX_STEP_MS);
  const heardMs = steps * STEP_PAUSE_MS + random.between(0, 1500);
  scene.say(`${alone} hears ${slow} up to ${(steps * stepMs).toFixed(0)} ms late and ${lost.join(" ")} not at all`);
  const undos = [troubles.part([alone], lost)];
  let isOver = false;
  const later = (afterMs: number, begin: () => Undo) =>
    scene.cluster.world.network.owner.after(afterMs, "worse", () => {
      if (!isOver) undos.push(begin());
    });
  for (let step = 1; step <= steps; step++)
    later((step - 1) * STEP_PAUSE_MS, () => troubles.delay(slow, alone, step * stepMs));
  later(heardMs, () => troubles.cut(alone, slow));
  return {
    forMs: heardMs + random.between(2000, 5000),
    end: () => {
      isOver = true;
      together(undos)();
      scene.say(`${alone} hears well again`);
    },
  };
};

function messageFault(name: string, faults: (scene: Scene) => Partial<MessageFaults>): StartFault {
  return (scene) => {
    scene.say(`consensus messages: ${name}`);
    const undo = scene.troubles.loseMessages(faults(scene));
    return {
      forMs: scene.random.between(1000, 15_000),
      end: () => {
        undo();
        scene.say(`consensus messages: ${name} ends`);
      },
    };
  };
}

export const dropMessages = messageFault("drop", ({ random }) => ({ dropChance: random.between(0.01, 0.3) }));
export const duplicateMessages = messageFault("duplicate", ({ random }) => ({
  duplicateChance: random.between(0.05, 0.5),
}));
export const reorderMessages = messageFault("reorder", ({ random }) => ({
  reorderChance: random.between(0.05, 0.5),
  reorderMs: random.between(5, 500),
}));
