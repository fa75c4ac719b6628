/* The three released kinds of messages with rows. Every release must be able to coordinate, so none can replace another. */
import { pathWeight, type ReadMessage } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  DataType,
  emptyColumn,
  sliceBatch,
  TagColumn,
  type TaggedRows,
  type TimeVector,
} from "@ringtide/tsfile";
import type { AggregateColumn, DevicePart, DeviceRun, Fragment, SetsOperation } from "../../model.ts";
import { encodeDevices, encodeOneDevice } from "../../wire/devices.ts";
import { encodeRows } from "../../wire/rows.ts";
import { encodeSets, UnencodedSets } from "../../wire/sets.ts";
import { tagOfMember } from "../members.ts";
import type { ReplicaContext } from "../resolve.ts";
import { type Members, selectionKey } from "../selection.ts";
import type { Encoder, Layout, PlannedShape, ResultBatch } from "./model.ts";
import { maxMessageBytes } from "./pass.ts";
import { rowSizes } from "./row-buffer.ts";

/** The columns of a device's rows. `aggregates` is empty for raw rows. */
type ColumnsOf = (device: number) => { readonly layout: Layout; readonly aggregates: readonly AggregateColumn[] };

/** Hands out the rows of each part in order. */
class PartReader {
  readonly #parts: ResultBatch["parts"];
  readonly #taken = new Map<Layout, number>();

  constructor(parts: ResultBatch["parts"]) {
    this.#parts = parts;
  }

  take(layout: Layout, rows: number): ColumnBatch {
    if (rows === 0) return { rows, times: undefined, columns: [] };
    const from = this.#taken.get(layout) ?? 0;
    this.#taken.set(layout, from + rows);
    return sliceBatch(this.#parts.get(layout) as ColumnBatch, from, from + rows);
  }
}

/** Writes `RowsMessage`s, which have the rows of one device, or those of all devices aligned by time. */
export class RowsEncoder implements Encoder {
  readonly #fragment: Fragment;
  readonly #columnsOf: ColumnsOf;
  readonly #marksRows: boolean;
  #rowsToSkip: number;
  #lastDevice = -1;

  constructor(fragment: Fragment, columnsOf: ColumnsOf) {
    const { operation, byDevice, predicate } = fragment;
    this.#fragment = fragment;
    this.#columnsOf = columnsOf;
    this.#marksRows = operation.kind === "raw" && operation.filter === "mark" && predicate !== undefined;
    // An OFFSET across devices counts the rows of all groups, so the coordinator applies it.
    this.#rowsToSkip = operation.kind === "raw" && !byDevice ? operation.offset : 0;
  }

  *encode({ devices, rows, parts }: ResultBatch): Generator<Uint8Array> {
    const { compact } = this.#fragment;
    const reader = new PartReader(parts);
    for (const [run, device] of devices.entries()) {
      const { layout, aggregates } = this.#columnsOf(device);
      const all = reader.take(layout, rows[run] as number);
      const skipped = Math.min(all.rows, this.#rowsToSkip);
      this.#rowsToSkip -= skipped;
      if (skipped === all.rows) continue;
      const batch = sliceBatch(all, skipped, all.rows);
      const isNamed = aggregates.length > 0 && device !== this.#lastDevice;
      this.#lastDevice = device;
      yield* encodeRows(device, this.#marksRows ? marked(batch) : batch, compact, isNamed ? aggregates : undefined);
    }
  }

  finish(): Iterable<Uint8Array> {
    return [];
  }
}

function marked({ rows, times, columns }: ColumnBatch): ColumnBatch {
  const mark: Column = { type: DataType.BOOLEAN, values: new Uint8Array(rows).fill(1), present: undefined };
  return { rows, times, columns: [...columns, mark] };
}

/** A message ends after this many devices and columns, which takes a few milliseconds. */
const MESSAGE_DEVICES = 2048;

/** Writes `DevicesMessage`s. They also name the devices without rows, for which the coordinator may produce some. */
export class DevicesEncoder implements Encoder {
  readonly #fragment: Fragment;
  readonly #paths: readonly string[];
  readonly #shapeOf: (device: number) => PlannedShape;
  /** The first device that no message has named. */
  #next = 0;

  constructor(fragment: Fragment, paths: readonly string[], shapeOf: (device: number) => PlannedShape) {
    this.#fragment = fragment;
    this.#paths = paths;
    this.#shapeOf = shapeOf;
  }

  *encode({ devices, rows, parts }: ResultBatch): Generator<Uint8Array> {
    const reader = new PartReader(parts);
    for (let at = 0; at < devices.length; ) {
      const runs: DeviceRun[] = [];
      const counted = new Map<PlannedShape, { readonly number: number; rows: number }>();
      for (let weight = 0; at < devices.length && weight < MESSAGE_DEVICES; ) {
        const device = Math.min(this.#next, devices[at] as number);
        const count = device === devices[at] ? (rows[at++] as number) : 0;
        this.#next = device + 1;
        const path = this.#paths[device] as string;
        const shape = this.#shapeOf(device);
        let part = counted.get(shape);
        if (part === undefined) {
          part = { number: counted.size, rows: 0 };
          if (counted.size > 0) weight += shape.layout.length;
          counted.set(shape, part);
        }
        runs.push({ device: path, part: part.number, from: part.rows, rows: count });
        part.rows += count;
        weight += pathWeight(path);
      }
      const sent = Array.from(counted, ([{ series, selected, aggregates, layout }, part]): DevicePart => {
        const columns = aggregates.length === 0 ? undefined : aggregates;
        return { series: series.slice(0, selected), columns, batch: reader.take(layout, part.rows) };
      });
      if (runs.length > 1) yield* encodeDevices(sent, runs);
      else yield* encodeOneDevice((runs[0] as DeviceRun).device, sent[0] as DevicePart, this.#fragment.compact);
    }
  }

  finish(): Iterable<Uint8Array> {
    const last = this.#paths.length - 1;
    return this.#next > last ? [] : this.encode({ devices: [last], rows: [0], parts: new Map() });
  }
}

/** What a row takes in a message besides its values, and a set or a text besides its characters. */
const ROW_BYTES = 8;
const SET_BYTES = 8;
const TEXT_BYTES = 4;

type TagCache = Pick<TaggedRows, "cache" | "cacheKey">;

/** Writes `SetsMessage`s. */
export class SetsEncoder implements Encoder {
  readonly #operation: SetsOperation;
  readonly #members: Members;
  readonly #layout: Layout;
  readonly #maxBytes: number;
  readonly #cache: TagCache;
  /** The first set that no message has named. */
  #next = 0;

  constructor(operation: SetsOperation, members: Members, layout: Layout, context: ReplicaContext) {
    this.#operation = operation;
    this.#members = members;
    this.#layout = layout;
    this.#maxBytes = maxMessageBytes(context.budget);
    this.#cache = { cache: context.derived, cacheKey: operation.tags.length === 0 ? "" : selectionKey(context) };
  }

  *encode({ devices, rows, parts, isCopy }: ResultBatch): Generator<ReadMessage> {
    const { keepsEmptySets, items, tags } = this.#operation;
    const { setOf, sets: names } = this.#members;
    const namesDevices = items[0]?.name === undefined;
    const batch = parts.get(this.#layout) as ColumnBatch;
    const sizeOf = rowSizes(batch);
    for (let run = 0, runStart = 0, row = 0; run < devices.length; ) {
      const from = row;
      const sets: string[] = [];
      const ends: number[] = [];
      const named = new MessageDevices(this.#members, tags);
      let bytes = 0;
      while (run < devices.length && bytes < this.#maxBytes) {
        const device = devices[run] as number;
        const set = keepsEmptySets ? Math.min(this.#next, setOf[device] as number) : (setOf[device] as number);
        if (sets.length === 0 || set >= this.#next) {
          sets.push(names[set] as string);
          bytes += SET_BYTES + (names[set] as string).length;
        }
        this.#next = set + 1;
        if (set === setOf[device]) {
          const runEnd = runStart + (rows[run] as number);
          // A set that is named without a row would count as empty, so at least one is taken.
          for (const first = row; row < runEnd && (row === first || bytes < this.#maxBytes); row++)
            bytes += ROW_BYTES + sizeOf(row) + (namesDevices ? named.addRow(device) : 0);
          if (row === runEnd) {
            run++;
            runStart = runEnd;
          }
        }
        ends[sets.length - 1] = row - from;
      }
      const { times, columns } = sliceBatch(batch, from, row);
      const deviceOfRow = new Uint32Array(named.ofRows);
      const all = [...columns, ...named.tagColumns(deviceOfRow, this.#cache)];
      const sent = { rows: row - from, times: times as TimeVector, columns: all };
      const message = { kind: "sets", sets, ends, devices: named.names, deviceOfRow, batch: sent } as const;
      yield isCopy === true ? new UnencodedSets(message, bytes) : encodeSets(message);
    }
  }

  finish(): Iterable<ReadMessage> {
    const { sets, paths } = this.#members;
    if (!this.#operation.keepsEmptySets || this.#next === sets.length) return [];
    const columns = this.#layout.map((type) => emptyColumn(type, 0));
    const batch = { rows: 0, times: { base: 0n, offsets: new Float64Array(0) }, columns };
    return this.encode({ devices: [paths.length - 1], rows: [0], parts: new Map([[this.#layout, batch]]) });
  }
}

/** The devices that have rows in one `SetsMessage`, and their values for the selected tags. */
class MessageDevices {
  readonly names: string[] = [];
  /** Each row's position in `names`. */
  readonly ofRows: number[] = [];
  readonly #members: Members;
  readonly #keys: readonly string[];
  readonly #places = new Map<number, number>();

  constructor(members: Members, keys: readonly string[]) {
    this.#members = members;
    this.#keys = keys;
  }

  /** Returns about the bytes that the device's name and tags add to the message. */
  addRow(device: number): number {
    const name = this.#members.names[device] as string;
    // The tags in a path are together shorter than the path.
    let bytes = this.#keys.length === 0 ? 0 : TEXT_BYTES * this.#keys.length + name.length;
    if (this.#members.tags[device] !== undefined)
      for (const key of this.#keys) bytes += tagOfMember(this.#members, device, key)?.length ?? 0;
    let place = this.#places.get(device);
    if (place === undefined) {
      place = this.names.push(name) - 1;
      this.#places.set(device, place);
      bytes += name.length;
    }
    this.ofRows.push(place);
    return bytes;
  }

  tagColumns(places: Uint32Array, cache: TagCache): readonly Column[] {
    if (this.#keys.length === 0) return [];
    const devices = Array.from(this.#places.keys());
    const { tagPositions } = this.#members;
    const rows = { tags: tagPositions, deviceOfRow: places.map((place) => devices[place] as number), ...cache };
    return this.#keys.map((key) => new TagColumn(rows, key));
  }
}
