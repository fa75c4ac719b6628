import type { ClusterNode } from "@ringtide/cluster";
import { META_GROUP, wrapDisk } from "@ringtide/common";
import { expect, it } from "vitest";
import { GROUP, newRequest, writeCommand } from "../support/nodes.ts";
import { read, readLast, write } from "../support/reads.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const LOW_WATER = 1000;
const RESERVE = 100;
/** Free bytes above both thresholds, between them, and below both. */
const ROOM = 10_000;
const LOW = 500;
const FULL = 50;

/** Three nodes whose disks have as many free bytes as `free` says, by index. Node 1 leads group 16. */
async function startThree(nodes: VirtualNodes, free: number[]) {
  const marks = { diskLowWaterBytes: LOW_WATER, diskReserveBytes: RESERVE, writeTimeoutMs: 5000 };
  await nodes.form(3, { runFragment: readLast, ...marks }, (id) => {
    const space = () => Promise.resolve({ freeBytes: free[id - 1] ?? 0, totalBytes: 100_000 });
    return { disk: (inner) => wrapDisk(inner, { space }) };
  });
  await nodes.untilNode1Leads();
  return [nodes.node(1), nodes.node(2), nodes.node(3)] as const;
}

const statusOf = (node: ClusterNode, group = GROUP) => node.cluster.replica(group)?.raft.status();
const diskLevel = (node: ClusterNode) => node.cluster.localStatus().diskLevel;

function leads(node: ClusterNode): number[] {
  return node.cluster.localStatus().replicas.flatMap(({ role, group }) => (role === "leader" ? [group] : []));
}

function remove(node: ClusterNode): Promise<unknown> {
  const command = { kind: "deleteData", patterns: ["root.a.d.s"], from: 0n, to: 0n } as const;
  return writeCommand(node, GROUP, command);
}

const makeStorageGroup = (node: ClusterNode, path: string) =>
  node.cluster.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path });

it("moves leadership off a node whose disk fills up, without refusing a write, and back once there is space", () =>
  simulate(async (nodes) => {
    const free = [ROOM, ROOM, ROOM];
    const [one] = await startThree(nodes, free);
    let time = 1;
    free[0] = LOW;
    await nodes.until("node 1 knows that its disk is low", () => diskLevel(one) === 1);
    // Writes go through the node that is low on space. Its leadership is moving to another node, which accepts them.
    for (; time <= 20; time++) await write(one, time);
    await nodes.until("node 1 leads nothing", () => leads(one).length === 0);
    // Longer than any balancing or election takes.
    const untilMs = nodes.world.nowMs + 4000;
    while (nodes.world.nowMs < untilMs) {
      await write(one, ++time);
      expect(leads(one)).toEqual([]);
      await nodes.pass(50);
    }
    expect(await read(nodes.clock, one, "strong")).toEqual({ value: String(time), served: "leader" });
    free[0] = ROOM;
    await nodes.until("node 1 leads its group again", () => leads(one).includes(GROUP));
    await write(one, ++time);
  }));

it("continues without a follower whose disk is full, which later catches up automatically", () =>
  simulate(async (nodes) => {
    const free = [ROOM, ROOM, ROOM];
    const [one, , three] = await startThree(nodes, free);
    await write(one, 1);
    free[2] = FULL;
    await nodes.until("node 3 knows that its disk is full", () => diskLevel(three) === 2);
    await nodes.until("node 3 leads nothing", () => leads(three).length === 0);
    for (let time = 2; time <= 50; time++) await write(one, time);
    const { commit } = statusOf(one) ?? { commit: 0 };
    expect(statusOf(three)?.lastIndex).toBeLessThan(commit - 40);
    expect((await read(nodes.clock, three, "strong")).value).toBe("50");
    free[2] = ROOM;
    await nodes.until("node 3 has caught up", () => (statusOf(three)?.applied ?? 0) >= commit, 15_000);
  }));

/**
 * Waits until leadership has not moved for 1 s. It moves after each disk that fills up, and each move may fail commands
 * in flight.
 */
async function leadershipRests(nodes: VirtualNodes): Promise<void> {
  let seen = "";
  let sinceMs = 0;
  await nodes.until("leadership is at rest", () => {
    const now = nodes.all.map(({ cluster: { coordinator } }) =>
      [META_GROUP, GROUP].map((group) => coordinator.leaderOf(group)),
    );
    const isAgreed = new Set(now.map(String)).size === 1 && !now.flat().includes(0);
    if (!isAgreed || String(now) !== seen) sinceMs = nodes.world.nowMs;
    seen = String(now);
    return nodes.world.nowMs - sinceMs > 1000;
  });
}

it("refuses rows, then all but deletions, then those too, while too many disks fill up; reads, elections and flushes continue", () =>
  simulate(async (nodes) => {
    const free = [ROOM, ROOM, ROOM];
    const [one, two, three] = await startThree(nodes, free);
    await write(one, 1);
    free.fill(LOW);
    await nodes.until("all disks are low", () => nodes.all.every((node) => diskLevel(node) === 1));
    await leadershipRests(nodes);
    await expect(write(two, 2)).rejects.toMatchObject({
      code: "DISK_FULL",
      message: expect.stringMatching(/disk_low_water_bytes/),
    });
    await remove(two);
    await makeStorageGroup(two, "root.low");

    free.fill(FULL);
    await nodes.until("all disks are full", () => nodes.all.every((node) => diskLevel(node) === 2));
    await leadershipRests(nodes);
    // Together, these exceed a follower's allowance for writes in flight.
    for (let i = 0; i < 5; i++) await remove(two);
    await expect(makeStorageGroup(two, "root.full")).rejects.toMatchObject({
      code: "DISK_FULL",
      message: expect.stringMatching(/disk_reserve_bytes/),
    });

    free.fill(0);
    await nodes.pass(3000);
    await expect(remove(two)).rejects.toMatchObject({
      code: "DISK_FULL",
      message: expect.stringMatching(/its log has no space/),
    });
    expect(await read(nodes.clock, three, "strong")).toEqual({ value: "1", served: "leader" });
    nodes.all
      .find((node) => statusOf(node)?.role === "leader")
      ?.cluster.replica(GROUP)
      ?.raft.stepDown();
    expect(await read(nodes.clock, three, "strong")).toEqual({ value: "1", served: "leader" });
    await two.cluster.coordinator.flush(GROUP);

    free.fill(ROOM);
    await nodes.until("all disks have space", () => nodes.all.every((node) => diskLevel(node) === 0));
    await nodes.until("the leader has heard of it", () => nodes.all.some((node) => leads(node).includes(GROUP)));
    const isTaken = () =>
      write(two, 3).then(
        () => true,
        () => false,
      );
    await nodes.poll("rows are accepted again", isTaken, 5000);
  }));

it("a leader with free space refuses rows while a majority has none", () =>
  simulate(async (nodes) => {
    const free = [ROOM, ROOM, ROOM];
    const [one] = await startThree(nodes, free);
    await write(one, 1);
    free[1] = LOW;
    free[2] = LOW;
    const refused = async () => {
      for (let time = 2; ; time++) {
        await write(one, time);
        await nodes.pass(50);
      }
    };
    await expect(refused()).rejects.toMatchObject({ code: "DISK_FULL", message: expect.stringMatching(/nodes 2, 3/) });
    await remove(one);
    expect(leads(one)).toContain(GROUP);
  }));

it("a leader with free space refuses deletions while the logs of a majority are full", () =>
  simulate(async (nodes) => {
    const free = [ROOM, ROOM, ROOM];
    const [one] = await startThree(nodes, free);
    free.fill(0, 1);
    await nodes.pass(3000);
    await expect(remove(one)).rejects.toMatchObject({ message: expect.stringMatching(/nodes 2, 3 have no space/) });
    free[1] = FULL;
    await nodes.pass(3000);
    await remove(one);
  }));
