import type { RunningCluster } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";
import { SeededRandom } from "../src/random/seeded-random.ts";
import { HealthChecks } from "../src/sim/availability/health-checks.ts";
import { deviceOfEachGroup } from "../src/sim/availability/scenario.ts";
import { Coverage } from "../src/sim/coverage.ts";
import { untilNewestVersion, watchLogs } from "../src/sim/plain-cluster.ts";
import type { SimNode } from "../src/sim/sim-node.ts";
import { SEED } from "../src/testing/index.ts";

const MIB = 1024 * 1024;
const LOW_WATER_BYTES = 1.5 * MIB;
const RESERVE_BYTES = MIB;
/** Above the low watermark, but too little for the data of about 3 MiB. */
const LEFT_BYTES = 2 * MIB;
const BATCHES = 40;
const BATCH_ROWS = 11_000;
const LIMIT_MS = 180_000;

/** A cluster in which one group, on nodes 1 to 3, gets all the data. */
async function started(nodes: number) {
  const cluster = new SimCluster({
    seed: SEED,
    nodes,
    flags: {
      default_replica_num: "3",
      disk_low_water_bytes: String(LOW_WATER_BYTES),
      disk_reserve_bytes: String(RESERVE_BYTES),
      max_number_of_persist_raft_log_files: "1",
      max_persist_raft_log_number_on_disk: "20",
    },
    changes: { maxRaftLogPersistDataSizePerFile: MIB / 4, snapshotBytesPerSecond: MIB / 2, minGroupsPerNode: 1 },
  });
  const logged: string[] = [];
  watchLogs(cluster, ({ message }) => void logged.push(message));
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  const first = cluster.node(0).node?.cluster as RunningCluster;
  const group = first.metaState.table.groups.find(({ home }) => home === 1)?.group ?? 0;
  const device = deviceOfEachGroup(first).get(group) as string;
  const { session } = await cluster.runFor(cluster.connect(), LIMIT_MS);
  const health = new HealthChecks(cluster, new Coverage());
  const random = new SeededRandom(SEED);
  const write = async (): Promise<void> => {
    for (let batch = 0; batch < BATCHES; batch++) {
      const times = Array.from({ length: BATCH_ROWS }, (_, row) => batch * BATCH_ROWS + row);
      const columns = [{ name: "v", type: "DOUBLE", values: times.map(() => Math.sqrt(random.unit())) }] as const;
      await cluster.runFor(session.insert([{ device, times, columns }]), LIMIT_MS);
    }
    await cluster.runFor(session.execute("FLUSH"), LIMIT_MS);
    await cluster.runUntil(() => (first.replica(group)?.raft.status().firstIndex ?? 0) > 20, LIMIT_MS, "truncation");
  };
  const doctor = async (): Promise<string[]> => {
    const { problems, remarks = [] } = await health.operate(cluster.node(0), { do: "doctor" });
    return [...problems, ...remarks].map(({ text }) => text);
  };
  /** Fills the first of these disks to which a transfer writes, and checks that the transfer spares its reserve. */
  const fillDuringTransfer = async (targets: readonly SimNode[], path: string, leftBytes = LEFT_BYTES) => {
    let filled: SimNode | undefined;
    for (const node of targets)
      node.machine.disk.device.onNext("write", path, () => {
        filled ??= node;
      });
    await cluster.runUntil(() => filled !== undefined, LIMIT_MS, "the transfer begins");
    const { disk } = (filled as SimNode).machine;
    disk.totalBytes = disk.usedBytes + leftBytes;
    let leastFreeBytes = leftBytes;
    await cluster.world.scheduler.runUntil(() => {
      leastFreeBytes = Math.min(leastFreeBytes, disk.freeBytes);
      return false;
    }, cluster.world.nowMs + 40_000);
    expect(leastFreeBytes, "the least free space").toBeGreaterThan(RESERVE_BYTES);
    expect(disk.freeBytes, "the received files are removed").toBeGreaterThanOrEqual(leftBytes);
    return filled as SimNode;
  };
  const filesAt = ({ node }: SimNode) => node?.cluster.replica(group)?.storage?.files() ?? [];
  const hasCopy = (node: SimNode): boolean =>
    filesAt(node).length > 0 && node.node?.cluster.replica(group)?.storage?.damagedFiles().length === 0;
  const freeSpace = async (node: SimNode): Promise<void> => {
    node.machine.disk.totalBytes += 1024 * MIB;
    await cluster.runUntil(() => hasCopy(node), 30_000, "the transfer succeeds");
    expect(await doctor()).not.toContainEqual(NO_SPACE);
  };
  const fileName = (): string => filesAt(cluster.node(0))[0]?.name ?? "";
  const incoming = (): string => `incoming/${group}/${fileName()}`;
  return { cluster, first, group, logged, write, doctor, fillDuringTransfer, hasCopy, freeSpace, fileName, incoming };
}

const NO_SPACE: unknown = expect.stringMatching(/no space for .* of data\(1,0\)/);
const REVERTED = "move reverted, because its target lacks disk space";

it.each([
  ["goes to another node", 5],
  ["waits for space if there is no other node", 4],
])("a replica whose target fills up during the move %s", async (_, nodes) => {
  const site = await started(nodes);
  const { cluster, first, group, logged } = site;
  await site.write();
  await cluster.runFor(first.coordinator.writeMeta(undefined, { kind: "removeNode", node: 3 }), LIMIT_MS);
  const targets = cluster.nodes.slice(3);
  const full = await site.fillDuringTransfer(targets, site.incoming());
  expect(logged.filter((message) => message === REVERTED)).toHaveLength(1);
  expect(first.metaState.table.plan(group)?.wanted).toBeUndefined();
  expect(await site.doctor()).toContainEqual(NO_SPACE);
  expect(targets.map(site.hasCopy)).toEqual(targets.map((node) => node !== full));
  if (targets.length === 1) await site.freeSpace(full);
  await cluster.runUntil(() => first.isRemoved(3), LIMIT_MS, "the node has left");
});

it("a snapshot for a node that was down stops at the reserve, and is repeated once there is space", async () => {
  const site = await started(3);
  const node = site.cluster.node(2);
  node.kill();
  await site.write();
  node.start();
  await site.fillDuringTransfer([node], site.incoming());
  expect(await site.doctor()).toContainEqual(NO_SPACE);
  await site.freeSpace(node);
});

it("the repair of a file stops at the reserve, and is repeated once there is space", async () => {
  const site = await started(3);
  const node = site.cluster.node(2);
  await site.write();
  await site.cluster.run(70_000);
  const disk = node.machine.process?.disk;
  await site.cluster.runFor(Promise.resolve(disk?.unlink(`/data/groups/${site.group}/${site.fileName()}`)), LIMIT_MS);
  node.kill();
  node.start();
  await site.fillDuringTransfer([node], `repair/${site.fileName()}`);
  expect(await site.doctor()).toContainEqual(NO_SPACE);
  await site.freeSpace(node);
});
