import type { ClusterNode } from "@ringtide/cluster";
import { type Disk, META_GROUP, wrapDisk } from "@ringtide/common";
import { expect, it } from "vitest";
import { newRequest } from "../support/nodes.ts";
import { formSmall, SHORT } from "../support/small-logs.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

/** Waits until all running nodes have truncated the log, because any of them may lead when another returns. */
function metaLogIsTruncated(nodes: VirtualNodes): Promise<void> {
  const isCut = ({ cluster }: ClusterNode) => (cluster.replica(META_GROUP)?.raft.status().firstIndex ?? 0) > 200;
  return nodes.until("the meta log is truncated without the stopped node", () => nodes.all.every(isCut));
}

it("recovers the meta group by a snapshot", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, SHORT);
    await nodes.stop(3);
    const paths = Array.from({ length: 300 }, (_, i) => `root.sg${i}`);
    for (const path of paths)
      await nodes.node(1).cluster.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path });
    const { metaState } = nodes.node(1).cluster;
    await metaLogIsTruncated(nodes);
    const back = await nodes.start(3);
    await nodes.until(
      "its meta state is the others'",
      () => back.cluster.metaState.appliedIndex >= metaState.appliedIndex,
    );
    expect(back.cluster.metaState.storageGroups).toEqual([...paths].sort());
    await nodes.until("it has installed a snapshot", () => nodes.hasInstalledSnapshot(3, META_GROUP));
    await back.cluster.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path: "root.zz" });
    expect(back.cluster.metaState.storageGroups).toContain("root.zz");
  }));

it("keeps its meta state when a snapshot cannot be installed, and installs the next one", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, SHORT);
    await nodes.node(1).cluster.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path: "root.first" });
    const has = () => nodes.running.get(3)?.cluster.metaState.storageGroups.includes("root.first") === true;
    await nodes.until("the node that will be away has the first storage group", has);
    await nodes.stop(3);
    for (let i = 0; i < 300; i++)
      await nodes
        .node(1)
        .cluster.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path: `root.sg${i}` });
    await metaLogIsTruncated(nodes);
    let reads = 0;
    const disk = (inner: Disk) =>
      wrapDisk(inner, {
        readFile: async (name) => {
          const bytes = await inner.readFile(name);
          if (name.endsWith(`incoming/meta/${META_GROUP}/state`) && ++reads === 1) bytes[0] = 0;
          return bytes;
        },
      });
    const back = await nodes.start(3, { disk });
    const { metaState } = nodes.node(1).cluster;
    await nodes.until(
      "its meta state is the others'",
      () => back.cluster.metaState.appliedIndex >= metaState.appliedIndex,
      20_000,
    );
    expect(reads).toBeGreaterThan(1);
    expect(back.cluster.metaState.storageGroups).toEqual(metaState.storageGroups);
  }));
