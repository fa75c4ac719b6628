import { type GroupNumber, groupName } from "@ringtide/common";
import { Violation } from "../checks/violation.ts";
import { splitsToCome } from "../placement.ts";
import type { SimNode } from "../sim-node.ts";
import { crashSoon, KILL, POWER_LOSS } from "./crash.ts";
import { type Scene, type StartFault, shuffled, startAgain } from "./fault.ts";
import type { Undo } from "./overlap.ts";
import { together } from "./troubles.ts";

/** Without other faults, a group that has lost one voter has a leader again within this time. */
const ELECTION_LIMIT_MS = 10_000;
const LOOK_MS = 250;
const AWAY_MS = 14_000;
/** All groups have usually split after this time. */
const SPLIT_MS = 400;
const RESET_EVERY_MS = 50;
const RESETS_FOR_MS = 5000;

const SLOW_MS = 20;

/** Slows all links between nodes slightly, so that more commands queue up behind an uncommitted SPLIT. */
function slowLinks({ cluster, troubles }: Scene): Undo {
  const names = cluster.nodes.map(({ name }) => name);
  return together(
    names.flatMap((from) => names.filter((to) => to !== from).map((to) => troubles.delay(from, to, SLOW_MS))),
  );
}

/** A group that splits, and its parts. */
interface Family {
  readonly group: GroupNumber;
  readonly voters: readonly SimNode[];
}

/** Picks a group that is about to split and has more than two voters, all running and allowed to vote. */
function splittingFamily({ cluster, random }: Scene): Family | undefined {
  const running = cluster.nodes.flatMap((node) => (node.node === undefined ? [] : [{ node, own: node.node.cluster }]));
  const splitting = running.flatMap(({ own }) => own.metaState.table.splitting);
  if (splitting.length === 0) return undefined;
  const { group, members } = random.pick(splitting);
  const voters = running
    .filter(({ node, own }) => {
      const raft = own.replica(group)?.raft;
      return members.includes(own.self) && !node.isPaused && raft?.stopped === undefined && raft?.status().mayVote;
    })
    .map(({ node }) => node);
  return voters.length > 2 && voters.length === members.length ? { group, voters } : undefined;
}

/** The groups of the family that have no leader on any node. */
function leaderless({ cluster }: Scene, { group, voters }: Family): readonly GroupNumber[] {
  const groups = new Set<GroupNumber>();
  for (const { node } of voters)
    for (const plan of node?.cluster.metaState.table.groups ?? [])
      if (plan.group === group || plan.origin?.group === group) groups.add(plan.group);
  return [...groups].filter(
    (each) => !cluster.nodes.some(({ node }) => node?.cluster.replica(each)?.raft.status().role === "leader"),
  );
}

/**
 * Crashes one voter of a group during a split, and restarts it much later. The others must elect leaders for all parts.
 * No other fault may be active.
 */
export const voterLostInSplit: StartFault = (scene) => {
  const { cluster, random, accuse } = scene;
  const family = splittingFamily(scene);
  if (family === undefined) return undefined;
  const victim = random.pick(family.voters);
  const others = family.voters.filter((node) => node !== victim);
  const quicken = slowLinks(scene);
  const processes = others.map(({ machine }) => machine.process);
  let undo: Undo = () => undefined;
  cluster.world.network.owner.after(random.between(0, SPLIT_MS), "voter is lost", () => {
    if (!isOver) undo = crashSoon(scene, victim, random.pick([KILL, POWER_LOSS]));
  });
  const sinceMs = new Map<GroupNumber, number>();
  let isOver = false;
  const look = (): void => {
    // A node may still exit because of an earlier fault.
    const areWell = others.every(({ machine }, i) => machine.process === processes[i] && !machine.disk.hasRotted);
    if (isOver || !areWell) return;
    const { nowMs } = cluster.world;
    const without = leaderless(scene, { ...family, voters: others });
    for (const group of sinceMs.keys()) if (!without.includes(group)) sinceMs.delete(group);
    for (const group of without) {
      const since = sinceMs.get(group) ?? nowMs;
      sinceMs.set(group, since);
      if (nowMs - since > ELECTION_LIMIT_MS)
        accuse(
          new Violation(
            "every part elects a leader without a minority",
            `${groupName(group)} has had no leader since ${since.toFixed(0)} ms, only ${victim.name} is down`,
          ),
        );
    }
    cluster.world.network.owner.after(LOOK_MS, "look for leaders", look);
  };
  look();
  return {
    forMs: AWAY_MS,
    end: () => {
      isOver = true;
      quicken();
      undo();
      startAgain(scene, victim);
    },
  };
};

/**
 * Resets connections between nodes repeatedly while groups split. Responses are lost, so requests that a group applied
 * before its split are retried at its parts.
 */
export const answersLostInSplit: StartFault = (scene) => {
  const { cluster, random, say } = scene;
  const { network } = cluster.world;
  const quicken = slowLinks(scene);
  let isOver = false;
  const reset = (): void => {
    if (isOver || splitsToCome(cluster) === 0) return;
    const [a, b] = shuffled(random, cluster.nodes);
    if (a !== undefined && b !== undefined) network.reset(a.name, b.name);
    network.owner.after(RESET_EVERY_MS, "connections break", reset);
  };
  say("connections break while groups split");
  reset();
  return {
    forMs: RESETS_FOR_MS,
    end: () => {
      isOver = true;
      quicken();
    },
  };
};
