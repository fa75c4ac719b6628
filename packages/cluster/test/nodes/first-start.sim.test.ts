import { MIN_CLUSTER_VERSION, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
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

it("a node serves only once a majority has switched to the minimum version, without waiting for a dead member", () =>
  simulate(async (nodes) => {
    const reasons: string[] = [];
    const onVersionWait = async (reason: string) => void reasons.push(reason);
    // The seeds form the cluster, but elect no leader before they die.
    const stalled = { changes: { tickMs: 1e6, heartbeatMs: 1e6, electionMinMs: 5e6, electionMaxMs: 6e6 } };
    for (const id of IDS) void nodes.start(id, stalled);
    await nodes.pass(5000);
    for (const id of IDS) nodes.kill(id);

    const first = nodes.start(1, { changes: { onVersionWait } });
    await nodes.pass(30_000);
    expect(nodes.all).toEqual([]);
    expect(reasons.at(-1)).toContain("there is no response from node 2, 3. Start a majority of the nodes");
    await Promise.all([first, nodes.start(2)]);
    const versions = () => nodes.all.map(({ cluster }) => cluster.metaState.clusterVersion);
    expect(versions()).toEqual([MIN_CLUSTER_VERSION, MIN_CLUSTER_VERSION]);
    await nodes.start(3);
    await nodes.until("all switch", () => versions().every((version) => version === NEWEST_CLUSTER_VERSION));
  }));
