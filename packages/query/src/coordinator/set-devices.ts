/* The devices of the rows of tag sets, as numbers: their names and tags, and the order of their names across groups. */

import { RingtideError, withRoom } from "@ringtide/common";
import { type DeviceTags, TagColumn, type TaggedRows, valuesIn } from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import { GrowingOrder } from "../growing-order.ts";
import type { PartitionTags } from "../messages.ts";
import type { SetsMessage, SetsOperation } from "../model.ts";
import { comparePaths } from "../series.ts";
import type { Work } from "../work.ts";
import type { GroupReply } from "./reply.ts";
import { TableCopyUse } from "./table-copies.ts";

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
  readonly #table: TableCopyUse | undefined;
  /** The keys of the sets, if their values are the tags of their devices. */
  readonly #setKeys: readonly string[] | undefined;
  readonly #keys: readonly string[];
  readonly #budget: MemoryBudget;
  readonly #cache: RenderedTags;
  #named: NamedDevices | undefined;
  #chargedBytes = 0;

  constructor({ group, operation }: GroupReply, keys: readonly string[], budget: MemoryBudget, cache: RenderedTags) {
    this.#group = group;
    const { table, keys: setKeys, isForTagGroups } = operation as SetsOperation;
    this.#table = table instanceof TableCopyUse ? table : undefined;
    this.#setKeys = isForTagGroups === true || setKeys.length === 0 ? undefined : setKeys;
    this.#keys = keys;
    this.#budget = budget;
    this.#cache = cache;
  }

  complete(message: SetsMessage): SetsMessage {
    const { sets, ends, deviceOfRow, batch, numbering } = message;
    if (numbering === undefined) return message;
    const { known, tags, tableId } = numbering;
    if (tableId !== undefined) return this.#completeFromCopy(message, tableId, known);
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

  #completeFromCopy(message: SetsMessage, tableId: number, known: number): SetsMessage {
    const { sets, ends, devices, deviceOfRow, batch } = message;
    if (this.#table === undefined)
      throw new RingtideError("FRAME_MALFORMED", `group ${this.#group} sent rows of a table that was not asked for`);
    if (devices.length > 0) this.#table.add(tableId, known, devices);
    const rows = this.#table.rowsOf(tableId, known, deviceOfRow);
    const columns = [...batch.columns, ...this.#keys.map((key) => new TagColumn(rows, key))];
    const setTags = this.#setKeys && tagsOfFirstRows(rows, ends, this.#setKeys);
    return {
      kind: "sets",
      sets,
      ends,
      devices: rows.tags.paths,
      keepsDevices: true,
      deviceOfRow,
      batch: { ...batch, columns },
      setTags,
    };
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

/** Returns undefined if a set has no row. */
function tagsOfFirstRows(
  rows: TaggedRows,
  ends: readonly number[],
  keys: readonly string[],
): PartitionTags | undefined {
  const deviceOfRow = new Uint32Array(ends.length);
  for (let at = 0, start = 0; at < ends.length; start = ends[at++] as number) {
    if (ends[at] === start) return undefined;
    deviceOfRow[at] = rows.deviceOfRow[start] as number;
  }
  return { rows: { ...rows, deviceOfRow }, keys };
}

/**
 * Returns the tags of rows of several groups, in which device d of group g has the number d × groups + g. Their texts
 * outlive the query if those of all groups do.
 */
export function mergedTags(
  ofGroups: readonly (TaggedRows | undefined)[],
  deviceOfRow: Uint32Array,
  rendered: RenderedTags,
): TaggedRows {
  if (ofGroups.length === 1) return { ...(ofGroups[0] as TaggedRows), deviceOfRow };
  const lists = ofGroups.map((rows) => rows?.tags);
  const groups = lists.length;
  const tags: DeviceTags = {
    id: lists.map((list) => list?.id).join(),
    count: groups * Math.max(...lists.map((list) => list?.count ?? 0)),
    value: (device, key) => lists[device % groups]?.value(Math.floor(device / groups), key),
  };
  const caches = ofGroups.flatMap((rows) => rows?.cache ?? []);
  const cache = caches.includes(rendered) ? rendered : (caches[0] ?? rendered);
  return { tags, deviceOfRow, cache, cacheKey: JSON.stringify(ofGroups.map((rows) => rows?.cacheKey)) };
}

/** Beyond this many devices, ranking starts again, because each message with new ones renumbers all. */
const MAX_RANKED = 131_072;

/** The rows [from, to) of a message. */
interface SetRows {
  readonly message: SetsMessage;
  readonly from: number;
  readonly to: number;
}

/** A device's entries in the lists of `DeviceRanks`. The lists of names account for its name. */
const RANKED_BYTES = 32;

/** Orders devices by name, so that rows with equal times are merged by comparing integers. Queries may share it. */
export class DeviceRanks {
  /** For each list of names, the position of its devices in `#names` plus 1, or 0. */
  readonly #entries = new Map<readonly string[], Uint32Array>();
  readonly #names: string[] = [];
  readonly #order = new GrowingOrder((a, b) => comparePaths(this.#names[a] as string, this.#names[b] as string));
  #ranks = new Uint32Array(0);

  /** False if it holds on to lists that these messages have replaced, or is full. */
  suits(messages: readonly SetsMessage[]): boolean {
    const isCurrent = (list: readonly string[]): boolean => messages.some(({ devices }) => devices === list);
    return this.#names.length <= MAX_RANKED && this.#entries.keys().every(isCurrent);
  }

  get sizeBytes(): number {
    return this.#entries.values().reduce((sum, list) => sum + list.byteLength, RANKED_BYTES * this.#names.length);
  }

  /** Returns the rank of each entry that `entriesOf` has returned so far. */
  *ranks(): Work<Uint32Array> {
    if (this.#names.length === this.#ranks.length) return this.#ranks;
    const order = yield* this.#order.of(this.#names.length);
    const ranks = new Uint32Array(order.length);
    for (let rank = 0; rank < order.length; rank++) ranks[order[rank] as number] = rank;
    // Another query may have ranked more during a pause.
    if (ranks.length > this.#ranks.length) this.#ranks = ranks;
    return ranks;
  }

  /** Returns the entry of each of these rows, at the row's position. */
  entriesOf({ message, from, to }: SetRows): Uint32Array {
    const { devices, deviceOfRow } = message;
    const ofDevices = withRoom(this.#entries.get(devices) ?? new Uint32Array(0), devices.length);
    this.#entries.set(devices, ofDevices);
    const entries = new Uint32Array(to);
    for (let row = from; row < to; row++) {
      const device = deviceOfRow[row] as number;
      ofDevices[device] ||= this.#names.push(devices[device] as string);
      entries[row] = (ofDevices[device] as number) - 1;
    }
    return entries;
  }
}
