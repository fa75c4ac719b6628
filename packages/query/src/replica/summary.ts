import { findPrefix, PathPattern, tagOfNode } from "@ringtide/common";
import type { Series } from "@ringtide/engine";
import { DEVICE_TAG } from "@ringtide/sql";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { textColumn } from "../columns.ts";
import type { Operation } from "../model.ts";
import { mergeSorted } from "../operators/merge.ts";
import { keyOfParts, keyOfText, listedName, packed, ROW_CHARACTERS, type ShapeEntry } from "../summary-rows.ts";
import { encodeRows } from "../wire/rows.ts";
import { DevicePaths, endOfNode, nodesOf, QUOTE } from "./device-paths.ts";
import type { ReplicaContext } from "./resolve.ts";
import { differentlyTagged, type Tagged, taggedIn, tagOf, tagsOf } from "./series-tags.ts";
import { type Derived, type DeviceSource, derivedFrom } from "./summary-cache.ts";
import { chosenDevices } from "./tag-index.ts";

const DEVICES_PER_STEP = 64;
const ADVICE = "name a measurement, add a condition on tags, or use LIMIT";

/**
 * Sends the rows that `summary-rows.ts` describes. A pattern of the fragment is `path.**` for the devices at and below a
 * path, or `path.*!` for one device.
 */
export async function* summarize(context: ReplicaContext, summary: Summary): AsyncGenerator<Uint8Array> {
  const { fragment, pacer } = context;
  const lists: (readonly Row[])[] = [];
  for (const pattern of fragment.patterns) lists.push(await (await listingOf(context, pattern, summary)).rows(pacer));
  const rows = await mergeSorted(lists, ({ key }) => key, pacer);
  for (let from = 0, to = 0; from < rows.length; from = to) {
    for (let size = 0; to < rows.length && size < ROW_CHARACTERS; to++) {
      const { key, details } = rows[to] as Row;
      size += key.length + details.length;
    }
    const some = rows.slice(from, to);
    const columns = [some.map(({ key }) => key), some.map(({ details }) => details)].map(textColumn);
    yield* encodeRows(0, { rows: some.length, times: undefined, columns });
    await pacer.pace();
  }
}

async function listingOf(context: ReplicaContext, pattern: string, summary: Summary): Promise<Listing> {
  const { fragment, reader, budget, pacer } = context;
  const create = () => (summary.of === "names" ? new Shapes(fragment.visible) : new TagLists(summary));
  // A list of series is as large as the schema, and would displace the indexes from the cache.
  if (fragment.pathTags?.condition === undefined && summary.of !== "series" && pattern.endsWith(".**")) {
    const cached = await derivedFrom(context, new PathPattern(pattern).exactPrefix.join("."), [summary], create);
    budget.reserve(cached.bytes, ADVICE);
    return cached;
  }
  const listing = create();
  let steps = 0;
  for await (const { devices, partly } of chosenDevices(context, new DevicePaths([pattern])))
    for (const device of devices) {
      if (++steps % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
      const [all, ids] = [reader.schema.ofDevice(device), partly?.get(device)];
      const series = ids === undefined ? all : all.filter(({ id }) => ids.has(id));
      const before = listing.bytes;
      if (series.length > 0) listing.add(device, { hasStoredTags: true, ofDevice: () => series });
      budget.reserve(listing.bytes - before, ADVICE);
    }
  return listing;
}

type Summary = Extract<Operation, { kind: "summary" }>;

/** The memory of an entry of a set or map, excluding its characters. */
const ENTRY_BYTES = 64;
/** This many texts are sorted without a pause. */
const TEXTS_AT_ONCE = 4096;

async function sorted(texts: Iterable<string>, pacer: QueryPacer): Promise<readonly string[]> {
  const all = Array.from(texts);
  const runs: string[][] = [];
  for (let from = 0; from < all.length; from += TEXTS_AT_ONCE) {
    runs.push(all.slice(from, from + TEXTS_AT_ONCE).sort());
    if (pacer.isDue) await pacer.pace();
  }
  return await mergeSorted(runs, (text) => text, pacer);
}

interface Row {
  readonly key: string;
  readonly details: string;
}

/** Entries by key. The first node below root is the database, and the second the measurement. */
abstract class Listing<Entry = unknown> implements Derived {
  bytes = 0;
  protected readonly entries = new Map<string, Entry>();
  /** Replaced by every change. */
  #result: { rows?: readonly Row[] } = {};
  #measurement = { path: "", name: "" };

  abstract add(device: string, schema: DeviceSource): void;

  protected abstract detailsOf(entry: Entry, pacer: QueryPacer): readonly string[] | Promise<readonly string[]>;

  /** A device directly below root is in a measurement of its own name. */
  protected measurementOf(device: string): { readonly path: string; readonly name: string } {
    const { path } = this.#measurement;
    const databaseEnd = endOfNode(device, "root.".length);
    const end = databaseEnd === device.length ? databaseEnd : endOfNode(device, databaseEnd + 1);
    if (end !== path.length || !device.startsWith(path)) {
      const node = device.slice(end === databaseEnd ? "root.".length : databaseEnd + 1, end);
      this.#measurement = { path: device.slice(0, end), name: listedName(node) };
    }
    return this.#measurement;
  }

  /** Call it for every change, with the memory that it has added. */
  protected changed(bytes: number): void {
    this.bytes += bytes;
    this.#result = {};
  }

  async rows(pacer: QueryPacer): Promise<readonly Row[]> {
    // Another query may add devices during a pause, and must then not find these rows.
    const result = this.#result;
    if (result.rows !== undefined) return result.rows;
    const rows: Row[] = [];
    for (const key of await sorted(this.entries.keys(), pacer)) {
      const all = this.detailsOf(this.entries.get(key) as Entry, pacer);
      for (const details of all instanceof Promise ? await all : all) rows.push({ key, details });
      if (pacer.isDue) await pacer.pace();
    }
    result.rows = rows;
    return rows;
  }
}

/** The tags of a series, with `device` as `DEVICE_TAG` defines it, and without the empty ones. */
function listedTags(series: Tagged): ReadonlyMap<string, string> {
  const tags = tagsOf(series).set("device", tagOf(series, DEVICE_TAG) ?? "");
  for (const [key, value] of tags) if (value === "") tags.delete(key);
  return tags;
}

/** The tags and fields of a measurement. */
class Shape {
  readonly entries: Set<ShapeEntry>;
  /** True if several measurements may have this object, so that it must not change. */
  readonly isShared: boolean;
  #text: { readonly size: number; readonly json: string } | undefined;

  constructor(entries: Iterable<ShapeEntry>, isShared: boolean) {
    this.entries = new Set(entries);
    this.isShared = isShared;
  }

  get text(): string {
    const { size } = this.entries;
    if (this.#text?.size !== size) this.#text = { size, json: JSON.stringify(Array.from(this.entries).sort()) };
    return this.#text.json;
  }
}

interface Neighbor {
  readonly isDevice: boolean;
  readonly outline: Outline;
  readonly series: readonly Series[];
  readonly shape: Shape;
}

/** The rows of `names`. A flat fleet has a measurement for each device, but few shapes. */
class Shapes extends Listing<Shape> {
  readonly #shared = new Map<string, Shape>();
  /** Neighbors usually have the same shape, and comparing is much cheaper than deriving it. */
  #last: Neighbor | undefined;
  #lastPath = "";
  readonly #visible: ReadonlySet<string> | undefined;

  constructor(visible: readonly string[] | undefined) {
    super();
    this.#visible = visible && new Set(visible);
  }

  protected detailsOf({ text }: Shape): readonly string[] {
    return [text];
  }

  add(device: string, schema: DeviceSource): void {
    const series = schema.ofDevice(device);
    if (series.length === 0) return;
    const { path, name } = this.measurementOf(device);
    const visible = this.#visible;
    const isDevice = device === path || !visible || findPrefix(path, (top) => visible.has(top)) !== undefined;
    let last = this.#last;
    if (last?.isDevice !== isDevice || !hasOutline(device, last.outline) || !areAlike(series, last.series)) {
      last = { isDevice, outline: outlineOf(device), series, shape: shapeOf(series, isDevice) };
      this.#last = hasOutline(device, last.outline) ? last : undefined;
    } else if (path === this.#lastPath) return;
    this.#lastPath = path;
    const key = keyOfParts([name, path]);
    const known = this.entries.get(key);
    if (known === undefined) {
      this.entries.set(key, this.#share(last.shape));
      this.changed(2 * ENTRY_BYTES + key.length);
    } else this.#extend(key, known, last.shape);
  }

  #share(shape: Shape): Shape {
    const known = this.#shared.get(shape.text);
    if (known !== undefined) return known;
    this.#shared.set(shape.text, shape);
    this.#charge(shape.entries);
    return shape;
  }

  #extend(key: string, known: Shape, more: Shape): void {
    const added = more.entries.difference(known.entries);
    if (added.size === 0) return;
    const own = known.isShared ? new Shape(known.entries, false) : known;
    if (own !== known) this.#charge(own.entries);
    for (const entry of added) own.entries.add(entry);
    this.#charge(added);
    this.entries.set(key, own);
  }

  #charge(entries: Iterable<ShapeEntry>): void {
    for (const entry of entries) this.changed(ENTRY_BYTES + 2 * entry.length);
  }
}

/**
 * Describes a path without its tag values and other names: each node is the text up to its value if it is a tag, and
 * otherwise undefined. Devices with the same outline have the same tags in their paths.
 */
type Outline = readonly (string | undefined)[];

function outlineOf(device: string): Outline {
  return nodesOf(device).map((node) =>
    tagOfNode(node) === undefined ? undefined : node.slice(0, node.indexOf(":") + 1),
  );
}

/** False also if a tag has an empty value, because such a tag is not listed. */
function hasOutline(device: string, outline: Outline): boolean {
  let start = 0;
  for (const key of outline) {
    if (start > device.length) return false;
    const end = endOfNode(device, start);
    const valueEnd = device.charCodeAt(start) === QUOTE ? end - 1 : end;
    if (key === undefined ? device.slice(start, end).includes(":") : !device.startsWith(key, start)) return false;
    if (key !== undefined && start + key.length >= valueEnd) return false;
    start = end + 1;
  }
  return start > device.length;
}

function areAlike(some: readonly Series[], others: readonly Series[]): boolean {
  if (some.length !== others.length) return false;
  return some.every(({ measurement, type, meaning, tags }, at) => {
    const other = others[at] as Series;
    return measurement === other.measurement && type === other.type && meaning === other.meaning && tags === other.tags;
  });
}

function shapeOf(series: readonly Series[], isDevice: boolean): Shape {
  const tags = differentlyTagged(series).flatMap((one) => Array.from(listedTags(one).keys()));
  const entries: ShapeEntry[] = [
    ...tags.map((key) => `tag ${key}` as const),
    ...series.map((one) => `field ${typeName(seriesTypeOf(one))} ${one.measurement}` as const),
  ];
  return new Shape(isDevice ? ["device", ...entries] : entries, true);
}

interface TagList {
  readonly keys: Set<string>;
  /** Keys after this one cannot be within the limit. */
  last: string | undefined;
}

/** The rows of `tag values` and of `series`. */
class TagLists extends Listing<TagList> {
  readonly #summary: Summary;
  readonly #keys: ReadonlySet<string>;
  #latest: { readonly name: string; readonly tag: string | undefined; readonly list: TagList } | undefined;

  constructor(summary: Summary) {
    super();
    this.#summary = summary;
    this.#keys = new Set(summary.keys);
  }

  add(device: string, schema: DeviceSource): void {
    const { of, keys } = this.#summary;
    const { name } = this.measurementOf(device);
    for (const one of taggedIn(schema, device))
      if (of === "series") {
        const pairs = Array.from(listedTags(one), ([key, value]) => `${keyOfText(key)}\0${keyOfText(value)}`);
        this.#put(name, undefined, pairs.sort().join("\0"));
      } else if (keys.length === 1) {
        const key = keys[0] as string;
        const value = tagOf(one, key === "device" ? DEVICE_TAG : key);
        if (value !== undefined && value !== "") this.#put(name, key, keyOfText(value));
      } else
        for (const [key, value] of listedTags(one)) if (this.#keys.has(key)) this.#put(name, key, keyOfText(value));
  }

  #listOf(name: string, tag: string | undefined): TagList {
    if (this.#latest?.name === name && this.#latest.tag === tag) return this.#latest.list;
    const key = keyOfParts(tag === undefined ? [name] : [name, tag]);
    let list = this.entries.get(key);
    if (list === undefined) {
      list = { keys: new Set(), last: undefined };
      this.entries.set(key, list);
      this.changed(4 * ENTRY_BYTES + key.length);
    }
    this.#latest = { name, tag, list };
    return list;
  }

  #put(name: string, tag: string | undefined, key: string): void {
    const list = this.#listOf(name, tag);
    const { size } = list.keys;
    if ((list.last !== undefined && key > list.last) || list.keys.add(key).size === size) return;
    this.changed(ENTRY_BYTES + 2 * key.length);
    const { limit = Number.POSITIVE_INFINITY } = this.#summary;
    // This sort cannot pause, so a larger limit is applied only at the end.
    if (limit > TEXTS_AT_ONCE || size < 2 * limit) return;
    const keys = Array.from(list.keys).sort();
    list.last = keys[limit - 1];
    for (const surplus of keys.slice(limit)) {
      list.keys.delete(surplus);
      this.changed(-ENTRY_BYTES - 2 * surplus.length);
    }
  }

  protected detailsOf({ keys }: TagList, pacer: QueryPacer): readonly string[] | Promise<readonly string[]> {
    const pack = (all: readonly string[]) => Array.from(packed(all.slice(0, this.#summary.limit)));
    return keys.size <= TEXTS_AT_ONCE ? pack(Array.from(keys).sort()) : sorted(keys, pacer).then(pack);
  }
}
