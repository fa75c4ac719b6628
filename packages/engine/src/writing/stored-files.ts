import type { Disk } from "@ringtide/common";
import { type DevicePlace, FileReader } from "@ringtide/tsfile";
import type { SlotRun } from "../api.ts";
import type { Deletion, Deletions, StoredBlock } from "../sources/source.ts";
import { ownsSlot } from "../store/records.ts";
import type { FileDevice } from "./file-parts.ts";
import { StoredFile } from "./stored-file.ts";
import { PackMemory } from "./stored-packs.ts";

const NO_DELETIONS: readonly Deletion[] = [];
export const SLOT_STEP = 2 ** 32;

/** Returns a device's sort key. Files store their devices in this order: by slot, then by id. */
export function orderOf({ slot, id }: Pick<DevicePlace, "slot" | "id">): number {
  return slot * SLOT_STEP + id;
}

interface DevicesRequest {
  /** Devices in other slots are skipped. Undefined keeps all devices. */
  readonly slots: readonly SlotRun[] | undefined;
  /** The deletions that still affect the files. */
  readonly deletions?: Deletions;
  /** Devices whose `orderOf` is below this are skipped. */
  readonly from?: number;
  /** Called after each device. May throw to abort. */
  readonly onDevice?: () => void;
}

/** Reads several data files together, device by device. */
export class StoredFiles {
  readonly #disk: Disk;
  readonly #files: StoredFile[] = [];
  readonly #packs = new PackMemory();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Opens the next file; call it for the oldest first. Throws DISK_CORRUPT if the file is damaged. */
  async open(index: number, path: string): Promise<void> {
    const reader = await FileReader.open(this.#disk, path);
    this.#files.push(new StoredFile(index, reader, this.#packs));
  }

  /** The devices of all files, by slot and id. Call it once. */
  async *devices({ slots, deletions, from = 0, onDevice }: DevicesRequest): AsyncGenerator<FileDevice> {
    if (from > 0) await Promise.all(this.#files.map((file) => skipTo(file, from)));
    for (const order of this.#orders()) {
      const [slot, id] = [Math.floor(order / SLOT_STEP), order % SLOT_STEP];
      if (order < from || (slots !== undefined && !ownsSlot(slots, slot))) continue;
      const found = this.#files.map((file) => file.blocksOf(id));
      const blocks: StoredBlock[] = [];
      for (const ofFile of areAllRead(found) ? found : await Promise.all(found.map((one) => Promise.resolve(one))))
        for (const block of ofFile) blocks.push(block);
      yield { id, slot, blocks, deletions: deletions?.of(id) ?? NO_DELETIONS };
      onDevice?.();
    }
  }

  /** The blocks of one device, oldest first. Ask for devices in the order of the files. */
  async blocksOf(id: number): Promise<readonly StoredBlock[]> {
    return (await Promise.all(this.#files.map(async (file) => file.blocksOf(id)))).flat();
  }

  /** The total bytes of the files that precede the device last yielded by `devices`. */
  get passedBytes(): number {
    return this.#files.reduce((bytes, { position }) => bytes + position, 0);
  }

  /** Returns the sort keys of all devices, as a typed array because there may be millions. */
  #orders(): Float64Array {
    const all = concatOrders(this.#files.map(({ reader }) => reader.locator.keys())).sort();
    return all.filter((order, i) => order !== all[i - 1]);
  }

  async close(): Promise<void> {
    await Promise.all(this.#files.map(({ reader }) => reader.close()));
  }
}

function concatOrders(parts: readonly Float64Array[]): Float64Array {
  const all = new Float64Array(parts.reduce((count, { length }) => count + length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

/** Counts the devices before `order` as passed. */
async function skipTo(file: StoredFile, order: number): Promise<void> {
  const last = file.reader.devices().findLast((device) => orderOf(device) < order);
  if (last !== undefined) await file.skipTo(last.id);
}

function areAllRead<T>(found: readonly (T | Promise<T>)[]): found is readonly T[] {
  return !found.some((one) => one instanceof Promise);
}
