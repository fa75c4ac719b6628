import {
  type BatchRows,
  type DevicePlace,
  MAX_INSERT_DECODED_BYTES,
  PackBuilder,
  type TimeVector,
} from "@ringtide/tsfile";
import { rowsOfWidth } from "../sources/merge.ts";

/** All rows that a file gets of a device, for a pack. The parts are in time order, and none is empty. */
export interface MemberRows {
  readonly seriesIds: readonly number[];
  readonly parts: readonly BatchRows[];
  readonly rows: number;
  /** The sum of `bytesOfRows`. */
  readonly bytes: number;
}

/** All open packs are written when they hold this much. Like everything in this file, it decides a file's bytes. */
export const MAX_OPEN_BYTES = 4 * 1024 * 1024;
/** What each column of an open pack counts on top of its rows, so that many wide packs cannot exceed the limit. */
const COLUMN_BYTES = 256;

const NONE: readonly PackBuilder[] = [];

/** The packs of a new file that still take members: one for each era and list of types. */
export class OpenPacks {
  readonly #blockRows: number;
  /** In the order of their first members. */
  readonly #packs = new Map<string, PackBuilder>();
  #sizeBytes = 0;
  /** The pack of the previous member, which usually suits the next one too. */
  #last: { readonly key: string; readonly pack: PackBuilder } | undefined;

  constructor(blockRows: number) {
    this.#blockRows = blockRows;
  }

  /** Adds a device, in order of slot and id. Returns the packs that are now complete, in the order to write them. */
  add(device: DevicePlace, { seriesIds, parts, rows, bytes }: MemberRows): readonly PackBuilder[] {
    const first = parts[0] as BatchRows;
    const key = this.#keyOf(first);
    let complete = NONE;
    let pack = this.#packs.get(key);
    if (pack !== undefined && this.#isTooLarge(pack, rows, bytes)) {
      this.#packs.delete(key);
      this.#sizeBytes -= pack.sizeBytes + COLUMN_BYTES * pack.types.length;
      complete = [pack];
      pack = undefined;
    }
    pack ??= this.#open(key, first);
    pack.add(device, seriesIds, parts);
    if (this.#last?.pack !== pack) this.#last = { key, pack };
    this.#sizeBytes += bytes;
    return this.#sizeBytes < MAX_OPEN_BYTES ? complete : [...complete, ...this.takeAll()];
  }

  takeAll(): readonly PackBuilder[] {
    const packs = Array.from(this.#packs.values());
    this.#packs.clear();
    this.#sizeBytes = 0;
    return packs;
  }

  /** A pack is no larger than a merged block. */
  #isTooLarge({ rows, sizeBytes, types }: PackBuilder, moreRows: number, moreBytes: number): boolean {
    return (
      rows + moreRows > rowsOfWidth(this.#blockRows, types.length) || sizeBytes + moreBytes > MAX_INSERT_DECODED_BYTES
    );
  }

  #keyOf({ batch: { times, columns } }: BatchRows): string {
    const { base } = times as TimeVector;
    if (this.#last !== undefined) {
      const { key, pack } = this.#last;
      const isAlike = pack.base === base && pack.types.length === columns.length;
      if (isAlike && columns.every(({ type }, c) => type === pack.types[c])) return key;
    }
    return `${base}:${columns.map(({ type }) => type).join()}`;
  }

  #open(key: string, { batch: { times, columns } }: BatchRows): PackBuilder {
    const types = columns.map(({ type }) => type);
    const pack = new PackBuilder((times as TimeVector).base, types);
    this.#packs.set(key, pack);
    this.#sizeBytes += COLUMN_BYTES * types.length;
    return pack;
  }
}
