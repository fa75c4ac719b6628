import { allEnded, assert, type KvChange, makeDirectory, type SlotStrategy, slotOf, yieldTurn } from "@ringtide/common";
import type { SlotRun } from "../api.ts";
import { nameOf } from "../files/directory.ts";
import { decodeHorizon } from "../store/change-records.ts";
import { decodeFile, encodeFile, encodeOwnership, ownsSlot } from "../store/records.ts";
import { Keys, KeyTag, Store, type StoredState, type StoreEntry } from "../store/store.ts";
import type { InstallOptions } from "./install.ts";

/** A group that has some of the slots after a split. */
export interface SplitPart {
  readonly group: number;
  readonly slots: readonly SlotRun[];
}

export interface SplitOptions {
  /** The replica that splits. It must be closed, at the split's checkpoint, and have no pending compactions. */
  readonly parent: InstallOptions;
  /** Returns the storage location of a part. The parent is one of the parts. */
  readonly placeOf: (group: number) => InstallOptions;
  readonly parts: readonly SplitPart[];
  /** The log index of the split. */
  readonly index: number;
  readonly slotStrategy: SlotStrategy;
}

const ENTRIES_A_TURN = 4096;

/**
 * Splits a replica into its parts. Each part gets the devices of its slots with the same ids, the whole request table,
 * and hard links to all data files, from which it reads only its own devices. A part that already exists on the node is
 * left alone. One synced batch commits all parts: a crash leaves either the whole group or its parts.
 */
export async function splitReplica(options: SplitOptions): Promise<void> {
  const { parent, placeOf, index, slotStrategy } = options;
  const { kv, clock } = parent;
  const store = new Store(kv, parent.kvPrefix, clock);
  const stored = await store.load();
  assert(stored.checkpoint.index === index, `splitting at ${index}, the checkpoint is at ${stored.checkpoint.index}`);
  assert(stored.compactions.length === 0, "a group splits when its files are compacted");
  const parts: Part[] = [];
  const places: InstallOptions[] = [];
  for (const { group, slots } of options.parts) {
    const place = placeOf(group);
    const isParent = group === parent.group;
    // A group that replays its last split has no data of the other parts. This node gets them from their replicas.
    const owned = stored.ownership?.slots;
    if (owned !== undefined && !slots.every(([from]) => ownsSlot(owned, from))) continue;
    if (!isParent && (await new Store(kv, place.kvPrefix, clock).checkpointIndex()) > 0) continue;
    if (!isParent) places.push(place);
    parts.push({ slots, isParent, keys: new Keys(place.kvPrefix) });
  }
  // Link concurrently: writes are waiting, and each sync is slow on a busy disk.
  await allEnded(places.map((place) => linkFiles(parent, place, stored)));
  const batch: KvChange[] = [];
  const slotOfDevice = new Map<number, number>();
  for await (const { id, path } of stored.devices) slotOfDevice.set(id, slotOf(path, slotStrategy));
  let count = 0;
  for await (const entry of store.entries()) {
    const device = deviceOf(entry);
    const slot = device === undefined ? slotOfHorizon(entry, slotStrategy) : slotOfDevice.get(device);
    for (const part of parts) divide(batch, entry, part, slot, parent.group);
    if (++count % ENTRIES_A_TURN === 0) await yieldTurn(clock);
  }
  for (const { keys, slots } of parts) {
    const ownership = encodeOwnership({ epoch: index, slots });
    batch.push({ op: "put", key: keys.key(KeyTag.ownership), value: ownership });
  }
  await kv.write(batch, { sync: true });
}

interface Part {
  readonly slots: readonly SlotRun[];
  readonly isParent: boolean;
  readonly keys: Keys;
}

const NO_PREFIX = new Keys(new Uint8Array(0));

/** The device to which a record belongs. Undefined for records of the whole group. */
function deviceOf([key]: StoreEntry): number | undefined {
  if (key[0] === KeyTag.device) return NO_PREFIX.number(key, 0);
  return key[0] === KeyTag.deletion ? NO_PREFIX.number(key, 1) : undefined;
}

/** Undefined for other records, and for the horizon of a database. */
function slotOfHorizon([key, value]: StoreEntry, strategy: SlotStrategy): number | undefined {
  if (key[0] !== KeyTag.horizon) return undefined;
  const { subject, path } = decodeHorizon(NO_PREFIX.number(key, 0), value);
  return subject === "database" ? undefined : slotOf(path, strategy);
}

/**
 * Adds one part's change for a record to the batch. `slot` is the slot of the record's device. If it is undefined,
 * every part gets the record; that includes deletions for removed devices, which are harmless.
 */
function divide(
  batch: KvChange[],
  [key, value]: StoreEntry,
  { slots, isParent, keys }: Part,
  slot: number | undefined,
  parent: number,
): void {
  const isOwn = slot === undefined || ownsSlot(slots, slot);
  if (isParent && isOwn) return; // it stays as it is
  if (isParent) batch.push({ op: "delete", key: keys.withPrefix(key) });
  else if (isOwn) batch.push({ op: "put", key: keys.withPrefix(key), value: forPart([key, value], parent) });
}

/** The records of data files name the group that made the file. */
function forPart([key, value]: StoreEntry, parent: number): Uint8Array {
  if (key[0] !== KeyTag.file) return value;
  const record = decodeFile(NO_PREFIX.number(key, 0), value);
  return encodeFile({ ...record, maker: record.maker ?? parent });
}

/**
 * Durably hard-links the parent's data files into a part's directory. A missing file is skipped: the part then marks it
 * as damaged, as its parent did, and fetches it from another replica.
 */
async function linkFiles(parent: InstallOptions, place: InstallOptions, { files }: StoredState): Promise<void> {
  const { disk } = parent;
  await disk.mkdir(place.directory);
  for (const file of files) {
    const name = nameOf(parent.group, file);
    await disk.unlink(`${place.directory}/${name}`);
    if ((await disk.stat(`${parent.directory}/${name}`)) === undefined) continue;
    await disk.link(`${parent.directory}/${name}`, `${place.directory}/${name}`);
  }
  // Make both the file names and the directory's own name durable.
  await allEnded([disk.syncDir(place.directory), makeDirectory(disk, place.directory)]);
}
