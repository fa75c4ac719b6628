import {
  ByteRate,
  ByteReader,
  ByteWriter,
  type ComputeTask,
  keepFirstOpen,
  Pacer,
  RingtideError,
  readInSteps,
  syncOften,
  type TaskPorts,
} from "@ringtide/common";
import type { EncoderVersion, FinishedFile } from "@ringtide/tsfile";
import type { SlotRun } from "../api.ts";
import { type Deletion, Deletions } from "../sources/source.ts";
import { decodeDeletion, encodeDeletion } from "../store/records.ts";
import { StoredFiles } from "./stored-files.ts";
import { writeFile } from "./write-file.ts";

/** The input of a compaction. The new file depends on nothing else. */
export interface CompactionInput {
  readonly group: number;
  readonly directory: string;
  /** The log position of the COMPACT. It names the new file, and earlier deletions are applied to it. */
  readonly index: number;
  /** The files by index, oldest first. */
  readonly inputs: readonly { readonly index: number; readonly name: string }[];
  /** Devices in other slots are dropped. Undefined keeps all devices. */
  readonly slots: readonly SlotRun[] | undefined;
  /** The deletions before `index` that still affect the files; see `packDeletions`. */
  readonly deletions: Uint8Array;
  readonly blockRows: number;
  readonly encoderVersion: EncoderVersion;
  readonly keepsIntegers?: boolean | undefined;
  readonly bytesPerSecond: number;
  /** A flag shared with the caller. Setting it to 1 aborts the work with SHUTTING_DOWN. */
  readonly stop: Int32Array<SharedArrayBuffer>;
}

export const COMPACT_FILES: ComputeTask<CompactionInput, FinishedFile | undefined> = {
  module: import.meta.url,
  name: "compactFiles",
};

/** FULL MERGE may have more inputs than the open file limit allows. */
const MAX_OPEN_INPUTS = 16;

/**
 * Compacts several data files into one, in a worker thread. Returns undefined if no data is left. Throws DISK_CORRUPT
 * (details: path) for a damaged input.
 */
export async function compactFiles(input: CompactionInput, ports: TaskPorts): Promise<FinishedFile | undefined> {
  const files = new StoredFiles(readInSteps(keepFirstOpen(ports.disk, MAX_OPEN_INPUTS)));
  try {
    for (const { index, name } of input.inputs) await files.open(index, `${input.directory}/${name}`);
    const rate = new ByteRate(ports.clock, input.bytesPerSecond);
    const pause = async (bytes: number) => {
      // The rate is that of the node, so each running task gets an equal share.
      await rate.passed(bytes * (ports.runningTasks?.() ?? 1));
      giveUpWhenStopped(input.stop);
    };
    const file = { ...input, disk: syncOften(ports.disk), pause, isCompaction: true };
    const deletions = unpackDeletions(input.deletions);
    const devices = files.devices({ ...input, deletions, onDevice: () => giveUpWhenStopped(input.stop) });
    return await writeFile(file, devices, new Pacer(ports.clock));
  } finally {
    await files.close();
  }
}

/** Encodes the deletions before a log position. As objects, they would be copied to the worker in one long step. */
export async function packDeletions(deletions: readonly Deletion[], before: number, pacer: Pacer): Promise<Uint8Array> {
  const writer = new ByteWriter();
  for (const one of deletions) {
    if (one.index < before) writer.u53(one.index).u53(one.deviceId).bytes(encodeDeletion(one));
    if (pacer.isDue) await pacer.pace();
  }
  return writer.finish();
}

export function unpackDeletions(bytes: Uint8Array): Deletions {
  const reader = new ByteReader(bytes, "deletions of a compaction");
  const deletions = new Deletions();
  while (reader.remaining > 0)
    deletions.add(decodeDeletion({ index: reader.u53(), deviceId: reader.u53() }, reader.bytes()));
  return deletions;
}

function giveUpWhenStopped(stop: Int32Array): void {
  if (Atomics.load(stop, 0) !== 0)
    throw new RingtideError("SHUTTING_DOWN", "the storage was closed before the compaction finished");
}
