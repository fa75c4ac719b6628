import {
  type Clock,
  type Compute,
  type ComputeTask,
  Exclusive,
  inTurns,
  Pacer,
  type TaskPorts,
} from "@ringtide/common";
import type { BatchRows } from "@ringtide/tsfile";
import { Memtable, type MemtableCopy, type SealedDevice } from "../memory/memtable.ts";
import type { Deletion, Deletions, Source, StoredBlock } from "../sources/source.ts";
import { packDeletions, unpackDeletions } from "./compact-task.ts";
import { encodeParts, type FileDevice, type FileEncoding, type FilePart } from "./file-parts.ts";

/** A frozen memtable, and all else that its file depends on. */
export interface FlushInput extends FileEncoding {
  readonly memtable: Memtable;
  readonly deletions: Deletions;
  /** The log position of the FLUSH. */
  readonly index: number;
}

/** The devices of a memtable, each with the deletions before the FLUSH. */
export function* flushedDevices({ memtable, deletions, index }: FlushInput): Generator<FileDevice> {
  for (const device of memtable.sealedDevices()) {
    const all = deletions.of(device.id);
    yield new FlushedDevice(device, all.length === 0 ? all : all.filter((one) => one.index < index));
  }
}

/** Encodes the buffered rows of a device only if the file needs them as a block. */
class FlushedDevice implements FileDevice {
  readonly id: number;
  readonly slot: number;
  readonly buffered: Source | undefined;
  readonly decoded: BatchRows | undefined;
  readonly deletions: readonly Deletion[];
  readonly #device: SealedDevice;
  #blocks: readonly StoredBlock[] | undefined;

  constructor(device: SealedDevice, deletions: readonly Deletion[]) {
    this.id = device.id;
    this.slot = device.slot;
    this.buffered = device.onlyRows;
    this.decoded = device.decodedRows;
    this.deletions = deletions;
    this.#device = device;
  }

  get blocks(): readonly StoredBlock[] {
    this.#blocks ??= this.#device.blocks();
    return this.#blocks;
  }
}

/**
 * Encodes the memtables of all groups of a node on one thread. The event loop still writes the files, because it
 * throttles that, and watches for a disk that hangs or fails.
 */
export class FlushThread {
  readonly #compute: Compute;
  readonly #clock: Clock;
  /** The thread works on a copy, and only one copy may exist at a time. */
  readonly #turns = new Exclusive();

  constructor(compute: Compute, clock: Clock) {
    this.#compute = compute;
    this.#clock = clock;
  }

  encode(input: FlushInput): Promise<readonly FilePart[]> {
    return this.#turns.run(async () => {
      const memtable = await inTurns(this.#clock, input.memtable.copy());
      const relevant = input.deletions.all().filter(({ deviceId }) => input.memtable.has(deviceId));
      const deletions = await packDeletions(relevant, input.index, new Pacer(this.#clock));
      return this.#compute.run(ENCODE_MEMTABLE, { ...input, memtable, deletions }, { transfer: [memtable.memory] });
    });
  }
}

type TaskInput = Omit<FlushInput, "memtable" | "deletions"> & {
  readonly memtable: MemtableCopy;
  readonly deletions: Uint8Array;
};

export const ENCODE_MEMTABLE: ComputeTask<TaskInput, readonly FilePart[]> = {
  module: import.meta.url,
  name: "encodeMemtable",
};

export async function encodeMemtable(input: TaskInput, { clock }: TaskPorts): Promise<readonly FilePart[]> {
  const deletions = unpackDeletions(input.deletions);
  const memtable = new Memtable(input.memtable.encoderVersion, input.memtable);
  const parts: FilePart[] = [];
  await encodeParts(input, flushedDevices({ ...input, memtable, deletions }), new Pacer(clock), (part) =>
    // A block that is kept as it is would take the whole copy back with it.
    parts.push("members" in part ? part : { ...part, blocks: part.blocks.map((block) => block.slice()) }),
  );
  // An idle thread collects no garbage, so the copy is freed here.
  input.memtable.memory.transfer(0);
  return parts;
}
