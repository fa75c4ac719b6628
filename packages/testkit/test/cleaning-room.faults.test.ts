import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";

const MIB = 1024 * 1024;
const LOW_WATER_BYTES = 2 * MIB;
/** Space for one of the largest data files, above the low watermark. */
const ROOM_BYTES = 1.5 * MIB;
const DEVICES = 24;
const FILES = 5;
const ROWS_A_FILE = 96;
/** The log is truncated only up to the meta group's checkpoint, which is written every 30 s. */
const LOG_IS_TRUNCATED_MS = 70_000;

const textOf = (row: number) => `${row} `.repeat(8000);

/** A cluster whose groups have several data files each, and little else on their disks. */
async function withFiles(): Promise<SimCluster> {
  const cluster = new SimCluster({
    seed: 1,
    flags: {
      disk_low_water_bytes: String(LOW_WATER_BYTES),
      disk_reserve_bytes: String(MIB),
      max_number_of_persist_raft_log_files: "1",
      max_persist_raft_log_number_on_disk: "20",
    },
    changes: {
      maxRaftLogPersistDataSizePerFile: MIB,
      memtableCloseBytes: 64 * MIB,
      logCloseBytes: 64 * MIB,
      compactionFiles: 100,
      minGroupsPerNode: 1,
    },
  });
  await cluster.form();
  const { session } = await cluster.runFor(cluster.connect(), 10_000);
  const write = async () => {
    for (let row = 0; row < FILES * ROWS_A_FILE; row++) {
      await session.execute(`insert into root.g.d${row % DEVICES}(timestamp, a) values (${row}, '${textOf(row)}')`);
      if ((row + 1) % ROWS_A_FILE === 0) await session.execute("FLUSH");
    }
  };
  await cluster.runFor(write(), 300_000);
  await cluster.run(LOG_IS_TRUNCATED_MS);
  return cluster;
}

it("cleans the files of all groups that have split with disk space for one file", async () => {
  const cluster = await withFiles();
  for (const { disk } of cluster.nodes.map(({ machine }) => machine))
    disk.totalBytes = disk.usedBytes + LOW_WATER_BYTES + ROOM_BYTES;
  const before = cluster.node(0).machine.disk.usedBytes;
  const joiner = cluster.addNode();
  joiner.renew({ replace: false });
  joiner.start();
  const isClean = () => {
    const statuses = cluster.nodes.map(({ node }) => node?.cluster.localStatus());
    return statuses.every((status) =>
      status?.replicas.every(({ name, epoch, filesToClean }) => !name.startsWith("data") || (epoch && !filesToClean)),
    );
  };
  for (let seconds = 0; seconds < 120 && !isClean(); seconds++) await cluster.run(1000);
  expect(isClean()).toBe(true);
  expect(cluster.node(0).machine.disk.usedBytes).toBeLessThan(before + MIB);
});
