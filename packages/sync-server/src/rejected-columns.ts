import type { ClusterApi } from "@ringtide/cluster";
import { asRingtideError, databaseAround, isPrefixPath, type RingtideError, splitSeries } from "@ringtide/common";
import { type ImportItem, LAST_TICKS, withOnlyColumns } from "@ringtide/engine";
import type { SyncRefused } from "@ringtide/proto";
import { refusedSeries } from "@ringtide/session";
import {
  type BlockView,
  blockBatch,
  type Column,
  type ColumnBatch,
  columnAt,
  convertExactly,
  countBits,
  type DataType,
  type EncoderVersion,
  inexactReason,
  isConvertible,
  openBlock,
  seriesTypeOf,
  sliceBatch,
  type TypeChange,
  typeChangeFor,
  typeName,
  typeOf,
} from "@ringtide/tsfile";
import { encodeWidened } from "./widen.ts";

type RowsItem = Extract<ImportItem, { readonly kind: "rows" }>;

/** The number of series remembered between entries. Beyond it, they are forgotten and learned again. */
const MAX_KNOWN = 50_000;

type KnownCluster = Pick<ClusterApi["metaState"], "formation" | "storageGroups" | "storageGroupOf">;

/** Learns from errors which columns of a range this cluster cannot store as sent, and converts or drops them. */
export class RejectedColumns {
  /** The local type of each mismatched series, by path. */
  readonly #types = new Map<string, DataType>();
  /** Why a series or device cannot be stored at all, by path. */
  readonly #impossible = new Map<string, string>();
  /** Rows after this time cannot be stored. */
  #lastTime: bigint | undefined;
  /** The series that this range has tried to widen. */
  readonly #widened = new Set<string>();
  readonly #named = new Set<string>();

  /** Returns true if the error revealed something new about the items, so that a retry may succeed. */
  learn(refusal: RingtideError, items: readonly ImportItem[], cluster: KnownCluster): boolean {
    switch (refusal.code) {
      case "TYPE_MISMATCH":
      case "VALUE_OUT_OF_RANGE":
        return refusedSeries(refusal).reduce((isNew, { path, want, message }) => {
          if (want !== "DATE") return this.#learnType(path, want) || isNew;
          // The local series is a DATE, and the values are not valid dates.
          return this.#impossible.has(path) ? isNew : this.#learnImpossible([[path, message]]);
        }, false);
      case "TIME_OUT_OF_RANGE": {
        const isNew = this.#lastTime === undefined;
        this.#lastTime = LAST_TICKS[cluster.formation.precision];
        return isNew;
      }
      case "PATH_INVALID":
        return this.#learnImpossible(items.flatMap(invalidSeries));
      case "STORAGE_GROUP_EXISTS":
      case "STORAGE_GROUP_NOT_FOUND":
        return this.#learnImpossible(
          items.flatMap(({ device }) => (lacksGroup(device, refusal, cluster) ? [[device, refusal.message]] : [])),
        );
      default:
        return false;
    }
  }

  /**
   * Returns the changes that would let narrower local series take the items' numbers, once for each series. It forgets
   * their types, so the next write shows whether the changes have succeeded.
   */
  takeWidenings(items: readonly ImportItem[]): ReadonlyMap<string, TypeChange> {
    const changes = new Map<string, TypeChange>();
    for (const item of items) {
      if (item.kind !== "rows") continue;
      const view = openBlock(item.block);
      for (const [i, name] of item.measurements.entries()) {
        const path = `${item.device}.${name}`;
        const have = seriesTypeOf({ type: view.type(i), meaning: item.meanings?.[i] });
        const change = typeChangeFor(this.#types.get(path) ?? have, have);
        if (change === undefined || this.#widened.has(path)) continue;
        changes.set(path, change);
        this.#widened.add(path);
        this.#types.delete(path);
      }
    }
    return changes;
  }

  /** Call only between entries: a retry must avoid what every group has rejected of the entry so far. */
  forgetIfMany(): void {
    if (this.#types.size + this.#impossible.size + this.#widened.size <= MAX_KNOWN) return;
    this.#types.clear();
    this.#impossible.clear();
    this.#widened.clear();
    this.#named.clear();
  }

  #learnType(path: string, want: string | undefined): boolean {
    const type = want === undefined ? undefined : typeOf(want);
    if (type === undefined || this.#types.get(path) === type) return false;
    this.#types.set(path, type);
    return true;
  }

  #learnImpossible(reasons: readonly (readonly [path: string, reason: string])[]): boolean {
    for (const [path, reason] of reasons) this.#impossible.set(path, reason);
    return reasons.length > 0;
  }

  /** Returns the items in a form that can be stored. Adds each rejected series to `leftOut` once. */
  fit(items: readonly ImportItem[], encoder: EncoderVersion, leftOut: SyncRefused[]): readonly ImportItem[] {
    if (this.#types.size + this.#impossible.size === 0 && this.#lastTime === undefined) return items;
    return items.flatMap((item) => this.#fitItem(item, encoder, leftOut));
  }

  #fitItem(item: ImportItem, encoder: EncoderVersion, leftOut: SyncRefused[]): readonly ImportItem[] {
    const { device, measurements } = item;
    const reason = this.#impossible.get(device);
    if (reason !== undefined) return this.#leaveOut(device, reason, leftOut);
    if (item.kind === "rows") return this.#fitRows(item, encoder, leftOut);
    const possible = measurements.filter((name) => {
      const why = this.#impossible.get(`${device}.${name}`);
      if (why !== undefined) this.#leaveOut(`${device}.${name}`, why, leftOut);
      return why === undefined;
    });
    if (possible.length === measurements.length) return [item];
    return possible.length === 0 ? [] : [{ ...item, measurements: possible }];
  }

  #fitRows(item: RowsItem, encoder: EncoderVersion, leftOut: SyncRefused[]): readonly ImportItem[] {
    const { device, measurements, block } = item;
    const view = openBlock(block);
    const rows = this.#rowsInTime(view);
    if (rows < view.rows) this.#leaveOut(device, "rows with times after the year 9999", leftOut);
    const converted = new Map<number, Column>();
    const kept = measurements.flatMap((name, i) => {
      const path = `${device}.${name}`;
      const impossible = this.#impossible.get(path);
      const have = view.type(i);
      const want = this.#types.get(path) ?? have;
      if (impossible === undefined && want === have) return [i];
      const reason = `it is ${typeName(want)} on the target, but ${typeName(have)} on the source`;
      if (impossible !== undefined || !isConvertible({ type: have, meaning: item.meanings?.[i] }, want))
        return this.#leaveOut(path, impossible ?? reason, leftOut);
      const { column, unfit } = convertExactly(view.column(i), want);
      if (unfit !== undefined) this.#leaveOut(path, reason + inexactReason(path, have, want), leftOut);
      if (column.present !== undefined && countBits(column.present, 0, rows) === 0) return [];
      converted.set(i, column);
      return [i];
    });
    if (kept.length === 0 || rows === 0) return [];
    const left = kept.map((i) => measurements[i] as string);
    if (converted.size === 0 && rows === view.rows)
      return [kept.length === measurements.length ? item : withOnlyColumns(item, kept)];
    const all = blockBatch(block);
    const columns = kept.map((i) => converted.get(i) ?? columnAt(all, i));
    const batch: ColumnBatch = { rows: all.rows, times: all.times, columns };
    return encodeWidened(sliceBatch(batch, 0, rows), encoder).map((bytes) => ({
      ...item,
      measurements: left,
      // A converted column belongs to an existing series, so it needs no logical type.
      meanings: item.meanings && kept.map((i) => (converted.has(i) ? undefined : item.meanings?.[i])),
      block: bytes,
    }));
  }

  /** Returns how many leading rows have a storable time. Times are ascending. */
  #rowsInTime(view: BlockView): number {
    const { base, lastTime, rows } = view;
    if (this.#lastTime === undefined || base + BigInt(lastTime) <= this.#lastTime) return rows;
    return view.times().offsets.findIndex((offset) => base + BigInt(offset) > (this.#lastTime ?? 0n));
  }

  leaveOutItem({ device, measurements }: ImportItem, reason: string, leftOut: SyncRefused[]): void {
    for (const measurement of measurements) this.#leaveOut(`${device}.${measurement}`, reason, leftOut);
  }

  #leaveOut(path: string, reason: string, leftOut: SyncRefused[]): readonly [] {
    if (!this.#named.has(path)) leftOut.push({ path, reason });
    this.#named.add(path);
    return [];
  }
}

/** Returns the series with invalid names, each with the reason. */
function invalidSeries({ device, measurements }: ImportItem): readonly (readonly [string, string])[] {
  return measurements.flatMap((measurement) => {
    const path = `${device}.${measurement}`;
    try {
      splitSeries(path);
      return [];
    } catch (error) {
      return [[path, asRingtideError(error).message] as const];
    }
  });
}

/** Returns true if this device has no storage group and cannot get one. The error may concern another device. */
function lacksGroup(device: string, { code }: RingtideError, cluster: KnownCluster): boolean {
  if (cluster.storageGroupOf(device) !== undefined) return false;
  const top = databaseAround(device);
  return (
    code === "STORAGE_GROUP_NOT_FOUND" || cluster.storageGroups.some((path) => path !== top && isPrefixPath(top, path))
  );
}
