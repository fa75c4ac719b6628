/* Finds the devices that a fragment's patterns and condition on tags choose, as rows of tables. */

import { drive, type Steps, waitFor } from "@ringtide/common";
import { isInPart } from "../resumed.ts";
import { type DevicePaths, deviceOrderOf } from "./device-paths.ts";
import { DEVICES_PER_STEP, DeviceRows, FEW_DEVICES, RowsView, sharedRows } from "./device-rows.ts";
import type { ReplicaContext } from "./resolve.ts";
import { type ChosenDevices, TagChoice } from "./tag-choice.ts";
import { passingRows } from "./tag-index.ts";

/** The memory of a listed device: its list entries, and the arrays that scans keep by position. */
export const DEVICE_BYTES = 64;
/** A list may take an eighth of the query's memory: 131,072 devices by default. */
export const MEMORY_PARTS = 8;

export function maxListed({ budget }: ReplicaContext): number {
  return Math.max(1, Math.floor(budget.maxBytes / MEMORY_PARTS / DEVICE_BYTES));
}

/** Consecutive chosen devices, at most `maxListed`. */
export interface ChosenRows {
  readonly table: DeviceRows;
  /** The first row of each device. */
  readonly rows: Uint32Array;
  readonly partly: ChosenDevices["partly"];
}

/**
 * Visits the chosen devices: with ALIGN BY DEVICE in path order, and otherwise in the order of their series. If they have
 * no shared table, it makes tables of consecutive candidates, so that memory does not grow with the fleet.
 */
export class DeviceWalk {
  readonly #context: ReplicaContext;
  readonly #paths: DevicePaths;
  readonly #shared: RowsView | undefined;
  readonly #after: string | undefined;
  #candidates: Iterator<string> | undefined;
  #isLastTable = false;
  #table: DeviceRows | undefined;
  /** The chosen rows of the table that have not been returned. */
  #rows: Uint32Array = new Uint32Array(0);

  /** Skips the devices up to `after`. */
  constructor(context: ReplicaContext, paths: DevicePaths, shared: RowsView | undefined, after?: string) {
    this.#context = context;
    this.#paths = paths;
    this.#shared = shared;
    this.#after = after;
  }

  /** True if no further table follows the one of the latest rows. */
  get isLastTable(): boolean {
    return this.#isLastTable;
  }

  *next(): Steps<ChosenRows | undefined> {
    while (this.#rows.length === 0) {
      if (this.#isLastTable) return undefined;
      yield* this.#choose(this.#shared ?? (yield* this.#nextCandidates()));
    }
    const table = this.#table as DeviceRows;
    const rows = this.#rows.subarray(0, maxListed(this.#context));
    this.#rows = this.#rows.subarray(rows.length);
    return table.hasMixedTags ? yield* this.#chooseSeries(table, rows) : { table, rows, partly: undefined };
  }

  *#nextCandidates(): Steps<RowsView> {
    const { fragment, reader } = this.#context;
    const { schema } = reader;
    const maxRows = Math.max(FEW_DEVICES, maxListed(this.#context));
    const table = new DeviceRows();
    this.#candidates ??= fragment.byDevice ? this.#paths.inPathOrder(schema) : this.#paths.inSeriesOrder(schema);
    for (let steps = 1; table.count < maxRows && !this.#isLastTable; steps++) {
      const { done, value: device } = this.#candidates.next();
      if (done === true) this.#isLastTable = true;
      else if (this.#isDue(device)) table.add(device, schema);
      if (steps % DEVICES_PER_STEP === 0) yield;
    }
    return new RowsView(table);
  }

  /** False for a device that an earlier list or an earlier replica has sent. */
  #isDue(device: string): boolean {
    const { fragment } = this.#context;
    if (this.#after !== undefined && deviceOrderOf(fragment)(device, this.#after) <= 0) return false;
    return !fragment.byDevice || isInPart(fragment.resumed?.part, device);
  }

  *#choose(view: RowsView): Steps<void> {
    const { fragment } = this.#context;
    const { table } = view;
    const passing = yield* passingRows(this.#context, view);
    this.#table = table;
    this.#rows = table.hasMixedTags ? firstRowsOf(table, passing) : passing;
    if (view !== this.#shared) return;
    this.#isLastTable = true;
    let rows = this.#rows;
    yield* table.sort(rows, fragment.byDevice);
    if (this.#after !== undefined || fragment.resumed?.part !== undefined) rows = yield* this.#dueRows(table, rows);
    if (rows.length <= FEW_DEVICES && table.count > FEW_DEVICES) {
      // The work on a few devices must not depend on the size of the columns that they would share with a fleet.
      const own = new DeviceRows();
      for (let at = 0; at < rows.length; at++) rows[at] = own.copy(table, rows[at] as number);
      this.#table = own;
    }
    this.#rows = rows;
  }

  *#dueRows({ paths }: DeviceRows, rows: Uint32Array): Steps<Uint32Array> {
    let count = 0;
    for (let at = 0; at < rows.length; at++) {
      if (this.#isDue(paths[rows[at] as number] as string)) rows[count++] = rows[at] as number;
      if ((at + 1) % (DEVICES_PER_STEP * DEVICES_PER_STEP) === 0) yield;
    }
    return rows.subarray(0, count);
  }

  /** The condition may choose only some series of a device whose series store different tags. */
  *#chooseSeries(table: DeviceRows, rows: Uint32Array): Steps<ChosenRows> {
    const { fragment, reader, pacer } = this.#context;
    const condition = fragment.pathTags?.condition;
    if (condition === undefined) return { table, rows, partly: undefined };
    const choice = new TagChoice(condition, pacer);
    const mixed = Array.from(
      rows.filter((row) => table.isMixed(row)),
      (row) => table.paths[row] as string,
    );
    const partly = new Map<string, ReadonlySet<number>>();
    for (let from = 0; from < mixed.length; from += FEW_DEVICES) {
      const some = mixed.slice(from, from + FEW_DEVICES);
      const chosen = yield* waitFor(choice.choose(reader.schema, some));
      // The tags may have changed since the rows were tested.
      for (const device of new Set(some).difference(new Set(chosen.devices))) partly.set(device, NO_SERIES);
      for (const [device, ids] of chosen.partly ?? []) partly.set(device, ids);
    }
    return { table, rows, partly };
  }
}

const NO_SERIES: ReadonlySet<number> = new Set();

/** Replaces ascending rows, in place, by the first row of each of their devices. */
function firstRowsOf(table: DeviceRows, rows: Uint32Array): Uint32Array {
  let count = 0;
  for (let at = 0; at < rows.length; at++) {
    const first = table.firstRowOf(rows[at] as number);
    if (count === 0 || rows[count - 1] !== first) rows[count++] = first;
  }
  return rows.subarray(0, count);
}

/** Yields the candidates that satisfy the fragment's condition on tags, in the order that the fragment needs. */
export async function* chosenDevices(context: ReplicaContext, paths: DevicePaths): AsyncGenerator<ChosenDevices> {
  const { pacer } = context;
  const walk = new DeviceWalk(context, paths, await drive(sharedRows(context, paths), pacer));
  for (let some = await drive(walk.next(), pacer); some !== undefined; some = await drive(walk.next(), pacer)) {
    const { table, rows, partly } = some;
    yield { devices: Array.from(rows, (row) => table.paths[row] as string), partly };
  }
}
