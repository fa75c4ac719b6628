import { type ClusterNode, type ClusterOptions, stateDifference } from "@ringtide/cluster";
import { dataGroup } from "@ringtide/common";
import { ALL_TIMES, encodeCommand } from "@ringtide/engine";
import { amount } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { replicaOf, writeCommand } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

const GROUP = dataGroup(1, 0);
/** Offsets from the detection of the difference, in ms of virtual time. The repair takes a few hundred ms. */
const MOMENTS = [0, 3, 8, 15, 25, 40, 60, 90, 130, 200].filter((_, i) => i % amount(3, 1) === 0);

const SHORT_LOGS = { segmentBytes: 4096, memoryEntriesMin: 4, memoryEntriesMax: 8, logRetainEntries: 20 };

function insert(time: number) {
  const values = [{ kind: "integer", value: BigInt(time) } as const];
  return {
    kind: "insertRows",
    rows: [{ device: "root.a.d", time: BigInt(time), measurements: ["s"], values }],
  } as const;
}

async function countRows(node: ClusterNode): Promise<number> {
  const read = { device: "root.a.d", measurement: "s", range: ALL_TIMES, signal: new AbortController().signal };
  let rows = 0;
  for await (const piece of replicaOf(node, GROUP).storage.pieces(read))
    rows += piece.kind === "statistics" ? piece.statistics.count : piece.batch.rows;
  return rows;
}

/** Starts three nodes. `spoil` makes node 3 apply an entry differently, as a bug or a bit flip would. */
async function startThree(changes: Partial<ClusterOptions> = {}) {
  const nodes = new VirtualNodes(changes);
  const all = [1, 2, 3];
  await nodes.during(Promise.all(all.map((id) => nodes.start(id))));
  const node = (id: number) => nodes.running.get(id) as ClusterNode;
  const running = () => Array.from(nodes.running.keys()).sort();
  const first = () => node(running()[0] ?? 0);
  const storages = () => running().map((id) => replicaOf(node(id), GROUP).storage);
  let time = 0;
  const write = () => nodes.during(writeCommand(first(), GROUP, insert(++time)));
  const close = async () => {
    await nodes.during(first().cluster.coordinator.flush(GROUP));
    const index = replicaOf(first(), GROUP).storage.checkpointIndex;
    await nodes.until("all have the checkpoint", () => storages().every((one) => one.checkpointIndex >= index));
  };
  await write();
  await close();
  const spoil = async () => {
    const { storage } = replicaOf(node(3), GROUP);
    const apply = storage.apply.bind(storage);
    storage.apply = (index) => apply(index, encodeCommand(undefined, insert(77)));
    await write();
    await close();
    storage.apply = apply;
  };
  const restart = async () => {
    nodes.kill(3);
    await nodes.during(nodes.start(3));
  };
  /** The number of distinct states. */
  const states = () => new Set(storages().map(({ stateDigests }) => stateDigests.at(-1)?.digest)).size;
  const isOut = () => node(1).cluster.peers.livenessOf(3)?.unfitReasons?.has(GROUP) === true;
  const isMended = () => nodes.until("it agrees with the others", () => states() === 1 && !isOut(), 120_000);
  /** Keeps node 2 down until the others have truncated the entries that it is missing. */
  const leaveBehind = async () => {
    const { lastIndex } = replicaOf(node(2), GROUP).raft.status();
    nodes.kill(2);
    for (let row = 0; row < 100; row++) await write();
    await close();
    const isCut = (id: number) => replicaOf(node(id), GROUP).raft.status().firstIndex > lastIndex + 1;
    await nodes.until("the logs are truncated", () => isCut(1) && isCut(3));
  };
  return { nodes, node, write, close, spoil, restart, states, isOut, isMended, leaveBehind };
}

it.each(MOMENTS)(
  "resumes repairing a replica that differs after kill -9, %i ms after the difference was found",
  async (ms) => {
    const { nodes, node, write, close, spoil, restart, states, isOut, isMended } = await startThree();
    await spoil();
    expect(states()).toBe(2);
    await nodes.until("node 3 says that its replica differs", isOut, 120_000);
    await nodes.pass(ms);
    await restart();
    await isMended();
    await write();
    await close();
    expect(states()).toBe(1);
    expect(replicaOf(node(3), GROUP).raft.status().mayVote).toBe(true);
  },
);

it("keeps a replica out of service that differs again within a day, across restarts, until a full repair", async () => {
  const { nodes, node, write, close, spoil, restart, states, isOut, isMended } = await startThree();
  const told = () => {
    const { statesAside, replicas } = node(3).cluster.localStatus();
    return { statesAside, differs: replicas.find(({ group }) => group === GROUP)?.differs };
  };
  expect(told()).toEqual({ statesAside: undefined, differs: undefined });
  await spoil();
  await nodes.until("node 3 says what it does", () => told().differs === "mending", 120_000);
  await isMended();
  await nodes.until("node 3 agrees with the others", () => told().differs === undefined);
  await spoil();
  await nodes.until("node 3 says that its replica differs", isOut, 120_000);
  await nodes.pass(60_000);
  expect(told()).toEqual({ statesAside: 1, differs: "out" });
  expect(node(1).cluster.hasDifference(GROUP)).toBe(true);
  expect(states()).toBe(2);
  await restart();
  await nodes.until("node 3 says it again", isOut);
  await write();
  await close();
  await nodes.pass(60_000);
  expect([states(), isOut()]).toEqual([2, true]);
  // The remaining node agreed with it before.
  nodes.kill(2);
  await nodes.pass(70_000);
  expect(isOut()).toBe(true);
  await nodes.during(nodes.start(2));
  // This is what nodetool doctor advises.
  await nodes.during(node(1).cluster.jobs.begin({ kind: "full", nodes: [3] }));
  await isMended();
  expect(told()).toMatchObject({ differs: undefined });
});

it.each(["keeps running", "restarts", "crashes during the installation"])(
  "returns a replaced replica to service that %s, although the others are too damaged to be compared",
  async (what) => {
    const { nodes, node, spoil, restart, states, isOut, isMended } = await startThree();
    await spoil();
    if (what === "crashes during the installation") {
      await nodes.until("the new state is stored", () => nodes.logged("installed a snapshot").length > 0, 120_000);
      await restart();
    }
    await nodes.until("node 3 has the state of the others", () => states() === 1, 120_000);
    await nodes.pass(200);
    expect(isOut()).toBe(true);
    const storageOf = (id: number) => replicaOf(node(id), GROUP).storage;
    for (const id of [1, 2]) nodes.files(id).flipBit(`groups/${GROUP}/${storageOf(3).files()[0]?.name}`, 20);
    for (const id of [1, 2]) node(id).cluster.clearCaches();
    // Only a snapshot of node 3 can repair the others once it has compacted the file.
    await nodes.during(node(1).cluster.coordinator.compactFiles(GROUP, true));
    const damaged = () => [1, 2].filter((id) => storageOf(id).damagedFiles().length > 0);
    await nodes.until("the compaction has found the damage", () => damaged().length === 2);
    if (what === "restarts") await restart();
    await isMended();
    await nodes.until("the files are repaired", () => damaged().length === 0);
  },
);

it("warns about an unverified snapshot also when the third replica is out of service", async () => {
  const { nodes, node, write, close, spoil, isOut, isMended } = await startThree();
  await spoil();
  await isMended();
  await nodes.pass(10_000);
  await spoil();
  await nodes.until("node 3 says that its replica differs", isOut, 120_000);
  const warnings = () => nodes.logged("sending a snapshot not compared").length;
  const open = () => nodes.during(node(1).cluster.snapshots.open({ group: GROUP, fromIndex: 0 }));
  await open();
  expect(warnings()).toBe(0);
  nodes.kill(2);
  await write();
  await close();
  await open();
  expect(warnings()).toBe(1);
});

it("sends no snapshot of a replica that differs, even before it was compared", async () => {
  const { nodes, node, spoil } = await startThree();
  await spoil();
  const open = (id: number) => nodes.during(node(id).cluster.snapshots.open({ group: GROUP, fromIndex: 0 }));
  await expect(open(3)).rejects.toMatchObject({ code: "DISK_CORRUPT" });
  expect(await open(1)).toMatchObject({ group: GROUP });
});

it("sends no snapshot of it when the operator has declared the node good only for other groups", async () => {
  const { nodes, node, spoil } = await startThree();
  nodes.kill(1);
  await spoil();
  const other = dataGroup(2, 0);
  await nodes.during(node(2).cluster.jobs.begin({ kind: "full", nodes: [2], groups: [other], from: 3 }));
  const opened = nodes.during(node(3).cluster.snapshots.open({ group: GROUP, fromIndex: 0 }));
  await expect(opened).rejects.toMatchObject({ code: "DISK_CORRUPT" });
});

it.each(["the regular comparison", "a snapshot that was asked for"])(
  "sends no snapshot while it is unknown which replica is right, even alone and after a restart: found by %s",
  async (finder) => {
    const { nodes, node, spoil, restart } = await startThree();
    const refusesSnapshot = async () => {
      const opened = nodes.during(node(3).cluster.snapshots.open({ group: GROUP, fromIndex: 0 }));
      await expect(opened).rejects.toMatchObject({ code: "DISK_CORRUPT" });
    };
    await nodes.pass(5000);
    nodes.kill(1);
    await spoil();
    await (finder === "the regular comparison" ? nodes.pass(70_000) : refusesSnapshot());
    nodes.kill(2);
    await refusesSnapshot();
    await restart();
    await refusesSnapshot();
  },
);

it.each([0, 30_000, 70_000])(
  "repairs all replicas when one that agreed returns far behind, after %i ms",
  async (ms) => {
    const { nodes, node, spoil, isMended, leaveBehind } = await startThree(SHORT_LOGS);
    await nodes.pass(5000);
    await spoil();
    await leaveBehind();
    await nodes.pass(ms);
    const right = replicaOf(node(1), GROUP).storage;
    await nodes.during(nodes.start(2));
    await isMended();
    expect(replicaOf(node(1), GROUP).storage).toBe(right);
  },
);

it.each([1, 3])(
  "is repaired from node %i, which is declared good, when the third one lags too far to compare",
  async (good) => {
    const { nodes, node, write, close, spoil, states, leaveBehind } = await startThree(SHORT_LOGS);
    await nodes.pass(5000);
    await leaveBehind();
    await spoil();
    await nodes.pass(70_000);
    await nodes.during(nodes.start(2));
    await write();
    await nodes.pass(70_000);
    expect(states()).toBe(3);
    const digest = replicaOf(node(good), GROUP).storage.stateDigests.at(-1);
    await nodes.during(node(1).cluster.jobs.begin({ kind: "partial", nodes: [1, 2, 3], from: good }));
    await nodes.until("all have one state", () => states() === 1, 120_000);
    await close();
    expect(replicaOf(node(good), GROUP).storage.stateDigests).toContainEqual(digest);
  },
);

it("finishes the repair of a node that lags too far to be compared with the good one", async () => {
  const { nodes, node, spoil, leaveBehind } = await startThree(SHORT_LOGS);
  await leaveBehind();
  await spoil();
  await nodes.pass(70_000);
  await nodes.during(nodes.start(2));
  await nodes.during(node(1).cluster.jobs.begin({ kind: "partial", nodes: [2], from: 3 }));
  await nodes.pass(70_000);
  expect((await nodes.during(node(1).cluster.jobs.parts())).get(2)?.state).toBe("done");
});

it("keeps linking its files after a snapshot for the only other replica that is right", async () => {
  const { nodes, node, write, close, spoil, isOut, isMended, leaveBehind } = await startThree(SHORT_LOGS);
  for (const isFirst of [true, false]) {
    await spoil();
    await nodes.until("node 3 says that its replica differs", isOut, 120_000);
    if (isFirst) await isMended();
    await nodes.pass(10_000);
  }
  await leaveBehind();
  await nodes.during(nodes.start(2));
  await nodes.pass(20_000);
  await write();
  await close();
  expect(await nodes.during(node(1).cluster.confirmState(GROUP, 10_000))).toBe(true);
});

it("sends snapshots again after the node was declared good, although it once sent an unverified one", async () => {
  const { nodes, node, write, close, spoil, states, leaveBehind } = await startThree(SHORT_LOGS);
  await leaveBehind();
  await nodes.pass(5000);
  await spoil();
  // Node 2 becomes a copy of node 1, which is right. So the two do not outvote node 3.
  nodes.kill(3);
  await nodes.during(nodes.start(2));
  await nodes.until("node 2 has the state of node 1", () => states() === 1);
  await nodes.during(nodes.start(3));
  await nodes.pass(70_000);
  await leaveBehind();
  for (let checkpoint = 0; checkpoint < 20; checkpoint++) {
    await write();
    await close();
  }
  await nodes.pass(70_000);
  await nodes.during(node(1).cluster.jobs.begin({ kind: "partial", nodes: [1, 3], from: 1 }));
  await nodes.until("node 3 has the state of node 1", () => states() === 1, 120_000);
  await nodes.pass(70_000);

  await nodes.during(nodes.start(2));
  await nodes.until("node 2 has caught up", () => states() === 1, 120_000);
  expect(await nodes.during(node(1).cluster.confirmState(GROUP, 5000))).toBe(true);
});

describe("a wrong replica, and one that received its state unverified", () => {
  /** Node 3 is wrong, node 2 is its copy, and node 1 is back. */
  async function copied() {
    const three = await startThree(SHORT_LOGS);
    const { nodes, node } = three;
    await three.leaveBehind();
    await nodes.pass(5000);
    await three.spoil();
    const right = replicaOf(node(1), GROUP).storage.stateDigests.at(-1);
    nodes.kill(1);
    await nodes.during(nodes.start(2));
    await nodes.until("node 2 has the state of node 3", () => three.states() === 1);
    await three.restart();
    await nodes.during(nodes.start(1));
    await nodes.pass(70_000);
    return { ...three, right };
  }

  it("are no majority, and get the state of the node that is declared good", async () => {
    const { nodes, node, write, close, states, right } = await copied();
    const difference = stateDifference(await nodes.during(node(1).cluster.clusterStatus()), GROUP, [1, 2, 3]);
    expect(difference).toMatchObject({ parties: [[2, 3], [1]], hasMajority: false, copied: [3] });
    await nodes.during(node(1).cluster.comparison.all((group) => group === GROUP, 10_000));
    await nodes.pass(70_000);
    expect(node(1).cluster.localStatus().statesAside).toBeUndefined();

    await nodes.during(node(1).cluster.jobs.begin({ kind: "partial", nodes: [1, 2, 3], from: 1 }));
    await nodes.until("all have one state", () => states() === 1, 120_000);
    expect(replicaOf(node(1), GROUP).storage.stateDigests).toContainEqual(right);
    await write();
    await close();
    await nodes.pass(70_000);
    expect(
      node(3)
        .cluster.localStatus()
        .replicas.filter(({ gaveUncompared }) => gaveUncompared),
    ).toEqual([]);
    for (const id of [1, 2, 3]) expect(await nodes.during(node(id).cluster.confirmState(GROUP, 5000))).toBe(true);
  });

  it("do not outvote the node that is declared good when it restarts during the repair", async () => {
    const { nodes, node, states } = await copied();
    // A restart forgets earlier digests, so this compares the rows.
    const rows = () => nodes.during(Promise.all([1, 2, 3].map((id) => countRows(node(id)))));
    expect(await rows()).toEqual([102, 101, 101]);
    nodes.kill(1);
    await nodes.during(node(2).cluster.jobs.begin({ kind: "partial", nodes: [1, 2, 3], from: 1 }));
    await nodes.pass(10_000);
    await nodes.during(nodes.start(1));
    await nodes.until("all have one state", () => states() === 1, 120_000);
    expect(await rows()).toEqual([102, 102, 102]);
  });

  it("do not clear each other while the third one is down", async () => {
    const { nodes, node } = await copied();
    nodes.kill(1);
    await nodes.pass(70_000);
    for (const id of [2, 3]) {
      const opened = nodes.during(node(id).cluster.snapshots.open({ group: GROUP, fromIndex: 0 }));
      await expect(opened).rejects.toMatchObject({ code: "DISK_CORRUPT" });
    }
  });

  it("are no majority in the parts of their group either", async () => {
    const { nodes, node } = await copied();
    const { metaState, coordinator } = node(1).cluster;
    await nodes.during(coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 }));
    await nodes.until(
      "all have split",
      () => metaState.table.groups.every(({ parts }) => parts === undefined),
      200_000,
    );
    await nodes.pass(70_000);
    expect(metaState.table.groups).toHaveLength(6);
    expect(node(1).cluster.localStatus().statesAside).toBeUndefined();
  });
});
