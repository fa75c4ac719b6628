import { asRingtideError, sleep } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { SimCluster, type SimClusterOptions } from "../src/index.ts";

const MIB = 1024 * 1024;
const SMALL_DISK = { disk: { totalBytes: 16 * MIB } };
/** Takes much less space in a data file, where it is compressed, than in the log. */
const TEXT = "x".repeat(64 * 1024);
/** More rows than fit into the log on a small disk. */
const ROWS = 300;
/** Nodes check their free space once a second. With this pause, little arrives between two checks. */
const PAUSE_MS = 50;

async function form(machine: NonNullable<SimClusterOptions["machine"]>) {
  const cluster = new SimCluster({
    seed: 1,
    flags: {
      disk_low_water_bytes: String(8 * MIB),
      disk_reserve_bytes: String(2 * MIB),
      max_number_of_persist_raft_log_files: "1000",
    },
    changes: { maxRaftLogPersistDataSizePerFile: MIB, logCloseBytes: 15 * MIB },
    machine,
  });
  await cluster.form();
  const { session, process } = await cluster.runFor(cluster.connect(), 10_000);
  const insert = async (row: number) => {
    await session.execute(`insert into root.g.d(timestamp, a) values (${row}, '${TEXT}')`);
    await sleep(process.clock, PAUSE_MS);
  };
  await cluster.runFor(insert(0), 30_000);
  return { cluster, insert };
}

/** The applied index of each replica of a node. */
function appliedBy(cluster: SimCluster, position: number): string {
  const replicas = cluster.node(position).node?.cluster.localStatus().replicas ?? [];
  return replicas.map(({ group, appliedIndex }) => `${group}: ${appliedIndex}`).join();
}

const areLevel = (cluster: SimCluster) => () => appliedBy(cluster, 2) === appliedBy(cluster, 0);

describe("a cluster with small disks", () => {
  it("truncates the log that it keeps for an absent node rather than reject rows forever", async () => {
    const { cluster, insert } = await form(() => SMALL_DISK);
    cluster.node(2).kill();
    let row = 1;
    const fill = async () => {
      for (; row < ROWS; row++) await insert(row);
    };
    const failure = await cluster.runFor(
      fill().then(() => undefined, asRingtideError),
      600_000,
    );
    expect(failure?.code).toBe("DISK_FULL");
    await cluster.run(60_000);
    await cluster.runFor(insert(row), 30_000);
    cluster.node(2).start();
    await cluster.runUntil(areLevel(cluster), 60_000, "the node that was away has caught up");
  });

  it("flushes early for a follower whose disk is nearly full, so that it can truncate its log", async () => {
    const { cluster, insert } = await form((position) => (position === 2 ? SMALL_DISK : {}));
    const fill = async () => {
      for (let row = 1; row < ROWS; row++) await insert(row);
    };
    await cluster.runFor(fill(), 600_000);
    await cluster.runUntil(areLevel(cluster), 60_000, "the follower has all rows");
  });
});
