import { inLanes } from "@ringtide/common";
import { type Column, type ColumnBatch, type DataType, emptyColumn, type Pack, type PackRows } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { Wanted } from "../sources/source.ts";
import { CONCURRENT_READS } from "./range-reads.ts";

/** How many of a pack's views are compared with a member's series before it gets a new one. */
const COMPARED_VIEWS = 4;
const TIME_BYTES = 8;

/** The columns of a pack that a scan reads, shared by all members that have their wanted series in the same columns. */
export class PackView {
  readonly file: DataFile;
  readonly pack: Pack;
  /** The column of each wanted series, or -1. */
  readonly columns: readonly number[];
  readonly types: readonly DataType[];
  /** The number of wanted series that the members have. */
  readonly found: number;
  /** Approximate memory of the batch. */
  readonly sizeBytes: number;
  /** The rows of all members, with a column for each wanted series. Set by `PackBatches.load`. */
  batch!: ColumnBatch;

  constructor(file: DataFile, pack: Pack, member: number, wanted: readonly Wanted[]) {
    const { header } = pack;
    this.file = file;
    this.pack = pack;
    this.columns = wanted.map(({ id }, i) => pack.columnOf(member, id, i));
    this.types = wanted.map(({ type }) => type);
    const own = this.columns.filter((column) => column >= 0);
    this.found = own.length;
    const fixedBytes = header.bodyBytes + TIME_BYTES * (header.rows + wanted.length);
    this.sizeBytes = own.reduce((bytes, column) => bytes + header.decodedColumnBytes(column + 1), fixedBytes);
  }

  suits(member: number, wanted: readonly Wanted[]): boolean {
    const { pack, columns, types } = this;
    if (wanted.length !== columns.length) return false;
    for (let i = 0; i < columns.length; i++) {
      const { id, type } = wanted[i] as Wanted;
      const column = columns[i] as number;
      if (type !== types[i] || pack.columnOf(member, id, Math.max(0, column)) !== column) return false;
    }
    return true;
  }
}

/** Holds the views of the packs that the devices of one step of a scan are in. */
export class PackBatches {
  sizeBytes = 0;
  /** The views that `load` decodes, latest last. */
  readonly #views = new Map<Pack, PackView[]>();

  /** Returns a view for a member. It is loaded only if it is also passed to `add`. */
  viewOf(file: DataFile, pack: Pack, member: number, wanted: readonly Wanted[]): PackView {
    const views = this.#views.get(pack);
    if (views !== undefined)
      for (let at = views.length - 1; at >= 0 && at >= views.length - COMPARED_VIEWS; at--)
        if ((views[at] as PackView).suits(member, wanted)) return views[at] as PackView;
    return new PackView(file, pack, member, wanted);
  }

  add(view: PackView): void {
    const views = this.#views.get(view.pack);
    if (views === undefined) this.#views.set(view.pack, [view]);
    else if (views.lastIndexOf(view) < 0) views.push(view);
    else return;
    this.sizeBytes += view.sizeBytes;
  }

  async load(): Promise<void> {
    if (this.#views.size === 0) return;
    await inLanes(Array.from(this.#views), CONCURRENT_READS, ([pack, views]) =>
      (views[0] as PackView).file.withRows(pack, (rows) => decode(rows, views)),
    );
  }

  clear(): void {
    this.#views.clear();
    this.sizeBytes = 0;
  }
}

function decode(rows: PackRows, views: readonly PackView[]): void {
  const { base, header } = rows.pack;
  const times = { base, offsets: rows.times() };
  // Missing series of the same type share one empty column, because thousands may be missing.
  const empty = new Map<DataType, Column>();
  const emptyOf = (type: DataType) => {
    const column = empty.get(type) ?? emptyColumn(type, header.rows);
    empty.set(type, column);
    return column;
  };
  for (const view of views) {
    const columns = view.columns.map((at, i) => (at < 0 ? emptyOf(view.types[i] as DataType) : rows.column(at)));
    view.batch = { rows: header.rows, times, columns };
  }
}
