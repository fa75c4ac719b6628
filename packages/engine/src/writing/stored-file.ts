import type { RecentlyUsed } from "@ringtide/common";
import {
  type BlockRef,
  blockBatch,
  type FileReader,
  isPackEntry,
  Pack,
  type PackRows,
  type Range,
  readBlocks,
} from "@ringtide/tsfile";
import { memberIn, type PackHolder, PackMember } from "../sources/pack-member.ts";
import { describeBlock, type StoredBlock } from "../sources/source.ts";

/** A pack whose members are being passed. */
export interface OpenPack {
  readonly pack: Pack;
  /** The member after the one that was last requested. */
  next: number;
  reading: Promise<PackRows> | undefined;
  rows: PackRows | undefined;
}

const NONE: readonly StoredBlock[] = [];

/** Reads the devices of one data file in the file's order, without the caches of queries. */
export class StoredFile implements PackHolder {
  readonly index: number;
  readonly path: string;
  readonly reader: FileReader;
  /** The file offset at which the last requested device starts. */
  position = 0;
  /** The file offset at which it ends. */
  #end = 0;
  readonly #readIndex: (range: Range) => Promise<Uint8Array>;
  /** By `Pack.start`. */
  readonly #packs: RecentlyUsed<OpenPack, number>;
  readonly #onPack: () => void;
  /** The pack of the last requested member. */
  #last: OpenPack | undefined;

  /** `onPack` is called when `packs` has grown. */
  constructor(index: number, reader: FileReader, packs: RecentlyUsed<OpenPack, number>, onPack: () => void) {
    this.index = index;
    this.path = reader.path;
    this.reader = reader;
    this.#readIndex = reader.indexesInOrder();
    this.#packs = packs;
    this.#onPack = onPack;
  }

  /** Returns a promise only if it has to read, because a fleet has many devices in each of many files. */
  blocksOf(deviceId: number): readonly StoredBlock[] | Promise<readonly StoredBlock[]> {
    const last = this.#last;
    if (last?.pack.deviceIds[last.next] === deviceId) return this.#member(last, deviceId);
    const range = this.reader.indexOf(deviceId);
    if (range === undefined) {
      this.position = this.#end;
      return NONE;
    }
    const open = this.#packs.get(range.start);
    return open === undefined ? this.#read(deviceId, range) : this.#member(open, deviceId);
  }

  /** Counts the devices up to this one as passed. */
  async skipTo(deviceId: number): Promise<void> {
    const [first] = await this.blocksOf(deviceId);
    if (first instanceof PackMember) this.#end = first.pack.bodyOffset;
  }

  async #read(deviceId: number, range: Range): Promise<readonly StoredBlock[]> {
    const bytes = await this.#readIndex(range);
    if (!isPackEntry(bytes)) return this.#blocks(readBlocks(bytes, deviceId, this.path, range));
    return this.#member(this.#open(Pack.read(bytes, this.path, range.start)), deviceId);
  }

  #open(pack: Pack): OpenPack {
    const open: OpenPack = { pack, next: 0, reading: undefined, rows: undefined };
    this.#packs.put(pack.start, open, pack.sizeBytes + pack.header.bodyBytes + pack.header.decodedBytes);
    this.#onPack();
    return open;
  }

  #member(open: OpenPack, deviceId: number): readonly StoredBlock[] {
    const { pack } = open;
    const member = memberIn(pack, deviceId, this.path, open.next);
    open.next = member + 1;
    this.#last = open;
    // A pack lies behind the devices between its members, so its own position would make the progress jump.
    this.position = this.#end;
    this.#end += Math.floor((pack.header.bodyBytes * pack.rowsOf(member)) / pack.header.rows);
    return [new PackMember(this, pack, member)];
  }

  async withRows<T>(pack: Pack, use: (rows: PackRows) => T): Promise<T> {
    const open = this.#last?.pack === pack ? this.#last : (this.#packs.get(pack.start) ?? this.#open(pack));
    open.reading ??= this.reader.readPack(pack);
    open.rows = await open.reading;
    return use(open.rows);
  }

  rowsAtHand(pack: Pack): PackRows | undefined {
    return this.#last?.pack === pack ? this.#last.rows : undefined;
  }

  #blocks(refs: readonly BlockRef[]): readonly StoredBlock[] {
    const { index, reader } = this;
    this.position = refs[0]?.bodyOffset ?? this.#end;
    this.#end = refs.reduce((end, { bodyOffset, sizeBytes }) => Math.max(end, bodyOffset + sizeBytes), this.#end);
    const reads = reader.readsInOrder(refs);
    return refs.map((ref, i) => ({
      ...describeBlock(index, Array.from(ref.seriesIds), ref),
      storedBytes: ref.sizeBytes,
      load: async (columns) => blockBatch(await reader.readColumns(ref, columns)),
      read: reads[i] as () => Promise<Uint8Array>,
    }));
  }
}
