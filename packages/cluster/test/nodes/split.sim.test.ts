import { type ClusterNode, forceQuorum, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { dataGroup, type GroupNumber, slotOf } from "@ringtide/common";
import { encodeCommand } from "@ringtide/engine";
import { EntryKind } from "@ringtide/raft";
import { expect, it } from "vitest";
import { encodeSplit } from "../../src/data/split-entry.ts";
import type { RaftGroup } from "../../src/group/raft-group.ts";
import { FAST_ELECTIONS, GROUP, newRequest, replicaOf, writeCommand } from "../support/nodes.ts";
import { read } from "../support/reads.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const DEVICES = Array.from({ length: 40 }, (_, i) => `root.plant.d${i}`);
const MEASUREMENT = "s";

function rowOf(device: string, time: bigint) {
  return { device, time, measurements: [MEASUREMENT], values: [{ kind: "integer", value: time }] } as const;
}

function groupOf({ cluster: { metaState } }: ClusterNode, device: string): GroupNumber {
  return metaState.table.groupOfSlot(slotOf(device, { name: "device-hash", slotCount: 10_000, salt: 2333 }));
}

/** The devices of the cluster that a node has, by group. */
function devicesOn(node: ClusterNode, groups: readonly GroupNumber[]): Record<number, readonly string[]> {
  return Object.fromEntries(
    groups.map((group) => {
      const { storage } = replicaOf(node, group);
      return [group, DEVICES.filter((device) => storage.schema.find(device, MEASUREMENT) !== undefined)];
    }),
  );
}

const leads = (raft: RaftGroup) => raft.status().role === "leader";

async function splitInTwo(nodes: VirtualNodes, node: ClusterNode): Promise<readonly GroupNumber[]> {
  await node.cluster.coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 });
  const { metaState } = node.cluster;
  await nodes.until("all groups have split", () => metaState.table.groups.every(({ parts }) => parts === undefined));
  return metaState.table.groups.filter(({ group, origin }) => (origin?.group ?? group) === GROUP).map((p) => p.group);
}

/** Returns node 1 once the cluster has a version that can split groups. */
async function formThree(nodes: VirtualNodes): Promise<ClusterNode> {
  await nodes.form(3, FAST_ELECTIONS);
  const one = nodes.node(1);
  await nodes.until(
    "all know the newest version",
    () => one.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION,
  );
  return one;
}

it("a group splits: each part has its own devices and leader, and survives a restart", () =>
  simulate(async (nodes) => {
    await nodes.form(3, FAST_ELECTIONS);
    const [one, two, three] = [nodes.node(1), nodes.node(2), nodes.node(3)];
    await nodes.until(
      "all know the newest version",
      () => one.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION,
    );
    const own = DEVICES.filter((device) => groupOf(one, device) === GROUP);
    await writeCommand(one, GROUP, { kind: "insertRows", rows: own.map((device) => rowOf(device, 1n)) });
    const request = newRequest();
    const again = (epoch: number) =>
      encodeCommand({ ...request, retry: true }, { kind: "insertRows", rows: [rowOf(own[0] as string, 2n)] }, epoch);
    await one.cluster.coordinator.write(GROUP, request, () => again(0));

    const parts = await splitInTwo(nodes, one);
    expect(parts).toHaveLength(2);
    await expect(one.cluster.coordinator.write(GROUP, undefined, () => again(0))).rejects.toMatchObject({
      code: "SLOT_NOT_OWNED",
    });
    const planned = Object.fromEntries(
      parts.map((group) => [group, own.filter((device) => groupOf(one, device) === group)]),
    );
    expect(Object.values(planned).every((devices) => devices.length > 0)).toBe(true);
    for (const node of [one, two, three]) {
      await nodes.until("the replicas of all parts are here", () => parts.every((part) => node.cluster.replica(part)));
      expect(devicesOn(node, parts)).toEqual(planned);
      // A query that was planned before the split would miss the devices of the new part.
      await expect(read(nodes.clock, node, "strong")).rejects.toMatchObject({ code: "SLOT_NOT_OWNED" });
    }
    // Both parts remember the requests that the group applied.
    for (const part of parts) {
      const epoch = one.cluster.metaState.epochOf(part);
      const { index } = await one.cluster.coordinator.write(part, request, () => again(epoch));
      expect(index).toBeGreaterThan(epoch);
      const { schema } = replicaOf(one, part).storage;
      expect(schema.find(own[0] as string, MEASUREMENT) !== undefined).toBe(planned[part]?.includes(own[0] as string));
      const [device] = planned[part] ?? [];
      await writeCommand(one, part, { kind: "insertRows", rows: [rowOf(device as string, 3n)] });
    }

    await nodes.stop(2);
    const restarted = await nodes.start(2);
    expect(devicesOn(restarted, parts)).toEqual(planned);
    await nodes.until("no file has data of another group", () =>
      parts.every((part) => replicaOf(one, part).storage.filesToClean().length === 0),
    );
  }));

it("serves a group again that split twice for one planned split, and can split it further", () =>
  simulate(async (nodes) => {
    await nodes.form(3, FAST_ELECTIONS);
    const one = nodes.node(1);
    const { metaState } = one.cluster;
    await nodes.until("all know the newest version", () => metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
    const own = DEVICES.filter((device) => groupOf(one, device) === GROUP);
    await writeCommand(one, GROUP, { kind: "insertRows", rows: own.map((device) => rowOf(device, 1n)) });
    await one.cluster.coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 });
    const parts = metaState.table.plan(GROUP)?.parts ?? [];
    await nodes.until("all groups have split", () => metaState.table.splitting.length === 0);

    // This is what a leader of release 0.2.0 could do when it applied its split late.
    const leader = [1, 2, 3].map((id) => nodes.replica(id).raft).find(leads);
    const payload = encodeSplit({ epoch: metaState.epochOf(GROUP), encoderVersion: 2, digestVersion: 1, parts });
    const again = await leader?.propose({ kind: EntryKind.SPLIT, session: 0, sequence: 0, payload }, 5000);
    await nodes.until("the plan knows", () => metaState.epochOf(GROUP) === again?.index);
    const write = async (time: bigint) => {
      for (const device of own)
        await writeCommand(one, groupOf(one, device), { kind: "insertRows", rows: [rowOf(device, time)] });
    };
    await write(2n);
    await splitInTwo(nodes, one);
    await write(3n);
  }));

it("serves no snapshot from before a split, which has the data of all parts", () =>
  simulate(async (nodes) => {
    const one = await formThree(nodes);
    const own = DEVICES.filter((device) => groupOf(one, device) === GROUP);
    await writeCommand(one, GROUP, { kind: "insertRows", rows: own.map((device) => rowOf(device, 1n)) });
    await one.cluster.coordinator.flush(GROUP);
    await nodes.until("the file is closed here", () => replicaOf(one, GROUP).storage.checkpointIndex > 0);
    const open = () => one.cluster.snapshots.open({ group: GROUP, fromIndex: 0 });
    const before = await open();
    expect(await open()).toBe(before);

    await splitInTwo(nodes, one);
    await nodes.until("the group has split here", () => replicaOf(one, GROUP).storage.epoch > before.index);
    // A receiver may still be fetching the old one, so the next one has to wait.
    await expect(open()).rejects.toMatchObject({ code: "OVERLOADED" });
  }));

it("a group splits although its other replicas are permanently lost", () =>
  simulate(async (nodes) => {
    const one = await formThree(nodes);
    for (const number of [2, 3]) await nodes.stop(number);
    const groups = one.cluster.metaState.table.groups.length + 1;
    const lost = async () => (await forceQuorum(one.cluster, { isTrial: true })).groups;
    await nodes.poll("all groups count as lost", async () => (await lost()).length === groups);
    await forceQuorum(one.cluster, { isTrial: false });
    await nodes.until("the lost replicas are members again, as learners", () => {
      const { leaderReady, configuration } = replicaOf(one, GROUP).raft.status();
      return leaderReady && configuration.learners.length === 2;
    });
    expect(await splitInTwo(nodes, one)).toHaveLength(2);
  }));

it("groups split although one has no leader, and not while moves are paused", () =>
  simulate(async (nodes) => {
    await nodes.form(3, { ...FAST_ELECTIONS, replicas: 1 });
    const two = nodes.node(2);
    const { metaState, coordinator } = two.cluster;
    await nodes.until("all know the newest version", () => metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
    await nodes.stop(1);
    await coordinator.writeMeta(undefined, { kind: "pauseMoves", isPaused: true });
    await coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 });
    const splitting = () => metaState.table.splitting.map(({ group }) => group);
    await nodes.until("the split is planned", () => splitting().length > 0);
    expect(splitting()).toEqual([GROUP, dataGroup(2, 0), dataGroup(3, 0)]);
    expect(metaState.partsOf(dataGroup(2, 0))).toBeUndefined();
    await coordinator.writeMeta(undefined, { kind: "pauseMoves", isPaused: false });
    await nodes.until("another group has split", () => splitting().length === 2);
    expect(splitting()).toContain(GROUP);
  }));
