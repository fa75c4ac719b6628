import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { type Clock, type Disk, sleep, wrapDisk, wrapFile } from "@ringtide/common";
import { expect, it } from "vitest";
import { simulate } from "../support/virtual-nodes.ts";

const IDS = [1, 2, 3];
const SYNC_MS = 800;

function slow(inner: Disk, clock: Clock): Disk {
  return wrapDisk(inner, {
    open: async (path, mode) => {
      const file = await inner.open(path, mode);
      return wrapFile(file, {
        datasync: () => sleep(clock, SYNC_MS).then(() => file.datasync()),
        writeDurably: (parts, position) => sleep(clock, SYNC_MS).then(() => file.writeDurably(parts, position)),
      });
    },
  });
}

it("a new node on a slow machine serves only once the cluster has agreed on its version", () =>
  simulate(async (nodes) => {
    const versionAtStart = async (id: number) =>
      (await nodes.start(id, { disk: slow })).cluster.metaState.clusterVersion;
    expect(await Promise.all(IDS.map(versionAtStart))).toEqual(IDS.map(() => NEWEST_CLUSTER_VERSION));
  }));

it("a new cluster with a node of the first release does not wait long for a version that it cannot reach", () =>
  simulate(async (nodes) => {
    const startMs = nodes.world.nowMs;
    await nodes.form(3, {}, (id) => (id === 3 ? { changes: { clusterVersion: 1 } } : {}));
    expect(nodes.all.map(({ cluster }) => cluster.metaState.clusterVersion)).toEqual([1, 1, 1]);
    expect(nodes.world.nowMs - startMs).toBeLessThan(10_000);
  }));
