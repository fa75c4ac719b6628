import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { type Clock, dataGroup, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeStatus } from "../../src/base/status.ts";
import { ClusterPlan } from "../../src/meta/cluster-plan.ts";
import type { PlanCommand } from "../../src/meta/plan-command.ts";
import type { MetaState } from "../../src/meta/state.ts";
import { PlacementTask } from "../../src/tasks/placement-task.ts";

const addresses = (id: number) => ({ host: `10.0.0.${id}`, metaPort: 1, dataPort: 2, clientPort: 3 });

const GROUP = dataGroup(1, 0);

function planOf(slotCount = 10_000): ClusterPlan {
  return new ClusterPlan({
    clusterUuid: "cluster",
    clusterName: "test",
    members: [1, 2, 3].map((id) => ({ id, uuid: `uuid ${id}`, addresses: addresses(id) })),
    replicas: 3,
    groupsPerHeader: 1,
    slotStrategy: { name: "device-hash", slotCount, salt: 2333 },
    precision: "ms",
  });
}

function taskOf(
  plan: ClusterPlan,
  nodes: readonly number[],
  replicas: (node: number) => readonly unknown[] = () => [],
  minGroupsPerNode = 4,
  clock: Clock = systemClock,
  diskLevel: (node: number) => number = () => 0,
  whileAsked: () => void = () => undefined,
) {
  const state = {
    plan,
    get table() {
      return plan.table;
    },
    get members() {
      return plan.nodes;
    },
    formation: { members: [1, 2, 3] },
    clusterVersion: NEWEST_CLUSTER_VERSION,
  };
  return new PlacementTask({
    state: state as unknown as MetaState,
    coordinator: {
      writeMeta: async (_, command) => {
        plan.execute(command as PlanCommand);
        return { index: 1, affected: 1 };
      },
    },
    statuses: async () => {
      whileAsked();
      return new Map(
        nodes.map((id) => [id, { diskLevel: diskLevel(id), replicas: replicas(id) } as unknown as NodeStatus]),
      );
    },
    absences: { isSilent: (node) => !nodes.includes(node), areTooManySilent: false },
    diskLevelOf: diskLevel,
    time: { nowMs: 0 },
    minGroupsPerNode,
    clock,
    logger: nullLogger,
    metrics: createMetrics(),
  });
}

it("the status of nodes is requested only while a replica could move", async () => {
  const plan = planOf(3);
  expect(await runnerOf(plan, [1, 2, 3], 1)(1)).toBe(0);
  plan.execute({ kind: "addNode", uuid: "uuid 4", addresses: addresses(4) });
  expect(await runnerOf(plan, [1, 2, 3, 4], 1)(1)).toBe(1);
});

it("a group that moves to a node which is lost meanwhile moves to another node", async () => {
  const plan = planOf();
  plan.execute({ kind: "addNode", uuid: "uuid 4", addresses: addresses(4) });
  plan.execute({ kind: "moveGroup", group: GROUP, home: 1, wanted: [1, 2, 4] });
  plan.execute({ kind: "addNode", uuid: "uuid 5", addresses: addresses(4), replaces: 4 });
  const task = taskOf(plan, [1, 2, 3, 5]);
  const wanted = () => plan.table.plan(GROUP)?.wanted ?? plan.table.plan(GROUP)?.members;
  await eventually("the move has changed", () => {
    task.tick();
    return wanted()?.includes(4) === false;
  });
  expect(wanted()).toHaveLength(3);
});

it("no group moves to a node that begins to leave during the status requests", async () => {
  const plan = planOf(3);
  for (const id of [4, 5]) plan.execute({ kind: "addNode", uuid: `uuid ${id}`, addresses: addresses(id) });
  const leave = (): void => void plan.execute({ kind: "removeNode", node: 4 });
  const task = taskOf(plan, [1, 2, 3, 4, 5], undefined, 1, undefined, undefined, leave);
  const wanted = () => plan.table.groups.flatMap((group) => group.wanted ?? []);
  await eventually("groups move", () => {
    task.tick();
    return wanted().length > 0;
  });
  expect(wanted()).not.toContain(4);
});

it("replicas move to a new node although the groups have too few slots to split", async () => {
  const plan = planOf(3);
  plan.execute({ kind: "addNode", uuid: "uuid 4", addresses: addresses(4) });
  const task = taskOf(plan, [1, 2, 3, 4]);
  await eventually("a group moves to the new node", () => {
    task.tick();
    return plan.table.groups.some(({ wanted }) => wanted?.includes(4));
  });
});

it("a group that has split leaves a node on which its replica has stopped", async () => {
  const plan = planOf();
  plan.execute({ kind: "splitGroups", parts: 6 });
  for (const { group } of plan.table.groups) plan.execute({ kind: "groupSplit", group, index: 10 });
  plan.execute({ kind: "addNode", uuid: "uuid 4", addresses: addresses(4) });
  plan.execute({ kind: "removeNode", node: 3 });
  const task = taskOf(plan, [1, 2, 3, 4], (node) =>
    plan.table.groups.map(({ group }) => ({
      group,
      fileBytes: 0,
      ...(node === 3 ? { stopped: "GROUP_STOPPED: its log is damaged" } : { stopped: "", epoch: 10 }),
    })),
  );
  await eventually("a group moves away", () => {
    task.tick();
    return plan.table.groups.some(({ wanted }) => wanted?.includes(3) === false);
  });
});

it("a group that has split moves to new nodes after force-quorum", async () => {
  const plan = planOf();
  plan.execute({ kind: "splitGroups", parts: 6 });
  for (const { group } of plan.table.groups) plan.execute({ kind: "groupSplit", group, index: 10 });
  for (const lost of [2, 3])
    plan.execute({ kind: "addNode", uuid: `uuid ${lost + 2}`, addresses: addresses(lost), replaces: lost });
  const forced = { role: "leader", voters: [1], stopped: "", epoch: 10, fileBytes: 0 };
  const task = taskOf(plan, [1, 4, 5], (node) =>
    node === 1 ? plan.table.groups.map(({ group }) => ({ group, ...forced })) : [],
  );
  await eventually("a group gets new replicas", () => {
    task.tick();
    return plan.table.groups.some(({ wanted }) => wanted?.join() === "1,4,5");
  });
});

it("groups split until there are enough for each node, or never", async () => {
  for (const [minGroupsPerNode, parts] of [
    [4, 8],
    [2, 4],
    [1, 2],
    [0, undefined],
  ]) {
    const plan = planOf();
    plan.execute({ kind: "addNode", uuid: "uuid 4", addresses: addresses(4) });
    const task = taskOf(plan, [1, 2, 3, 4], () => [], minGroupsPerNode);
    await eventually("something is planned", () => {
      task.tick();
      return plan.table.groups.some(({ parts, wanted }) => parts !== undefined || wanted !== undefined);
    });
    expect(plan.table.splitting[0]?.parts?.length).toBe(parts);
  }
});

it("groups that have split for a new node do not split again for the next ones", async () => {
  const plan = planOf();
  const partsFor = async (nodes: number) => {
    plan.execute({ kind: "addNode", uuid: `uuid ${nodes}`, addresses: addresses(nodes) });
    const task = taskOf(plan, [], () => [], 2);
    for (let round = 0; round < 3; round++) {
      task.tick();
      await new Promise((done) => setImmediate(done));
    }
    const { splitting } = plan.table;
    for (const { group } of splitting) plan.execute({ kind: "groupSplit", group, index: nodes });
    return splitting.length;
  };
  expect([await partsFor(4), await partsFor(5), await partsFor(6)]).toEqual([3, 0, 0]);
  expect(plan.table.groups).toHaveLength(12);
});

it("replicas wait for splitting groups even after moves were paused", async () => {
  const plan = planOf();
  plan.execute({ kind: "splitGroups", parts: 6 });
  const [first, second] = plan.table.groups;
  plan.execute({ kind: "groupSplit", group: first?.group ?? 0, index: 10 });
  plan.execute({ kind: "addNode", uuid: "uuid 4", addresses: addresses(4) });
  const now = { ms: 1000 };
  const done = { epoch: 10, stopped: "", fileBytes: 0 };
  const replicas = () => plan.table.groups.map(({ group }) => ({ group, ...done }));
  const task = taskOf(plan, [1, 2, 3, 4], replicas, 4, { ...systemClock, monotonicMs: () => now.ms });
  const moves = async (ms: number) => {
    now.ms += ms;
    task.tick();
    await new Promise((done) => setImmediate(done));
    return plan.table.groups.some(({ wanted }) => wanted !== undefined);
  };
  expect(await moves(0)).toBe(false);
  plan.execute({ kind: "pauseMoves", isPaused: true });
  expect(await moves(90_000)).toBe(false);
  plan.execute({ kind: "pauseMoves", isPaused: false });
  expect(await moves(1000)).toBe(false);
  expect(plan.table.plan(second?.group ?? 0)?.parts).toBeDefined();
  expect(await moves(60_000)).toBe(true);
});

it("a group that has split moves off full disks although its files are not clean", async () => {
  for (const diskLevel of [0, 1]) {
    const plan = planOf();
    plan.execute({ kind: "splitGroups", parts: 6 });
    for (const { group } of plan.table.groups) plan.execute({ kind: "groupSplit", group, index: 10 });
    plan.execute({ kind: "addNode", uuid: "uuid 4", addresses: addresses(4) });
    const unclean = { stopped: "", epoch: 10, fileBytes: 1000, filesToClean: 1 };
    const replicas = (node: number) =>
      node === 4 ? [] : plan.table.groups.map(({ group }) => ({ group, ...unclean }));
    const now = { ms: 0 };
    const clock = { ...systemClock, monotonicMs: () => now.ms };
    const task = taskOf(plan, [1, 2, 3, 4], replicas, 4, clock, (node) => (node === 4 ? 0 : diskLevel));
    for (let i = 0; i < 10; i++, now.ms += 1000) {
      task.tick();
      await new Promise((done) => setImmediate(done));
    }
    expect(plan.table.groups.some(({ wanted }) => wanted?.includes(4))).toBe(diskLevel > 0);
  }
});

/** Returns a function that runs a task for some seconds, and returns how often it has planned in that time. */
function runnerOf(
  plan: ClusterPlan,
  nodes: readonly number[],
  minGroupsPerNode: number,
  replicas?: () => readonly unknown[],
) {
  const seen = { ms: 0, rounds: 0 };
  const clock = { ...systemClock, monotonicMs: () => seen.ms };
  const task = taskOf(plan, nodes, replicas, minGroupsPerNode, clock, undefined, () => void seen.rounds++);
  return async (seconds: number): Promise<number> => {
    seen.rounds = 0;
    for (let i = 0; i < seconds; i++, seen.ms += 1000) {
      task.tick();
      await new Promise((done) => setImmediate(done));
    }
    return seen.rounds;
  };
}

it("plans once a minute, and at once when a node returns or the files of a split are clean", async () => {
  const plan = planOf();
  plan.execute({ kind: "splitGroups", parts: 2 });
  for (const { group } of plan.table.groups) plan.execute({ kind: "groupSplit", group, index: 10 });
  plan.execute({ kind: "addNode", uuid: "uuid 4", addresses: addresses(4) });
  const up = [1, 2, 3];
  let filesToClean: number | undefined;
  const run = runnerOf(plan, up, 0, () =>
    plan.table.groups.map(({ group }) => ({ group, stopped: "", epoch: 10, filesToClean })),
  );
  expect(await run(125)).toBe(3);
  up.push(4);
  filesToClean = 1;
  expect(await run(3)).toBe(3);
  expect(plan.isUsed(4)).toBe(false);
  filesToClean = undefined;
  await run(1);
  expect(plan.isUsed(4)).toBe(true);
});

it("the replicas of a dead node are replaced before groups split for new nodes", async () => {
  const plan = planOf();
  plan.execute({ kind: "markDead", node: 3 });
  for (const id of [4, 5]) plan.execute({ kind: "addNode", uuid: `uuid ${id}`, addresses: addresses(id) });
  const run = runnerOf(plan, [1, 2, 4, 5], 4);
  for (let round = 0; round < 3 && plan.isUsed(3); round++) {
    await run(1);
    expect(plan.table.splitting).toEqual([]);
    for (const { group, wanted } of plan.table.groups)
      if (wanted) plan.execute({ kind: "groupMoved", group, members: wanted });
  }
  await run(1);
  expect(plan.table.splitting).toHaveLength(3);
});

it.each([2, 3])("one of two targets dies, and the other replaces node %d, which is down", async (down) => {
  const plan = planOf();
  for (const id of [4, 5]) plan.execute({ kind: "addNode", uuid: `uuid ${id}`, addresses: addresses(id) });
  for (const node of [2, 3]) plan.execute({ kind: "removeNode", node, isConcurrent: true });
  plan.execute({ kind: "moveGroup", group: GROUP, home: 1, wanted: [1, 4, 5] });
  plan.execute({ kind: "markDead", node: 5 });
  const up = [1, 2, 3, 4].filter((id) => id !== down);
  await runnerOf(plan, up, 0)(3);
  expect(plan.table.plan(GROUP)?.wanted?.toSorted((a, b) => a - b)).toEqual(up);
});

it.each([
  ["a higher replication factor", [], [1, 2, 3, 4, 5]],
  ["force-quorum", [2, 3], [1, 4, 5]],
])("a group that grows after %s keeps its live target when the other dies", async (_, lost: number[], wanted) => {
  const plan = planOf();
  for (const id of [4, 5]) plan.execute({ kind: "addNode", uuid: `uuid ${id}`, addresses: addresses(id) });
  for (const node of lost) plan.execute({ kind: "markLost", node });
  plan.execute({ kind: "setReplicas", replicas: wanted.length });
  plan.execute({ kind: "moveGroup", group: GROUP, home: 1, wanted });
  plan.execute({ kind: "markDead", node: 5 });
  await runnerOf(plan, wanted.slice(0, -1), 0)(1);
  expect(plan.table.plan(GROUP)?.wanted).toContain(4);
});

it.each<PlanCommand>([
  { kind: "markAlive", node: 4, returns: 2, untilMs: 1000 },
  { kind: "beginMaintenance", node: 4, untilMs: 1000 },
])("after $kind, a node takes a dead node's replicas only if no other can", async (command) => {
  for (const target of [5, 4]) {
    const plan = planOf();
    for (const id of [4, 5]) plan.execute({ kind: "addNode", uuid: `uuid ${id}`, addresses: addresses(id) });
    for (const node of [3, 4]) plan.execute({ kind: "markDead", node });
    plan.execute(command);
    await runnerOf(plan, [1, 2, 4, target], 0)(1);
    expect(new Set(plan.table.groups.flatMap(({ wanted = [] }) => wanted))).toEqual(new Set([1, 2, target]));
  }
});
