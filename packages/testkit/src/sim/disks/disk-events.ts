import { groupName, type RingtideError } from "@ringtide/common";
import type { DiskOperationName } from "../../ports/disk/disk-device.ts";
import { Violation } from "../checks/violation.ts";
import { settle } from "../plain-cluster.ts";
import type { SimNode } from "../sim-node.ts";
import { type DiskSite, FIRST_DIRECTORY } from "./disk-site.ts";

/** Something that happens to the disks of a running node. The node runs again afterward. */
export type DiskEvent = (site: DiskSite, node: SimNode) => Promise<void>;

type Step = readonly [disk: "from" | "to" | "first", operation: DiskOperationName, path: string];

/** The steps of a move after which a node may crash. */
const MOVE_STEPS: readonly Step[] = [
  ["to", "mkdir", "/moving/"],
  ["to", "write", "/moving/"],
  ["to", "datasync", "/moving/"],
  ["to", "fsync", "/moving/"],
  ["to", "rename", "/moving/"],
  ["to", "fsync", "/groups"],
  ["first", "datasync", "/identity.json"],
  ["first", "rename", "/identity.json"],
  ["from", "rm", "/groups/"],
  ["from", "rm", "/groups/"],
];

/** Crashes the node after the next such operation. Returns a function that cancels this. */
function crashAfter(site: DiskSite, node: SimNode, directory: string, operation: DiskOperationName, path: string) {
  return node.machine.diskAt(directory).device.onNext(operation, path, () => {
    site.say(`${node.name} crashes after its ${operation} of ${path} on the disk of ${directory}`);
    site.crash(node);
  });
}

/** Prefers a disk with files. Undefined if the node has only its first directory. */
function otherDisk(site: DiskSite, node: SimNode) {
  const others = site.disksOf(node).slice(1);
  const used = others.filter(({ replicas }) => replicas.some(({ bytes }) => bytes > 0));
  return others.length === 0 ? undefined : site.random.pick(used.length > 0 ? used : others);
}

function requireAdvice(failure: RingtideError | undefined, directory: string, invariant: string): void {
  if (failure?.details["directory"] !== directory || !failure.message.includes("data_dirs"))
    throw new Violation(invariant, `${directory}: ${failure?.message ?? "the node runs"}`);
}

function isMoving({ node }: SimNode): boolean {
  return node?.cluster.localStatus().diskMove !== undefined;
}

export const replicaMoves: DiskEvent = async (site, node) => {
  const { random, coverage } = site;
  await site.until(
    () => !isMoving(node),
    "a move ends",
    () => node.name,
  );
  const disks = site.disksOf(node);
  const source = random.pick(disks.filter(({ replicas }) => replicas.length > 0));
  if (disks.length === 1) return;
  const { group } = random.pick(source.replicas);
  const to = random.pick(disks.filter((one) => one !== source)).directory;
  site.say(`${node.name} moves ${groupName(group)} to ${to}`);
  try {
    void node.node?.cluster.moveReplica(group, to);
  } catch (error) {
    if ((error as RingtideError).code !== "OVERLOADED") throw error;
    return;
  }
  const [disk, operation, path] = random.pick(MOVE_STEPS);
  const directory = { from: source.directory, to, first: FIRST_DIRECTORY }[disk];
  const spare = random.chance(0.7) ? crashAfter(site, node, directory, operation, path) : undefined;
  await site.until(
    () => !isMoving(node),
    "a move ends",
    () => node.name,
  );
  spare?.();
  if (node.state === "off") {
    coverage.add("crash in a move");
    await site.start(node);
    // What the start has concluded from names that were not synced must survive a power failure too.
    if (random.chance(0.7)) return;
    node.losePower();
    await site.start(node);
    return;
  }
  const failure = node.node?.cluster.localStatus().diskMoveFailure;
  if (failure !== undefined && failure.code !== "OVERLOADED") throw new Violation("a move succeeds", failure.message);
};

export const diskAdded: DiskEvent = async (site, node) => {
  const { random } = site;
  const counts = site.disksOf(node).map(({ replicas }) => replicas.length);
  site.crash(node);
  const directory = site.addDisk(node);
  site.say(`${node.name} gets ${directory}`);
  site.coverage.add("disk added");
  if (random.chance(0.5)) {
    const [at, path] = random.pick([
      [directory, "/disk.json"],
      [FIRST_DIRECTORY, "/identity.json"],
    ] as const);
    crashAfter(site, node, at, random.pick(["datasync", "rename"] as const), path);
    await site.tryStart(node);
  }
  await site.start(node);
  // With fewer, one large replica may outweigh the others, so that no move is worthwhile. An empty disk may come first.
  if (Math.max(...counts) < 3 || counts.includes(0)) return;
  const isUsed = () => site.disksOf(node).at(-1)?.replicas.length !== 0;
  await site.until(isUsed, "a new disk fills by itself", () => JSON.stringify(site.disksOf(node)));
};

export const diskNotMounted: DiskEvent = async (site, node) => {
  const directory = otherDisk(site, node)?.directory;
  if (directory === undefined) return;
  const whileRunning = site.random.chance(0.4);
  site.say(`${directory} of ${node.name} is unmounted${whileRunning ? " while the node runs" : ""}`);
  if (!whileRunning) site.crash(node);
  const mount = site.unmount(node, directory);
  if (whileRunning) {
    // The node may take a file for missing before it notices why.
    site.repairing = node;
    await site.until(
      () => node.state === "failed",
      "a vanished disk ends its node",
      () => directory,
      3000,
    );
    requireAdvice(node.failure, directory, "a vanished disk ends its node");
    site.repairing = undefined;
    site.coverage.add("disk vanished");
  }
  requireAdvice(await site.tryStart(node), directory, "an unmounted disk is refused");
  site.coverage.add("unmounted disk refused");
  mount();
  await site.start(node);
};

export const diskHangs: DiskEvent = async (site, node) => {
  const directory = otherDisk(site, node)?.directory;
  if (directory === undefined) return;
  site.say(`${directory} of ${node.name} hangs`);
  const { device } = node.machine.diskAt(directory);
  const sinceMs = site.cluster.world.nowMs;
  device.stall();
  await site.until(
    () => node.state === "failed",
    "a hung disk ends its node",
    () => directory,
    65_000,
  );
  requireAdvice(node.failure, directory, "a hung disk ends its node");
  if (site.cluster.world.nowMs - sinceMs < 59_000) throw new Violation("a disk may hang for a minute", directory);
  site.coverage.add("disk hung");
  device.release();
  await site.start(node);
};

export const diskLost: DiskEvent = async (site, node) => {
  const { random, coverage } = site;
  const directory = otherDisk(site, node)?.directory;
  if (directory === undefined) return;
  site.say(`${directory} of ${node.name} is lost`);
  const before = site.replicasOf(node);
  site.crash(node);
  node.hasDamagedFiles = true;
  const mount = site.unmount(node, directory);
  site.list(
    node,
    node.config.dataDirs.filter((one) => one !== directory),
  );
  if (random.chance(0.5)) site.addDisk(node);
  site.repairing = node;
  if (random.chance(0.3)) {
    crashAfter(site, node, FIRST_DIRECTORY, "rename", "/identity.json");
    await site.tryStart(node);
  }
  await site.start(node);
  for (const now of site.replicasOf(node)) {
    const was = before.find(({ group }) => group === now.group);
    // A leader may already have replaced entries that were not committed.
    if (
      was !== undefined &&
      (now.lastIndex < Math.min(was.durableIndex, was.commitIndex) || (was.mayVote && !now.mayVote))
    )
      throw new Violation("a lost disk keeps log and votes", `${JSON.stringify(was)} became ${JSON.stringify(now)}`);
  }
  coverage.add("disk lost");
  await settle(site.cluster);
  site.repairing = undefined;
  if (random.chance(0.5)) await lostDiskReturns(site, node, directory, mount);
};

async function lostDiskReturns(site: DiskSite, node: SimNode, directory: string, mount: () => void): Promise<void> {
  site.crash(node);
  mount();
  site.list(node, [...node.config.dataDirs, directory]);
  const disk = node.machine.diskAt(directory);
  // A disk that never had a replica has nothing that could be outdated, and counts as new.
  const hasOnlyMarker = String(disk.files(directory).map(({ path }) => path)) === `${directory}/disk.json`;
  const failure = await site.tryStart(node);
  if (failure === undefined && hasOnlyMarker) return;
  if (failure?.code !== "DATA_DIR_FOREIGN")
    throw new Violation("a lost disk is refused until it is empty", failure?.message ?? "the node runs");
  site.coverage.add("returned disk refused");
  disk.clear();
  disk.prepareDirectory(directory);
  await site.start(node);
}

export const diskFills: DiskEvent = async (site, node) => {
  const found = otherDisk(site, node);
  if (found === undefined || found.replicas.every(({ bytes }) => bytes === 0)) return;
  const { directory } = found;
  site.say(`${directory} of ${node.name} fills up`);
  const disk = node.machine.diskAt(directory);
  const { totalBytes } = disk;
  disk.totalBytes = disk.usedBytes + node.config.diskLowWaterBytes - 1;
  const now = () => site.disksOf(node).find((one) => one.directory === directory);
  await site.cluster.run(1500);
  const isRelieved = () => now()?.level === 0 || now()?.replicas.every(({ bytes }) => bytes === 0) === true;
  await site.until(isRelieved, "a low disk is relieved", () => JSON.stringify(site.disksOf(node)));
  site.coverage.add("low disk relieved");
  disk.totalBytes = totalBytes;
  await site.cluster.run(1500);
};

/** The node is away until the others have truncated their logs, so that it needs snapshots. */
export const nodeFallsBehind: DiskEvent = async (site, node) => {
  site.say(`${node.name} is away`);
  site.crash(node);
  await site.cluster.run(12_000);
  await site.start(node);
};

/** A fourth node makes the groups split, and takes some replicas. */
export const nodeJoins: DiskEvent = async (site, node) => {
  const { cluster, random } = site;
  if (cluster.nodes.length > 3) return;
  const joiner = cluster.addNode();
  site.say(`${joiner.name} joins`);
  joiner.join = { replace: false };
  site.addDisk(joiner);
  const directory = random.pick(node.config.dataDirs);
  const spare = random.chance(0.5) ? crashAfter(site, node, directory, "link", "/groups/") : undefined;
  await site.start(joiner);
  const hasSplit = () => node.state === "off" || site.replicasOf(node).some(({ epoch }) => epoch !== undefined);
  await site.until(hasSplit, "groups split on any disk", () => node.name);
  spare?.();
  if (node.state === "off") await site.start(node);
};
