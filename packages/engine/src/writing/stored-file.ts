import {
  type BlockRef,
  blockBatch,
  type FileReader,
  isPackEntry,
  Pack,
  type Range,
  readBlocks,
} from "@ringtide/tsfile";
import { memberIn } from "../sources/pack-member.ts";
import { describeBlock, type StoredBlock } from "../sources/source.ts";
import { type OpenPack, type PackMemory, StoredMember, StoredPacks } from "./stored-packs.ts";

const NONE: readonly StoredBlock[] = [];

/** Reads the devices of one data file in the file's order, without the caches of queries. */
export class StoredFile {
  readonly index: number;
  readonly path: string;
  readonly reader: FileReader;
  /** The file offset at which the last requested device starts. */
  position = 0;
  /** The file offset at which it ends. */
  #end = 0;
  readonly #readIndex: (range: Range) => Promise<Uint8Array>;
  readonly #packs: StoredPacks;
  /** The pack of the last requested member. */
  #last: OpenPack | undefined;

  constructor(index: number, reader: FileReader, memory: PackMemory) {
    this.index = index;
    this.path = reader.path;
    this.reader = reader;
    this.#readIndex = reader.indexesInOrder();
    this.#packs = new StoredPacks(index, reader, memory);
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
    if (first instanceof StoredMember) this.#end = first.pack.bodyOffset;
  }

  async #read(deviceId: number, range: Range): Promise<readonly StoredBlock[]> {
    const bytes = await this.#readIndex(range);
    if (!isPackEntry(bytes)) return this.#blocks(readBlocks(bytes, deviceId, this.path, range));
    return this.#member(this.#packs.add(Pack.read(bytes, this.path, range.start)), deviceId);
  }

  #member(open: OpenPack, deviceId: number): readonly StoredBlock[] {
    const { pack } = open;
    const member = memberIn(pack, deviceId, this.path, open.next);
    open.next = member + 1;
    this.#last = open;
    // A pack lies behind the devices between its members, so its own position would make the progress jump.
    this.position = this.#end;
    this.#end += Math.floor((pack.header.bodyBytes * pack.rowsOf(member)) / pack.header.rows);
    return [new StoredMember(this.#packs, open, member)];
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
