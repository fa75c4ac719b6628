import type { ClusterNode } from "@ringtide/cluster";
import { type Disk, wrapDisk } from "@ringtide/common";
import { expect, it } from "vitest";
import { GROUP, replicaOf, writeCommand } from "../support/nodes.ts";
import { read, readLast, write } from "../support/reads.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

/** Number of data groups of which a node has replicas. */
const GROUPS = 3;
const FLUSH_BYTES = 20_000;
const LIMIT_BYTES = 60_000;
const MAX_ENTRY_BYTES = 4096;
const TEXT_BYTES = 1000;
const WRITES = 200;

async function writeText(node: ClusterNode, time: number): Promise<void> {
  const values = [{ kind: "text", value: "x".repeat(TEXT_BYTES) }] as const;
  const rows = [{ device: "root.a.large", time: BigInt(time), measurements: ["s"], values }];
  await writeCommand(node, GROUP, { kind: "insertRows", rows });
}

/**
 * Starts three nodes. The third cannot write the files of its replica, and has accepted all the entries that it accepts
 * in that state.
 */
async function fillFollower(nodes: VirtualNodes) {
  const { promise: held, resolve: release } = Promise.withResolvers<void>();
  const disk = (inner: Disk) =>
    wrapDisk(inner, {
      open: async (file, mode) => {
        if (file.includes(`/groups/${GROUP}/`)) await held;
        return inner.open(file, mode);
      },
    });
  const small = { runFragment: readLast, memtableCloseBytes: FLUSH_BYTES, maxEntryBytes: MAX_ENTRY_BYTES };
  const slow = { disk, changes: { memtableBudgetBytes: LIMIT_BYTES * GROUPS } };
  await nodes.form(3, small, (id) => (id === 3 ? slow : {}));
  await nodes.untilNode1Leads();
  const [one, three] = [nodes.node(1), nodes.node(3)];

  const { raft, storage } = replicaOf(three, GROUP);
  for (let time = 1; time <= WRITES; time++) {
    await writeText(one, time);
    // Until its first FLUSH, a follower has to apply everything.
    if (time === FLUSH_BYTES / TEXT_BYTES) await nodes.until("node 3 flushes", () => storage.isFlushing);
  }
  // A lagging node receives all entries in one batch, and can refuse only later ones.
  const { lastIndex } = replicaOf(one, GROUP).raft.status();
  const hasAll = () => raft.status().lastIndex >= lastIndex || raft.status().ignored.overloaded > 0;
  const isFull = () => storage.memtableBytes > LIMIT_BYTES - storage.schema.sizeBytes;
  await nodes.until("node 3 has filled its memory", () => isFull() && hasAll());
  await write(one, WRITES);
  await nodes.until("node 3 takes no more entries", () => raft.status().ignored.overloaded > 0);
  expect(storage.memtableBytes).toBeLessThan(LIMIT_BYTES + 2 * TEXT_BYTES);
  return { one, three, release };
}

async function expectCaughtUp(nodes: VirtualNodes, node: ClusterNode, leader: ClusterNode): Promise<void> {
  const { commit } = replicaOf(leader, GROUP).raft.status();
  await nodes.until("node 3 has caught up", () => replicaOf(node, GROUP).raft.status().applied >= commit, 20_000);
  expect(await read(nodes.clock, node, "weak")).toEqual({ value: String(WRITES), served: "local" });
}

it("a follower stops applying while it flushes too slowly for its memory, and resumes automatically", () =>
  simulate(async (nodes) => {
    const { one, three, release } = await fillFollower(nodes);
    expect(await read(nodes.clock, three, "strong")).toEqual({ value: String(WRITES), served: "leader" });
    expect(await read(nodes.clock, three, "weak")).toEqual({ value: "", served: "local" });
    release();
    await expectCaughtUp(nodes, three, one);
  }));

it("restarts with more entries after its checkpoint than its memory is meant for", () =>
  simulate(async (nodes) => {
    const { one, release } = await fillFollower(nodes);
    const closed = nodes.stop(3);
    release();
    await closed;
    const again = await nodes.start(3, { changes: { memtableBudgetBytes: (LIMIT_BYTES / 10) * GROUPS } });
    await expectCaughtUp(nodes, again, one);
  }));
