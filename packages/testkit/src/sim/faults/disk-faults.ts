import { equalBytes, type GroupNumber } from "@ringtide/common";
import { SECTOR_BYTES } from "../../ports/disk/sim-file.ts";
import { keyBytes } from "../../ports/kv/kv-store.ts";
import { type LogReader, readRecords } from "../checks/log-parser.ts";
import { Violation } from "../checks/violation.ts";
import type { SimNode } from "../sim-node.ts";
import { crashBetweenSteps, KILL, POWER_LOSS } from "./crash.ts";
import {
  canSpareCopies,
  type FaultUnderWay,
  type Scene,
  type StartFault,
  shuffled,
  spareNode,
  startAgain,
  upNodes,
} from "./fault.ts";
import type { Undo } from "./overlap.ts";
import { together } from "./troubles.ts";

const LOG = "/data/log/";
const SEGMENT = ".log";
const FILES = "/data/groups/";
const STORE = "/data/kv";

function anyUp(scene: Scene): SimNode | undefined {
  const up = upNodes(scene);
  return up.length === 0 ? undefined : scene.random.pick(up);
}

export const slowDisk: StartFault = (scene) => {
  const node = anyUp(scene);
  if (node === undefined) return undefined;
  const factor = scene.random.between(5, 100);
  scene.say(`disk of ${node.name} is ${factor.toFixed(0)} times slower`);
  const undo = scene.troubles.slowDisk(node, factor);
  return {
    forMs: scene.random.between(500, 10_000),
    end: () => {
      undo();
      scene.say(`disk of ${node.name} is quick again`);
    },
  };
};

export const stalledDisk: StartFault = (scene) => {
  const node = anyUp(scene);
  if (node === undefined) return undefined;
  scene.say(`disk of ${node.name} hangs`);
  const undo = scene.troubles.stallDisk(node);
  return {
    forMs: scene.random.between(500, 15_000),
    end: () => {
      undo();
      scene.say(`disk of ${node.name} goes on`);
    },
  };
};

/**
 * Shrinks the free space, usually below one of the watermarks, and sometimes to almost nothing. Simulated data files
 * are so small that they would nearly always fit, so the next one finds the disk full in any case.
 */
export const fullDisk: StartFault = (scene) => {
  const node = anyUp(scene);
  if (node === undefined) return undefined;
  const { diskLowWaterBytes, diskReserveBytes } = node.config;
  const freeBytes = Math.floor(scene.random.pick([diskLowWaterBytes, diskReserveBytes, 4096]) * scene.random.unit());
  scene.say(`disk of ${node.name} has ${freeBytes} bytes left`);
  const undo = together([
    scene.troubles.fillDisk(node, freeBytes),
    scene.troubles.failDisk(node, { operation: "write", path: ".tsfile.tmp", errno: "ENOSPC" }),
  ]);
  return {
    forMs: scene.random.between(2000, 15_000),
    end: () => {
      undo();
      scene.say(`disk of ${node.name} has room again`);
    },
  };
};

/** The files that snapshots and repairs receive. The first capture group is their directory. */
const TRANSFERRED_FILE = /^(\/data\/(?:incoming\/\d+|repair))\/(?:state|[^/]+\.tsfile)$/;

/** Fills a node's disk down to its reserve as soon as it receives a file, and checks that the transfer stops. */
function fillInTransfer(scene: Scene, node: SimNode): Undo {
  const { disk } = node.machine;
  const { diskReserveBytes } = node.config;
  // Each transfer may have measured the free space just before the disk filled up, so one write is excused.
  const excused = new Set<string>();
  let unfill: Undo | undefined;
  const onWrite = (path: string): void => {
    stopWatching = disk.device.onNext("write", "", onWrite);
    const directory = TRANSFERRED_FILE.exec(path)?.[1];
    if (directory === undefined) return;
    if (unfill === undefined) {
      scene.say(`disk of ${node.name} fills up while it receives ${path}`);
      scene.count("disk filled during a transfer");
      unfill = scene.troubles.fillDisk(node, diskReserveBytes);
    } else if (disk.freeBytes >= diskReserveBytes) excused.delete(directory);
    else if (!excused.has(directory)) excused.add(directory);
    else scene.accuse(new Violation("transfers spare the disk reserve", `${node.name} keeps writing ${path}`));
  };
  let stopWatching = disk.device.onNext("write", "", onWrite);
  return () => {
    stopWatching();
    unfill?.();
  };
}

/** Waits for transfers to any node. One node is cut off first, so that it may need a snapshot. */
export const fullDiskInTransfer: StartFault = (scene) => {
  const { cluster, random, troubles } = scene;
  const lagging = spareNode(scene);
  if (lagging === undefined) return undefined;
  scene.say(`${lagging.name} is cut off, and disks will fill up during transfers`);
  const others = cluster.nodes.filter((node) => node !== lagging).map(({ name }) => name);
  const reconnect = troubles.part([lagging.name], others);
  const cutMs = random.between(3000, 10_000);
  cluster.world.network.owner.after(cutMs, "reconnect", reconnect);
  const end = together([reconnect, ...cluster.nodes.map((node) => fillInTransfer(scene, node))]);
  return { forMs: cutMs + random.between(4000, 12_000), end };
};

function failing(operation: "write" | "datasync", what: string): StartFault {
  return (scene) => {
    const node = spareNode(scene);
    if (node === undefined) return undefined;
    scene.say(`next ${what} of ${node.name} fails`);
    const undo = scene.troubles.failDisk(node, { operation, ...(scene.random.chance(0.7) ? { path: LOG } : {}) });
    return {
      forMs: scene.random.between(2000, 8000),
      end: () => {
        undo();
        if (node.state === "failed" || node.state === "off") {
          scene.say(`${node.name} is started`);
          node.start();
        }
      },
    };
  };
}

export const writeError = failing("write", "write");
export const syncError = failing("datasync", "sync");

interface Place {
  readonly path: string;
  readonly position: number;
}

/** Picks a byte uniformly from all files in the directory. Undefined if there is none. */
function placeIn(scene: Scene, node: SimNode, directory: string, suffix: string): Place | undefined {
  const files = node.machine.disk
    .files(directory)
    .filter(({ path, sizeBytes }) => path.endsWith(suffix) && sizeBytes > 0);
  let at = scene.random.below(files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
  for (const { path, sizeBytes } of files) {
    if (at < sizeBytes) return { path, position: at };
    at -= sizeBytes;
  }
  return undefined;
}

/**
 * Picks a position in the log. One time in four it is a group's last term and vote, which are so small that a uniform
 * choice would rarely hit them.
 *
 * Never picks a position after the last mark. Damage there looks like a torn tail after a crash, so no guarantee covers
 * it.
 */
function placeInLog(scene: Scene, node: SimNode): Place | undefined {
  const { disk } = node.machine;
  const votes = new Map<GroupNumber, Place>();
  let mark: Place = { path: "", position: 0 };
  const reader: LogReader = {
    entry: () => undefined,
    mark: (path, position) => {
      mark = { path, position: position - (position % SECTOR_BYTES) };
    },
    hardState: (path, group, _, position) => votes.set(group, { path, position }),
  };
  for (const { path } of disk.files(LOG)) if (path.endsWith(SEGMENT)) readRecords(disk.content(path), path, 0, reader);
  const isVote = votes.size > 0 && scene.random.chance(0.25);
  const place = isVote ? scene.random.pick([...votes.values()]) : placeIn(scene, node, LOG, SEGMENT);
  if (place === undefined) return undefined;
  const isMarked = place.path < mark.path || (place.path === mark.path && place.position < mark.position);
  return isMarked ? place : undefined;
}

/** Corrupts the disk at a position, and keeps the old bytes for a repair. */
function damage(scene: Scene, node: SimNode, directory: string, place: Place | undefined): boolean {
  if (place === undefined) return false;
  const { disk } = node.machine;
  const { path, position } = place;
  scene.say(`${node.name}: ${path} rots at ${position}`);
  const start = position - (position % SECTOR_BYTES);
  const before = disk.content(path).slice(start, start + SECTOR_BYTES);
  if (scene.random.chance(0.5)) disk.flipBit(path, position);
  else disk.zeroSector(path, position);
  scene.damaged.set(node, {
    repair: () => disk.repair(path, start, before),
    isGone: () =>
      directory === LOG ||
      disk.tree.find(path) === undefined ||
      equalBytes(disk.content(path).subarray(start, start + before.length), before),
  });
  return true;
}

/** Starts the damaged node after a while. Half of the nodes also start earlier, and crash during their recovery. */
function startLater(scene: Scene, node: SimNode): FaultUnderWay {
  let undo: Undo | undefined;
  if (scene.random.chance(0.5)) {
    node.start();
    undo = crashBetweenSteps(scene, node, scene.random.pick([KILL, POWER_LOSS]));
  }
  return {
    forMs: scene.random.between(50, 3000),
    end: () => {
      undo?.();
      startAgain(scene, node);
    },
  };
}

/**
 * Damages log entries on one node, so that a minority of the copies is lost. The node is down meanwhile, because a
 * running node has its log in memory and would send the undamaged entries. Half of the nodes crash once more during
 * their start.
 */
export const rottenLog: StartFault = (scene) => {
  const node = canSpareCopies(scene) ? spareNode(scene) : undefined;
  if (node === undefined) return undefined;
  node.kill();
  node.machine.disk.settle();
  if (!damage(scene, node, LOG, placeInLog(scene, node))) {
    node.start();
    return undefined;
  }
  return startLater(scene, node);
};

/**
 * Damages the key-value store of one node while it is down. Half of the nodes crash once more during their start, with
 * a half-built new store.
 */
export const rottenStore: StartFault = (scene) => {
  const node = canSpareCopies(scene) ? spareNode(scene) : undefined;
  if (node === undefined) return undefined;
  const { disk } = node.machine;
  node.kill();
  disk.settle();
  const [key] = scene.random.pick(disk.kvIn(STORE).entries());
  disk.kvIn(STORE).damage(keyBytes(key));
  disk.hasLostRecords = true;
  scene.say(`${node.name}: ${STORE} rots`);
  scene.damaged.set(node, {
    repair: () => disk.kvIn(STORE).repair(),
    isGone: () => !disk.kvIn(STORE).hasDamage,
  });
  return startLater(scene, node);
};

/** When all files of a node are corrupted, one bit is flipped per this many bytes. */
const SOUND_BYTES = 100;

/**
 * Damages all data files of a running node in many places, and empties its caches so that reads hit the damage. Skips
 * files that are being written, because a node exits when it cannot read what it has just written.
 */
export function rotAllFiles({ random, say }: Scene, { name, machine: { disk }, node }: SimNode): void {
  const cluster = node?.cluster;
  const groups = cluster?.localStatus().replicas.map(({ group }) => group) ?? [];
  const closed = new Set(
    groups.flatMap((group) => cluster?.replica(group)?.storage?.files() ?? []).map((file) => file.name),
  );
  for (const { path, sizeBytes } of disk.files(FILES)) {
    if (!closed.has(path.slice(path.lastIndexOf("/") + 1))) continue;
    for (let at = random.below(SOUND_BYTES); at < sizeBytes; at += SOUND_BYTES) disk.flipBit(path, at);
  }
  cluster?.clearCaches();
  say(`${name}: all data files rot`);
}

/**
 * Damages one data file on two running nodes, at random positions, and has both detect it. The other replicas stay
 * intact. Returns false if there is no suitable file.
 */
export function rotOnTwo({ cluster, random, say }: Scene): boolean {
  const running = cluster.nodes.flatMap(({ name, machine, node }) =>
    (node?.cluster.localStatus().replicas ?? []).flatMap(({ group }) => {
      const storage = node?.cluster.replica(group)?.storage;
      return storage === undefined ? [] : [{ name, disk: machine.disk, group, storage }];
    }),
  );
  if (running.length === 0) return false;
  const { group } = random.pick(running);
  const holders = running.filter((one) => one.group === group);
  const has = (name: string) => holders.every(({ storage }) => storage.files().some((file) => file.name === name));
  // An earlier fault may have damaged a copy that no node has read since.
  const isIntact = (name: string) =>
    new Set(holders.map(({ disk }) => disk.content(`${FILES}${group}/${name}`).join())).size === 1;
  const file = holders[0]?.storage.files().find(({ name }) => has(name) && isIntact(name));
  if (file === undefined || holders.length < 3) return false;
  for (const { name, disk, storage } of shuffled(random, holders).slice(0, 2)) {
    disk.flipBit(`${FILES}${group}/${file.name}`, random.below(file.sizeBytes));
    say(`${name}: ${file.name} rots, as on another node`);
    storage.verify(new AbortController().signal, { name: file.name }).catch((error: unknown) => say(String(error)));
  }
  return true;
}

/** Damages a data file of a running or a stopped node. */
export const rottenFile: StartFault = (scene) => {
  const node = canSpareCopies(scene) ? spareNode(scene) : undefined;
  if (node === undefined) return undefined;
  if (!damage(scene, node, FILES, placeIn(scene, node, FILES, ".tsfile"))) return undefined;
  const restart = scene.random.chance(0.5);
  if (restart) node.kill();
  return {
    forMs: scene.random.between(50, 3000),
    end: () => {
      if (restart && (node.state === "off" || node.state === "failed")) node.start();
    },
  };
};
