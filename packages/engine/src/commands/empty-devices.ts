import { batchesByPath, type Clock, hasCode, Pacer } from "@ringtide/common";
import type { EmptyDevices, EmptyDevicesRequest } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { DataFiles } from "../files/data-files.ts";
import type { Memtable } from "../memory/memtable.ts";
import type { ReplicaState } from "../memory/state.ts";
import { positionsInOrder } from "../scanning/device-queue.ts";
import type { Device } from "../schema/schema.ts";

/* Finds the devices whose points have all expired. Deleted points count until a compaction has removed them. */

interface Replica {
  readonly state: ReplicaState;
  readonly files: DataFiles;
  /** The memtables being flushed. */
  readonly flushing: () => readonly Memtable[];
  readonly clock: Clock;
  /** Runs a step of the search. Closing the replica waits for it. */
  readonly run: <T>(step: () => Promise<T>) => Promise<T>;
}

interface Candidate {
  readonly device: Device;
  readonly cutoff: bigint;
}

/** One `expireDevices` command names at most this many devices. */
const BATCH_DEVICES = 1024;

/** See `ReplicaStorage.findEmptyDevices`. */
export async function* findEmptyDevices(replica: Replica, request: EmptyDevicesRequest): AsyncGenerator<EmptyDevices> {
  const { state, files, run } = replica;
  const pacer = new Pacer(replica.clock);
  try {
    const candidates = await run(() => candidatesOf(replica, request, pacer));
    for (const batch of batchesByPath(candidates, BATCH_DEVICES, ({ device }) => device.path)) {
      const examined = files.list;
      const empty = await run(() => withoutLivePoints(batch, files, pacer));
      if (files.damaged.length > 0) return;
      // Files that were flushed during the reads have not been examined.
      const after = Math.min(examined.at(-1)?.record.order ?? 0, deliveredIndex(state, request));
      const unexamined = files.list.filter(({ record }) => record.order > after);
      const devices = empty.filter(
        (device) => isIdle(replica, device, request) && !unexamined.some((file) => file.mayHave(device.id)),
      );
      if (devices.length > 0)
        yield { devices: devices.map(({ id, path }) => ({ id, path })), flushIndex: state.flushIndex };
    }
  } catch (error) {
    // The file is now marked as damaged, and is repaired first.
    if (!hasCode(error, "DISK_CORRUPT")) throw error;
  }
}

/** Every feed has the rows up to this log index. A change range omits the rows of a device that no longer exists. */
function deliveredIndex({ feeds: { list } }: ReplicaState, { feeds }: EmptyDevicesRequest): number {
  if (feeds.some((id) => !list.some((feed) => feed.id === id))) return 0;
  return Math.min(...list.map(({ done }) => done?.index ?? 0));
}

/** True if the device has no rows in memory, and `apply` would remove it now. */
function isIdle(
  { state, flushing }: Replica,
  device: Device,
  { takesBirthUnits = false }: EmptyDevicesRequest,
): boolean {
  if (device.isGone || (device.hasProperties && !takesBirthUnits) || !state.mayExpire(device)) return false;
  return flushing().every((memtable) => !memtable.has(device.id));
}

/** Returns the devices that cannot be ruled out without a read, in the order of the files. */
async function candidatesOf(replica: Replica, request: EmptyDevicesRequest, pacer: Pacer): Promise<Candidate[]> {
  const candidates: Candidate[] = [];
  for (const device of replica.state.schema.devicesBelow("")) {
    if (pacer.isDue) await pacer.pace();
    const cutoff = request.cutoffOf(device.path);
    if (cutoff === undefined) continue;
    const isLive = replica.files.list.findLast((file) => file.minTime >= cutoff && file.mayHave(device.id));
    if (isLive === undefined && isIdle(replica, device, request)) candidates.push({ device, cutoff });
  }
  const keys = Float64Array.from(candidates, ({ device }) => device.slot * 2 ** 32 + device.id);
  return Array.from(await positionsInOrder(keys, pacer), (at) => candidates[at] as Candidate);
}

/** Returns the devices that have no row from their cutoff on in the current files. */
async function withoutLivePoints(candidates: readonly Candidate[], files: DataFiles, pacer: Pacer): Promise<Device[]> {
  const release = files.hold();
  try {
    let left = candidates;
    for (const file of files.list.toReversed()) left = await withoutLivePointsIn(file, left, pacer);
    return left.map(({ device }) => device);
  } finally {
    release();
  }
}

async function withoutLivePointsIn(
  file: DataFile,
  candidates: readonly Candidate[],
  pacer: Pacer,
): Promise<Candidate[]> {
  const { maxTime } = file;
  const sourcesOf = file.sourcesInOrder();
  const left: Candidate[] = [];
  for (const candidate of candidates) {
    const { device, cutoff } = candidate;
    const sources = maxTime >= cutoff && file.mayHave(device.id) ? await sourcesOf(device.id) : [];
    if (sources.every(({ base, last }) => base + BigInt(last) < cutoff)) left.push(candidate);
    if (pacer.isDue) await pacer.pace();
  }
  return left;
}
