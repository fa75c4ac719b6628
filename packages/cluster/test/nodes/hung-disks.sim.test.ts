import type { ClusterNode } from "@ringtide/cluster";
import { type Clock, type Disk, sleep, wrapDisk, wrapFile } from "@ringtide/common";
import { expect, it } from "vitest";
import { HungDisks } from "../../src/health/hung-disks.ts";
import { GROUP } from "../support/nodes.ts";
import { simulate, VirtualNodes } from "../support/virtual-nodes.ts";
import { insertRow, leaderOf } from "../support/written-rows.ts";

const LIMIT_MS = 500;

function disksAt(now: { ms: number }): HungDisks {
  return new HungDisks({ clock: { monotonicMs: () => now.ms } as Clock, diskStallLimitMs: LIMIT_MS });
}

it("a disk hangs when a sync takes longer than the limit, and much longer than on the fastest other node", () => {
  const disks = disksAt({ ms: 0 });
  expect(disks.hangs(1, LIMIT_MS + 1), "no other node is known").toBe(true);
  disks.note(2, 2000);
  disks.note(3, 400);
  expect(disks.hangs(1, LIMIT_MS + 1)).toBe(false);
  expect(disks.hangs(1, 1201)).toBe(true);
  expect(disks.hangs(3, 5999), "its own slow syncs are no excuse").toBe(false);
  expect(disks.hangs(3, 6001)).toBe(true);
  disks.note(3, 0);
  expect(disks.hangs(1, 1200), "the slowest sync counts").toBe(false);
});

it("a slow sync is forgotten", () => {
  const now = { ms: 0 };
  const disks = disksAt(now);
  disks.note(2, 400);
  now.ms += 31_000;
  disks.note(2, 1);
  expect(disks.hangs(1, LIMIT_MS + 1)).toBe(true);
});

it("a slow sync is forgotten sooner if fast ones follow, but not if the disk is idle", () => {
  const now = { ms: 0 };
  const disks = disksAt(now);
  disks.note(2, 4000);
  now.ms += 2500;
  disks.note(2, 0);
  expect(disks.hangs(1, LIMIT_MS + 1)).toBe(false);
  disks.note(2, 0, 1);
  expect(disks.hangs(1, LIMIT_MS + 1)).toBe(true);
});

it.each([
  ["the limit", 1.4 * LIMIT_MS, LIMIT_MS],
  ["an election time-out", 2500, 3000],
])("leaders stay while all disks are busy, although each sync takes longer than %s", async (_, busyMs, limitMs) => {
  let syncMs = 0;
  const slow = (inner: Disk, clock: Clock) =>
    wrapDisk(inner, {
      open: async (path, mode) => {
        const file = await inner.open(path, mode);
        return wrapFile(file, { datasync: () => sleep(clock, syncMs).then(() => file.datasync()) });
      },
    });
  const nodes = new VirtualNodes({ diskStallLimitMs: limitMs });
  await nodes.during(Promise.all([1, 2, 3].map((id) => nodes.start(id, { disk: slow }))));
  const leads = ({ cluster }: ClusterNode) => cluster.replica(GROUP)?.raft.status().leaderReady;
  await nodes.until("the group has a leader", () => [...nodes.running.values()].some(leads));
  const leader = leaderOf(nodes);
  const term = leader.cluster.replica(GROUP)?.raft.status().term;
  syncMs = busyMs;
  for (let time = 1n; time <= 10n; time++)
    await nodes.during(insertRow(leader, "root.busy.disks", time, { s: { kind: "integer", value: time } }));
  expect(leader.cluster.replica(GROUP)?.raft.status()).toMatchObject({ role: "leader", term });
});

it("a leader stays if the disks of its followers hang too, however fast a node outside the group is", () =>
  simulate(async (nodes) => {
    await nodes.form(4, { diskStallLimitMs: LIMIT_MS, replicas: 3 });
    await nodes.untilNode1Leads();
    const { term } = nodes.replica(1).raft.status();
    for (const id of [1, 2, 3]) nodes.machine(id).disk.device.stall();
    const write = insertRow(nodes.node(1), "root.busy.disks", 1n, { s: { kind: "integer", value: 1n } });
    const stall = nodes.pass(3 * LIMIT_MS).then(() => {
      for (const id of [1, 2, 3]) nodes.machine(id).disk.device.release();
    });
    await Promise.all([write, stall]);
    expect(nodes.replica(1).raft.status()).toMatchObject({ role: "leader", term });
  }));
