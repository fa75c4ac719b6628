import { pathWeight } from "@ringtide/common";
import type { DevicePart, DeviceRun } from "../model.ts";
import { limitRows } from "../operators/limit.ts";
import { isEmptyRange } from "../ranges.ts";
import { encodeDevices, encodeOneDevice } from "../wire/devices.ts";
import { type DeviceKind, seriesOfDevice } from "./device-kinds.ts";
import { aggregateResults, type DeviceResults, rawResults } from "./device-results.ts";
import type { AggregateOperation } from "./gather-series.ts";
import { HeldDevices } from "./held-devices.ts";
import type { RawOperation } from "./raw.ts";
import type { ReplicaContext } from "./resolve.ts";
import { type DeviceList, deviceLists, type FoundDevices, partOfList } from "./selection.ts";

/** With LIMIT, the first scan has this many devices, and each later one has more by this factor. */
const FIRST_LIMITED_DEVICES = 16;
const GROWTH = 8;
/** A scan aims at this share of the memory for its rows, because the devices are not all alike. */
const FILL = 0.7;

const MAX_LARGE_DEVICES = 256;
/** Their results are held in addition to those of the scan. */
const LARGE_MEMORY_PARTS = 8;

/** A message ends after this many values or devices, which takes a few milliseconds. */
const MESSAGE_CELLS = 32_768;
const MESSAGE_DEVICES = 2048;

/**
 * Runs ALIGN BY DEVICE, and sends many devices per message. Files are in slot order and the result is in path order, so
 * each scan takes as many consecutive devices as their rows fit in memory.
 */
export async function* runByDevice(
  context: ReplicaContext,
  operation: RawOperation | AggregateOperation,
  found: FoundDevices,
): AsyncGenerator<Uint8Array> {
  const results = operation.kind === "raw" ? rawResults(context, operation) : aggregateResults(context, operation);
  // The coordinator skips the offset, because it counts the rows of all groups.
  const limit =
    operation.kind === "raw" && operation.limit !== undefined ? operation.offset + operation.limit : undefined;
  const sender = new DeviceSender(context, results, limit ?? Number.POSITIVE_INFINITY);
  let size = limit === undefined ? Number.POSITIVE_INFINITY : FIRST_LIMITED_DEVICES;
  for await (const all of deviceLists(context, found)) {
    for (let from = 0; from < all.paths.length && !sender.isDone; ) {
      const list = partOfList(all, from, from + size);
      const held = await scan(context, results, list);
      const fitting = Math.floor((FILL * held.maxBytes * held.count) / held.values.sizeBytes) || 1;
      if (held.isFull && list.paths.length > 1) size = Math.min(fitting, list.paths.length - 1);
      else {
        if (held.isFull) held.readAlone(0);
        yield* sender.send(list, held);
        from += list.paths.length;
        size = held.values.length === 0 ? size * GROWTH : Math.min(size * GROWTH, fitting);
      }
      held.release();
    }
    if (sender.isDone) return;
  }
}

/** Stops early if the rows do not fit. */
async function scan(context: ReplicaContext, results: DeviceResults, list: DeviceList): Promise<HeldDevices> {
  const held = new HeldDevices(list.paths.length, context.budget);
  const alone = isEmptyRange(results.range) ? list.paths.keys() : await results.scan(list, held);
  for (const device of alone) held.readAlone(device);
  return held;
}

/** The rows of one message that have the same kind and era. */
interface Part {
  readonly kind: DeviceKind;
  readonly base: bigint;
  /** The position of each row in `HeldDevices`. */
  readonly positions: number[];
}

/** Encodes the rows of devices in path order, up to a limit. */
class DeviceSender {
  readonly #context: ReplicaContext;
  readonly #results: DeviceResults;
  #rowsLeft: number;
  /** How many devices with much data are read together next. It starts at 1, because the coordinator may have a LIMIT. */
  #largeDevices = 1;

  constructor(context: ReplicaContext, results: DeviceResults, maxRows: number) {
    this.#context = context;
    this.#results = results;
    this.#rowsLeft = maxRows;
  }

  get isDone(): boolean {
    return this.#rowsLeft === 0;
  }

  async *send(list: DeviceList, held: HeldDevices): AsyncGenerator<Uint8Array> {
    for (let next = 0; next < list.paths.length && !this.isDone; ) {
      await this.#context.pacer.pace();
      if (held.rowsOf(next) === undefined) {
        let end = next + 1;
        while (end < list.paths.length && end - next < this.#largeDevices && held.rowsOf(end) === undefined) end++;
        yield* this.#sendLarge(partOfList(list, next, end));
        next = end;
        continue;
      }
      const { parts, runs } = this.#take(list, held, next);
      yield* encodeDevices(parts, runs);
      next += runs.length;
    }
  }

  /** Takes the rows of one message, from device `first` on. */
  #take(list: DeviceList, held: HeldDevices, first: number): { parts: DevicePart[]; runs: DeviceRun[] } {
    const parts: Part[] = [];
    const partsOfKind = new Map<DeviceKind, number>();
    const runs: DeviceRun[] = [];
    const end = list.paths.length;
    let weight = 0;
    for (let device = first, cells = 0; device < end && cells < MESSAGE_CELLS && !this.isDone; device++) {
      const all = held.rowsOf(device);
      weight += pathWeight(list.paths[device] as string);
      if (all === undefined || weight > MESSAGE_DEVICES) break;
      const kind = list.kinds[device] as DeviceKind;
      const base = held.baseOf(device);
      const columns = this.#results.columnsOf(kind).types.length;
      let part = partsOfKind.get(kind);
      if (part === undefined || (all > 0 && parts[part]?.base !== base)) {
        part = parts.push({ kind, base, positions: [] }) - 1;
        partsOfKind.set(kind, part);
        cells += columns * PART_CELLS;
      }
      const { positions } = parts[part] as Part;
      const rows = Math.min(all, this.#rowsLeft);
      runs.push({ device: list.paths[device] as string, part, from: positions.length, rows });
      for (let row = 0; row < rows; row++)
        positions.push(held.positionOf(device, this.#context.fragment.descending ? all - 1 - row : row, columns));
      this.#rowsLeft -= rows;
      cells += rows * (columns + 1);
    }
    const batchOf = ({ kind, base, positions }: Part) =>
      held.batchOf(positions, base, this.#results.columnsOf(kind).types);
    return { parts: parts.map((part) => ({ ...this.#describe(part.kind), batch: batchOf(part) })), runs };
  }

  /** Aggregates devices with much data together, so that threads can share the work. Otherwise reads one at a time. */
  async *#sendLarge(list: DeviceList): AsyncGenerator<Uint8Array> {
    const { budget } = this.#context;
    const held = new HeldDevices(list.paths.length, budget, LARGE_MEMORY_PARTS);
    const isHeld = (await this.#results.gather?.(list, held)) === true;
    this.#largeDevices = isHeld ? Math.min(MAX_LARGE_DEVICES, this.#largeDevices * GROWTH) : 1;
    if (isHeld) yield* this.send(list, held);
    held.release();
    for (let at = 0; !isHeld && at < list.paths.length && !this.isDone; at++)
      yield* this.#sendAlone(list.paths[at] as string, list.kinds[at] as DeviceKind);
  }

  async *#sendAlone(device: string, kind: DeviceKind): AsyncGenerator<Uint8Array> {
    const batches = this.#results.readAlone(seriesOfDevice(kind, device), kind);
    const part = this.#describe(kind);
    let hasRows = false;
    for await (const batch of limitRows(batches, 0, this.#rowsLeft)) {
      hasRows = true;
      this.#rowsLeft -= batch.rows;
      yield* encodeOneDevice(device, { ...part, batch }, this.#context.fragment.compact);
    }
    // Steps of the coordinator may produce rows for a device that has none.
    if (!hasRows) yield* encodeOneDevice(device, { ...part, batch: { rows: 0, times: undefined, columns: [] } });
  }

  #describe(kind: DeviceKind): Omit<DevicePart, "batch"> {
    return { series: kind.series.slice(0, kind.selected), columns: this.#results.columnsOf(kind).named };
  }
}

/** Describing and building a column costs about as much as this many values. */
const PART_CELLS = 16;
