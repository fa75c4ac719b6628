import { inLanes } from "@ringtide/common";
import { type Column, type ColumnBatch, type DataType, emptyColumn, type Pack, type PackRows } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { DevicesRequest } from "../scans.ts";
import type { Wanted } from "../sources/source.ts";
import { CONCURRENT_READS } from "./range-reads.ts";

/** How many of a pack's views are compared with a member's series before it gets a new one. */
const COMPARED_VIEWS = 4;
const TIME_BYTES = 8;
/** A scan of no more devices copies their rows out of each pack, which saves the memory for all other members. */
const FEW_DEVICES = 256;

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
  /** The rows of consecutive members, with a column for each wanted series. Set by `PackBatches.load`. */
  batch: ColumnBatch | undefined;
  /** The row of the pack at which `batch` begins. */
  firstRow = 0;
  /** True if a column of `batch` has a value in every row. */
  readonly hasFullColumn: boolean;

  constructor(file: DataFile, pack: Pack, member: number, wanted: readonly Wanted[]) {
    const { header } = pack;
    this.file = file;
    this.pack = pack;
    this.columns = wanted.map(({ id }, i) => pack.columnOf(member, id, i));
    this.types = wanted.map(({ type }) => type);
    const own = this.columns.filter((column) => column >= 0);
    this.found = own.length;
    this.hasFullColumn = own.some((column) => pack.count(column) === header.rows);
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

/** The views of a pack, latest last, and the members [first, end) whose rows they need. */
interface UsedPack {
  readonly views: PackView[];
  first: number;
  end: number;
}

/** Holds the views of the packs that the devices of one step of a scan are in. */
export class PackBatches {
  sizeBytes = 0;
  readonly #readsWholePacks: boolean;
  #packs = new Map<Pack, UsedPack>();
  /** The packs of the previous step. Its last ones usually have members in this step too. */
  #before: ReadonlyMap<Pack, UsedPack> | undefined;

  constructor({ devices }: Pick<DevicesRequest, "devices">) {
    this.#readsWholePacks = devices.length > FEW_DEVICES;
  }

  /** Returns a view for a member. It is loaded only if it is also passed to `add`. */
  viewOf(file: DataFile, pack: Pack, member: number, wanted: readonly Wanted[]): PackView {
    const views = (this.#packs.get(pack) ?? this.#before?.get(pack))?.views;
    if (views !== undefined)
      for (let at = views.length - 1; at >= 0 && at >= views.length - COMPARED_VIEWS; at--)
        if ((views[at] as PackView).suits(member, wanted)) return views[at] as PackView;
    return new PackView(file, pack, member, wanted);
  }

  add(view: PackView, member: number): void {
    const { pack } = view;
    let used = this.#packs.get(pack);
    if (used === undefined) {
      used = { views: [], first: this.#readsWholePacks ? 0 : member, end: this.#readsWholePacks ? pack.members : 0 };
      this.#packs.set(pack, used);
    }
    used.first = Math.min(used.first, member);
    used.end = Math.max(used.end, member + 1);
    const { views } = used;
    if (views[views.length - 1] === view || views.includes(view)) return;
    views.push(view);
    this.sizeBytes += view.sizeBytes;
  }

  async load(): Promise<void> {
    this.#before = undefined;
    const unread = Array.from(this.#packs).filter(([, { views }]) => views.some(({ batch }) => batch === undefined));
    if (unread.length === 0) return;
    await inLanes(unread, CONCURRENT_READS, ([pack, used]) =>
      (used.views[0] as PackView).file.withRows(pack, (rows) => decode(rows, used)),
    );
  }

  /** Begins the next step. */
  clear(): void {
    if (this.#readsWholePacks) this.#before = this.#packs;
    this.#packs = new Map();
    this.sizeBytes = 0;
  }
}

function decode(all: PackRows, { views, first, end }: UsedPack): void {
  const { base, starts, members } = all.pack;
  const times = { base, offsets: all.timesOf(first, end) };
  const firstRow = starts[first] as number;
  const rows = times.offsets.length;
  const decoded: Column[] = [];
  const columnOf = (at: number) => {
    decoded[at] ??= end - first === members ? all.columnOnce(at) : all.rangeOf(at, firstRow, firstRow + rows);
    return decoded[at];
  };
  // Missing series of the same type share one empty column, because thousands may be missing.
  const empty = new Map<DataType, Column>();
  const emptyOf = (type: DataType) => {
    const column = empty.get(type) ?? emptyColumn(type, rows);
    empty.set(type, column);
    return column;
  };
  for (const view of views) {
    if (view.batch !== undefined) continue;
    const columns = view.columns.map((at, i) => (at < 0 ? emptyOf(view.types[i] as DataType) : columnOf(at)));
    view.batch = { rows, times, columns };
    view.firstRow = firstRow;
  }
}
