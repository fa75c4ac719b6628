import { type ClusterNode, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { type Clock, type Disk, type GroupNumber, sleep, wrapDisk, wrapFile } from "@ringtide/common";
import { expect, it } from "vitest";
import { VirtualNodes } from "../support/virtual-nodes.ts";

const IDS = [1, 2, 3];
const SYNC_MS = 100;
const PARTS = 8;
/** Sequential syncs from the planning of a split until all parts have leaders. Concurrent syncs count once. */
const SYNCS_IN_A_ROW = 15;

/** A disk that others keep busy. */
function slow(inner: Disk, clock: Clock): Disk {
  return wrapDisk(inner, {
    open: async (path, mode) => {
      const file = await inner.open(path, mode);
      const datasync = () => sleep(clock, SYNC_MS).then(() => file.datasync());
      return wrapFile(file, { datasync });
    },
    replaceFile: (path, content) => sleep(clock, 2 * SYNC_MS).then(() => inner.replaceFile(path, content)),
    syncDir: (path) => sleep(clock, SYNC_MS).then(() => inner.syncDir(path)),
  });
}

type DiskOf = (disk: Disk, clock: Clock) => Disk;

async function startNodes(diskOf: DiskOf): Promise<VirtualNodes> {
  const nodes = new VirtualNodes({ diskStallLimitMs: 60_000 });
  await nodes.during(Promise.all(IDS.map((id) => nodes.start(id, { disk: diskOf }))));
  const { metaState } = first(nodes);
  await nodes.until("the newest version is in use", () => metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
  return nodes;
}

const first = (nodes: VirtualNodes) => (nodes.running.get(1) as ClusterNode).cluster;

/** Splits all groups, and waits until all parts have leaders. Returns the groups. */
async function split(nodes: VirtualNodes, parts: number): Promise<readonly GroupNumber[]> {
  const { metaState, coordinator } = first(nodes);
  const groups = metaState.table.groups.length;
  await nodes.during(coordinator.writeMeta(undefined, { kind: "splitGroups", parts }));
  await nodes.until("all groups have split", () => metaState.table.splitting.length === 0);
  const made = metaState.table.groups.map(({ group }) => group);
  expect(made).toHaveLength(groups * parts);
  await allLead(nodes, made);
  return made;
}

function allLead(nodes: VirtualNodes, groups: readonly GroupNumber[]): Promise<void> {
  const leads = ({ cluster }: ClusterNode, group: GroupNumber) => cluster.replica(group)?.raft.status().leaderReady;
  return nodes.until("all groups have leaders", () =>
    groups.every((group) => [...nodes.running.values()].some((node) => leads(node, group))),
  );
}

it("a group that splits waits for few syncs in a row, however many parts it gets", async () => {
  const nodes = await startNodes(slow);
  const groups = first(nodes).metaState.table.groups.length;
  const sinceMs = nodes.world.nowMs;
  await split(nodes, PARTS);
  expect((nodes.world.nowMs - sinceMs) / SYNC_MS / groups).toBeLessThan(SYNCS_IN_A_ROW);
});

it("new parts do not wait until their nodes have recorded them, and survive a power failure before that", async () => {
  let isStuck = false;
  const stuck: DiskOf = (inner) =>
    wrapDisk(inner, {
      replaceFile: (path, content) =>
        isStuck && path.endsWith("/identity.json") ? new Promise(() => undefined) : inner.replaceFile(path, content),
    });
  const nodes = await startNodes(stuck);
  isStuck = true;
  const groups = await split(nodes, 2);
  for (const id of IDS) nodes.kill(id);
  isStuck = false;
  await nodes.during(Promise.all(IDS.map((id) => nodes.start(id))));
  await allLead(nodes, groups);
});
