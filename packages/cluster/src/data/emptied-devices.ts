import {
  batchesByPath,
  type Deadline,
  groupName,
  type Logger,
  Pacer,
  PathPattern,
  splitSeries,
} from "@ringtide/common";
import {
  ALL_TIMES,
  type Command,
  decodeCommand,
  encodeCommand,
  isInRuns,
  type ReplicaStorage,
  type Series,
} from "@ringtide/engine";
import { commandUnlessInsert, type LeaderLog, patternsOf, type Watcher } from "./log-watch.ts";
import { countRows, readBeforeWrite } from "./row-spans.ts";

interface EmptiedDevicesParts {
  readonly storage: ReplicaStorage;
  readonly log: LeaderLog;
  readonly logger: Logger;
  readonly expiresSeries: (device: string) => boolean;
}

/** One log entry names at most this many devices. */
const BATCH_DEVICES = 1024;

/**
 * Removes the devices that an applied deletion has left without points, on the group's leader. A failure is only logged,
 * because the points are deleted either way.
 */
export async function removeEmptiedDevices(
  payload: Uint8Array,
  parts: EmptiedDevicesParts,
  deadline: Deadline,
): Promise<void> {
  const { storage, log, logger } = parts;
  const { command, epoch } = decodeCommand(payload);
  const pacer = new Pacer(deadline.clock);
  let failure: string | undefined = "the time limit was reached";
  const removeEmpty = async (batch: readonly string[], signal: AbortSignal): Promise<void> => {
    const empty = new Set(batch);
    // A write is either applied before the reads or seen by the watcher.
    const stopWatching = log.watch(withoutWritten(empty));
    try {
      await log.drain(deadline);
      for (const device of empty) {
        if (await hasPoints(storage, storage.schema.ofDevice(device), signal)) empty.delete(device);
        if (pacer.isDue) await pacer.pace();
        signal.throwIfAborted();
      }
    } finally {
      stopWatching();
    }
    const devices = Array.from(empty);
    if (devices.length === 0) return;
    const effects = { spans: [], creates: new Set<string>(), deletes: devices.map((path) => new PathPattern(path)) };
    await log.append(encodeCommand(undefined, { kind: "expireDevices", devices }, epoch), effects, deadline);
  };
  try {
    await readBeforeWrite(storage, deadline, async (signal) => {
      const devices = await matchedDevices(command, parts, pacer);
      for (const batch of batchesByPath(devices, BATCH_DEVICES, (path) => path)) await removeEmpty(batch, signal);
      failure = undefined;
    });
  } catch (error) {
    failure = String(error);
  }
  if (failure !== undefined)
    logger.warn("series that a deletion has emptied may remain; DROP SERIES removes them", {
      group: groupName(storage.group),
      reason: failure,
    });
}

/** Returns the removable devices of which the deletion has matched all series. Its patterns must match whole devices. */
async function matchedDevices(
  command: Command,
  { storage: { schema }, expiresSeries }: EmptiedDevicesParts,
  pacer: Pacer,
): Promise<readonly string[]> {
  const chosen = "chosen" in command ? command.chosen : undefined;
  const isChosen = ({ id }: Series): boolean => chosen === undefined || isInRuns(chosen, id);
  const devices = new Set<string>();
  let previous = "";
  for (const pattern of patternsOf(command))
    for (const { device } of schema.match(pattern, { prefix: true })) {
      if (device === previous) continue;
      previous = device;
      if (expiresSeries(device) && schema.ofDevice(device).every(isChosen)) devices.add(device);
      if (pacer.isDue) await pacer.pace();
    }
  return Array.from(devices);
}

/** Points that a TTL hides count too, because a longer TTL shows them again. */
async function hasPoints(storage: ReplicaStorage, series: readonly Series[], signal: AbortSignal): Promise<boolean> {
  for (const one of series) if ((await countRows(storage, one, ALL_TIMES, () => true, signal)).rows > 0) return true;
  return false;
}

/** Removes the devices that get rows or series from the set. */
function withoutWritten(devices: Set<string>): Watcher {
  return (spans, payload) => {
    for (const { device } of spans) devices.delete(device);
    const command = commandUnlessInsert(payload);
    if (command === undefined) return;
    if (command.kind === "import") for (const { device } of command.items) devices.delete(device);
    if (command.kind === "createSeries" || command.kind === "ensureSeries")
      for (const { path } of command.series) devices.delete(splitSeries(path).device);
  };
}
