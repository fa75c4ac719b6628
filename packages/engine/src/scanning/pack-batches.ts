import { inLanes } from "@ringtide/common";
import type { Column, ColumnBatch, DataType, Pack, PackRows } from "@ringtide/tsfile";
import type { DevicesRequest } from "../scans.ts";
import { emptyColumns, type Wanted } from "../sources/source.ts";
import { CONCURRENT_READS } from "./range-reads.ts";
import type { ScannedFile } from "./scanned-file.ts";

/** How many of a pack's views are compared with a member's series before it gets a new one. */
const COMPARED_VIEWS = 4;
const TIME_BYTES = 8;
/** A scan of no more devices copies their rows out of each pack, which saves the memory for all other members. */
const FEW_DEVICES = 256;

/**
 * A scan needs a pack for each file and kind of device at the same time. If those take more than this, it decodes a
 * part of each at a time. Otherwise they would displace each other, and each member would decode its whole pack.
 */
const CONCURRENT_BYTES = 6 * 1024 * 1024;

/** The members [first, end) of a pack. */
interface Members {
  first: number;
  end: number;
}

/** Columns of a pack that a scan reads, shared by adjacent members that have their wanted series in the same columns. */
export class PackView {
  readonly file: ScannedFile;
  readonly pack: Pack;
  /** The column of each wanted series, or -1. */
  readonly columns: readonly number[];
  readonly types: readonly DataType[];
  /** The number of wanted series that the members have. */
  readonly found: number;
  /** Approximate memory of the columns for all members of the pack. */
  readonly wholeBytes: number;
  /** The members that may use the view, and the approximate memory of their rows. */
  readonly members: Members;
  sizeBytes: number;
  /** The members that use it. */
  readonly used: Members;
  /** The rows of consecutive members, with a column for each wanted series. Set by `PackBatches.load`. */
  batch: ColumnBatch | undefined;
  /** The row of the pack at which `batch` begins. */
  firstRow = 0;
  /** True if a column of `batch` has a value in every row. */
  readonly hasFullColumn: boolean;

  constructor(file: ScannedFile, pack: Pack, member: number, wanted: readonly Wanted[]) {
    const { header } = pack;
    this.file = file;
    this.pack = pack;
    this.columns = wanted.map(({ id }, i) => pack.columnOf(member, id, i));
    this.types = wanted.map(({ type }) => type);
    const own = this.columns.filter((column) => column >= 0);
    this.found = own.length;
    this.hasFullColumn = own.some((column) => pack.count(column) === header.rows);
    const fixedBytes = TIME_BYTES * (header.rows + wanted.length);
    this.wholeBytes = own.reduce((bytes, column) => bytes + header.decodedColumnBytes(column + 1), fixedBytes);
    this.sizeBytes = this.wholeBytes;
    this.members = { first: 0, end: pack.members };
    this.used = { first: member, end: member + 1 };
  }

  /** Divides the members into equal parts, and keeps the part with the first user. */
  divide(parts: number): void {
    const { members, starts, header } = this.pack;
    const size = Math.ceil(members / parts);
    const first = this.used.first - (this.used.first % size);
    const end = Math.min(first + size, members);
    Object.assign(this.members, { first, end });
    this.sizeBytes = (this.wholeBytes * ((starts[end] as number) - (starts[first] as number))) / header.rows;
  }

  suits(member: number, wanted: readonly Wanted[]): boolean {
    const { pack, columns, types, members } = this;
    if (member < members.first || member >= members.end || wanted.length !== columns.length) return false;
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
  /** False for a scan of few devices, which decodes only the rows of those. */
  readonly #readsAhead: boolean;
  /** The views of each pack, latest last. */
  #packs = new Map<Pack, PackView[]>();
  /** The packs of the previous step. Its last ones usually have members in this step too. */
  #before: ReadonlyMap<Pack, PackView[]> | undefined;
  /** The largest `wholeBytes` so far for each file and kind of pack, and their sum. */
  readonly #kinds = new Map<string, number>();
  #concurrentBytes = 0;

  constructor({ devices }: Pick<DevicesRequest, "devices">) {
    this.#readsAhead = devices.length > FEW_DEVICES;
  }

  /** Returns a view for a member. It is loaded only if it is also passed to `add`. */
  viewOf(file: ScannedFile, pack: Pack, member: number, wanted: readonly Wanted[]): PackView {
    const views = this.#packs.get(pack) ?? this.#before?.get(pack);
    if (views !== undefined)
      for (let at = views.length - 1; at >= 0 && at >= views.length - COMPARED_VIEWS; at--)
        if ((views[at] as PackView).suits(member, wanted)) return views[at] as PackView;
    const view = new PackView(file, pack, member, wanted);
    if (view.found === 0) return view;
    const kind = `${file.name} ${pack.base} ${pack.types}`;
    const growth = Math.max(0, view.wholeBytes - (this.#kinds.get(kind) ?? 0));
    if (growth > 0) this.#kinds.set(kind, view.wholeBytes);
    this.#concurrentBytes += growth;
    if (this.#concurrentBytes > CONCURRENT_BYTES) view.divide(Math.ceil(this.#concurrentBytes / CONCURRENT_BYTES));
    return view;
  }

  add(view: PackView, member: number): void {
    const { pack, used } = view;
    used.first = Math.min(used.first, member);
    used.end = Math.max(used.end, member + 1);
    const views = this.#packs.get(pack);
    if (views === undefined) this.#packs.set(pack, [view]);
    else if (views[views.length - 1] === view || views.includes(view)) return;
    else views.push(view);
    this.sizeBytes += view.sizeBytes;
  }

  async load(): Promise<void> {
    this.#before = undefined;
    const unread = Array.from(this.#packs).filter(([, views]) => views.some(({ batch }) => batch === undefined));
    if (unread.length === 0) return;
    await inLanes(unread, CONCURRENT_READS, ([pack, views]) =>
      (views[0] as PackView).file.withRows(pack, (rows) => {
        const membersOf = (view: PackView) => (this.#readsAhead ? view.members : view.used);
        const keyOf = (view: PackView) => membersOf(view).first * (pack.members + 1) + membersOf(view).end;
        const missing = views.filter(({ batch }) => batch === undefined);
        for (const alike of Map.groupBy(missing, keyOf).values()) decode(rows, alike, membersOf(alike[0] as PackView));
      }),
    );
  }

  /** Begins the next step. */
  clear(): void {
    if (this.#readsAhead) this.#before = this.#packs;
    this.#packs = new Map();
    this.sizeBytes = 0;
  }
}

function decode(all: PackRows, views: readonly PackView[], { first, end }: Members): void {
  const { base, starts, members } = all.pack;
  const times = { base, offsets: all.timesOf(first, end) };
  const firstRow = starts[first] as number;
  const rows = times.offsets.length;
  const decoded: Column[] = [];
  const columnOf = (at: number) => {
    decoded[at] ??= end - first === members ? all.columnOnce(at) : all.rangeOf(at, firstRow, firstRow + rows);
    return decoded[at];
  };
  const emptyOf = emptyColumns(rows);
  for (const view of views) {
    const columns = view.columns.map((at, i) => (at < 0 ? emptyOf(view.types[i] as DataType) : columnOf(at)));
    view.batch = { rows, times, columns };
    view.firstRow = firstRow;
  }
}
