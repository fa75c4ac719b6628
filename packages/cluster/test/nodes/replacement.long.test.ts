import { type ClusterNode, type ClusterOptions, forceQuorum, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { dataGroup } from "@ringtide/common";
import { DiskImage } from "@ringtide/testkit";
import { describe, expect, it } from "vitest";
import { FAST_ELECTIONS } from "../support/nodes.ts";
import { read, readLast, write } from "../support/reads.ts";
import { addressesOf, simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

/** With one replica, only node 3 has this group. */
const GROUP = dataGroup(3, 0);
const ONLY_COPY = {
  code: "NO_LEADER",
  message: expect.stringMatching(/node 3 has the only copy of data\(3,0\).*force-quorum --lost 3 --accept-loss/),
};

/** Forms a cluster, and writes the value 1. */
async function form(nodes: VirtualNodes, count: number, changes: Partial<ClusterOptions>): Promise<void> {
  await nodes.form(count, { ...FAST_ELECTIONS, runFragment: readLast, generationIntervalMs: 1000, ...changes });
  const { metaState } = nodes.node(1).cluster;
  await nodes.until("the newest version is used", () => metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
  await write(nodes.node(1), 1, GROUP);
  await nodes.pass(1000);
}

/** Writes the value 2, and rolls the disk of node 3 back to before that. Returns its newest state. */
async function makeStale(nodes: VirtualNodes): Promise<DiskImage> {
  const { disk } = nodes.machine(3);
  const older = new DiskImage(disk);
  await write(nodes.node(1), 2, GROUP);
  await nodes.pass(3000);
  nodes.kill(3);
  const newest = new DiskImage(disk);
  older.putBack(disk);
  await nodes.pass(2000);
  return newest;
}

/** Starts the node of `machine` with --replace, at the address that node `at` had at first. */
function replace(nodes: VirtualNodes, machine: number, at: number, node?: number): Promise<ClusterNode> {
  nodes.world.network.assignName(`n${at}`, nodes.machine(machine).name);
  return nodes.start(machine, { changes: { addresses: addressesOf(at), join: { replace: true, node } } });
}

async function restart(nodes: VirtualNodes, id: number): Promise<void> {
  nodes.world.network.assignName(`n${id}`, `n${id}`);
  await nodes.start(id);
}

async function lastValue(nodes: VirtualNodes): Promise<string> {
  return (await read(nodes.clock, nodes.node(1), "strong", 20_000, GROUP)).value;
}

function lostNodes(nodes: VirtualNodes): readonly number[] {
  return nodes.node(1).cluster.members.flatMap(({ id, isLost }) => (isLost ? [id] : []));
}

describe("a node with the only copy of a group", () => {
  it("is not replaced from a stale directory, which stays as it is", () =>
    simulate(async (nodes) => {
      await form(nodes, 3, { replicas: 1 });
      const newest = await makeStale(nodes);
      await expect(replace(nodes, 3, 3)).rejects.toMatchObject(ONLY_COPY);
      expect(nodes.files(3).exists("replaced")).toBe(false);
      nodes.kill(3);
      newest.putBack(nodes.machine(3).disk);
      await restart(nodes, 3);
      expect(await lastValue(nodes)).toBe("2");
    }));

  it("continues from a stale directory only after --accept-stale and force-quorum", () =>
    simulate(async (nodes) => {
      await form(nodes, 3, { replicas: 1 });
      await makeStale(nodes);
      await nodes.start(3, { changes: { join: { replace: false, acceptsStale: true } } });
      await nodes.pass(5000);
      expect(nodes.replica(3, GROUP).raft.status().leader).toBe(0);
      const report = await forceQuorum(nodes.node(1).cluster, { isTrial: false });
      expect(report).toMatchObject({ groups: [{ group: "data(3,0)", node: 3 }], fenced: [] });
      expect(await lastValue(nodes)).toBe("1");
      await nodes.stop(3);
      await restart(nodes, 3);
      await write(nodes.node(1), 3, GROUP);
      expect(await lastValue(nodes)).toBe("3");
    }));

  it("survives --replace, force-quorum and being dead", () =>
    simulate(async (nodes) => {
      await form(nodes, 3, { replicas: 1, deadNodeAfterMs: 5000 });
      const { cluster } = nodes.node(1);
      nodes.kill(3);
      await expect(replace(nodes, 4, 3)).rejects.toMatchObject(ONLY_COPY);
      await expect(forceQuorum(cluster, { isTrial: false, lost: [3] })).rejects.toMatchObject(ONLY_COPY);
      await nodes.until("node 3 is dead", () => cluster.members.some(({ isDead }) => isDead));
      await nodes.pass(5000);
      await restart(nodes, 3);
      expect(await lastValue(nodes)).toBe("1");
    }));

  it("is replaced once its rows are given up", () =>
    simulate(async (nodes) => {
      await form(nodes, 3, { replicas: 1 });
      await makeStale(nodes);
      await expect(nodes.start(3)).rejects.toMatchObject({ code: "DATA_DIR_STALE" });
      await forceQuorum(nodes.node(1).cluster, { isTrial: false, lost: [3], acceptsLoss: true });
      // The new node would delete the last files of the group.
      await expect(replace(nodes, 3, 3)).rejects.toMatchObject({ code: "NODE_REMOVED", details: { isFenced: true } });
      await replace(nodes, 4, 3);
      await nodes.until("node 3 has left", () => nodes.node(1).cluster.isRemoved(3));
      expect(await lastValue(nodes)).toBe("");
    }));
});

it("a stale copy that is accepted catches up where other replicas have a majority", () =>
  simulate(async (nodes) => {
    await form(nodes, 3, { replicas: 3 });
    await makeStale(nodes);
    await nodes.start(3, { changes: { join: { replace: false, acceptsStale: true } } });
    await nodes.until("its replicas vote again", () =>
      nodes
        .node(3)
        .cluster.localStatus()
        .replicas.every(({ mayVote }) => mayVote),
    );
    nodes.kill(2);
    expect(await lastValue(nodes)).toBe("2");
  }));

it("one of two replicas is replaced only after force-quorum", () =>
  simulate(async (nodes) => {
    await form(nodes, 3, { replicas: 2 });
    nodes.kill(3);
    const refusal = { code: "NO_LEADER", message: expect.stringMatching(/needs a majority.*force-quorum/) };
    await expect(replace(nodes, 4, 3)).rejects.toMatchObject(refusal);
    expect(lostNodes(nodes)).toEqual([]);
    await forceQuorum(nodes.node(1).cluster, { isTrial: false });
    await replace(nodes, 4, 3);
    await nodes.until("node 3 has left", () => nodes.node(1).cluster.isRemoved(3));
    expect(await lastValue(nodes)).toBe("1");
  }));

it("the only node that holds an upgrade is replaced only by one that holds it too", () =>
  simulate(async (nodes) => {
    const held = { changes: { heldVersion: 6 } } as const;
    await nodes.form(3, FAST_ELECTIONS, () => held);
    for (const id of [1, 2]) nodes.node(id).cluster.changeLimits({ heldVersion: undefined });
    await nodes.pass(2000);
    nodes.kill(3);
    await expect(replace(nodes, 4, 3)).rejects.toThrow("would finish the upgrade");
    await nodes.start(4, { changes: { ...held.changes, addresses: addressesOf(3), join: { replace: true } } });
    await nodes.until("node 3 has left", () => nodes.node(1).cluster.isRemoved(3));
    expect(nodes.node(1).cluster.metaState.clusterVersion).toBe(6);
  }));

describe("a machine that has got the address of a node that is switched off", () => {
  it("replaces only the node that the operator names", () =>
    simulate(async (nodes) => {
      await form(nodes, 5, { replicas: 5 });
      for (const id of [2, 3]) nodes.kill(id);
      await expect(replace(nodes, 6, 2)).rejects.toThrow(/node 2 .* node 3 does not respond either.*--replace-node/);
      await expect(replace(nodes, 6, 2, 3)).rejects.toMatchObject({ code: "ADDRESS_IN_USE" });
      await expect(replace(nodes, 6, 6, 1)).rejects.toMatchObject({ code: "NODE_NOT_LOST" });
      await expect(replace(nodes, 6, 6, 9)).rejects.toMatchObject({ code: "NODE_UNKNOWN" });
      expect(lostNodes(nodes)).toEqual([]);
      await replace(nodes, 6, 6, 3);
      expect(lostNodes(nodes)).toEqual([3]);
      await restart(nodes, 2);
    }));

  it("replaces only the node of its stale directory", () =>
    simulate(async (nodes) => {
      await form(nodes, 5, { replicas: 5 });
      await makeStale(nodes);
      nodes.kill(2);
      await expect(replace(nodes, 3, 2)).rejects.toMatchObject({ code: "ADDRESS_IN_USE" });
      await expect(replace(nodes, 3, 2, 2)).rejects.toMatchObject({ code: "CONFIG_CONFLICT" });
      expect(nodes.files(3).exists("replaced")).toBe(false);
      await replace(nodes, 3, 3);
      expect(lostNodes(nodes)).toEqual([3]);
      await restart(nodes, 2);
    }));
});
