import { addressText, type ClusterNode, NEWEST_CLUSTER_VERSION, type NodeAddresses } from "@ringtide/cluster";
import { dataGroup, groupName, META_GROUP } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { FAST_ELECTIONS, writeCommand } from "../support/nodes.ts";
import { addressesOf, simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

/** Other ports on the machine of node `id`. */
function otherAddresses(id: number): NodeAddresses {
  return { ...addressesOf(id), metaPort: 1100, dataPort: 2100, clientPort: 3100 };
}

async function form(nodes: VirtualNodes): Promise<void> {
  await nodes.form(3, FAST_ELECTIONS);
  await nodes.until(
    "all know the newest version",
    () => nodes.node(1).cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION,
  );
}

/** The members' addresses, as each node knows them. */
function addressBook(nodes: readonly ClusterNode[]): string[] {
  return nodes.map(({ cluster }) => cluster.members.map(({ addresses }) => addressText(addresses)).join(" "));
}

function planned({ cluster }: ClusterNode): string[] {
  return cluster.metaState.members.map(({ addresses }) => addressText(addresses));
}

function series(path: string) {
  return { kind: "createSeries", series: [{ path, type: DataType.DOUBLE, encoding: "", compression: "" }] } as const;
}

const groups = (count: number) => Array.from({ length: count }, (_, i) => dataGroup(i + 1, 0));

it("a node that returns at another address is found, even when a majority depends on it", () =>
  simulate(async (nodes) => {
    await form(nodes);
    const [first, other] = [nodes.node(1), otherAddresses(2)];
    await nodes.stop(2);
    await nodes.stop(3);
    const moved = await nodes.start(2, { changes: { addresses: other } });
    expect(moved.cluster.self).toBe(2);
    for (const group of groups(3)) await writeCommand(first, group, series(`root.a.${groupName(group)[5]}.s`));
    await nodes.until("the plan has the new address", () => planned(first)[1] === addressText(other));

    // This node learns the address from its data directory and the others, not from its seed list.
    await nodes.start(3);
    const where = [addressesOf(1), other, addressesOf(3)].map(addressText).join(" ");
    await nodes.until("all know where all are", () => addressBook(nodes.all).every((text) => text === where));
  }));

it("nodes find each other through the seeds after all of them have moved", () =>
  simulate(async (nodes) => {
    await form(nodes);
    for (const id of [1, 2, 3]) await nodes.stop(id);
    const now = [1, 2, 3].map(otherAddresses);
    await Promise.all(now.map((addresses, i) => nodes.start(i + 1, { changes: { addresses, seeds: now } })));
    for (const group of groups(3)) await writeCommand(nodes.node(1), group, series(`root.b.${groupName(group)[5]}.s`));
    await nodes.until("the plan has the new addresses", () =>
      nodes.all.every((node) => planned(node).join() === now.map(addressText).join()),
    );
  }));

it("a copy of a node's directory does not start while the node is running", () =>
  simulate(async (nodes) => {
    await form(nodes);
    nodes.files(4).write("identity.json", nodes.files(2).read("identity.json"));
    await expect(nodes.start(4, { changes: { seeds: [1, 2, 3, 4].map(addressesOf) } })).rejects.toMatchObject({
      code: "DATA_DIR_IN_USE",
      message: expect.stringContaining(addressText(addressesOf(2))),
    });
    expect(nodes.node(1).cluster.replica(META_GROUP)?.raft.stopped).toBeUndefined();
  }));
