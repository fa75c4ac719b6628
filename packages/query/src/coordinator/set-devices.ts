/* The devices of the rows of tag sets, as numbers: their names and tags, and the order of their names across groups. */

import { RingtideError } from "@ringtide/common";
import { type DeviceTags, TagColumn, type TaggedRows, valuesIn } from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import { GrowingOrder } from "../growing-order.ts";
import type { SetsMessage } from "../model.ts";
import { comparePaths } from "../series.ts";
import type { Work } from "../work.ts";

/** A string and its entry in a list, besides its characters. */
const TEXT_BYTES = 40;

/** Keeps the rendered tags of one merge, while the query has memory to spare. */
export class RenderedTags {
  readonly #budget: MemoryBudget;
  readonly #entries = new Map<string, { readonly value: unknown; readonly sizeBytes: number }>();

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  get(key: string): unknown {
    return this.#entries.get(key)?.value;
  }

  put(key: string, value: unknown, sizeBytes: number): void {
    const budget = this.#budget;
    this.#delete(key);
    if (budget.usedBytes + sizeBytes > budget.maxBytes / 2) return;
    budget.reserve(sizeBytes);
    this.#entries.set(key, { value, sizeBytes });
  }

  release(): void {
    for (const key of this.#entries.keys()) this.#delete(key);
  }

  #delete(key: string): void {
    this.#budget.release(this.#entries.get(key)?.sizeBytes ?? 0);
    this.#entries.delete(key);
  }
}

/** The devices that a remote group has named since it last started to number them. */
class NamedDevices implements DeviceTags {
  readonly id: number;
  readonly names: string[] = [];
  readonly values: ReadonlyMap<string, (string | null)[]>;
  sizeBytes = 0;

  constructor(id: number, keys: readonly string[]) {
    this.id = id;
    this.values = new Map(keys.map((key) => [key, []]));
  }

  get count(): number {
    return this.names.length;
  }

  value(device: number, key: string): string | undefined {
    return this.values.get(key)?.[device] ?? undefined;
  }
}

/** Completes the messages of a group that names each device only once, so that they look like those of a local one. */
export class ReceivedDevices {
  readonly #group: number;
  readonly #keys: readonly string[];
  readonly #budget: MemoryBudget;
  readonly #cache: RenderedTags;
  #named: NamedDevices | undefined;
  #chargedBytes = 0;

  constructor(group: number, keys: readonly string[], budget: MemoryBudget, cache: RenderedTags) {
    this.#group = group;
    this.#keys = keys;
    this.#budget = budget;
    this.#cache = cache;
  }

  complete(message: SetsMessage): SetsMessage {
    const { sets, ends, deviceOfRow, batch, numbering } = message;
    if (numbering === undefined) return message;
    const { known, tags } = numbering;
    const keys = this.#keys;
    // Every response begins with no known devices, so a resumed one cannot use the numbers of another replica.
    const named = known === 0 ? new NamedDevices((this.#named?.id ?? 0) + 1, keys) : this.#named;
    if (named?.count !== known || tags.columns.length !== keys.length)
      throw new RingtideError("FRAME_MALFORMED", `group ${this.#group} sent rows of devices that it has not named`);
    this.#named = named;
    // The current message of a group is not charged, so this counts what remains of the earlier ones.
    this.#charge(named.sizeBytes);
    for (const name of message.devices) {
      named.names.push(name);
      named.sizeBytes += name.length + TEXT_BYTES * (1 + keys.length);
    }
    named.sizeBytes += batchBytes(tags);
    for (const [at, column] of tags.columns.entries()) {
      const values = named.values.get(keys[at] as string) as (string | null)[];
      // A key that is selected twice has one list.
      if (values.length === known) for (const value of valuesIn(column)) values.push(value as string | null);
    }
    const rows = { tags: named, deviceOfRow, cache: this.#cache, cacheKey: `group ${this.#group}` };
    const columns = [...batch.columns, ...keys.map((key) => new TagColumn(rows, key))];
    return { kind: "sets", sets, ends, devices: named.names, deviceOfRow, batch: { ...batch, columns } };
  }

  release(): void {
    this.#charge(0);
  }

  #charge(sizeBytes: number): void {
    const addedBytes = sizeBytes - this.#chargedBytes;
    this.#chargedBytes = sizeBytes;
    if (addedBytes > 0) this.#budget.reserve(addedBytes);
    else this.#budget.release(-addedBytes);
  }
}

/** The tags of the devices of all groups. Device d of group g has the number d × groups + g. */
export class MergedTags {
  readonly #cache: RenderedTags;
  #lists: (DeviceTags | undefined)[];
  #id = 0;

  constructor(groups: number, cache: RenderedTags) {
    this.#cache = cache;
    this.#lists = new Array<DeviceTags | undefined>(groups).fill(undefined);
  }

  /** Sets the list that a group's numbers refer to. Earlier rows keep theirs. */
  use(group: number, list: DeviceTags): void {
    const before = this.#lists[group];
    if (before === list) return;
    if (before !== undefined) this.#id++;
    this.#lists = this.#lists.with(group, list);
  }

  rowsOf(deviceOfRow: Uint32Array): TaggedRows {
    const lists = this.#lists;
    const groups = lists.length;
    const tags: DeviceTags = {
      id: this.#id,
      count: groups * Math.max(...lists.map((list) => list?.count ?? 0)),
      value: (device, key) => lists[device % groups]?.value(Math.floor(device / groups), key),
    };
    return { tags, deviceOfRow, cache: this.#cache, cacheKey: "all groups" };
  }
}

/** Beyond this many devices, ranking starts again, because each message with new ones renumbers all. */
const MAX_RANKED = 131_072;

/** The rows [from, to) of a message. */
export interface SetRows {
  readonly message: SetsMessage;
  readonly from: number;
  readonly to: number;
}

/** Orders the devices of one set by name, so that rows with equal times are merged by comparing integers. */
export class DeviceRanks {
  /** For each list of names, the position of its devices in `#names`. */
  readonly #entries = new Map<readonly string[], Map<number, number>>();
  readonly #entriesOfRows = new WeakMap<SetsMessage, Uint32Array>();
  readonly #names: string[] = [];
  readonly #order = new GrowingOrder((a, b) => comparePaths(this.#names[a] as string, this.#names[b] as string));
  #ranks = new Uint32Array(0);

  /** False if it holds on to lists that these messages have replaced, or is full. */
  suits(messages: readonly SetsMessage[]): boolean {
    const isCurrent = (list: readonly string[]): boolean => messages.some(({ devices }) => devices === list);
    return this.#names.length <= MAX_RANKED && this.#entries.keys().every(isCurrent);
  }

  /** The rank of each entry. It changes with `add`. */
  get ranks(): Uint32Array {
    return this.#ranks;
  }

  /** Ranks the devices of these rows, and returns for each message the entries of its rows. */
  *add(parts: readonly SetRows[]): Work<Uint32Array[]> {
    const entries = parts.map((part) => this.#entriesOfRows.get(part.message) ?? this.#list(part));
    if (this.#names.length === this.#ranks.length) return entries;
    const order = yield* this.#order.of(this.#names.length);
    const ranks = new Uint32Array(order.length);
    for (let rank = 0; rank < order.length; rank++) ranks[order[rank] as number] = rank;
    this.#ranks = ranks;
    return entries;
  }

  #list({ message, from, to }: SetRows): Uint32Array {
    const { devices, deviceOfRow } = message;
    const ofDevices = this.#entries.get(devices) ?? new Map<number, number>();
    const entries = new Uint32Array(to);
    for (let row = from; row < to; row++) {
      const device = deviceOfRow[row] as number;
      let entry = ofDevices.get(device);
      if (entry === undefined) {
        entry = this.#names.push(devices[device] as string) - 1;
        ofDevices.set(device, entry);
      }
      entries[row] = entry;
    }
    this.#entries.set(devices, ofDevices);
    this.#entriesOfRows.set(message, entries);
    return entries;
  }
}
