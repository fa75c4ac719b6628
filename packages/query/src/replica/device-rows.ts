/* Numbers the devices that a query may read, so that selecting and ordering them is work on integers. */

import { firstWhere, type Steps, withRoom } from "@ringtide/common";
import type { DeviceEntry, SchemaView, Series } from "@ringtide/engine";
import { type DeviceTags, rowNumbers } from "@ringtide/tsfile";
import { GrowingOrder } from "../growing-order.ts";
import { type Tagged, taggedIn, tagOf } from "../operators/series-tags.ts";
import { comparePaths } from "../series.ts";
import { sortOrder } from "../work.ts";
import { compareWithDot, type DevicePaths, ordersDiffer } from "./device-paths.ts";
import type { ReplicaContext } from "./resolve.ts";
import { viewOf } from "./schema-cache.ts";

export type StoredTags = Series["tags"];

/** This many devices are tested or sorted without a pause, and without the columns of a large table. */
export const FEW_DEVICES = 256;
export const DEVICES_PER_STEP = 64;
/** Rows are sorted by comparing their paths if they are less than this share of the table. */
export const SMALL_SHARE = 1 / 32;

/** The kind of a row whose series must be looked up, because no other row stands for it. */
export const OWN_KIND = 0;
/** Added to twice the kind in the schema. */
export const HAS_ALIASES = 1;

/** The objects of a table, and an element of a list with its room to grow. The schema holds the paths and tags. */
const TABLE_BYTES = 1024;
const ELEMENT_BYTES = 10;

/**
 * An append-only table of devices. A device has a row for each set of stored tags among its series, so usually one. Rows
 * never change: a device that is altered or dropped ends its rows, and gets new ones if it still exists.
 */
export class DeviceRows implements DeviceTags {
  static #lastId = 0;
  readonly id = ++DeviceRows.#lastId;
  /** Its key in the cache. Undefined for a table that one selection has made for itself. */
  readonly key: string | undefined;
  readonly paths: string[] = [];
  ids: Uint32Array = new Uint32Array(0);
  kinds: Uint32Array = new Uint32Array(0);
  /** Counts the changes. */
  revision = 0;
  /** By row: the revision that ended it, or 0. Undefined until a row has ended. */
  endedAt: Uint32Array | undefined;
  endedCount = 0;
  /** The length of the longest path. */
  maxPathLength = 0;
  #maxId = 0;
  /** Ends at the last row that has stored tags. */
  readonly #tags: StoredTags[] = [];
  /** For the devices with several rows: the first row of the device, by each of its rows. */
  readonly #firstRows = new Map<number, number>();
  #seriesOrder: GrowingOrder | undefined;
  #pathOrder: GrowingOrder | undefined;
  #inSeriesOrder = 0;
  #hasTwoOrders = false;

  constructor(key?: string) {
    this.key = key;
  }

  get count(): number {
    return this.paths.length;
  }

  /** Includes the order, which is made when a query needs it. */
  get sizeBytes(): number {
    const lists = ELEMENT_BYTES * (this.count + this.#tags.length + 4 * this.#firstRows.size);
    const orders = Math.max(4 * this.count, (this.#seriesOrder?.sizeBytes ?? 0) + (this.#pathOrder?.sizeBytes ?? 0));
    return TABLE_BYTES + lists + orders + 2 * this.ids.byteLength + (this.endedAt?.byteLength ?? 0);
  }

  get hasStoredTags(): boolean {
    return this.#tags.length > 0;
  }

  /** True if a device has several rows. */
  get hasMixedTags(): boolean {
    return this.#firstRows.size > 0;
  }

  isMixed(row: number): boolean {
    return this.#firstRows.has(row);
  }

  /** The first row of a device stands for it. */
  firstRowOf(row: number): number {
    return this.#firstRows.get(row) ?? row;
  }

  tagsAt(row: number): StoredTags {
    return row < this.#tags.length ? this.#tags[row] : undefined;
  }

  tagged(row: number): Tagged {
    return { device: this.paths[row] as string, tags: this.tagsAt(row) };
  }

  value(row: number, key: string): string | undefined {
    return tagOf(this.tagged(row), key) || undefined;
  }

  /** Appends the rows of a device, if the schema has it. */
  add(path: string, schema: SchemaView): void {
    const entry = schema.device(path);
    if (entry === undefined) return;
    const first = this.count;
    const all = schema.hasStoredTags ? taggedIn(schema, path) : undefined;
    if (all === undefined || all.length === 1) this.#append(path, entry.id, kindOf(entry), all?.[0]?.tags);
    else for (const { tags } of all) this.#firstRows.set(this.#append(path, entry.id, kindOf(entry), tags), first);
  }

  /** Appends the rows of a device of another table, and returns the first. */
  copy(source: DeviceRows, firstRow: number): number {
    const first = this.count;
    for (let row = firstRow; row === firstRow || source.#firstRows.get(row) === firstRow; row++) {
      const path = source.paths[row] as string;
      const copied = this.#append(path, source.ids[row] as number, source.kinds[row] as number, source.tagsAt(row));
      if (source.isMixed(row)) this.#firstRows.set(copied, first);
    }
    return first;
  }

  /** The row of a device that has these tags. If they are newer than its rows, it gets one that no selection finds. */
  rowWithTags(firstRow: number, tags: StoredTags): number {
    for (let row = firstRow; row === firstRow || this.#firstRows.get(row) === firstRow; row++)
      if (this.tagsAt(row) === tags) return row;
    const row = this.#append(this.paths[firstRow] as string, this.ids[firstRow] as number, OWN_KIND, tags);
    this.#end(row);
    return row;
  }

  #append(path: string, id: number, kind: number, tags: StoredTags): number {
    const row = this.paths.push(path) - 1;
    if (row === this.ids.length) {
      this.ids = withRoom(this.ids, row + 1);
      this.kinds = withRoom(this.kinds, row + 1);
      this.endedAt &&= withRoom(this.endedAt, this.ids.length);
    }
    this.ids[row] = id;
    this.kinds[row] = kind;
    if (id > this.#maxId) this.#maxId = id;
    if (path.length > this.maxPathLength) this.maxPathLength = path.length;
    if (tags !== undefined) {
      while (this.#tags.length < row) this.#tags.push(undefined);
      this.#tags.push(tags);
    }
    this.revision++;
    return row;
  }

  #end(row: number): void {
    this.endedAt ??= new Uint32Array(this.ids.length);
    if (this.endedAt[row] !== 0) return;
    this.endedAt[row] = ++this.revision;
    this.endedCount++;
  }

  /** True if the device still has the series that the row stands for, and its tags if it is the only one. */
  isCurrent(row: number, schema: SchemaView): boolean {
    const path = this.paths[row] as string;
    const entry = schema.device(path);
    if (entry === undefined || kindOf(entry) !== this.kinds[row]) return false;
    return this.isMixed(row) || taggedIn(schema, path).every(({ tags }) => tags === this.tagsAt(row));
  }

  /** Fills an empty table, with devices in the order of their series. It stops once it is larger than `maxBytes`. */
  *fill(devices: Iterator<string>, schema: SchemaView, maxBytes: number): Steps<void> {
    while (this.sizeBytes <= maxBytes && this.#addSome(devices, schema)) yield;
    this.#inSeriesOrder = this.count;
  }

  #addSome(devices: Iterator<string>, schema: SchemaView): boolean {
    for (let count = 0; count < DEVICES_PER_STEP; count++) {
      const { done, value } = devices.next();
      if (done === true) return false;
      const before = this.paths[this.count - 1];
      this.#hasTwoOrders ||= before !== undefined && ordersDiffer(before, value);
      this.add(value, schema);
    }
    return true;
  }

  /** Replaces the rows of these devices. No device was dropped up to `grownVersion`, so there a new id means a new path. */
  *update(devices: ReadonlySet<string>, schema: SchemaView, grownVersion: symbol | undefined): Steps<void> {
    const maxId = this.#maxId;
    let order: Uint32Array | undefined;
    let steps = 0;
    for (const path of devices) {
      if (schema.version !== grownVersion || (schema.device(path)?.id ?? 0) <= maxId) {
        order ??= yield* this.#orderOfSeries();
        this.#endRowsOf(path, order);
      }
      this.add(path, schema);
      if (++steps % DEVICES_PER_STEP === 0) yield;
    }
  }

  #endRowsOf(path: string, order: Uint32Array): void {
    const pathAt = (at: number): string => this.paths[order[at] as number] as string;
    const first = firstWhere(0, order.length, (at) => compareWithDot(pathAt(at), path) >= 0);
    for (let at = first; at < order.length && pathAt(at) === path; at++) this.#end(order[at] as number);
  }

  /** All rows, also the ended ones, in the order of their series. */
  #orderOfSeries(): Steps<Uint32Array> {
    this.#seriesOrder ??= new GrowingOrder((a, b) => this.#compareSeries(a, b), this.#inSeriesOrder);
    return this.#seriesOrder.of(this.count);
  }

  /** Sorting compares each row with its neighbors, and only neighbors can reveal that the two orders differ. */
  #compareSeries(a: number, b: number): number {
    const one = this.paths[a] as string;
    const other = this.paths[b] as string;
    this.#hasTwoOrders ||= ordersDiffer(one, other);
    return compareWithDot(one, other);
  }

  /** True if these rows are so many that one pass over all rows is cheaper than comparing their paths. */
  #areMany({ length }: Uint32Array): boolean {
    return length > FEW_DEVICES && length >= this.count * SMALL_SHARE;
  }

  /** Sorts distinct rows in place, in the order of their paths or of their series. */
  *sort(rows: Uint32Array, byPath: boolean): Steps<void> {
    const { paths } = this;
    const compare = byPath ? comparePaths : compareWithDot;
    const compareRows = (a: number, b: number): number => compare(paths[a] as string, paths[b] as string);
    if (!this.#areMany(rows)) {
      if (rows.length > 1) yield* sortOrder(rows, compareRows);
      return;
    }
    let order = yield* this.#orderOfSeries();
    if (byPath && this.#hasTwoOrders) {
      this.#pathOrder ??= new GrowingOrder(compareRows);
      order = yield* this.#pathOrder.of(paths.length);
    }
    takeOrder(rows, order);
  }

  /** For rows in the order of their series, returns their positions in path order. Undefined if that is the same. */
  *inPathOrder(rows: Uint32Array): Steps<Uint32Array | undefined> {
    if (rows.length <= 1) return undefined;
    if (this.#areMany(rows)) {
      yield* this.#orderOfSeries();
      if (!this.#hasTwoOrders) return undefined;
    }
    const pathAt = (at: number): string => this.paths[rows[at] as number] as string;
    const positions = rowNumbers(0, rows.length);
    yield* sortOrder(positions, (a, b) => comparePaths(pathAt(a), pathAt(b)));
    return positions;
  }
}

function kindOf({ kind, aliasCount }: DeviceEntry): number {
  return kind === OWN_KIND ? OWN_KIND : 2 * kind + (aliasCount > 0 ? HAS_ALIASES : 0);
}

/** Gives the rows the order that they have among all rows. */
function takeOrder(rows: Uint32Array, order: Uint32Array): void {
  if (rows.length === order.length) {
    rows.set(order);
    return;
  }
  const isListed = new Uint8Array(order.length);
  for (let at = 0; at < rows.length; at++) isListed[rows[at] as number] = 1;
  for (let at = 0, count = 0; at < order.length; at++)
    if (isListed[order[at] as number] === 1) rows[count++] = order[at] as number;
}

/** A table as it was at one moment. Other queries may change it during a pause. */
export class RowsView {
  readonly table: DeviceRows;
  readonly count: number;
  readonly revision: number;

  constructor(table: DeviceRows) {
    this.table = table;
    this.count = table.count;
    this.revision = table.revision;
  }

  has(row: number): boolean {
    const endedAt = this.table.endedAt?.[row] ?? 0;
    return row < this.count && (endedAt === 0 || endedAt > this.revision);
  }

  /** The rows that had not ended, from `start` on. */
  rows(start = 0): Uint32Array {
    const rows = rowNumbers(start, this.count);
    return this.table.endedCount === 0 ? rows : this.keep(rows);
  }

  /** Removes, in place, the rows that the table did not have at that moment. */
  keep(rows: Uint32Array): Uint32Array {
    let count = 0;
    for (let at = 0; at < rows.length; at++) if (this.has(rows[at] as number)) rows[count++] = rows[at] as number;
    return rows.subarray(0, count);
  }
}

interface CachedRows {
  readonly table: DeviceRows;
  /** The schema version that the table reflects once nothing is pending. */
  version: symbol;
  /** Concurrent queries share this work, and any of them may be aborted. */
  readonly pending: Steps<void>[];
  readonly maxBytes: number;
}

/** A table leaves room in the cache for some of its columns. */
const CACHE_SHARE = 3 / 4;

/**
 * Returns the table of all visible devices that the patterns may match. It is cached, and follows the schema. Returns
 * undefined if they are too many for the memory of the query or of the cache, or so few that they need no cached table.
 */
export function* sharedRows(context: ReplicaContext, paths: DevicePaths): Steps<RowsView | undefined> {
  if (paths.prefixes.length === 0 && paths.named.length <= FEW_DEVICES) return undefined;
  const { budget, reader, derived: cache } = context;
  const key = `${reader.group} ${viewOf(context, paths.tops)} rows ${paths.scope}`;
  const maxBytes = Math.min(budget.maxBytes, cache.maxBytes * CACHE_SHARE);
  const known = cache.get(key) as CachedRows | undefined;
  const isCurrent = known?.version === reader.schema.version && known.pending.length === 0;
  const entry = isCurrent ? known : withPendingChanges(known, key, paths, reader.schema, maxBytes);
  const { table, pending } = entry;
  if (!isCurrent) {
    cache.put(key, entry, table.sizeBytes);
    try {
      while (pending[0] !== undefined)
        if (pending[0].next().done === true) pending.shift();
        else yield;
    } finally {
      if (table.sizeBytes > entry.maxBytes) cache.delete(key);
      else cache.put(key, entry, table.sizeBytes);
    }
  }
  return table.sizeBytes > Math.min(maxBytes, entry.maxBytes) ? undefined : new RowsView(table);
}

function withPendingChanges(
  known: CachedRows | undefined,
  key: string,
  paths: DevicePaths,
  schema: SchemaView,
  maxBytes: number,
): CachedRows {
  const { version } = schema;
  if (known?.version === version) return known;
  const isMostlyEnded = known !== undefined && 2 * known.table.endedCount > known.table.count;
  const changed = known === undefined || isMostlyEnded ? undefined : schema.changedSince(known.version);
  if (known === undefined || changed === undefined) {
    const table = new DeviceRows(key);
    return { table, version, pending: [table.fill(paths.inSeriesOrder(schema), schema, maxBytes)], maxBytes };
  }
  const devices = new Set(changed.filter((device) => paths.includes(device)));
  if (devices.size > 0) {
    const grownVersion = schema.grownSince(known.version) === undefined ? undefined : version;
    known.pending.push(known.table.update(devices, schema, grownVersion));
  }
  known.version = version;
  return known;
}
