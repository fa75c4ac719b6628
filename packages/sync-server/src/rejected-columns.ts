import type { ClusterFront } from "@ringtide/cluster";
import { asRingtideError, isPrefixPath, type RingtideError, splitPath, splitSeries } from "@ringtide/common";
import { type ImportItem, LAST_TICKS, withOnlyColumns } from "@ringtide/engine";
import type { SyncRefused } from "@ringtide/proto";
import { refusedSeries } from "@ringtide/session";
import {
  type BlockView,
  blockBatch,
  type ColumnBatch,
  canWiden,
  columnAt,
  type DataType,
  type EncoderVersion,
  openBlock,
  sliceBatch,
  typeName,
  typeOf,
} from "@ringtide/tsfile";
import { encodeWidened, widen } from "./widen.ts";

type RowsItem = Extract<ImportItem, { readonly kind: "rows" }>;

/** The number of series remembered between entries. Beyond it, they are forgotten and learned again. */
const MAX_KNOWN = 50_000;

type KnownCluster = Pick<ClusterFront["metaState"], "formation" | "storageGroups" | "storageGroupOf">;

/** Learns from errors which columns of a range this cluster cannot store as sent, and widens or drops them. */
export class RejectedColumns {
  /** The local type of each mismatched series, by path. */
  readonly #types = new Map<string, DataType>();
  /** Why a series or device cannot be stored at all, by path. */
  readonly #impossible = new Map<string, string>();
  /** Rows after this time cannot be stored. */
  #lastTime: bigint | undefined;
  readonly #named = new Set<string>();

  /** Returns true if the error revealed something new about the items, so that a retry may succeed. */
  learn(refusal: RingtideError, items: readonly ImportItem[], cluster: KnownCluster): boolean {
    switch (refusal.code) {
      case "TYPE_MISMATCH":
        return refusedSeries(refusal).reduce((isNew, { path, want }) => this.#learnType(path, want) || isNew, false);
      case "VALUE_OUT_OF_RANGE":
        // The local series is a DATE, and the values are not valid dates.
        return this.#learnImpossible(
          refusedSeries(refusal).flatMap(({ path, message }) => (this.#impossible.has(path) ? [] : [[path, message]])),
        );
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

  /** Call only between entries: a retry must avoid what every group has rejected of the entry so far. */
  forgetIfMany(): void {
    if (this.#types.size + this.#impossible.size <= MAX_KNOWN) return;
    this.#types.clear();
    this.#impossible.clear();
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
    const wider = new Map<number, DataType>();
    const kept = measurements.flatMap((name, i) => {
      const path = `${device}.${name}`;
      const impossible = this.#impossible.get(path);
      const have = view.type(i);
      const want = this.#types.get(path) ?? have;
      if (impossible === undefined && want === have) return [i];
      if (impossible === undefined && canWiden(typeName(have), typeName(want))) {
        wider.set(i, want);
        return [i];
      }
      const reason = impossible ?? `it is ${typeName(want)} on the target, but ${typeName(have)} on the source`;
      this.#leaveOut(path, reason, leftOut);
      return [];
    });
    if (kept.length === 0 || rows === 0) return [];
    const left = kept.map((i) => measurements[i] as string);
    if (wider.size === 0 && rows === view.rows)
      return [kept.length === measurements.length ? item : withOnlyColumns(item, kept)];
    const all = blockBatch(block);
    const columns = kept.map((i) => widen(columnAt(all, i), wider.get(i)));
    const batch: ColumnBatch = { rows: all.rows, times: all.times, columns };
    return encodeWidened(sliceBatch(batch, 0, rows), encoder).map((bytes) => ({
      ...item,
      measurements: left,
      // A widened column belongs to an existing series, so it needs no logical type.
      meanings: item.meanings && kept.map((i) => (wider.has(i) ? undefined : item.meanings?.[i])),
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
  const top = splitPath(device).slice(0, 2).join(".");
  return (
    code === "STORAGE_GROUP_NOT_FOUND" || cluster.storageGroups.some((path) => path !== top && isPrefixPath(top, path))
  );
}
