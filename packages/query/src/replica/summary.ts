import { findPrefix, PathPattern } from "@ringtide/common";
import type { Series } from "@ringtide/engine";
import { DEVICE_TAG } from "@ringtide/sql";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import type { Operation } from "../model.ts";
import { mergeSorted } from "../operators/merge.ts";
import { keyOfParts, listedName, type ShapeEntry } from "../summary-rows.ts";
import { encodeRows } from "../wire/rows.ts";
import { DevicePaths, endOfNode } from "./device-paths.ts";
import type { ReplicaContext } from "./resolve.ts";
import { differentlyTagged, tagOf, tagsOf } from "./series-tags.ts";
import { type Derived, derivedFrom } from "./summary-cache.ts";
import { chosenDevices } from "./tag-choice.ts";

type Summary = Extract<Operation, { kind: "summary" }>;

/** The memory of an entry of a set or map, excluding its characters. */
const ENTRY_BYTES = 64;
/** This many rows are sorted without a pause. */
const ROWS_AT_ONCE = 4096;
const MESSAGE_CHARACTERS = 1 << 16;
const DEVICES_PER_STEP = 64;
const ADVICE = "name a measurement, or add a condition on tags";

/**
 * Sends the rows that `summary-rows.ts` describes. A pattern of the fragment is `path.**` for the devices at and below a
 * path, or `path.*!` for one device.
 */
export async function* summarize(context: ReplicaContext, summary: Summary): AsyncGenerator<Uint8Array> {
  const listings: Listing[] = [];
  for (const pattern of context.fragment.patterns) listings.push(await listingOf(context, pattern, summary));
  const sorted: (readonly string[])[] = [];
  for (const listing of listings) sorted.push(await listing.sorted(context));
  const keys = (await mergeSorted(sorted, (key) => key, context.pacer)).slice(0, summary.limit);
  const shapes = listings.filter((listing) => listing instanceof Shapes).filter(({ bytes }) => bytes > 0);
  for (let from = 0, to = 0; from < keys.length; from = to) {
    const details: (string | undefined)[] = [];
    for (let size = 0; to < keys.length && size < MESSAGE_CHARACTERS; to++) {
      const key = keys[to] as string;
      const text = shapes.find(({ rows }) => rows.has(key))?.rows.get(key)?.text;
      details.push(text);
      size += key.length + (text?.length ?? 0);
    }
    const columns = [keys.slice(from, to), details].map(textColumn);
    yield* encodeRows(0, { rows: to - from, times: undefined, columns });
    await context.pacer.pace();
  }
}

async function listingOf(context: ReplicaContext, pattern: string, summary: Summary): Promise<Listing> {
  const { fragment, reader, budget, pacer } = context;
  const create = () => (summary.of === "names" ? new Shapes(fragment.visible) : new TagRows(summary));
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
      if (series.length > 0) listing.add(device, series);
      budget.reserve(listing.bytes - before, ADVICE);
    }
  return listing;
}

/** Rows by key. The first node below root is the database, and the second the measurement. */
abstract class Listing<Value = unknown> implements Derived {
  readonly rows = new Map<string, Value>();
  bytes = 0;
  /** The keys in order. Reset when a key is added. */
  #sorted: { keys?: readonly string[] } = {};
  #measurement = { path: "", name: "" };

  abstract add(device: string, series: readonly Series[]): void;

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

  protected put(key: string, value: Value): void {
    const { size } = this.rows;
    if (this.rows.set(key, value).size === size) return;
    this.bytes += ENTRY_BYTES + key.length;
    this.#sorted = {};
  }

  async sorted({ pacer }: ReplicaContext): Promise<readonly string[]> {
    // Another query may add keys during a pause, and must then not find this list.
    const holder = this.#sorted;
    if (holder.keys !== undefined) return holder.keys;
    const all = Array.from(this.rows.keys());
    const runs: string[][] = [];
    for (let from = 0; from < all.length; from += ROWS_AT_ONCE) {
      runs.push(all.slice(from, from + ROWS_AT_ONCE).sort());
      await pacer.pace();
    }
    holder.keys = await mergeSorted(runs, (key) => key, pacer);
    return holder.keys;
  }
}

/** The tags of a series, with `device` as `DEVICE_TAG` defines it, and without the empty ones. */
function listedTags(series: Series): (readonly [key: string, value: string])[] {
  const tags = new Map(tagsOf(series)).set("device", tagOf(series, DEVICE_TAG) ?? "");
  return Array.from(tags).filter(([, value]) => value !== "");
}

/** The rows of `tag values` and of `series`. */
class TagRows extends Listing<undefined> {
  readonly #summary: Summary;
  readonly #keys: ReadonlySet<string>;
  /** Keys after this one cannot be within the limit. */
  #last: string | undefined;

  constructor(summary: Summary) {
    super();
    this.#summary = summary;
    this.#keys = new Set(summary.keys);
  }

  add(device: string, series: readonly Series[]): void {
    const { of, keys } = this.#summary;
    const { name } = this.measurementOf(device);
    for (const one of differentlyTagged(series))
      if (of === "series") {
        const tags = listedTags(one).sort(([a], [b]) => (a < b ? -1 : 1));
        this.#put([name, ...tags.flat()]);
      } else if (keys.length === 1) {
        const key = keys[0] as string;
        const value = tagOf(one, key === "device" ? DEVICE_TAG : key);
        if (value !== undefined && value !== "") this.#put([name, key, value]);
      } else for (const [key, value] of listedTags(one)) if (this.#keys.has(key)) this.#put([name, key, value]);
  }

  #put(parts: readonly string[]): void {
    const key = keyOfParts(parts);
    if (this.#last !== undefined && key > this.#last) return;
    this.put(key, undefined);
    const { limit = Number.POSITIVE_INFINITY } = this.#summary;
    // The sort cannot pause, so a larger limit is applied only at the end.
    if (limit > ROWS_AT_ONCE || this.rows.size <= 2 * limit) return;
    const keys = Array.from(this.rows.keys()).sort();
    this.#last = keys[limit - 1];
    for (const surplus of keys.slice(limit)) {
      this.rows.delete(surplus);
      this.bytes -= ENTRY_BYTES + surplus.length;
    }
  }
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

/** The rows of `names`. A flat fleet has a measurement for each device, but few shapes. */
class Shapes extends Listing<Shape> {
  readonly #shared = new Map<string, Shape>();
  /** Neighbors usually have the same shape, and comparing is much cheaper than deriving it. */
  #last: { readonly outline: string; readonly series: readonly Series[]; readonly shape: Shape } | undefined;
  #lastPath = "";
  readonly #visible: ReadonlySet<string> | undefined;

  constructor(visible: readonly string[] | undefined) {
    super();
    this.#visible = visible && new Set(visible);
  }

  add(device: string, series: readonly Series[]): void {
    const { path, name } = this.measurementOf(device);
    const visible = this.#visible;
    const isDevice = device === path || !visible || findPrefix(path, (top) => visible.has(top)) !== undefined;
    const outline = isDevice + outlineOf(device);
    if (this.#last?.outline !== outline || !areAlike(series, this.#last.series))
      this.#last = { outline, series, shape: shapeOf(series, isDevice) };
    else if (path === this.#lastPath) return;
    this.#lastPath = path;
    const key = keyOfParts([name, path]);
    const known = this.rows.get(key);
    if (known === undefined) this.put(key, this.#share(this.#last.shape));
    else this.#extend(key, known, this.#last.shape);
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
    this.put(key, own);
  }

  #charge(entries: Iterable<ShapeEntry>): void {
    for (const entry of entries) this.bytes += ENTRY_BYTES + 2 * entry.length;
  }
}

/** The path without tag values and other names. Devices with the same outline have the same tags in their paths. */
function outlineOf(device: string): string {
  let outline = "";
  for (let start = 0, end = 0; start < device.length; start = end + 1) {
    end = endOfNode(device, start);
    const colon = device.indexOf(":", start);
    // An empty value is not listed, so its tag differs from one with a value.
    if (colon >= 0 && colon < end) outline += device.slice(start, end - colon > 2 ? colon + 1 : end);
    outline += "\n";
  }
  return outline;
}

function areAlike(some: readonly Series[], others: readonly Series[]): boolean {
  if (some.length !== others.length) return false;
  return some.every(({ measurement, type, meaning, tags }, at) => {
    const other = others[at] as Series;
    return measurement === other.measurement && type === other.type && meaning === other.meaning && tags === other.tags;
  });
}

function shapeOf(series: readonly Series[], isDevice: boolean): Shape {
  const tags = differentlyTagged(series).flatMap(listedTags);
  const entries: ShapeEntry[] = [
    ...tags.map(([key]) => `tag ${key}` as const),
    ...series.map((one) => `field ${typeName(seriesTypeOf(one))} ${one.measurement}` as const),
  ];
  return new Shape(isDevice ? ["device", ...entries] : entries, true);
}
