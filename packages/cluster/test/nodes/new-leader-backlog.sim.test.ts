import { type Disk, RingtideError, wrapDisk } from "@ringtide/common";
import { expect, it } from "vitest";
import { GROUP, writeCommand } from "../support/nodes.ts";
import { read, readLast, write } from "../support/reads.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

/** Number of data groups of which a node has replicas. */
const GROUPS = 3;
const MAX_ENTRY_BYTES = 4096;
const TEXT_BYTES = 3000;
const LIMIT_BYTES = 20_000;
/** The bound that the simulator checks. */
const BOUND_BYTES = LIMIT_BYTES + 18 * MAX_ENTRY_BYTES;
const LONG_BACKLOG = 50;
const SHORT_BACKLOG = 12;
/** Longer than an idle group takes to become quiescent. */
const IDLE_MS = 10_000;

const SETTINGS = { runFragment: readLast, memtableCloseBytes: LIMIT_BYTES / 2, maxEntryBytes: MAX_ENTRY_BYTES };

/** Keeps a replica from creating data files, and so from finishing a flush, until `release`. */
function blockedFlushes(how: "slow" | "full" = "slow") {
  const { promise, resolve } = Promise.withResolvers<void>();
  let isBlocked = true;
  const disk = (inner: Disk) =>
    wrapDisk(inner, {
      open: async (path, mode) => {
        if (isBlocked && path.includes(`/groups/${GROUP}/`)) {
          if (how === "full") throw new RingtideError("DISK_FULL", `open of ${path} failed: ENOSPC`);
          await promise;
        }
        return inner.open(path, mode);
      },
    });
  const release = () => {
    isBlocked = false;
    resolve();
  };
  return { disk, release };
}

/**
 * Gives the last of `count` nodes a log of `writes` large entries after its checkpoint, and restarts it with a small
 * memory budget and blocked flushes. Returns a function that unblocks them.
 */
async function restartWithBacklog(nodes: VirtualNodes, count: number, writes: number, how?: "slow" | "full") {
  await nodes.form(count, SETTINGS, (id) => (id === count ? { disk: blockedFlushes().disk } : {}));
  await nodes.untilNode1Leads();
  const values = [{ kind: "text", value: "x".repeat(TEXT_BYTES) }] as const;
  for (let time = 1; time <= writes; time++) {
    const rows = [{ device: "root.a.large", time: BigInt(time), measurements: ["s"], values }];
    await writeCommand(nodes.node(1), GROUP, { kind: "insertRows", rows });
    // The leader checks periodically whether a flush is due.
    if (time % 4 === 0) await nodes.pass(250);
  }
  // Node 2 misses the last entry, so it cannot win an election against node 3.
  if (count === 3) nodes.kill(2);
  await write(nodes.node(1), writes);
  const { commit } = nodes.replica(1).raft.status();
  await nodes.until("the node has the whole log", () => nodes.replica(count).raft.status().applied >= commit);
  nodes.kill(count);
  const { disk, release } = blockedFlushes(how);
  const memtableBudgetBytes = LIMIT_BYTES * Math.min(count, GROUPS);
  await nodes.start(count, { disk, changes: { memtableBudgetBytes } });
  return release;
}

async function electNode3(nodes: VirtualNodes): Promise<void> {
  nodes.kill(1);
  await nodes.start(2);
  await nodes.until("node 3 leads", () => nodes.replica(3).raft.status().role === "leader");
}

it.each([
  ["a follower that is elected", 3],
  ["a single node that restarts", 1],
])("%s applies a long backlog only as its flushes free memory", (_, id) =>
  simulate(async (nodes) => {
    const release = await restartWithBacklog(nodes, id, LONG_BACKLOG);
    if (id === 3) await electNode3(nodes);
    const { raft, storage } = nodes.replica(id);
    await nodes.pass(IDLE_MS);
    expect(storage.memtableBytes).toBeLessThanOrEqual(BOUND_BYTES);
    expect(raft.status()).toMatchObject({ role: "leader", leaderReady: false });
    await expect(write(nodes.node(id), LONG_BACKLOG + 1)).rejects.toMatchObject({ code: "OVERLOADED" });

    release();
    expect(await read(nodes.clock, nodes.node(id), "strong")).toMatchObject({ value: String(LONG_BACKLOG) });
    await nodes.until("the leader has memory for writes", () => storage.memtableBytes <= LIMIT_BYTES);
    await write(nodes.node(id), LONG_BACKLOG + 1);
  }),
);

it("a leader rejects writes at the memtable limit, until its flush ends", () =>
  simulate(async (nodes) => {
    const release = await restartWithBacklog(nodes, 1, SHORT_BACKLOG);
    const { raft, storage } = nodes.replica(1);
    await nodes.until("the leader is ready", () => raft.status().leaderReady);
    expect(storage.memtableBytes).toBeGreaterThan(LIMIT_BYTES);
    await expect(write(nodes.node(1), SHORT_BACKLOG + 1)).rejects.toThrow("memory for writes is used up");

    release();
    await nodes.until("the leader has memory for writes", () => storage.memtableBytes <= LIMIT_BYTES);
    await write(nodes.node(1), SHORT_BACKLOG + 1);
  }));

it("a new leader that cannot flush its long backlog to a full disk hands over its leadership", () =>
  simulate(async (nodes) => {
    await restartWithBacklog(nodes, 3, LONG_BACKLOG, "full");
    await electNode3(nodes);
    await nodes.until("node 2 leads", () => nodes.replica(2).raft.status().role === "leader");
    // Node 3 accepts no more entries, so a majority needs node 1.
    await nodes.start(1);
    expect(await read(nodes.clock, nodes.node(2), "strong")).toMatchObject({ value: String(LONG_BACKLOG) });
    expect(nodes.replica(3).storage.memtableBytes).toBeLessThanOrEqual(BOUND_BYTES);
  }));

it("a new leader with a short backlog serves reads while its disk is full", () =>
  simulate(async (nodes) => {
    await restartWithBacklog(nodes, 1, SHORT_BACKLOG, "full");
    expect(await read(nodes.clock, nodes.node(1), "strong")).toMatchObject({ value: String(SHORT_BACKLOG) });
    const { isFlushing, memtableBytes } = nodes.replica(1).storage;
    expect(isFlushing).toBe(true);
    expect(memtableBytes).toBeGreaterThan(LIMIT_BYTES);
  }));
