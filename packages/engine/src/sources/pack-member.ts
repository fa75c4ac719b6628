import { assert } from "@ringtide/common";
import {
  type ColumnBatch,
  corrupt,
  type DataType,
  type Pack,
  type PackRows,
  rowNumbers,
  sliceColumn,
  takeColumn,
} from "@ringtide/tsfile";
import type { SourcePlace, StoredBlock } from "./source.ts";

/** What the members of packs need from their file. */
export interface PackHolder {
  /** The log position of the file. */
  readonly index: number;
  readonly path: string;
  readonly place?: SourcePlace;
  /** Calls `use` with the rows of a pack, which it reads if necessary. */
  withRows<T>(pack: Pack, use: (rows: PackRows) => T): Promise<T>;
  withCachedRows?<T>(pack: Pack, use: (rows: PackRows) => T): T | undefined;
}

/** Returns the member that a device is. Throws DISK_CORRUPT if the file's directory has named the wrong pack. */
export function memberIn(pack: Pack, deviceId: number, path: string, guess?: number): number {
  const member = pack.memberOf(deviceId, guess);
  if (member < 0) throw corrupt(path, pack.start, `damaged pack: device ${deviceId} is missing`);
  return member;
}

/** The rows of one device in a pack. They have no statistics: those of a pack are of all its members. */
export class PackMember implements StoredBlock {
  readonly index: number;
  readonly seriesIds: readonly number[];
  readonly rows: number;
  readonly base: bigint;
  readonly first: number;
  readonly last: number;
  readonly hasRegularTimes: boolean;
  readonly place: SourcePlace | undefined;
  readonly pack: Pack;
  readonly member: number;
  readonly #holder: PackHolder;

  constructor(holder: PackHolder, pack: Pack, member: number) {
    this.index = holder.index;
    this.seriesIds = pack.seriesIdsOf(member);
    this.rows = pack.rowsOf(member);
    this.base = pack.base;
    this.first = pack.firstTimes[member] as number;
    this.last = pack.lastTimes[member] as number;
    this.hasRegularTimes = pack.hasRegularTimes;
    this.place = holder.place;
    this.pack = pack;
    this.member = member;
    this.#holder = holder;
  }

  statistics(): undefined {
    return undefined;
  }

  decodedBytes(column: number): number {
    return this.pack.decodedBytes(this.member, column);
  }

  type(column: number): DataType {
    const type = this.pack.types[column];
    assert(type !== undefined, "the column exists in the pack");
    return type;
  }

  /** The batch is a copy. A view would keep the rows of all members in memory, unseen by the budget of a query. */
  load(columns: readonly number[]): Promise<ColumnBatch> {
    return this.#holder.withRows(this.pack, (all) => this.#takeFrom(all, columns, false));
  }

  /**
   * Like `load`, but returns undefined if the pack has to be read. A caller that does not keep the batch may ask for a
   * view of the pack's columns.
   */
  loadCached(columns: readonly number[], asView: boolean): ColumnBatch | undefined {
    return this.#holder.withCachedRows?.(this.pack, (all) => this.#takeFrom(all, columns, asView));
  }

  #takeFrom(all: PackRows, columns: readonly number[], asView: boolean): ColumnBatch {
    const { base, rows, pack, member } = this;
    const from = pack.starts[member] as number;
    const copied = asView ? undefined : rowNumbers(from, from + rows);
    return {
      rows,
      times: { base, offsets: all.timesOf(member) },
      columns: columns.map((at) =>
        copied === undefined ? sliceColumn(all.column(at), from, from + rows) : takeColumn(all.column(at), copied),
      ),
    };
  }
}
