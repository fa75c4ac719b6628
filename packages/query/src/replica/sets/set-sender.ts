import { type Column, ERA_SPAN, eraOf, takeRows } from "@ringtide/tsfile";
import { textColumn } from "../../columns.ts";
import type { SetsOperation } from "../../model.ts";
import { MAX_ROWS } from "../../operators/merge.ts";
import type { WindowGrid } from "../../operators/window-grid.ts";
import { encodeSets } from "../../wire/sets.ts";
import type { ReplicaContext } from "../resolve.ts";
import { type Members, tagOfMember } from "../selection.ts";
import type { HeldSets } from "./held-sets.ts";

/** The coordinator holds two messages of each group. */
const MESSAGE_BYTES = 512 * 1024;
const MESSAGE_MEMORY_PARTS = 64;

/** Encodes the rows of the passes, many sets per message. */
export class SetSender {
  /** The rows that were sent of the current set. */
  rowsOfSet = 0;
  readonly #context: ReplicaContext;
  readonly #operation: SetsOperation;
  readonly #members: Members;
  readonly #grid: WindowGrid | undefined;
  /** The set that is being sent. All earlier ones are complete. */
  #set = 0;

  constructor(context: ReplicaContext, operation: SetsOperation, members: Members, grid: WindowGrid | undefined) {
    this.#context = context;
    this.#operation = operation;
    this.#members = members;
    this.#grid = grid;
  }

  async *send(held: HeldSets, order: Uint32Array): AsyncGenerator<Uint8Array> {
    for (let from = 0; from < order.length || this.#set < held.horizon.set; ) {
      await this.#context.pacer.pace();
      const { rows, message } = this.#take(held, order.subarray(from));
      from += rows;
      if (message !== undefined) yield message;
    }
  }

  /** Encodes the first rows of `order` that fit in a message, and the empty sets among them. */
  #take(held: HeldSets, order: Uint32Array): { rows: number; message: Uint8Array | undefined } {
    const { setOf, sets: all, names } = this.#members;
    const maxBytes = Math.min(MESSAGE_BYTES, this.#context.budget.maxBytes / MESSAGE_MEMORY_PARTS);
    const [sets, ends, offsets, deviceOfRow]: [string[], number[], number[], number[]] = [[], [], [], []];
    const devices = new MessageDevices(this.#members, this.#operation.tags);
    let [base, era, bytes, listed] = [0n, 0, 0, -1];
    while (bytes < maxBytes && offsets.length < MAX_ROWS) {
      const row = order[offsets.length];
      const set = row === undefined ? held.horizon.set : (setOf[held.memberOf(row)] as number);
      const isRow = set <= this.#set;
      if (isRow && row === undefined) break;
      if (isRow && row !== undefined) {
        const label = this.#grid?.label(held.offsetOf(row));
        if (offsets.length === 0) era = held.eraOf(row);
        if (offsets.length === 0) base = label === undefined ? BigInt(era) * ERA_SPAN : eraOf(label);
        if (label === undefined ? held.eraOf(row) !== era : eraOf(label) !== base) break;
        offsets.push(label === undefined ? held.offsetOf(row) : Number(label - base));
        bytes += held.sizeOf(row);
        if (label === undefined) bytes += devices.add(held.memberOf(row), deviceOfRow);
        this.rowsOfSet++;
      }
      if (isRow || (this.rowsOfSet === 0 && this.#operation.keepsEmptySets)) {
        if (listed !== this.#set) bytes += 8 + (all[this.#set] as string).length;
        if (listed !== this.#set) sets.push(all[this.#set] as string);
        listed = this.#set;
        ends[sets.length - 1] = offsets.length;
      }
      if (isRow) continue;
      this.#set++;
      this.rowsOfSet = 0;
    }
    const rows = offsets.length;
    if (sets.length === 0) return { rows, message: undefined };
    const places = Uint32Array.from(deviceOfRow);
    const columns = [...held.store.columnsOf(order.subarray(0, rows)), ...devices.tagColumns(places)];
    const batch = { rows, times: { base, offsets: Float64Array.from(offsets) }, columns };
    const named = devices.listed.map((member) => names[member] as string);
    return { rows, message: encodeSets({ sets, ends, devices: named, deviceOfRow: places, batch }) };
  }
}

/** The members that have rows in one message, and their values for the selected tags. */
class MessageDevices {
  readonly listed: number[] = [];
  readonly #members: Members;
  readonly #keys: readonly string[];
  readonly #places = new Map<number, number>();
  readonly #values: readonly (string | undefined)[][];
  readonly #tagBytes: number[] = [];

  constructor(members: Members, keys: readonly string[]) {
    this.#members = members;
    this.#keys = keys;
    this.#values = keys.map(() => []);
  }

  /** Appends the member's position to `places`, and returns the bytes that its row adds to the message. */
  add(member: number, places: number[]): number {
    const known = this.#places.get(member);
    places.push(known ?? this.listed.length);
    if (known !== undefined) return this.#tagBytes[known] as number;
    this.#places.set(member, this.listed.push(member) - 1);
    let bytes = 0;
    for (const [at, key] of this.#keys.entries()) {
      const value = tagOfMember(this.#members, member, key);
      this.#values[at]?.push(value);
      bytes += 4 + (value?.length ?? 0);
    }
    this.#tagBytes.push(bytes);
    return bytes + (this.#members.names[member] as string).length;
  }

  tagColumns(places: Uint32Array): readonly Column[] {
    const batch = { rows: this.listed.length, times: undefined, columns: this.#values.map(textColumn) };
    return (places.length === batch.rows ? batch : takeRows(batch, places)).columns;
  }
}
