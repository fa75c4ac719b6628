import {
  type Clock,
  concatBytes,
  type Disk,
  type DiskFile,
  type GroupNumber,
  Pacer,
  type SlotStrategy,
  slotOf,
} from "@ringtide/common";
import { knownEncoderVersion, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { DeletionItem, ImportItem, RangePlace, SeriesItem, SlotRun } from "../api.ts";
import { ITEM_ROOM } from "../commands/divide.ts";
import { guardedIfOpen } from "../commands/import.ts";
import { decodeFeed } from "../feeds/feed.ts";
import { decodeKeptDeletions, decodeVisibleDeletions, type KeptDeletion } from "../feeds/kept-deletions.ts";
import { WHOLE_DEVICE } from "../feeds/origins.ts";
import { nameOf } from "../files/directory.ts";
import { DEFAULT_BLOCK_ROWS } from "../options.ts";
import {
  decodeDeletion,
  decodeDevice,
  decodeFile,
  decodeOwnership,
  type FileRecord,
  type Ownership,
  ownsSlot,
  type StoredDevice,
} from "../store/records.ts";
import { KeyTag } from "../store/store.ts";
import { memoryOf, mergedBlocks } from "../writing/blocks-for-file.ts";
import type { FileDevice } from "../writing/file-parts.ts";
import { orderOf, StoredFiles } from "../writing/stored-files.ts";
import { STATE_FILE } from "./manifest.ts";
import { readAhead, type Upcoming } from "./read-ahead.ts";
import { changedSeries, currentSeries, type SeriesRange, seriesAt } from "./series-items.ts";
import { STATE_KEYS, StateRecords } from "./state-records.ts";

export interface RangeOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly group: GroupNumber;
  /** The directory that `exportRange` wrote. */
  readonly directory: string;
  readonly slotStrategy: SlotStrategy;
  /** The encoder for merged blocks. Other blocks are copied unchanged. */
  readonly encoderVersion: number;
  /** Rows of a merged block. */
  readonly blockRows?: number;
  /** Selects the data files to read (default: all). The others may be absent, and their rows are skipped. */
  readonly takesFile?: (name: string) => boolean;
}

/** Selects a subset of the items. */
export interface ItemsRequest extends Partial<Filter> {
  /**
   * Starts after this position, reading little of what precedes it. If the position was recorded with a different
   * `cut`, pass 0 as `minor` to restart its device.
   */
  readonly after?: RangePlace | undefined;
}

interface Filter {
  /** Selects the devices. The rows of the others are not read, and the positions of the items do not change. */
  readonly takes: (device: string) => boolean;
  /** Skips a device's deletions, and its rows in files that end at or before this log index. Series are not skipped. */
  readonly sentUpTo: (device: string) => number;
}

interface RowsRequest extends Filter {
  /** Columns get the types that their series had at this feed position, so that they agree with the series items. */
  readonly typesAt: number;
}

/**
 * The time span that contains all changes to a device. A deletion's span starts at the minimum time. A new series has
 * an empty span: `from` is the maximum time and `to` the minimum.
 */
export interface Extent {
  readonly device: string;
  readonly from: bigint;
  readonly to: bigint;
}

/**
 * The `major` of item positions. Deletions share the first. Then each device with new series gets one, in order of id,
 * and then each device with rows, in order of slot and id.
 */
const DELETIONS = 0;
/** Added to the `minor` of guarded deletions, so that they follow all others. */
const GUARDED = 2 ** 52;
const ROWS = 2 ** 33;

/** The limit for the decoded size of the rows that are read ahead. */
const READ_AHEAD_BYTES = 4 * 1024 * 1024;

const NOWHERE: RangePlace = { major: -1, minor: 0 };

/**
 * Reads the output of `exportRange` as the items that a sync target or export applies: first the users' deletions, then
 * new and altered series, then rows. Rows that a deletion in the range removed are omitted. Memory use is about 75
 * bytes per device, and otherwise nearly independent of the range's size.
 */
export class RangeReader {
  /** Size of the data files. */
  readonly totalBytes: number;
  readonly #options: RangeOptions;
  readonly #records: StateRecords;
  /** Oldest first. */
  readonly #files: readonly FileRecord[];
  /** Each file's `order`, by file index. */
  readonly #orders: ReadonlyMap<number, number>;
  /** The slots of the group. Undefined while it has never split. */
  readonly #slots: readonly SlotRun[] | undefined;
  /** The log index of the last split before the export, or 0. */
  readonly epoch: number;
  /** The progress counter of the device being yielded. Devices are read ahead, so each has its own counter. */
  #passed = { bytes: 0 };

  private constructor(
    options: RangeOptions,
    records: StateRecords,
    files: readonly FileRecord[],
    { epoch, slots }: Ownership | { readonly epoch: 0; readonly slots: undefined },
  ) {
    this.#options = options;
    this.#records = records;
    this.#files = files;
    this.#orders = new Map(files.map(({ index, order }) => [index, order]));
    this.#slots = slots;
    this.epoch = epoch;
    this.totalBytes = files.reduce((bytes, { sizeBytes }) => bytes + sizeBytes, 0);
  }

  /** Throws DISK_CORRUPT if the directory does not contain the output of `exportRange`. */
  static async open(options: RangeOptions): Promise<RangeReader> {
    const { disk, clock, directory, group, takesFile = () => true } = options;
    const records = await StateRecords.open({ disk, clock, path: `${directory}/${STATE_FILE}` });
    const files: FileRecord[] = [];
    for await (const [index, value] of records.all(KeyTag.file)) files.push(decodeFile(index, value));
    let ownership: Ownership | undefined;
    for await (const [, value] of records.all(KeyTag.ownership)) ownership = decodeOwnership(value);
    return new RangeReader(
      options,
      records,
      files.filter((file) => takesFile(nameOf(group, file))).sort((a, b) => a.order - b.order),
      ownership ?? { epoch: 0, slots: undefined },
    );
  }

  /** Fingerprints the division into blocks. Positions within a device are comparable only if it is equal. */
  get cut(): number {
    return this.#records.digest;
  }

  /** False for a device that a split has given to another group. */
  owns(device: string): boolean {
    return this.#slots === undefined || ownsSlot(this.#slots, slotOf(device, this.#options.slotStrategy));
  }

  /** How much of `totalBytes` the most recent iteration has passed. */
  get doneBytes(): number {
    return Math.min(this.#passed.bytes, this.totalBytes);
  }

  /**
   * Yields the items in order of position. Every replica yields the same devices in the same order, whichever files it
   * has compacted. Only the division of a device's rows into blocks may differ.
   */
  async *items({
    after = NOWHERE,
    takes = () => true,
    sentUpTo = () => 0,
  }: ItemsRequest = {}): AsyncGenerator<ImportItem> {
    this.#passed = { bytes: 0 };
    const isBehind = ({ place: { major, minor } }: ImportItem) =>
      major > after.major || (major === after.major && minor > after.minor);
    if (after.major <= DELETIONS)
      for await (const item of this.#limitedDeletions(sentUpTo)) if (isBehind(item) && takes(item.device)) yield item;
    if (after.major < ROWS)
      for await (const item of this.#seriesItems(changedSeries)) if (isBehind(item) && takes(item.device)) yield item;
    yield* this.#rows(after, { takes, sentUpTo, typesAt: (await this.#seriesRange()).end });
    this.#passed = { bytes: this.totalBytes };
  }

  /** The rows of the devices from a slot on, in order of their slots. */
  rowsFrom(slot: number, takes: (device: string) => boolean): AsyncGenerator<ImportItem> {
    return this.#rows(
      { major: ROWS + orderOf({ slot, id: 0 }), minor: 0 },
      { takes, sentUpTo: () => 0, typesAt: Number.POSITIVE_INFINITY },
    );
  }

  /** Yields the devices and time spans that the range changes, without reading rows. It may report too much. */
  async *extents(takes: (device: string) => boolean): AsyncGenerator<Extent> {
    for await (const { device, to } of this.deletions()) if (takes(device)) yield { device, from: MIN_TIME, to };
    for await (const { device } of this.newSeries()) if (takes(device)) yield { device, from: MAX_TIME, to: MIN_TIME };
    const { files, state } = await this.#open();
    try {
      for await (const { id, blocks } of files.devices({ slots: this.#slots })) {
        const device = await this.#deviceOf(state, id);
        if (device === undefined || !takes(device.path)) continue;
        for (const { base, first, last } of blocks)
          yield { device: device.path, from: base + BigInt(first), to: base + BigInt(last) };
      }
    } finally {
      await Promise.all([files.close(), state.close()]);
    }
  }

  /** Yields the deletions as they were issued. */
  async *deletions(): AsyncGenerator<DeletionItem> {
    for await (const [role, item] of this.#keptDeletions(() => 0)) if (role !== "visible") yield item;
  }

  /**
   * Yields the deletions for an export: the spans of visible rows that were deleted without their series. Up to release
   * 0.6.0, leaders recorded spans only for archives and sync. With `orAsIssued`, such deletions have their whole range.
   */
  async *visibleDeletions(orAsIssued = false): AsyncGenerator<DeletionItem & { readonly index: number }> {
    for await (const [role, item, index] of this.#keptDeletions(() => 0, decodeVisibleDeletions))
      if (role === "visible" || orAsIssued) yield { ...item, index };
  }

  /**
   * Yields the deletions for a sync target: first the spans of rows that were visible here, then the deletions as
   * issued, guarded. Their order among themselves does not matter, because all rows of the range come later.
   */
  async *#limitedDeletions(sentUpTo: Filter["sentUpTo"]): AsyncGenerator<DeletionItem> {
    let hasLimited = false;
    for await (const [role, item] of this.#keptDeletions(sentUpTo)) {
      hasLimited ||= role === "limited";
      if (role !== "limited") yield role === "unlimited" ? guardedIfOpen(item) : item;
    }
    if (!hasLimited) return;
    for await (const [role, item] of this.#keptDeletions(sentUpTo))
      if (role === "limited")
        yield { ...item, place: { major: DELETIONS, minor: GUARDED + item.place.minor }, isGuarded: true };
  }

  /**
   * All parts of a split inherit the retained deletions, but each yields only those of its own devices. Otherwise a
   * slow part would delete rows that another part has sent since.
   */
  async *#keptDeletions(
    sentUpTo: Filter["sentUpTo"],
    decode = decodeKeptDeletions,
  ): AsyncGenerator<readonly [role: KeptDeletion["role"], item: DeletionItem, index: number]> {
    const { slotStrategy } = this.#options;
    let minor = 0;
    for await (const [index, value] of this.#records.all(KeyTag.keptDeletion))
      for (const { devices, dropsSeries, from, to, role } of decode(index, value))
        for (const { path: device, measurements } of devices) {
          minor += ITEM_ROOM;
          if (index <= sentUpTo(device)) continue;
          if (this.#slots !== undefined && !ownsSlot(this.#slots, slotOf(device, slotStrategy))) continue;
          const place = { major: DELETIONS, minor };
          yield [role, { kind: "deletion", place, device, measurements, dropsSeries, from, to }, index];
        }
  }

  /** Yields the series of every device in the state file. For a full snapshot, these are all series of the group. */
  async *series(): AsyncGenerator<Pick<StoredDevice, "series" | "isAligned">> {
    for await (const [deviceId, value] of this.#records.all(KeyTag.device)) yield decodeDevice(deviceId, value);
  }

  /** Yields the surviving series created in the range, and all series of each device that had one altered. */
  newSeries(): AsyncGenerator<SeriesItem> {
    return this.#seriesItems(currentSeries);
  }

  async #seriesRange(): Promise<SeriesRange> {
    let range: SeriesRange = { first: 0, end: Number.POSITIVE_INFINITY };
    for await (const [id, value] of this.#records.all(KeyTag.feed)) {
      const { done, end } = decodeFeed(id, value);
      range = { first: done?.nextSeriesId ?? 0, end: end?.nextSeriesId ?? range.end };
    }
    return range;
  }

  async *#seriesItems(itemsOf: typeof currentSeries): AsyncGenerator<SeriesItem> {
    const range = await this.#seriesRange();
    for await (const [id, value] of this.#records.all(KeyTag.device)) yield* itemsOf(decodeDevice(id, value), range);
  }

  async *#rows(after: RangePlace, filter: RowsRequest): AsyncGenerator<ImportItem> {
    const { files, state } = await this.#open();
    try {
      yield* readAhead(this.#devices(files, state, after, filter), READ_AHEAD_BYTES);
    } finally {
      await Promise.all([files.close(), state.close()]);
    }
  }

  async #open(): Promise<{ readonly files: StoredFiles; readonly state: DiskFile }> {
    const { disk, group, directory } = this.#options;
    const files = new StoredFiles(disk);
    const state = await this.#records.openFile();
    try {
      for (const record of this.#files) await files.open(record.index, `${directory}/${nameOf(group, record)}`);
    } catch (error) {
      await Promise.all([files.close(), state.close()]);
      throw error;
    }
    return { files, state };
  }

  /** Returns undefined if all the device's series were deleted. */
  async #deviceOf(state: DiskFile, id: number) {
    const records = await this.#records.ofDevice(state, KeyTag.device, id);
    return records.length === 0 ? undefined : decodeDevice(id, concatBytes(records.map(([, value]) => value)));
  }

  async *#devices(
    files: StoredFiles,
    state: DiskFile,
    after: RangePlace,
    filter: RowsRequest,
  ): AsyncGenerator<Upcoming<ImportItem>> {
    const from = Math.max(0, after.major - ROWS);
    for await (const found of files.devices({ slots: this.#slots, from })) {
      const { passedBytes } = files;
      const major = ROWS + orderOf(found);
      const passed = { bytes: passedBytes };
      yield {
        values: this.#rowsOf(found, state, filter, { major, minor: major === after.major ? after.minor : 0 }, passed),
        bytes: found.blocks.reduce((bytes, block) => bytes + memoryOf(block), 0),
        onTurn: () => {
          this.#passed = passed;
        },
      };
    }
  }

  /** Yields the blocks of a device after a position. A block that straddles the position is yielded in full. */
  async *#rowsOf(
    { id, blocks }: FileDevice,
    state: DiskFile,
    { takes, sentUpTo, typesAt }: RowsRequest,
    { major, minor: skipped }: RangePlace,
    passed: { bytes: number },
  ): AsyncGenerator<ImportItem> {
    const device = await this.#deviceOf(state, id);
    if (device === undefined || !takes(device.path)) return;
    const sent = sentUpTo(device.path);
    const unsent = blocks.filter(({ index }) => (this.#orders.get(index) ?? index) > sent);
    const deletions = (await this.#records.ofDevice(state, KeyTag.deletion, id)).map(([key, value]) =>
      decodeDeletion(STATE_KEYS.deletion(key), value),
    );
    const { clock, blockRows = DEFAULT_BLOCK_ROWS, encoderVersion } = this.#options;
    const pacer = new Pacer(clock);
    const names = new Map(device.series.map((one) => [one.id, one.measurement]));
    const logicalTypeOf = new Map(
      device.series.flatMap(({ id, meaning }) => (meaning === undefined ? [] : [[id, meaning]])),
    );
    const widened = new Map(
      device.series
        .filter(({ widenedFrom }) => widenedFrom !== undefined)
        .map((one) => [one.id, seriesAt(device, one, typesAt).type]),
    );
    const input = {
      blocks: unsent,
      widened,
      keepsIntegers: true,
      deletions,
      blockRows,
      encoderVersion: knownEncoderVersion(encoderVersion),
    };
    for await (const [minor, { seriesIds, read, sizeBytes }] of withPlaces(mergedBlocks(input, pacer))) {
      passed.bytes += sizeBytes;
      if (minor <= skipped) continue;
      const block = await read();
      const measurements = seriesIds.map((series) => names.get(series) ?? "");
      const meanings =
        logicalTypeOf.size === 0 ? undefined : { meanings: seriesIds.map((series) => logicalTypeOf.get(series)) };
      yield { kind: "rows", place: { major, minor }, device: device.path, measurements, block, ...meanings };
      await pacer.pace();
    }
  }
}

/** Assigns each block of a device its `minor`. It looks one block ahead to recognize the last. */
async function* withPlaces<Block>(
  groups: AsyncIterable<readonly Block[]>,
): AsyncGenerator<readonly [minor: number, block: Block]> {
  let minor = 0;
  let last: Block | undefined;
  for await (const blocks of groups)
    for (const block of blocks) {
      if (last !== undefined) yield [minor, last];
      minor += ITEM_ROOM;
      last = block;
    }
  if (last !== undefined) yield [WHOLE_DEVICE, last];
}
