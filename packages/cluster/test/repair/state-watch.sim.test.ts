import { type ClusterNode, stateDifference } from "@ringtide/cluster";
import { encodeCommand } from "@ringtide/engine";
import { timeAt } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { scanDevice } from "../../../../test/support/device-reads.ts";
import { GROUP, replicaOf, writeCommand } from "../support/nodes.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

/** What the nodes have logged about replicas that differ. */
const found = (nodes: VirtualNodes) => nodes.logged("replicas differ").map(({ fields }) => fields);

function row(time: number) {
  const value = { kind: "integer", value: BigInt(time) } as const;
  return { device: "root.a.d", time: BigInt(time), measurements: ["s"], values: [value] };
}

const write = (node: ClusterNode, time: number) => writeCommand(node, GROUP, { kind: "insertRows", rows: [row(time)] });

/** Flushes on all nodes. */
async function closeAll(nodes: VirtualNodes): Promise<void> {
  const first = nodes.node(1);
  await first.cluster.coordinator.flush(GROUP);
  const { checkpointIndex } = replicaOf(first, GROUP).storage;
  await nodes.until("all nodes have the checkpoint", () =>
    nodes.all.every((node) => replicaOf(node, GROUP).storage.checkpointIndex >= checkpointIndex),
  );
}

/** Changes the leader, which triggers a comparison. */
async function changeLeader(nodes: VirtualNodes): Promise<void> {
  const leader = nodes.all.find((node) => replicaOf(node, GROUP).raft.status().role === "leader");
  const next = nodes.all.find((node) => node !== leader);
  if (leader === undefined || next === undefined) throw new Error("there is a leader, and another node");
  replicaOf(leader, GROUP).raft.transferLeadership(next.cluster.self);
  await nodes.until("another node leads", () => replicaOf(next, GROUP).raft.status().role === "leader");
}

/** Makes one node apply the next entries differently, as a bug or a bit flip would. Returns their log index. */
async function spoil(nodes: VirtualNodes, spoiled: ClusterNode): Promise<number> {
  const first = nodes.node(1);
  const { storage } = replicaOf(spoiled, GROUP);
  const apply = storage.apply.bind(storage);
  storage.apply = (index) => apply(index, encodeCommand(undefined, { kind: "insertRows", rows: [row(77)] }));
  await write(first, 2);
  await closeAll(nodes);
  storage.apply = apply;
  return replicaOf(first, GROUP).storage.checkpointIndex;
}

async function timesAt(node: ClusterNode): Promise<readonly bigint[]> {
  const range = { from: 0n, to: 100n };
  const request = { device: "root.a.d", measurements: ["s"], range, descending: false };
  const times: bigint[] = [];
  const scan = scanDevice(replicaOf(node, GROUP).storage, { ...request, signal: new AbortController().signal });
  for await (const batch of scan)
    if (batch.times !== undefined) for (let i = 0; i < batch.rows; i++) times.push(timeAt(batch.times, i));
  return times;
}

it.each([1, 3])("repairs a replica that has applied an entry differently, on node %i of 3", (number) =>
  simulate(async (nodes) => {
    await nodes.form(3);
    await write(nodes.node(1), 1);
    await closeAll(nodes);
    const spoiled = nodes.node(number);
    const since = await spoil(nodes, spoiled);
    expect(await timesAt(spoiled)).toEqual([1n, 77n]);
    const others = [1, 2, 3].filter((id) => id !== number);
    const difference = { since, parties: [others, [number]], hasMajority: true };
    expect(stateDifference(await nodes.node(2).cluster.clusterStatus(), GROUP, [1, 2, 3])).toEqual(difference);
    await changeLeader(nodes);
    // The other nodes may not compare until it is already repaired.
    await nodes.until("a node has said it", () => found(nodes).length > 0);
    expect(found(nodes)).toContainEqual(
      expect.objectContaining({
        group: "data(1,0)",
        since,
        nodes: `nodes ${others.join(", ")} against node ${number}`,
      }),
    );
    const digests = () => nodes.all.map((node) => replicaOf(node, GROUP).storage.stateDigests.at(-1)?.digest);
    await nodes.until("it agrees with the others", () => new Set(digests()).size === 1);
    await write(nodes.node(2), 3);
    const last = Math.max(...nodes.all.map((node) => replicaOf(node, GROUP).raft.status().lastIndex));
    await nodes.until("it applies what follows", () =>
      nodes.all.every((node) => replicaOf(node, GROUP).storage.appliedIndex >= last),
    );
    for (const node of nodes.all) expect(await timesAt(node)).toEqual([1n, 2n, 3n]);
    expect(replicaOf(spoiled, GROUP).raft.status().mayVote).toBe(true);
    // The former state, and the file with the marks.
    expect(nodes.files(number).list("aside")).toHaveLength(2);
  }),
);

it("changes nothing while no majority agrees", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    await write(nodes.node(1), 1);
    await closeAll(nodes);
    await spoil(nodes, nodes.node(3));
    await nodes.stop(1);
    await nodes.until("the others have said it", () => found(nodes).length >= 2);
    await nodes.pass(3000);
    expect(await timesAt(nodes.node(2))).toEqual([1n, 2n]);
    expect(await timesAt(nodes.node(3))).toEqual([1n, 77n]);
    expect(nodes.files(3).list("")).not.toContain("aside");
  }));

it("reports nothing for replicas that agree, whenever they flush and restart", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    for (let time = 0; time < 3; time++) {
      await write(nodes.node(1), time);
      await closeAll(nodes);
    }
    await changeLeader(nodes);
    const digests = nodes.all.map((node) => replicaOf(node, GROUP).storage.stateDigests);
    expect(digests[0]?.length).toBeGreaterThan(1);
    expect(digests[1]).toEqual(digests[0]);
    expect(digests[2]).toEqual(digests[0]);
    await nodes.pass(3000);
    expect(found(nodes)).toEqual([]);
  }));
