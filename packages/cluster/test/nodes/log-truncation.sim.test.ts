import type { ClusterNode } from "@ringtide/cluster";
import { type Disk, wrapDisk } from "@ringtide/common";
import { RaftLog } from "@ringtide/raftlog";
import { expect, it } from "vitest";
import { GROUP, replicaOf, writeCommand } from "../support/nodes.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const VALUE_BYTES = 50_000;
const SEGMENT_BYTES = 300_000;
const WRITES = 60;
const STOPPED = 3;

function write(node: ClusterNode, time: number): Promise<unknown> {
  const text = `${time}`.padEnd(VALUE_BYTES, "x");
  return writeCommand(node, GROUP, {
    kind: "insertRows",
    rows: [{ device: "root.a.d", time: BigInt(time), measurements: ["s"], values: [{ kind: "text", value: text }] }],
  });
}

/** The first index of the group's log on the disk of a stopped node. */
async function firstIndexOnDisk(nodes: VirtualNodes, id: number) {
  nodes.kill(id);
  const directory = nodes.files(id).path("log");
  const onFailure = (error: Error) => {
    throw error;
  };
  const { clock, random, disk, logger, metrics } = nodes.machine(id).start();
  const parts = { clock, random, disk, logger, metrics, directory, segmentBytes: SEGMENT_BYTES, onFailure };
  const log = await RaftLog.open({ ...parts, mustExist: true });
  try {
    return log.group(GROUP)?.firstIndex;
  } finally {
    await log.close();
  }
}

it("truncates the log up to the slowest replica, and further once that replica has caught up", () =>
  simulate(async (nodes) => {
    // With few entries in memory, the node that comes back gets its entries from the others' disks.
    const changes = { segmentBytes: SEGMENT_BYTES, memtableCloseBytes: 200_000, logCloseBytes: 500_000 };
    await nodes.form(3, { ...changes, memoryEntriesMin: 4, memoryEntriesMax: 8 });
    await nodes.untilNode1Leads();
    const leader = nodes.node(1);
    await write(leader, 0);

    const stopped = nodes.node(STOPPED);
    await nodes.stop(STOPPED);
    const { lastIndex } = replicaOf(stopped, GROUP).raft.status();
    for (let time = 1; time <= WRITES; time++) await write(leader, time);
    const up = nodes.all;
    await nodes.until("files are closed far behind what the stopped node has", () =>
      up.every((node) => replicaOf(node, GROUP).storage.checkpointIndex > lastIndex + WRITES / 2),
    );
    await nodes.pass(500); // two rounds of maintenance, each of which could truncate the log
    for (const node of up) expect(replicaOf(node, GROUP).raft.status().firstIndex).toBeLessThanOrEqual(lastIndex + 1);

    await nodes.start(STOPPED);
    const { commit } = replicaOf(leader, GROUP).raft.status();
    const all = nodes.all;
    await nodes.until("the stopped node catches up", () =>
      all.every((node) => replicaOf(node, GROUP).raft.status().applied >= commit),
    );
    await nodes.until("the log is truncated on every node", () =>
      all.every((node) => replicaOf(node, GROUP).raft.status().firstIndex > lastIndex + WRITES / 2),
    );

    const { firstIndex } = replicaOf(leader, GROUP).raft.status();
    expect(nodes.hasInstalledSnapshot(STOPPED), "it caught up from the log").toBe(false);
    await nodes.stop(1);
    expect(await firstIndexOnDisk(nodes, 1)).toBeGreaterThanOrEqual(firstIndex);
  }));

it("forgets truncated entries immediately, even while the disk is slow to remove them", () =>
  simulate(async (nodes) => {
    let held: Promise<void> | undefined;
    let isWaiting = false;
    const slow = (disk: Disk) =>
      wrapDisk(disk, {
        replaceFile: async (file, content) => {
          if (held !== undefined && file.endsWith("/log/cuts")) {
            isWaiting = true;
            await held;
          }
          await disk.replaceFile(file, content);
        },
      });
    await nodes.form(3, {}, (id) => (id === 1 ? { disk: slow } : {}));
    await nodes.untilNode1Leads();
    const leader = nodes.node(1);
    for (let time = 1; time <= 10; time++) await write(leader, time);
    // The first batch of each group adds the group to `cuts`, and would also wait for the disk.
    const { replicas } = leader.cluster.localStatus();
    await nodes.until("every group is in the log", () =>
      replicas.every(({ group }) => (leader.cluster.replica(group)?.raft.status().commit ?? 0) > 0),
    );
    held = new Promise(() => undefined);
    await leader.cluster.coordinator.flush(GROUP);
    await nodes.until("the core has forgotten them", () => replicaOf(leader, GROUP).raft.status().firstIndex > 1);
    await nodes.until("the truncation waits for the disk", () => isWaiting);
  }));
