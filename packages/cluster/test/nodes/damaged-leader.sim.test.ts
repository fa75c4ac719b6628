import type { ClusterOptions, Consistency, Served } from "@ringtide/cluster";
import { asRingtideError, Deadline, type Disk, encodedMessage, RingtideError, wrapDisk } from "@ringtide/common";
import { expect, it } from "vitest";
import { scanDevice } from "../../../../test/support/device-reads.ts";
import { GROUP } from "../support/nodes.ts";
import { formSmall, range, SHORT, writeLarge } from "../support/small-logs.ts";
import { simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const ROWS = 20;

/** Sends a message before it reads any file, as queries do to name their series, and then the number of rows. */
const countRows: ClusterOptions["runFragment"] = async function* (_fragment, reader, signal) {
  yield new Uint8Array([0]);
  let rows = 0;
  const scan = { device: "root.a.d", measurements: ["s"], range: { from: 0n, to: 1000n }, descending: false, signal };
  for await (const batch of scanDevice(reader, scan)) rows += batch.rows;
  yield new Uint8Array([rows]);
};

/** Reads as queries do: when a replica finds damage, it retries on another one. */
async function count(nodes: VirtualNodes, id: number, consistency: Consistency, timeoutMs = 10_000) {
  const damage: RingtideError[] = [];
  const deadline = new Deadline(nodes.clock, timeoutMs);
  for (;;) {
    let served: Served | undefined;
    const onServed = (place: Served) => {
      served = place;
    };
    const { signal } = new AbortController();
    const options = { consistency, deadline, signal, epoch: 0, onServed, damage };
    try {
      let rows = 0;
      for await (const message of nodes.node(id).cluster.coordinator.reader.read(GROUP, new Uint8Array(1), options))
        rows = encodedMessage(message)[0] ?? 0;
      return { rows, served };
    } catch (error) {
      const known = asRingtideError(error);
      if (known.code !== "DISK_CORRUPT" || known === damage.at(-1)) throw known;
      damage.push(known);
    }
  }
}

/** Three nodes with the same data file. Returns its path in their data directories. */
async function withFile(nodes: VirtualNodes, count = 3): Promise<string> {
  const flushesLate = { memtableCloseBytes: 10_000_000, logCloseBytes: 10_000_000 };
  await formSmall(nodes, count, { ...SHORT, ...flushesLate, runFragment: countRows });
  for (let time = 0; time < ROWS; time++) await writeLarge(nodes.node(1), time);
  await nodes.node(1).cluster.coordinator.flush(GROUP);
  const ids = range(count).map((i) => i + 1);
  await nodes.until(
    "all have the file",
    () => ids.every((id) => nodes.replica(id).storage.files().length === 1),
    10_000,
  );
  return `groups/${GROUP}/${nodes.replica(1).storage.files()[0]?.name}`;
}

const leads = (nodes: VirtualNodes, id: number) => nodes.replica(id).raft.status().role === "leader";

it("serves every read while the leader has a damaged file, and moves leadership until it is repaired", () =>
  simulate(async (nodes) => {
    const file = await withFile(nodes);
    await nodes.stop(1);
    let isHeld = true;
    const full = () => Promise.reject(new RingtideError("DISK_FULL", "no room for the good copy"));
    const disk = (inner: Disk) =>
      wrapDisk(inner, {
        open: (path, mode) => (isHeld && path.includes("/repair/") ? full() : inner.open(path, mode)),
      });
    await nodes.start(1, { disk });
    await nodes.until("node 1 leads again", () => leads(nodes, 1));
    nodes.files(1).flipBit(file);
    expect(await count(nodes, 2, "strong")).toEqual({ rows: ROWS, served: "leader" });
    expect(nodes.replica(1).storage.damagedFiles()).toHaveLength(1);
    expect(leads(nodes, 1)).toBe(false);

    // Longer than leadership takes to return to the preferred leader.
    const untilMs = nodes.world.nowMs + 4000;
    while (nodes.world.nowMs < untilMs) {
      for (const id of [1, 2, 3]) {
        expect(await count(nodes, id, "strong")).toEqual({ rows: ROWS, served: "leader" });
        for (const level of ["mid", "weak"] as const) expect((await count(nodes, id, level)).rows).toBe(ROWS);
      }
      expect(leads(nodes, 1)).toBe(false);
      await nodes.pass(250);
    }
    isHeld = false;
    await nodes.until("node 1 is intact and leads again", () => leads(nodes, 1));
    expect(nodes.replica(1).storage.damagedFiles()).toEqual([]);
  }));

it.each([
  ["mid", "leader"],
  ["weak", "replica"],
] as const)("asks another replica at %s when the first one meets the damage", (level, served) =>
  simulate(async (nodes) => {
    const file = await withFile(nodes);
    nodes.files(1).flipBit(file);
    expect(await count(nodes, 1, level)).toEqual({ rows: ROWS, served });
  }),
);

it("fails with DISK_CORRUPT within seconds when no replica is intact, and leadership does not move", () =>
  simulate(async (nodes) => {
    const file = await withFile(nodes);
    for (const id of [1, 2, 3]) nodes.files(id).flipBit(file);
    for (const id of [1, 2, 3]) await expect(count(nodes, id, "weak")).rejects.toMatchObject({ code: "DISK_CORRUPT" });
    const knows = (id: number, peer: number) =>
      nodes.node(id).cluster.peers.livenessOf(peer)?.unfitReasons?.has(GROUP) === true;
    await nodes.until("all know it", () =>
      [1, 2, 3].every((id) => [1, 2, 3].every((peer) => peer === id || knows(id, peer))),
    );
    await nodes.pass(4000); // a transfer may be in flight from before all nodes knew of the damage
    const { term } = nodes.replica(1).raft.status();
    const beganMs = nodes.world.nowMs;
    while (nodes.world.nowMs < beganMs + 4000) {
      const askedMs = nodes.world.nowMs;
      await expect(count(nodes, 2, "strong", 20_000)).rejects.toMatchObject({ code: "DISK_CORRUPT" });
      expect(nodes.world.nowMs - askedMs).toBeLessThan(10_000);
      await nodes.pass(250);
    }
    expect(nodes.replica(1).raft.status().term).toBe(term);
  }));

it("fails with DISK_CORRUPT immediately when there is only one replica", () =>
  simulate(async (nodes) => {
    const file = await withFile(nodes, 1);
    nodes.files(1).flipBit(file);
    for (const level of ["strong", "mid", "weak"] as const)
      await expect(count(nodes, 1, level)).rejects.toMatchObject({ code: "DISK_CORRUPT" });
  }));

it("a leader does not hand back before a heartbeat can have told it why the preferred leader handed over", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, SHORT);
    await nodes.untilNode1Leads();
    await nodes.pass(5000);
    await writeLarge(nodes.node(1), 0);
    nodes.replica(1).raft.transferLeadership(2);
    await nodes.until("node 2 leads", () => leads(nodes, 2));
    await nodes.pass(1500);
    expect(leads(nodes, 2)).toBe(true);
    await nodes.untilNode1Leads();
  }));
