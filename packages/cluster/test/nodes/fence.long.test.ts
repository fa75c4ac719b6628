import { forceQuorum, NEWEST_CLUSTER_VERSION, type RunningCluster } from "@ringtide/cluster";
import { dataGroup, type GroupNumber, META_GROUP } from "@ringtide/common";
import { RaftLog } from "@ringtide/raftlog";
import { expect, it } from "vitest";
import { readIdentity } from "../../src/formation/identity.ts";
import { FAST_ELECTIONS, nodeOptions } from "../support/nodes.ts";
import { addressesOf, simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const FENCED = { code: "NODE_REMOVED", message: expect.stringContaining("is fenced") };

/** Returns node 1. */
async function form(nodes: VirtualNodes, count: number, replicas = 3): Promise<RunningCluster> {
  await nodes.form(count, { ...FAST_ELECTIONS, replicas });
  const { cluster } = nodes.node(1);
  await nodes.until("the newest version is used", () => cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
  await nodes.pass(1000);
  return cluster;
}

function lostIn({ members }: Pick<RunningCluster, "members">): readonly number[] {
  return members.filter(({ isLost }) => isLost).map(({ id }) => id);
}

/** Leaves a stopped node's log as it is after the loss of acknowledged entries. */
async function markLogDamaged(nodes: VirtualNodes, id: number, group: GroupNumber): Promise<void> {
  nodes.kill(id);
  const process = nodes.machine(id).start();
  const {
    logDirectory: directory,
    segmentBytes,
    onFatal,
  } = nodeOptions(process, nodes.directory(id), addressesOf(id), []);
  const { disk, clock, logger, metrics } = process;
  const identity = (await readIdentity(disk, nodes.directory(id)))?.nodeUuid ?? "";
  const log = await RaftLog.open({
    disk,
    clock,
    logger,
    metrics,
    directory,
    identity,
    segmentBytes,
    mustExist: true,
    onFailure: onFatal,
  });
  await log.distrust(group);
  await log.close();
}

it("refuses to fence a node that responds, is unknown, or is heard by another survivor", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 3);
    const force = (node: number) => forceQuorum(one, { isTrial: false, lost: [node] });
    await expect(force(1)).rejects.toMatchObject({ code: "NODE_NOT_LOST" });
    await expect(force(3)).rejects.toMatchObject({ code: "NODE_NOT_LOST" });
    await expect(force(7)).rejects.toMatchObject({ code: "NODE_UNKNOWN" });
    nodes.world.network.partition([nodes.machine(1).name], [nodes.machine(3).name]);
    await expect(force(3)).rejects.toThrow("node 3 is not lost: node 2 still hears it");
    expect(nodes.all.flatMap(({ cluster }) => lostIn(cluster))).toEqual([]);
  }));

it("changes nothing in a trial, or if a silent voter is not named", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 3);
    for (const id of [2, 3]) nodes.kill(id);
    await nodes.pass(3000);
    expect(await forceQuorum(one, { isTrial: true })).toMatchObject({ fenced: [2, 3], withoutFence: [] });
    await expect(forceQuorum(one, { isTrial: false, lost: [2] })).rejects.toThrow(/node 3, .* add it to --lost/);
    await nodes.start(2);
    await one.coordinator.confirmMeta();
    expect(lostIn(one)).toEqual([]);
  }));

it("a sole survivor knows the time and hears a majority after a restart", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 3);
    for (const id of [2, 3]) nodes.kill(id);
    await nodes.pass(3000);
    await forceQuorum(one, { isTrial: false });
    await nodes.stop(1);
    const { cluster } = await nodes.start(1);
    await nodes.pass(5000);
    expect(cluster.metaFreshness.hearsMajority).toBe(true);
    expect(cluster.time.agreedMs).toBeDefined();
  }));

it("continues the meta group from a learner if no voter survives, and fences the silent learners too", () =>
  simulate(async (nodes) => {
    const { metaVoters } = await form(nodes, 7);
    expect(metaVoters).toEqual([1, 2, 3, 4, 5]);
    const learner = nodes.node(7).cluster;
    for (const id of [...metaVoters, 6]) nodes.kill(id);
    await nodes.pass(3000);
    const onlyVoters = forceQuorum(learner, { isTrial: false, lost: metaVoters });
    await expect(onlyVoters).rejects.toThrow("node 6, a member of meta, does not respond either");
    await expect(forceQuorum(learner, { isTrial: false })).rejects.toThrow("--lost 1,2,3,4,5,6 --accept-loss");
    const report = await forceQuorum(learner, { isTrial: false, acceptsLoss: true });
    expect(report).toMatchObject({ fenced: [1, 2, 3, 4, 5, 6] });
    await nodes.until("the meta group commits again", () => lostIn(learner.metaState).length === 6);
    await expect(nodes.start(6)).rejects.toMatchObject(FENCED);
  }));

it("a learner of the meta group recovers from a damaged log, and then replaces a lost voter", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 4);
    await nodes.stop(4);
    await markLogDamaged(nodes, 4, META_GROUP);
    nodes.kill(3);
    await one.coordinator.writeMeta(undefined, { kind: "markLost", node: 3 });
    await nodes.pass(3000);
    expect(one.metaVoters, "a voter is added before one is removed").toEqual([1, 2, 3]);
    const four = (await nodes.start(4)).cluster;
    await nodes.pass(5000);
    expect(four.replica(META_GROUP)?.status()).toMatchObject({ voters: [1, 2, 4], mayVote: true });
  }));

it("does not fence a running voter that has only lost log entries", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 3);
    const group = dataGroup(1, 0);
    nodes.kill(3);
    await nodes.stop(2);
    await nodes.pass(3000);
    await markLogDamaged(nodes, 2, group);
    const two = (await nodes.start(2)).cluster;
    await nodes.pass(3000);
    const report = await forceQuorum(one, { isTrial: false });
    expect(report).toMatchObject({ fenced: [3], groups: [{ lost: [2, 3] }] });
    await nodes.until("node 2 votes again", () => two.replica(group)?.status().mayVote === true);
  }));

it("a member that was down learns of the fence from the plan, and the fenced node remembers it", () =>
  simulate(async (nodes) => {
    const one = await form(nodes, 5, 5);
    for (const id of [4, 5]) nodes.kill(id);
    expect(await forceQuorum(one, { isTrial: false, lost: [5] })).toMatchObject({ groups: [], withoutFence: [4] });
    const four = (await nodes.start(4)).cluster;
    await nodes.pass(5000);
    expect(lostIn(four.metaState)).toEqual([5]);
    expect(four.replica(META_GROUP)?.status().voters).toEqual([1, 2, 3, 4]);
    for (const id of [1, 2, 3]) nodes.kill(id);
    await expect(nodes.start(5)).rejects.toMatchObject(FENCED);
    nodes.kill(4);
    await expect(nodes.start(5)).rejects.toMatchObject(FENCED);
  }));

it.each(["move", "split"])("recreates a group without a survivor only on request, despite a planned %s", (planned) =>
  simulate(async (nodes) => {
    const one = await form(nodes, 3, 1);
    const group = dataGroup(3, 0);
    nodes.kill(3);
    await nodes.pass(3000);
    const move = { kind: "moveGroup", group, home: 2, wanted: [2] } as const;
    await one.coordinator.writeMeta(undefined, planned === "move" ? move : { kind: "splitGroups", parts: 2 });
    await nodes.pass(3000);
    const listed = { group: "data(3,0)", members: [3], slots: [{ first: 6667, last: 9999 }] };
    expect(await forceQuorum(one, { isTrial: false })).toMatchObject({
      groups: [],
      fenced: [],
      withoutSurvivor: [{ ...listed, isRecreated: false }],
    });
    expect(await forceQuorum(one, { isTrial: false, acceptsLoss: true })).toMatchObject({
      fenced: [3],
      withoutSurvivor: [{ ...listed, isRecreated: true }],
    });
    await nodes.until("the group has left node 3", () => !one.metaState.plan.isUsed(3));
    await expect(nodes.start(3)).rejects.toMatchObject(FENCED);
  }),
);

it("fences nodes that find the survivor only through their seed list", () =>
  simulate(async (nodes) => {
    await form(nodes, 3);
    const moved = { ...addressesOf(1), metaPort: 1100, dataPort: 2100 };
    const seeds = [moved, addressesOf(2), addressesOf(3)];
    for (const id of [1, 2, 3]) nodes.kill(id);
    const { cluster } = await nodes.start(1, { changes: { addresses: moved, seeds } });
    await nodes.pass(3000);
    await forceQuorum(cluster, { isTrial: false });
    await expect(nodes.start(2, { changes: { seeds } })).rejects.toMatchObject(FENCED);

    const errors: Error[] = [];
    nodes.world.network.cutBoth("n1", "n3");
    await nodes.start(3, { changes: { seeds, onFatal: (error) => errors.push(error) } });
    nodes.world.network.healAll();
    await nodes.until("node 3 stops", () => errors.length > 0);
    expect(errors[0]).toMatchObject(FENCED);
  }));
