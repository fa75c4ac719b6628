import type { ClusterNode, ClusterOptions } from "@ringtide/cluster";
import { type Clock, type Disk, sleep, wrapDisk, wrapFile } from "@ringtide/common";
import { amount } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { GROUP, replicaOf } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";
import { insertRow, leaderOf } from "../support/written-rows.ts";

const MINUTE_MS = 60_000;
const ROUND_MS = 10 * MINUTE_MS;
/** The scrub checks for due files once per minute. */
const LATE_MS = 2 * MINUTE_MS;
const FILES = 5;
const ROTTEN = 3;
/** Keeps the number of ticks in an hour of virtual time low. */
const SLOW_TICKS = { tickMs: 1000, heartbeatMs: 3000, electionMinMs: 10_000, electionMaxMs: 20_000 };

/** Three nodes with the same data files, which no query reads. */
async function withFiles(
  changes: Partial<ClusterOptions> = {},
  diskOf?: (disk: Disk, clock: Clock) => Disk,
): Promise<VirtualNodes> {
  const nodes = new VirtualNodes({ ...SLOW_TICKS, scrubRoundMs: ROUND_MS, compactionFiles: 1000, ...changes });
  await nodes.during(Promise.all([1, 2, 3].map((id) => nodes.start(id, { disk: id === ROTTEN ? diskOf : undefined }))));
  const leads = ({ cluster }: ClusterNode) => cluster.replica(GROUP)?.raft.status().leaderReady === true;
  await nodes.until("the group has a leader", () => [...nodes.running.values()].some(leads));
  for (let time = 1n; time <= FILES; time++) {
    await nodes.during(insertRow(leaderOf(nodes), "root.a.d", time, { s: { kind: "integer", value: time } }));
    await nodes.during(leaderOf(nodes).cluster.coordinator.flush(GROUP));
  }
  await nodes.until("all have the files", () => [1, 2, 3].every((id) => filesOf(nodes, id).length === FILES));
  return nodes;
}

function storageOf(nodes: VirtualNodes, id: number) {
  return replicaOf(nodes.running.get(id) as ClusterNode, GROUP).storage;
}

function filesOf(nodes: VirtualNodes, id: number) {
  return storageOf(nodes, id).files();
}

function contents(nodes: VirtualNodes, id: number) {
  const directory = `${nodes.directory(id)}/groups/${GROUP}`;
  return filesOf(nodes, 1).map(({ name }) => Buffer.from(nodes.machine(id).disk.content(`${directory}/${name}`)));
}

/** Flips a bit in the middle of each file of node 3. */
function rot(nodes: VirtualNodes): void {
  for (const { name, sizeBytes } of filesOf(nodes, 1))
    nodes.machine(ROTTEN).disk.flipBit(`${nodes.directory(ROTTEN)}/groups/${GROUP}/${name}`, Math.floor(sizeBytes / 2));
}

/** The number of node 3's files that are intact. */
function sound(nodes: VirtualNodes): number {
  const good = contents(nodes, 1);
  return contents(nodes, ROTTEN).filter((content, i) => content.equals(good[i] as Buffer)).length;
}

async function metric(nodes: VirtualNodes, name: string): Promise<number> {
  const text = await nodes.machine(ROTTEN).process?.metrics.render();
  return Number(new RegExp(`^${name} (.*)$`, "m").exec(text ?? "")?.[1]);
}

it("finds and repairs corruption in files that are never read, each file when it is due", async () => {
  const nodes = await withFiles();
  rot(nodes);
  expect(sound(nodes)).toBe(0);
  const repaired = new Set<number>();
  for (let ms = 0; ms < ROUND_MS + LATE_MS; ms += MINUTE_MS) {
    await nodes.pass(MINUTE_MS);
    repaired.add(sound(nodes));
  }
  expect(sound(nodes)).toBe(FILES);
  expect(repaired.size, "the turns are spread over the round").toBeGreaterThan(2);
  expect(await metric(nodes, "ringtide_scrub_damaged_files_total")).toBe(FILES);
  expect(await metric(nodes, "ringtide_scrub_behind_seconds")).toBeLessThan(LATE_MS / 1000);
});

it("reads each file once per round", async () => {
  const nodes = await withFiles();
  const bytes = filesOf(nodes, ROTTEN).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const read = () => metric(nodes, "ringtide_scrub_read_bytes_total");
  await nodes.pass(ROUND_MS + LATE_MS);
  const before = await read();
  const wanted = amount(1, 3);
  await nodes.pass(wanted * ROUND_MS);
  const rounds = ((await read()) - before) / bytes;
  // A file may be due just before or after the end.
  expect(Math.abs(rounds - wanted)).toBeLessThan(1.5 / FILES);
});

it("resumes after a restart where it left off", async () => {
  const nodes = await withFiles();
  await nodes.pass(LATE_MS);
  nodes.kill(ROTTEN);
  rot(nodes);
  await nodes.pass(ROUND_MS);
  await nodes.during(nodes.start(ROTTEN));
  await nodes.pass(LATE_MS);
  expect(sound(nodes), "all turns are made up for").toBe(FILES);
});

it("starts from scratch when its progress file is damaged", async () => {
  const nodes = await withFiles();
  await nodes.pass(LATE_MS);
  nodes.kill(ROTTEN);
  nodes.machine(ROTTEN).disk.zeroSector(`${nodes.directory(ROTTEN)}/scrub.json`, 0);
  rot(nodes);
  await nodes.during(nodes.start(ROTTEN));
  await nodes.pass(ROUND_MS + LATE_MS);
  expect(sound(nodes)).toBe(FILES);
});

it("reads nothing with a round of 0", async () => {
  const nodes = await withFiles({ scrubRoundMs: 0 });
  rot(nodes);
  await nodes.pass(ROUND_MS + LATE_MS);
  expect(sound(nodes)).toBe(0);
});

it("pauses while a disk is slow", async () => {
  let syncMs = 0;
  const slow = (inner: Disk, clock: Clock) =>
    wrapDisk(inner, {
      open: async (path, mode) => {
        const file = await inner.open(path, mode);
        return wrapFile(file, { datasync: () => sleep(clock, syncMs).then(() => file.datasync()) });
      },
    });
  const nodes = await withFiles({}, slow);
  rot(nodes);
  syncMs = 3000;
  const untilMs = nodes.world.nowMs + ROUND_MS;
  for (let time = 100n; nodes.world.nowMs < untilMs; time++) {
    await nodes.during(insertRow(leaderOf(nodes), "root.a.d", time, { s: { kind: "integer", value: time } }));
    await nodes.pass(1000);
  }
  expect(sound(nodes)).toBe(0);
  expect(await metric(nodes, "ringtide_scrub_behind_seconds")).toBeGreaterThan((ROUND_MS - LATE_MS) / 1000);
  syncMs = 0;
  await nodes.pass(LATE_MS);
  expect(sound(nodes), "all turns are made up for").toBe(FILES);
});

it("pauses while a disk is nearly full", async () => {
  let freeBytes = 1e9;
  const nodes = await withFiles({ diskLowWaterBytes: 1e6 }, (disk) =>
    wrapDisk(disk, { space: async (path) => ({ ...(await disk.space(path)), freeBytes }) }),
  );
  freeBytes = 1e5;
  await nodes.pass(MINUTE_MS / 10);
  rot(nodes);
  await nodes.pass(ROUND_MS);
  expect(sound(nodes)).toBe(0);
  freeBytes = 1e9;
  await nodes.pass(LATE_MS);
  expect(sound(nodes), "all turns are made up for").toBe(FILES);
});
