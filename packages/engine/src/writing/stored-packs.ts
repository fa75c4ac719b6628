import { RecentlyUsed, UseOrder } from "@ringtide/common";
import {
  type BatchRows,
  type Column,
  type ColumnBatch,
  type FileReader,
  type Pack,
  type PackRows,
  rowNumbers,
  takeRows,
} from "@ringtide/tsfile";
import { type PackHolder, PackMember } from "../sources/pack-member.ts";
import { MAX_OPEN_BYTES } from "./open-packs.ts";

/** The limit for the decoded packs of all files that are read together. */
const MAX_BYTES = 64 * 1024 * 1024;

/**
 * The memory for the packs of files that are read side by side. Each file needs one pack for each kind of device at the
 * same time. If those do not fit, each member would decode its whole pack again, so only a part of each is kept.
 */
export class PackMemory {
  readonly order = new UseOrder();
  #files = 0;
  #isShort = false;

  addFile(): void {
    this.#files++;
  }

  /** Call it when a pack is needed again after it was evicted. */
  noteShortage(): void {
    this.#isShort = true;
  }

  /** The share of a pack's rows to keep. Half of the memory is left for the tables. */
  get share(): number {
    return this.#isShort ? Math.min(1, MAX_BYTES / 2 / (this.#files * MAX_OPEN_BYTES)) : 1;
  }
}

/** A pack whose members are being passed. */
export interface OpenPack {
  readonly pack: Pack;
  /** The member after the one that was last requested. */
  next: number;
  /** The decoded rows from `firstRow` on. */
  kept: { readonly batch: ColumnBatch; readonly firstRow: number } | undefined;
}

/** The packs of one file that is read in order. */
export class StoredPacks implements PackHolder {
  readonly index: number;
  readonly path: string;
  readonly #reader: FileReader;
  readonly #memory: PackMemory;
  /** By `Pack.start`. */
  readonly #packs: RecentlyUsed<OpenPack, number>;
  readonly #seen = new Set<number>();

  constructor(index: number, reader: FileReader, memory: PackMemory) {
    this.index = index;
    this.path = reader.path;
    this.#reader = reader;
    this.#memory = memory;
    this.#packs = new RecentlyUsed(memory.order);
    memory.addFile();
  }

  get(start: number): OpenPack | undefined {
    return this.#packs.get(start);
  }

  add(pack: Pack): OpenPack {
    if (this.#seen.has(pack.start)) this.#memory.noteShortage();
    this.#seen.add(pack.start);
    const open: OpenPack = { pack, next: 0, kept: undefined };
    this.#keep(open, 0);
    return open;
  }

  #keep(open: OpenPack, rows: number): void {
    const { start, sizeBytes, header } = open.pack;
    this.#packs.put(start, open, sizeBytes + (header.decodedBytes * rows) / header.rows);
    this.#memory.order.shrinkTo(MAX_BYTES);
  }

  async withRows<T>(pack: Pack, use: (rows: PackRows) => T): Promise<T> {
    return use(await this.#reader.readPack(pack));
  }

  /** Decodes the rows [from, to) of a pack, and keeps them with as many of the following ones as fit. */
  async decode(open: OpenPack, from: number, to: number): Promise<BatchRows> {
    const all = await this.withRows(open.pack, (rows) => rows.all());
    const count = Math.max(to - from, Math.ceil(all.rows * this.#memory.share));
    const firstRow = count < all.rows ? from : 0;
    const batch = count < all.rows ? takeRows(all, rowNumbers(from, Math.min(from + count, all.rows))) : all;
    open.kept = { batch, firstRow };
    this.#keep(open, batch.rows);
    return { batch, from: from - firstRow, to: to - firstRow };
  }
}

/** A member of a pack in a file that is read in order. */
export class StoredMember extends PackMember {
  readonly #packs: StoredPacks;
  readonly #open: OpenPack;

  constructor(packs: StoredPacks, open: OpenPack, member: number) {
    super(packs, open.pack, member);
    this.#packs = packs;
    this.#open = open;
  }

  /** All columns, without a copy. The result is a promise only if the pack has to be read. */
  view(): BatchRows | Promise<BatchRows> {
    const { kept } = this.#open;
    const start = this.pack.starts[this.member] as number;
    const from = start - (kept?.firstRow ?? 0);
    if (kept !== undefined && from >= 0 && from + this.rows <= kept.batch.rows)
      return { batch: kept.batch, from, to: from + this.rows };
    return this.#packs.decode(this.#open, start, start + this.rows);
  }

  override async load(columns: readonly number[]): Promise<ColumnBatch> {
    const { batch, from, to } = await this.view();
    return takeRows(
      { ...batch, columns: columns.map((column) => batch.columns[column] as Column) },
      rowNumbers(from, to),
    );
  }
}
