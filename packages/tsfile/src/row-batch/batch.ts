import { murmur3 } from "@ringtide/common";
import type { RowLayout } from "../row-layout.ts";
import { ERA_SPAN } from "../times.ts";
import type { Value } from "../types.ts";
import type { RowFormat } from "./format.ts";

/** Upper bounds for what the wire format adds to a row, and to each column of a format. */
const ROW_HEAD_BYTES = 32;
const COLUMN_BYTES = 24;
const UTF8_BYTES_PER_UNIT = 3;

/** What a node remembers of a path that it has seen before, so that the next row needs no lookup. */
export interface KnownPath {
  /** It may be replaced by an equal string. Two references to one string are compared without reading it. */
  text: string;
  /** The murmur3 hash that decides the slot, as a signed integer. */
  slotHash: number | undefined;
  /** The id that its device had last, in whichever group, or 0. It is only a guess: compare that device's path. */
  deviceId: number;
}

/** What a batch finds by visiting all its rows. Another thread can do that for it. */
interface Summary {
  readonly prefix: string;
  readonly timeRange: { readonly from: bigint; readonly to: bigint };
  readonly maxBytes: number;
}

const NONE_KNOWN: readonly KnownPath[] = [];

/**
 * Rows of any devices, in order of arrival. If a device has several rows with one time, the later one wins, column by
 * column. A batch and its memory never change. Devices are paths; in a group's log they can also be ids.
 */
export class RowBatch<Device extends string | number = string> {
  /* These three have an item for each row. */
  readonly devices: readonly Device[];
  readonly formats: readonly RowFormat[];
  /** The position of the row in `memory`. */
  readonly starts: readonly number[];
  readonly memory: DataView;
  /** For each row, or empty. It stays on this node, and `devices` alone says where a row is written. */
  readonly known: readonly (KnownPath | undefined)[];
  #prefix: string | undefined;
  #maxBytes: number | undefined;
  #timeRange: { readonly from: bigint; readonly to: bigint } | undefined;

  constructor(
    devices: readonly Device[],
    formats: readonly RowFormat[],
    starts: readonly number[],
    memory: DataView,
    known: readonly (KnownPath | undefined)[] = NONE_KNOWN,
    summary?: Summary,
  ) {
    this.devices = devices;
    this.formats = formats;
    this.starts = starts;
    this.memory = memory;
    this.known = known;
    this.#prefix = summary?.prefix;
    this.#maxBytes = summary?.maxBytes;
    this.#timeRange = summary?.timeRange;
  }

  /** Undefined if there are no rows. */
  summary(this: RowBatch): Summary | undefined {
    if (this.rows === 0) return undefined;
    return { prefix: this.commonPrefix(), timeRange: this.timeRange, maxBytes: this.maxBytes() };
  }

  get rows(): number {
    return this.starts.length;
  }

  layoutAt(row: number): RowLayout {
    return (this.formats[row] as RowFormat).layout;
  }

  timeAt(row: number): bigint {
    return (this.formats[row] as RowFormat).timeAt(this.memory, this.starts[row] as number);
  }

  valuesAt(row: number): readonly Value[] {
    return (this.formats[row] as RowFormat).valuesAt(this.memory, this.starts[row] as number);
  }

  /** Returns the murmur3 hash of a row's device. */
  hashAt(this: RowBatch, row: number, salt: number): number {
    return (this.known[row]?.slotHash ?? murmur3(this.devices[row] as string, salt)) >>> 0;
  }

  /** Returns the names of each row. Code that runs for every write should avoid these objects. */
  names(): readonly { readonly device: Device; readonly measurements: readonly string[] }[] {
    return this.devices.map((device, row) => ({ device, measurements: this.layoutAt(row).measurements }));
  }

  /** Returns these rows as a batch that shares the memory. */
  select(rows: readonly number[]): RowBatch<Device> {
    const pick = <T>(all: readonly T[]): T[] => rows.map((row) => all[row] as T);
    const known = this.known.length === 0 ? NONE_KNOWN : pick(this.known);
    return new RowBatch(pick(this.devices), pick(this.formats), pick(this.starts), this.memory, known);
  }

  /** Returns the same rows with other names for their devices. */
  withDevices<Name extends string | number>(devices: readonly Name[], known?: RowBatch["known"]): RowBatch<Name> {
    return new RowBatch(devices, this.formats, this.starts, this.memory, known);
  }

  /** An upper bound for the size of the batch in a message. */
  maxBytes(this: RowBatch): number {
    if (this.#maxBytes !== undefined) return this.#maxBytes;
    const { devices, formats, starts, memory } = this;
    const seen = this.rows > 1 ? new Set<RowFormat>() : undefined;
    let bytes = 0;
    for (let row = 0; row < starts.length; row++) {
      const format = formats[row] as RowFormat;
      bytes += ROW_HEAD_BYTES + UTF8_BYTES_PER_UNIT * (devices[row] as string).length;
      bytes += format.sizeAt(memory, starts[row] as number);
      if (row > 0 && (format === formats[row - 1] || seen?.has(format) === true)) continue;
      seen?.add(format);
      bytes += format.layout.bytes.length + COLUMN_BYTES * (format.columns.length + 1);
    }
    this.#maxBytes = bytes;
    return bytes;
  }

  /** Returns the longest path that is at or above all devices, or "" if there is none. */
  commonPrefix(this: RowBatch): string {
    if (this.#prefix !== undefined) return this.#prefix;
    let prefix = this.devices[0] ?? "";
    let below = `${prefix}.`;
    // `indexOf` is several times as fast as `startsWith`.
    for (const device of this.devices)
      while (prefix !== "" && device.indexOf(below) !== 0 && device !== prefix) {
        prefix = prefix.slice(0, Math.max(0, prefix.lastIndexOf(".")));
        below = `${prefix}.`;
      }
    this.#prefix = prefix;
    return prefix;
  }

  /** True if all devices pass a test that, if a path passes it, holds for everything below that path. */
  coversDevices(this: RowBatch, covers: (path: string) => boolean): boolean {
    return covers(this.commonPrefix()) || this.devices.every((device) => covers(device));
  }

  /** The earliest and the latest time. The batch must have rows. */
  get timeRange(): { readonly from: bigint; readonly to: bigint } {
    this.#timeRange ??= this.#findTimeRange();
    return this.#timeRange;
  }

  #findTimeRange(): { readonly from: bigint; readonly to: bigint } {
    const era = (this.formats[0] as RowFormat).eraAt(this.memory, this.starts[0] as number);
    const offsets = [Number.POSITIVE_INFINITY, 0];
    if (this.#findOffsets(era, offsets)) {
      const base = BigInt(era) * ERA_SPAN;
      return { from: base + BigInt(offsets[0] as number), to: base + BigInt(offsets[1] as number) };
    }
    const times = BigInt64Array.from(this.starts, (_, row) => this.timeAt(row)).sort();
    return { from: times[0] as bigint, to: times.at(-1) as bigint };
  }

  /** Widens `range` to the offsets of all rows. Returns false if one is in another era. */
  #findOffsets(era: number, range: number[]): boolean {
    const { formats, starts, memory } = this;
    for (let row = 0; row < starts.length; row++) {
      const format = formats[row] as RowFormat;
      if (format.eraAt(memory, starts[row] as number) !== era) return false;
      const offset = format.offsetAt(memory, starts[row] as number);
      if (offset < (range[0] as number)) range[0] = offset;
      if (offset > (range[1] as number)) range[1] = offset;
    }
    return true;
  }
}
