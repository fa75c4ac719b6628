import { assert, crc32c } from "@ringtide/common";
import { DeviceSet } from "./device-set.ts";
import { corrupt, type DevicePlace, directoryBytes, directoryHead, ENTRY_BYTES, type Range } from "./format.ts";

const PAGE_ENTRIES = 256;
const RANGE_WORDS = 3;
const SAMPLED_SLOTS = 1024;
const ID_SPAN = 2 ** 32;

/** Pages of a directory by their number. Those that a caller does not need may be missing. */
export type DirectoryPages = readonly (DataView | undefined)[];

/**
 * What stays in memory of a file's directory: which devices it has, and a checksum for each page of its entries. The
 * entries themselves take 20 bytes per device and file, which is too much for a fleet with a long history.
 */
export class FileDirectory {
  readonly devices: DeviceSet;
  readonly indexOffset: number;
  /** The slots of evenly chosen devices; of all, if there are few. */
  readonly slotSample: Uint32Array;
  readonly #offset: number;
  readonly #crcs: Uint32Array;

  /** `bytes` must have passed their checksum, and are not kept. `offset` is their position in the file. */
  constructor(bytes: Uint8Array, path: string, offset: number) {
    const head = bytes.length >= directoryBytes(0) ? directoryHead(bytes) : undefined;
    if (head === undefined || directoryBytes(head.devices) !== bytes.length)
      throw corrupt(path, offset, "damaged directory: its length does not match its device count");
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const ids = new Uint32Array(head.devices);
    for (let place = 0, before = -1; place < ids.length; place++) {
      const id = view.getUint32(directoryBytes(place), true);
      if (id <= before) throw corrupt(path, offset, "damaged directory: its devices are not in order");
      ids[place] = before = id;
    }
    this.devices = new DeviceSet(ids);
    this.indexOffset = head.indexOffset;
    const length = Math.min(ids.length, SAMPLED_SLOTS);
    this.slotSample = Uint32Array.from({ length }, (_, i) =>
      view.getUint32(directoryBytes(Math.floor((i * ids.length) / length)) + 4, true),
    );
    this.#offset = offset;
    this.#crcs = new Uint32Array(Math.ceil(ids.length / PAGE_ENTRIES));
    for (let page = 0; page < this.#crcs.length; page++) this.#crcs[page] = crc32c(this.pageIn(bytes, page));
  }

  get pageCount(): number {
    return this.#crcs.length;
  }

  /** The page with a device's entry, or -1 if the file does not contain the device. */
  pageOf(deviceId: number): number {
    return Math.floor(this.devices.placeOf(deviceId) / PAGE_ENTRIES);
  }

  /** The position of a page in the file. Pages follow each other without gaps. */
  rangeOfPage(page: number): Range {
    const entries = Math.min(PAGE_ENTRIES, this.devices.size - page * PAGE_ENTRIES);
    const start = this.#offset + directoryBytes(page * PAGE_ENTRIES);
    return { start, length: entries * ENTRY_BYTES, crc: this.#crcs[page] as number };
  }

  /** The bytes of a page, within those of the whole directory. */
  pageIn(bytes: Uint8Array, page: number): Uint8Array {
    return bytes.subarray(directoryBytes(page * PAGE_ENTRIES), directoryBytes((page + 1) * PAGE_ENTRIES));
  }
}

/** The ranges of the indexes of a list of devices. */
export class IndexRanges {
  /** Start, length and checksum of each. No index is empty, so a length of 0 marks a missing device. */
  readonly #words: Uint32Array;
  readonly #indexOffset: number;

  constructor(words: Uint32Array, indexOffset: number) {
    this.#words = words;
    this.#indexOffset = indexOffset;
  }

  /** Undefined if the file does not contain the device at this position of the list. */
  at(position: number): Range | undefined {
    const words = this.#words;
    const at = RANGE_WORDS * position;
    const length = words[at + 1];
    if (length === undefined || length === 0) return undefined;
    return { start: this.#indexOffset + (words[at] as number), length, crc: words[at + 2] as number };
  }
}

/** Finds devices in a file, with the pages of its directory that are in memory. */
export class DeviceLocator {
  readonly #directory: FileDirectory;
  readonly #pages: DirectoryPages;

  constructor(directory: FileDirectory, pages: DirectoryPages) {
    this.#directory = directory;
    this.#pages = pages;
  }

  /** The range of a device's part of the index. Undefined when the file does not contain the device. */
  indexOf(deviceId: number): Range | undefined {
    const { devices, indexOffset } = this.#directory;
    const place = devices.placeOf(deviceId);
    if (place < 0) return undefined;
    const page = this.#pageAt(place);
    const at = (place % PAGE_ENTRIES) * ENTRY_BYTES;
    return {
      start: indexOffset + page.getUint32(at + 8, true),
      length: page.getUint32(at + 12, true),
      crc: page.getUint32(at + 16, true),
    };
  }

  /** Like `indexOf`, for many devices. The result does not keep the pages in memory. */
  rangesOf(deviceIds: Uint32Array): IndexRanges {
    const { devices, indexOffset } = this.#directory;
    const words = new Uint32Array(RANGE_WORDS * deviceIds.length);
    for (let i = 0; i < deviceIds.length; i++) {
      const place = devices.placeOf(deviceIds[i] as number);
      if (place < 0) continue;
      const page = this.#pageAt(place);
      const at = (place % PAGE_ENTRIES) * ENTRY_BYTES + 8;
      for (let w = 0; w < RANGE_WORDS; w++) words[RANGE_WORDS * i + w] = page.getUint32(at + 4 * w, true);
    }
    return new IndexRanges(words, indexOffset);
  }

  /** The keys of all devices, ascending. A key is slot × 2^32 + id. It needs all pages. */
  keys(): Float64Array {
    const keys = new Float64Array(this.#directory.devices.size);
    for (let place = 0; place < keys.length; place++) {
      const page = this.#pageAt(place);
      const at = (place % PAGE_ENTRIES) * ENTRY_BYTES;
      keys[place] = page.getUint32(at + 4, true) * ID_SPAN + page.getUint32(at, true);
    }
    return keys.sort();
  }

  /** All devices in the order of the file, which is the fastest order to read them: by slot, then by id. */
  devices(): DevicePlace[] {
    const devices: DevicePlace[] = [];
    for (const key of this.keys()) devices.push({ id: key >>> 0, slot: (key / ID_SPAN) >>> 0 });
    return devices;
  }

  #pageAt(place: number): DataView {
    const page = this.#pages[Math.floor(place / PAGE_ENTRIES)];
    assert(page !== undefined, "the device was among those to locate");
    return page;
  }
}
