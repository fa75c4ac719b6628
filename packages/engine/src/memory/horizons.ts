import { endOfNode } from "@ringtide/common";
import { later } from "../reads.ts";
import type { Device } from "../schema/schema.ts";
import { type Edge, type HistoryChanges, type HorizonRecord, horizonKeyOf } from "../store/change-records.ts";

/** Beyond this many, removed devices leave their horizons to their databases. */
const MAX_REMOVED_DEVICES = 10_000;
/** A horizon of some series applies to all once their names have this many characters. */
const MAX_NAME_CHARACTERS = 4096;

const NO_EDGES: readonly Edge[] = [];

type Subject = Pick<Device, "id" | "path" | "hidesPathTags">;

/**
 * The times before which the rows of each device may have been removed for their age, or with their series. They depend
 * only on the log, and only rise.
 */
export class Horizons {
  readonly #devices = new Map<string, HorizonRecord>();
  readonly #databases = new Map<string, HorizonRecord>();
  /** The paths of the records of removed devices. Some may exist again. */
  readonly #removed = new Set<string>();
  /** By `sortKeyOf`. */
  #changed = new Map<number, HorizonRecord | undefined>();
  #newestVersion = 0;
  /** The devices of one command mostly have the same edges, and then share them. */
  #lastRaise: { readonly before: readonly Edge[]; readonly by: Edge; readonly after: readonly Edge[] } | undefined;
  #lastRestored = NO_EDGES;

  restore(record: HorizonRecord): void {
    if (!areSameEdges(this.#lastRestored, record.edges)) this.#lastRestored = record.edges;
    this.#list({ ...record, edges: this.#lastRestored });
  }

  /** No removed row was written after this log index. */
  get newestVersion(): number {
    return this.#newestVersion;
  }

  of(path: string): HorizonRecord | undefined {
    return this.#devices.get(path);
  }

  /** An iteration may go on while horizons change. */
  devices(): Iterable<HorizonRecord> {
    return this.#devices.values();
  }

  databases(): Iterable<HorizonRecord> {
    return this.#databases.values();
  }

  raise(device: Subject, edge: Edge): void {
    this.#update(device, "device", edge);
  }

  /**
   * Raises the horizons of devices that were removed, if `edgeOf` has one. `exists` is true for a path that was removed
   * earlier, and has been created again.
   */
  remove<Removed extends Subject>(
    devices: readonly Removed[],
    edgeOf: (device: Removed) => Edge | undefined,
    exists: (path: string) => boolean,
  ): void {
    const affected = devices.filter((device) => edgeOf(device) !== undefined || this.#devices.has(device.path));
    if (this.#removed.size + affected.length <= MAX_REMOVED_DEVICES) {
      for (const device of affected) this.#update(device, "removedDevice", edgeOf(device));
      return;
    }
    // Sorted, because the order in memory changes after a restart.
    for (const path of Array.from(this.#removed).sort()) {
      const record = this.#devices.get(path) as HorizonRecord;
      if (exists(path)) this.#put({ ...record, subject: "device" });
      else this.#leaveToDatabase(record, undefined);
    }
    for (const device of affected) this.#leaveToDatabase(device, edgeOf(device));
  }

  #update(device: Subject, subject: HorizonRecord["subject"], edge: Edge | undefined): void {
    const { id, path } = device;
    const known = this.#devices.get(path);
    const before = known?.edges ?? NO_EDGES;
    let earlierVersion = known?.earlierVersion ?? 0;
    if (known !== undefined && known.id !== id) {
      this.#changed.set(sortKeyOf(known), undefined);
      earlierVersion = Math.max(...before.map(({ version }) => version));
    }
    const edges = edge === undefined ? before : this.#raised(before, edge);
    const hidesPathTags = known?.hidesPathTags === true || device.hidesPathTags;
    this.#put({ id, subject, path, earlierVersion, hidesPathTags, edges });
  }

  #leaveToDatabase({ id, path: device }: Subject, edge: Edge | undefined): void {
    const own = this.#devices.get(device);
    if (own !== undefined) this.#changed.set(sortKeyOf(own), undefined);
    this.#devices.delete(device);
    this.#removed.delete(device);
    const path = device.slice(0, endOfNode(device, "root.".length));
    const known = this.#databases.get(path);
    let all = known?.edges[0];
    for (const one of own?.edges ?? NO_EDGES) all = higherOf(all, one, undefined);
    if (edge !== undefined) all = higherOf(all, edge, undefined);
    if (all !== undefined && all !== known?.edges[0])
      this.#put({
        id: known?.id ?? id,
        subject: "database",
        path,
        earlierVersion: 0,
        hidesPathTags: false,
        edges: [all],
      });
  }

  #raised(before: readonly Edge[], by: Edge): readonly Edge[] {
    const last = this.#lastRaise;
    if (last?.before === before && last.by === by) return last.after;
    const after = raised(before, by);
    this.#lastRaise = { before, by, after };
    return after;
  }

  #put(record: HorizonRecord): void {
    this.#list(record);
    this.#changed.set(sortKeyOf(record), record);
  }

  #list(record: HorizonRecord): void {
    const { subject, path, edges } = record;
    for (const { version } of edges) this.#newestVersion = Math.max(this.#newestVersion, version);
    (subject === "database" ? this.#databases : this.#devices).set(path, record);
    if (subject === "removedDevice") this.#removed.add(path);
    else if (subject === "device") this.#removed.delete(path);
  }

  /** Returns and resets the changes since the last call. */
  capture(): HistoryChanges["horizons"] {
    const changed = this.#changed;
    this.#changed = new Map();
    return Array.from(Float64Array.from(changed.keys()).sort(), (key) => [
      [Math.floor(key / 2), key % 2 === 0 ? 0 : 1],
      changed.get(key),
    ]);
  }
}

function sortKeyOf(record: HorizonRecord): number {
  const [id, isDatabase] = horizonKeyOf(record);
  return 2 * id + isDatabase;
}

function raised(edges: readonly Edge[], by: Edge): readonly Edge[] {
  const ofAll = edges.find(({ measurements }) => measurements === undefined);
  const ofSome = edges.find(({ measurements }) => measurements !== undefined);
  if (by.measurements === undefined) return [higherOf(ofAll, by, undefined), ...(ofSome === undefined ? [] : [ofSome])];
  const names = Array.from(new Set([...(ofSome?.measurements ?? []), ...by.measurements])).sort();
  const some = higherOf(ofSome, by, names);
  if (names.reduce((sum, name) => sum + name.length, 0) > MAX_NAME_CHARACTERS)
    return [higherOf(ofAll, some, undefined)];
  return ofAll === undefined ? [some] : [ofAll, some];
}

/** Returns `known` itself if that would not change. */
function higherOf(known: Edge | undefined, other: Edge, measurements: Edge["measurements"]): Edge {
  if (known === undefined) return { ...other, measurements };
  const time = later(known.time, other.time);
  const version = Math.max(known.version, other.version);
  const expiredVersion = Math.max(known.expiredVersion, other.expiredVersion);
  const higher = { time, version, expiredVersion, measurements };
  return isSameEdge(known, higher) ? known : higher;
}

function isSameEdge(a: Edge, b: Edge): boolean {
  if (a.time !== b.time || a.version !== b.version || a.expiredVersion !== b.expiredVersion) return false;
  return a.measurements?.join(".") === b.measurements?.join(".");
}

function areSameEdges(a: readonly Edge[], b: readonly Edge[]): boolean {
  return a.length === b.length && a.every((edge, at) => isSameEdge(edge, b[at] as Edge));
}
