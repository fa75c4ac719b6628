import {
  assert,
  type Clock,
  concatBytes,
  hasCode,
  type Kv,
  type KvChange,
  type KvRange,
  RingtideError,
  yieldTurn,
} from "@ringtide/common";
import { decodeFeed, encodeFeed, type Feed } from "../feeds/feed.ts";
import type { FeedChanges, KeptSize } from "../feeds/feed-table.ts";
import { type ChangedOrigin, decodeOriginNote, encodeOriginNote, type KnownOrigin } from "../feeds/origins.ts";
import type { Deletion } from "../sources/source.ts";
import {
  decodeHistory,
  decodeHorizon,
  encodeHistory,
  encodeHorizon,
  type HistoryChanges,
  type HistoryRecord,
  type HorizonRecord,
  NO_HISTORY,
} from "./change-records.ts";
import {
  type Checkpoint,
  type Compaction,
  type DeviceChange,
  decodeCheckpoint,
  decodeCompaction,
  decodeDeletion,
  decodeDevice,
  decodeFile,
  decodeGroupState,
  decodeOwnership,
  encodeCheckpoint,
  encodeCompaction,
  encodeDeletion,
  encodeDevice,
  encodeFile,
  encodeGroupState,
  type FileRecord,
  type Ownership,
  type StoredDevice,
} from "./records.ts";

/** The kind of a record, as the byte after the group's prefix in its key. Codes are never reused. */
export const KeyTag = {
  checkpoint: 1,
  device: 2,
  file: 3,
  deletion: 4,
  requests: 5,
  groupState: 6,
  compaction: 7,
  ownership: 8,
  feed: 9,
  keptDeletion: 10,
  origin: 11,
  history: 12,
  horizon: 13,
} as const;
export type KeyTag = (typeof KeyTag)[keyof typeof KeyTag];

type DeletionKey = Pick<Deletion, "index" | "deviceId" | "nth">;

/** Builds and parses a group's keys: prefix, tag, then numbers. The numbers are big-endian, so that they sort. */
export class Keys {
  readonly #prefix: Uint8Array;

  constructor(prefix: Uint8Array) {
    this.#prefix = prefix;
  }

  key(tag: KeyTag, ...numbers: readonly number[]): Uint8Array {
    let at = this.#prefix.length;
    const key = new Uint8Array(at + 1 + numbers.length * 8);
    key.set(this.#prefix);
    key[at++] = tag;
    // Write byte by byte: a DataView would cost more than all the rest, and a checkpoint may have very many keys.
    for (const number of numbers) {
      at = putU32(key, at, Math.floor(number / 4294967296));
      at = putU32(key, at, number);
    }
    return key;
  }

  /** Most entries create one deletion per device. Only further ones need a third number in the key. */
  ofDeletion({ index, deviceId, nth = 0 }: DeletionKey): Uint8Array {
    return nth === 0 ? this.key(KeyTag.deletion, index, deviceId) : this.key(KeyTag.deletion, index, deviceId, nth);
  }

  /** Parses a key from `ofDeletion`. */
  deletion(key: Uint8Array): DeletionKey {
    const [index, deviceId] = [this.number(key, 0), this.number(key, 1)];
    const hasNth = key.length > this.#prefix.length + 1 + 2 * 8;
    return hasNth ? { index, deviceId, nth: this.number(key, 2) } : { index, deviceId };
  }

  /** The range of all keys of the group. */
  all(): KvRange {
    const last = this.#prefix.findLastIndex((byte) => byte < 255);
    assert(last >= 0, "the key prefix has a successor");
    const to = this.#prefix.slice(0, last + 1);
    to[last] = (to[last] as number) + 1;
    return { from: this.#prefix, to };
  }

  /** A key without the prefix. This part is the same on all nodes. */
  withoutPrefix(key: Uint8Array): Uint8Array {
    return key.subarray(this.#prefix.length);
  }

  withPrefix(tail: Uint8Array): Uint8Array {
    return concatBytes([this.#prefix, tail]);
  }

  /** The range of all keys with this tag. */
  range(tag: KeyTag): KvRange {
    return {
      from: concatBytes([this.#prefix, Uint8Array.of(tag)]),
      to: concatBytes([this.#prefix, Uint8Array.of(tag + 1)]),
    };
  }

  /** The number at position `at` of a key. */
  number(key: Uint8Array, at: number): number {
    const start = this.#prefix.length + 1 + at * 8;
    assert(start + 8 <= key.length, "a key has the numbers of its kind");
    let number = 0;
    for (let i = start; i < start + 8; i++) number = number * 256 + (key[i] as number);
    return number;
  }
}

/** Writes the lowest 32 bits of a number. Returns the position after them. */
function putU32(into: Uint8Array, at: number, number: number): number {
  into[at] = number >>> 24;
  into[at + 1] = number >>> 16;
  into[at + 2] = number >>> 8;
  into[at + 3] = number;
  return at + 4;
}

/** A group's state at its checkpoint, as loaded from the key-value store. */
export interface StoredState {
  readonly checkpoint: Checkpoint;
  /** The `groupState` passed to `flushMemtable` for the checkpoint. Empty if an early version wrote the checkpoint. */
  readonly groupState: Uint8Array;
  /** Read as they are iterated, so that a fleet is never in memory twice. The store must not change meanwhile. */
  readonly devices: AsyncIterable<StoredDevice>;
  /** Oldest first. */
  readonly files: readonly FileRecord[];
  /** The pending compactions, by ascending index. */
  readonly compactions: readonly Compaction[];
  /** The deletions, by ascending index. */
  readonly deletions: readonly Deletion[];
  /** The encoded request table. Undefined before the first checkpoint. */
  readonly requests: Uint8Array | undefined;
  /** The slots that the group owns since its last split. Undefined if it has never split. */
  readonly ownership: Ownership | undefined;
  readonly feeds: readonly Feed[];
  /** The sizes of the deletions retained for feeds, by ascending index. */
  readonly keptDeletions: readonly KeptSize[];
  readonly origins: readonly KnownOrigin[];
  readonly history: HistoryRecord;
  /** Read as they are iterated, like `devices`. */
  readonly horizons: AsyncIterable<HorizonRecord>;
}

/** A key without the group's prefix, and its value. */
export type StoreEntry = readonly [key: Uint8Array, value: Uint8Array];

/** The changes from one checkpoint to the next. */
export interface CheckpointChanges {
  readonly checkpoint: Checkpoint;
  readonly groupState: Uint8Array;
  readonly devices: readonly DeviceChange[];
  readonly file: FileRecord | undefined;
  readonly addedDeletions: readonly Deletion[];
  readonly removedDeletions: readonly Deletion[];
  readonly compactions: readonly Compaction[];
  /** The salvaged files that replace damaged ones, by index. The value is undefined if nothing could be salvaged. */
  readonly replacedFiles?: ReadonlyMap<number, FileRecord | undefined>;
  readonly requests: Uint8Array;
  readonly feeds: FeedChanges;
  readonly origins: readonly ChangedOrigin[];
  readonly history?: HistoryChanges;
}

/** What changes in the store when a compaction has finished. */
export interface CompactionChanges {
  readonly compaction: Compaction;
  /** Indexes of the files that the compaction replaced. */
  readonly removedFiles: readonly number[];
  /** The new file. Undefined when no data was left. */
  readonly file: FileRecord | undefined;
  readonly removedDeletions: readonly Deletion[];
}

/** The store accepts values of at most 1 MiB. Longer ones are stored in parts of this size under consecutive keys. */
const PART_BYTES = 512 * 1024;
const DEVICES_A_TURN = 256;
const ENTRIES_A_TURN = 4096;

/** Reads and writes a group's records in the key-value store. */
export class Store {
  readonly #kv: Kv;
  readonly #keys: Keys;
  readonly #clock: Clock;
  /** The number of parts of each device record that has more than one. */
  readonly #deviceParts = new Map<number, number>();
  #requestParts = 0;

  constructor(kv: Kv, prefix: Uint8Array, clock: Clock) {
    this.#kv = kv;
    this.#keys = new Keys(prefix);
    this.#clock = clock;
  }

  /** Loads the whole state. Throws DISK_CORRUPT if a record is malformed. */
  async load(): Promise<StoredState> {
    try {
      return {
        checkpoint: await this.#loadCheckpoint(),
        groupState: await this.#loadGroupState(),
        devices: this.#loadDevices(),
        files: await this.#loadFiles(),
        compactions: await this.#loadAll(KeyTag.compaction, (key, value) =>
          decodeCompaction(this.#keys.number(key, 0), value),
        ),
        deletions: await this.#loadAll(KeyTag.deletion, (key, value) =>
          decodeDeletion(this.#keys.deletion(key), value),
        ),
        requests: await this.#loadRequests(),
        ownership: await this.#loadOwnership(),
        feeds: await this.#loadAll(KeyTag.feed, (key, value) => decodeFeed(this.#keys.number(key, 0), value)),
        keptDeletions: await this.#loadKeptSizes(),
        origins: await this.#loadAll(KeyTag.origin, (key, value) => ({
          feed: this.#keys.number(key, 0),
          group: this.#keys.number(key, 1),
          note: decodeOriginNote(value),
        })),
        history: (await this.#loadAll(KeyTag.history, (_key, value) => decodeHistory(value)))[0] ?? NO_HISTORY,
        horizons: this.#loadHorizons(),
      };
    } catch (error) {
      throw asDamage(error);
    }
  }

  async #loadCheckpoint(): Promise<Checkpoint> {
    const stored = await this.#kv.get(this.#keys.key(KeyTag.checkpoint));
    return stored === undefined
      ? { index: 0, nextDeviceId: 1, nextSeriesId: 1, encoderVersion: 1, stateDigest: undefined }
      : decodeCheckpoint(stored);
  }

  async checkpointIndex(): Promise<number> {
    return (await this.#loadCheckpoint()).index;
  }

  /** Durably changes the state digest of the stored checkpoint. No checkpoint may be written meanwhile. */
  async writeStateDigest(stateDigest: string): Promise<void> {
    const value = encodeCheckpoint({ ...(await this.#loadCheckpoint()), stateDigest });
    await this.#kv.write([{ op: "put", key: this.#keys.key(KeyTag.checkpoint), value }], { sync: true });
  }

  async #loadFiles(): Promise<FileRecord[]> {
    const files = await this.#loadAll(KeyTag.file, (key, value) => decodeFile(this.#keys.number(key, 0), value));
    return files.sort((a, b) => a.order - b.order);
  }

  async #loadGroupState(): Promise<Uint8Array> {
    const stored = await this.#kv.get(this.#keys.key(KeyTag.groupState));
    return stored === undefined ? new Uint8Array(0) : decodeGroupState(stored);
  }

  async #loadOwnership(): Promise<Ownership | undefined> {
    const stored = await this.#kv.get(this.#keys.key(KeyTag.ownership));
    return stored === undefined ? undefined : decodeOwnership(stored);
  }

  async #loadAll<T>(tag: KeyTag, decode: (key: Uint8Array, value: Uint8Array) => T): Promise<T[]> {
    const all: T[] = [];
    for await (const [key, value] of this.#kv.entries(this.#keys.range(tag))) all.push(decode(key, value));
    return all;
  }

  async *#loadDevices(): AsyncGenerator<StoredDevice> {
    let id = 0;
    let parts: Uint8Array[] = [];
    const decode = (): StoredDevice => {
      if (parts.length > 1) this.#deviceParts.set(id, parts.length);
      return decodeDevice(id, parts.length > 1 ? concatBytes(parts) : (parts[0] as Uint8Array));
    };
    try {
      for await (const [key, value] of this.#kv.entries(this.#keys.range(KeyTag.device))) {
        const next = this.#keys.number(key, 0);
        if (next !== id && parts.length > 0) {
          yield decode();
          parts = [];
        }
        id = next;
        parts.push(value);
      }
      if (parts.length > 0) yield decode();
    } catch (error) {
      throw asDamage(error);
    }
  }

  async *#loadHorizons(): AsyncGenerator<HorizonRecord> {
    try {
      for await (const [key, value] of this.#kv.entries(this.#keys.range(KeyTag.horizon)))
        yield decodeHorizon(this.#keys.number(key, 0), value);
    } catch (error) {
      throw asDamage(error);
    }
  }

  /** Returns the retained deletions of a log entry, or undefined if the checkpoint has none. */
  async keptDeletions(index: number): Promise<Uint8Array | undefined> {
    const from = this.#keys.key(KeyTag.keptDeletion, index);
    const to = this.#keys.key(KeyTag.keptDeletion, index + 1);
    const parts: Uint8Array[] = [];
    for await (const [, value] of this.#kv.entries({ from, to })) parts.push(value);
    return parts.length === 0 ? undefined : concatBytes(parts);
  }

  async #loadRequests(): Promise<Uint8Array | undefined> {
    const parts = await this.#loadAll(KeyTag.requests, (_key, value) => value);
    this.#requestParts = parts.length;
    return parts.length === 0 ? undefined : concatBytes(parts);
  }

  async #loadKeptSizes(): Promise<KeptSize[]> {
    const sizes = new Map<number, number>();
    for await (const [key, value] of this.#kv.entries(this.#keys.range(KeyTag.keptDeletion))) {
      const index = this.#keys.number(key, 0);
      sizes.set(index, (sizes.get(index) ?? 0) + value.length);
    }
    return Array.from(sizes, ([index, bytes]) => ({ index, bytes }));
  }

  /** Writes a checkpoint, durably and atomically. */
  async write(changes: CheckpointChanges): Promise<void> {
    const keys = this.#keys;
    const batch: KvChange[] = [
      { op: "put", key: keys.key(KeyTag.checkpoint), value: encodeCheckpoint(changes.checkpoint) },
      { op: "put", key: keys.key(KeyTag.groupState), value: encodeGroupState(changes.groupState) },
    ];
    const deviceParts = new Map<number, number>();
    let done = 0;
    for (const device of changes.devices) {
      const { id } = device;
      const bytes = "isGone" in device ? undefined : encodeDevice(device);
      const parts = this.#putParts(batch, KeyTag.device, [id], bytes, this.#deviceParts.get(id) ?? 1);
      if (parts > 1 || this.#deviceParts.has(id)) deviceParts.set(id, parts);
      if (++done % DEVICES_A_TURN === 0) await yieldTurn(this.#clock);
    }
    const requestParts = this.#putParts(batch, KeyTag.requests, [], changes.requests, this.#requestParts);
    const { file } = changes;
    if (file !== undefined) batch.push({ op: "put", key: keys.key(KeyTag.file, file.index), value: encodeFile(file) });
    for (const [index, record] of changes.replacedFiles ?? []) {
      const key = keys.key(KeyTag.file, index);
      batch.push(record === undefined ? { op: "delete", key } : { op: "put", key, value: encodeFile(record) });
    }
    await this.#addDeletions(batch, changes.addedDeletions);
    await this.#removeDeletions(batch, changes.removedDeletions);
    for (const one of changes.compactions)
      batch.push({ op: "put", key: keys.key(KeyTag.compaction, one.index), value: encodeCompaction(one) });
    for (const { feed, group, note } of changes.origins) {
      const key = keys.key(KeyTag.origin, feed, group);
      batch.push(note === undefined ? { op: "delete", key } : { op: "put", key, value: encodeOriginNote(note) });
    }
    if (changes.history !== undefined) await this.#addHistory(batch, changes.history);
    await this.#addFeeds(batch, changes.feeds);
    await this.#kv.write(batch, { sync: true });
    // Update only after the write: a failed write is retried, and must then replace the parts that existed before.
    this.#requestParts = requestParts;
    for (const [id, parts] of deviceParts) {
      if (parts > 1) this.#deviceParts.set(id, parts);
      else this.#deviceParts.delete(id);
    }
  }

  /** Yields periodically, because hundreds of thousands of retained deletions may be dropped at once. */
  async #addFeeds(batch: KvChange[], { feeds, kept, forgotten }: FeedChanges): Promise<void> {
    for (const [id, feed] of feeds) {
      const key = this.#keys.key(KeyTag.feed, id);
      batch.push(feed === undefined ? { op: "delete", key } : { op: "put", key, value: encodeFeed(feed) });
    }
    const changed = [
      ...kept.map(({ index, encoded }) => ({ index, encoded, before: 0 })),
      ...forgotten.map(({ index, bytes }) => ({ index, encoded: undefined, before: Math.ceil(bytes / PART_BYTES) })),
    ];
    for (const [i, { index, encoded, before }] of changed.entries()) {
      this.#putParts(batch, KeyTag.keptDeletion, [index], encoded, before);
      if (i % ENTRIES_A_TURN === ENTRIES_A_TURN - 1) await yieldTurn(this.#clock);
    }
  }

  async #addHistory(batch: KvChange[], { history, horizons }: HistoryChanges): Promise<void> {
    if (history !== undefined)
      batch.push({ op: "put", key: this.#keys.key(KeyTag.history), value: encodeHistory(history) });
    for (const [i, [numbers, record]] of horizons.entries()) {
      const key = this.#keys.key(KeyTag.horizon, ...numbers);
      batch.push(record === undefined ? { op: "delete", key } : { op: "put", key, value: encodeHorizon(record) });
      if (i % DEVICES_A_TURN === DEVICES_A_TURN - 1) await yieldTurn(this.#clock);
    }
  }

  /** Replaces the records of the compacted files by that of the new file, durably and atomically. */
  async writeCompaction({ compaction, removedFiles, file, removedDeletions }: CompactionChanges): Promise<void> {
    const keys = this.#keys;
    const batch: KvChange[] = [{ op: "delete", key: keys.key(KeyTag.compaction, compaction.index) }];
    for (const index of removedFiles) batch.push({ op: "delete", key: keys.key(KeyTag.file, index) });
    if (file !== undefined) batch.push({ op: "put", key: keys.key(KeyTag.file, file.index), value: encodeFile(file) });
    await this.#removeDeletions(batch, removedDeletions);
    await this.#kv.write(batch, { sync: true });
  }

  /** Yields periodically, because one command may create deletions for hundreds of thousands of devices. */
  async #addDeletions(batch: KvChange[], deletions: readonly Deletion[]): Promise<void> {
    for (const [i, one] of deletions.entries()) {
      batch.push({ op: "put", key: this.#keys.ofDeletion(one), value: encodeDeletion(one) });
      if (i % ENTRIES_A_TURN === ENTRIES_A_TURN - 1) await yieldTurn(this.#clock);
    }
  }

  async #removeDeletions(batch: KvChange[], deletions: readonly Deletion[]): Promise<void> {
    for (const [i, one] of deletions.entries()) {
      batch.push({ op: "delete", key: this.#keys.ofDeletion(one) });
      if (i % ENTRIES_A_TURN === ENTRIES_A_TURN - 1) await yieldTurn(this.#clock);
    }
  }

  /**
   * All records of the group at the moment of this call. Their keys have no prefix, so they are the same on every node.
   */
  entries(): AsyncIterable<StoreEntry> {
    return this.#relative(this.#kv.entries(this.#keys.all()));
  }

  async *#relative(entries: AsyncIterable<StoreEntry>): AsyncGenerator<StoreEntry> {
    for await (const [key, value] of entries) yield [this.#keys.withoutPrefix(key), value] as const;
  }

  /** Replaces all records of the group durably. A crash leaves the old records or the new ones. */
  async replaceAll(entries: readonly StoreEntry[]): Promise<void> {
    const batch: KvChange[] = [];
    for await (const [key] of this.#kv.entries(this.#keys.all())) batch.push({ op: "delete", key });
    for (const [i, [tail, value]] of entries.entries()) {
      batch.push({ op: "put", key: this.#keys.withPrefix(tail), value });
      if (i % ENTRIES_A_TURN === ENTRIES_A_TURN - 1) await yieldTurn(this.#clock);
    }
    await this.#kv.write(batch, { sync: true });
  }

  /**
   * Stores `bytes` in parts, or deletes the parts when `bytes` is undefined. Overwrites or deletes the `before` parts
   * that may be there. Returns the new number of parts.
   */
  #putParts(
    batch: KvChange[],
    tag: KeyTag,
    numbers: readonly number[],
    bytes: Uint8Array | undefined,
    before: number,
  ): number {
    const parts = bytes === undefined ? 0 : Math.ceil(bytes.length / PART_BYTES);
    for (let part = 0; part < Math.max(parts, before); part++) {
      const key = this.#keys.key(tag, ...numbers, part);
      const value = bytes?.subarray(part * PART_BYTES, (part + 1) * PART_BYTES);
      if (part < parts && value !== undefined) batch.push({ op: "put", key, value });
      else batch.push({ op: "delete", key });
    }
    return parts;
  }
}

/** A malformed record means that the store is damaged. */
function asDamage(error: unknown): unknown {
  if (!hasCode(error, "FRAME_MALFORMED")) return error;
  return new RingtideError("DISK_CORRUPT", `key-value store: ${error.message}`, { cause: error });
}
