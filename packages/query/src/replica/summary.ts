/* Lists measurements, tags and fields: the summaries of InfluxQL, SHOW MEASUREMENT COLUMNS, and SHOW TAG. */

import {
  databaseAround,
  endOfNode,
  findPrefix,
  listedName,
  nodesOf,
  PathPattern,
  parentOf,
  policyOfPath,
  startOfDatabase,
  tagOfNode,
  withoutSite,
} from "@ringtide/common";
import type { Series } from "@ringtide/engine";
import { DEVICE_TAG } from "@ringtide/sql";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { textColumn } from "../columns.ts";
import type { Operation } from "../model.ts";
import { mergeSorted } from "../operators/merge.ts";
import { differentlyTagged, type Tagged, taggedIn, tagOf, tagsOf } from "../operators/series-tags.ts";
import { type ColumnEntry, keyOfParts, keyOfText, packed, ROW_CHARACTERS, type ShapeEntry } from "../summary-rows.ts";
import { encodeRows } from "../wire/rows.ts";
import type { DeviceKind } from "./device-kinds.ts";
import { DevicePaths, QUOTE } from "./device-paths.ts";
import { chosenDevices } from "./device-walk.ts";
import type { ReplicaContext } from "./resolve.ts";
import { type Derived, type DeviceSource, derivedFrom } from "./schema-cache.ts";
import { activeSeriesByDevice } from "./search.ts";
import { deviceLists, findDevices } from "./selection.ts";
import { indexedValues } from "./tag-index.ts";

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
    for (const message of encodeRows(0, { rows: some.length, times: undefined, columns })) yield message;
    if (pacer.isDue) await pacer.pace();
  }
}

async function listingOf(context: ReplicaContext, pattern: string, summary: Summary): Promise<Listing> {
  const { fragment, reader, budget, pacer } = context;
  const create = (): Listing => {
    if (summary.of === "columns") return new Columns(summary.limit);
    return summary.of === "names" ? new Shapes(fragment.visible) : new TagLists(summary);
  };
  const { exactPrefix } = new PathPattern(pattern);
  const path = exactPrefix.join(".");
  const canUseIndex = pattern.endsWith(".**") && fragment.needsPoint !== true;
  // A list of series is as large as the schema, and would displace the indexes from the cache.
  if (fragment.pathTags?.condition === undefined && summary.of !== "series" && canUseIndex) {
    const cached = await derivedFrom(context, path, JSON.stringify(summary), create);
    budget.reserve(cached.bytes, ADVICE);
    return cached;
  }
  const isOneMeasurement = path !== "root" && path !== databaseAround(path) && canUseIndex;
  const indexed =
    summary.of === "tag values" && isOneMeasurement ? await indexedLists(context, path, summary) : undefined;
  if (indexed !== undefined) return indexed;
  const listing = create();
  let steps = 0;
  for await (const { devices, partly } of chosenDevices(context, new DevicePaths([pattern]))) {
    const chosen = Iterator.from(devices).map((device) => {
      const all = reader.schema.ofDevice(device);
      const ids = partly?.get(device);
      return ids === undefined ? all : all.filter(({ id }) => ids.has(id));
    });
    for await (const some of fragment.needsPoint === true ? activeSeriesByDevice(context, chosen) : [chosen])
      for (const series of some) {
        if (++steps % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
        const before = listing.bytes;
        if (series[0] !== undefined) listing.add(series[0].device, { hasStoredTags: true, ofDevice: () => series });
        budget.reserve(listing.bytes - before, ADVICE);
      }
  }
  return listing;
}

/** Lists the tag values of one measurement without visiting its devices, if the indexes allow that. */
async function indexedLists(context: ReplicaContext, path: string, summary: Summary): Promise<TagLists | undefined> {
  const { budget, pacer } = context;
  const lists = new TagLists(summary);
  for (const key of summary.keys) {
    const values = await indexedValues(context, path, key === "device" ? DEVICE_TAG : key);
    if (values === undefined) {
      budget.release(lists.bytes);
      return undefined;
    }
    for (let from = 0; from < values.length; from += TEXTS_AT_ONCE) {
      const before = lists.bytes;
      lists.addValues(path, key, values.slice(from, from + TEXTS_AT_ONCE));
      budget.reserve(lists.bytes - before, ADVICE);
      if (pacer.isDue) await pacer.pace();
    }
  }
  return lists;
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

/** Entries by key. The first node below root, or below a site, is the database, and the second the measurement. */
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
    const databaseStart = startOfDatabase(device);
    const databaseEnd = endOfNode(device, databaseStart);
    const end = databaseEnd === device.length ? databaseEnd : endOfNode(device, databaseEnd + 1);
    if (end !== path.length || !device.startsWith(path)) {
      const node = device.slice(end === databaseEnd ? databaseStart : databaseEnd + 1, end);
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

/** Where each series has a name of its own, a complete list would exceed the query's memory and hide all other lists. */
const MAX_COLUMN_ENTRIES = 5000;

/** The rows of `columns`. With a limit, their size does not depend on the number of devices, even in a flat fleet. */
class Columns extends Listing<Set<ColumnEntry>> {
  readonly #limit: number | undefined;
  /** By the key of a policy: the sorted keys of its measurements within the limit. */
  readonly #first = new Map<string, string[]>();
  #policy = { path: "", key: "" };
  /** Neighbors usually have the same entries. */
  #last: (Pick<Neighbor, "outline" | "series"> & { readonly entries: readonly ColumnEntry[] }) | undefined;

  constructor(limit: number | undefined) {
    super();
    this.#limit = limit;
  }

  protected detailsOf(entries: ReadonlySet<ColumnEntry>): readonly string[] {
    return Array.from(packed(Array.from(entries)));
  }

  add(device: string, schema: DeviceSource): void {
    const series = schema.ofDevice(device);
    if (series.length === 0) return;
    let last = this.#last;
    if (last === undefined || !hasOutline(device, last.outline) || !areAlike(series, last.series)) {
      last = { outline: outlineOf(device), series: series.slice(), entries: columnEntries(device, series) };
      this.#last = last;
    }
    const policyPath = databaseAround(device);
    if (policyPath !== this.#policy.path) {
      const { database, policy } = policyOfPath(withoutSite(policyPath));
      this.#policy = { path: policyPath, key: keyOfParts([database, policy]) };
    }
    this.#put(this.#policy.key, device === policyPath ? device : `${policyPath}.**`, last.entries);
    const { path, name } = this.measurementOf(device);
    const key = `${this.#policy.key}\0${keyOfText(name)}`;
    if (this.entries.has(key) || this.#admit(key))
      this.#put(key, device === path ? device : `${path}.**`, last.entries);
  }

  /** Returns whether a new measurement is within the limit, and removes the one that it displaces. */
  #admit(key: string): boolean {
    if (this.#limit === undefined) return true;
    const keys = this.#first.get(this.#policy.key) ?? [];
    this.#first.set(this.#policy.key, keys);
    keys.splice(keys.findLastIndex((other) => other < key) + 1, 0, key);
    if (keys.length <= this.#limit) return true;
    const surplus = keys.pop() as string;
    for (const entry of this.entries.get(surplus) ?? []) this.changed(-ENTRY_BYTES - 2 * entry.length);
    this.entries.delete(surplus);
    return surplus !== key;
  }

  #put(key: string, pattern: string, columns: readonly ColumnEntry[]): void {
    const known = this.entries.get(key) ?? new Set<ColumnEntry>();
    this.entries.set(key, known);
    for (const entry of [`devices ${pattern}` as const, ...columns]) {
      if (known.has(entry) || known.has("more")) continue;
      const added = known.size < MAX_COLUMN_ENTRIES ? entry : "more";
      known.add(added);
      this.changed(ENTRY_BYTES + 2 * added.length);
    }
  }
}

function columnEntries(device: string, series: readonly Series[]): readonly ColumnEntry[] {
  const storedKeys = differentlyTagged(series).flatMap(({ tags }) => Array.from(tags?.keys() ?? []));
  return [
    ...Array.from(tagsOf({ device }).keys(), (key) => `tag ${key}` as const),
    ...storedKeys.map((key) => `stored tag ${key}` as const),
    ...series.map((one) => `field ${typeName(seriesTypeOf(one))} ${one.measurement}` as const),
  ];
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

  addValues(measurementPath: string, key: string, values: readonly string[]): void {
    const { name } = this.measurementOf(measurementPath);
    for (const value of values) if (value !== "") this.#put(name, key, keyOfText(value));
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

/** Runs SHOW TAG KEYS or SHOW TAG VALUES: one sorted column without duplicates. */
export async function* listTags(
  context: ReplicaContext,
  { key, limit }: Extract<Operation, { kind: "listTags" }>,
): AsyncGenerator<Uint8Array> {
  const { pacer } = context;
  const texts = new FirstTexts(context, limit ?? Number.POSITIVE_INFINITY);
  const indexed = await indexedTags(context, key);
  let steps = 0;
  for await (const some of indexed === undefined ? tagsOfDevices(context, key) : [indexed])
    for (const text of some) {
      texts.add(text);
      if (texts.hasSurplus) await texts.cut();
      if (++steps % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    }
  const all = await texts.cut();
  for (let from = 0; from < all.length; from += TEXTS_AT_ONCE) {
    const some = all.slice(from, from + TEXTS_AT_ONCE);
    yield* encodeRows(0, { rows: some.length, times: undefined, columns: [textColumn(some)] });
    await pacer.pace();
  }
}

/** Returns the keys, or the values of `key`, if the fragment covers one whole subtree and an index has them. */
async function indexedTags(context: ReplicaContext, key: string | undefined): Promise<Iterable<string> | undefined> {
  const { fragment, reader, budget } = context;
  const { exactPrefix } = new PathPattern(fragment.patterns[0] ?? "root");
  const path = exactPrefix.join(".");
  const [below, ...others] = fragment.patterns.filter((pattern) => pattern !== path);
  const isSeries = reader.schema.find(parentOf(exactPrefix), exactPrefix.at(-1) ?? "") !== undefined;
  if (below !== `${path}.**` || others.length > 0 || isSeries) return undefined;
  if (key !== undefined) return await indexedValues(context, path, key);
  if (fragment.pathTags?.condition !== undefined) return undefined;
  const { keys, bytes } = await derivedFrom(context, path, "keys", () => new TagKeys());
  return bytes <= budget.maxBytes ? keys : undefined;
}

class TagKeys implements Derived {
  readonly keys = new Set<string>();
  bytes = 0;
  /** That of the previous device, whose keys are known. */
  #outline: Outline = [];

  add(device: string, schema: DeviceSource): void {
    if (!schema.hasStoredTags && hasOutline(device, this.#outline)) return;
    this.#outline = outlineOf(device);
    for (const one of taggedIn(schema, device))
      for (const key of tagsOf(one).keys()) {
        if (!this.keys.has(key)) this.bytes += ENTRY_BYTES + 2 * key.length;
        this.keys.add(key);
      }
  }
}

/** Visits each selected device, and yields its keys or its values of `key`. */
async function* tagsOfDevices(
  context: ReplicaContext,
  key: string | undefined,
): AsyncGenerator<readonly (string | undefined)[]> {
  for await (const { paths, kinds } of deviceLists(context, await findDevices(context)))
    for (let from = 0; from < paths.length; from += DEVICES_PER_STEP) {
      yield paths
        .slice(from, from + DEVICES_PER_STEP)
        .flatMap((device, at) => taggedSeries(context, device, kinds[from + at] as DeviceKind))
        .flatMap((series) => (key === undefined ? Array.from(tagsOf(series).keys()) : [tagOf(series, key)]));
      if (context.pacer.isDue) await context.pacer.pace();
    }
}

/** Series that have all the tags of the device's matching series, and no others. */
function taggedSeries({ reader: { schema } }: ReplicaContext, device: string, kind: DeviceKind): readonly Tagged[] {
  const all = taggedIn(schema, device);
  if (all.length <= 1) return all;
  return differentlyTagged(kind.series.flatMap(({ measurement }) => schema.find(device, measurement) ?? []));
}

/** The first `limit` distinct texts in sorted order. It holds about twice as many at most. */
class FirstTexts {
  readonly #context: ReplicaContext;
  readonly #limit: number;
  readonly #texts = new Set<string>();
  /** Texts after this one cannot be among the first. */
  #last: string | undefined;

  constructor(context: ReplicaContext, limit: number) {
    this.#context = context;
    this.#limit = limit;
  }

  get hasSurplus(): boolean {
    return this.#texts.size > 2 * this.#limit;
  }

  add(text: string | undefined): void {
    if (text === undefined || (this.#last !== undefined && text > this.#last) || this.#texts.has(text)) return;
    this.#context.budget.reserve(ENTRY_BYTES + 2 * text.length, "narrow its path, or use LIMIT");
    this.#texts.add(text);
  }

  /** Drops the texts beyond the limit, and returns the others. */
  async cut(): Promise<readonly string[]> {
    const { budget, pacer } = this.#context;
    const all = await sorted(this.#texts, pacer);
    for (const text of all.slice(this.#limit)) {
      this.#texts.delete(text);
      budget.release(ENTRY_BYTES + 2 * text.length);
    }
    this.#last = all[this.#limit - 1];
    return all.slice(0, this.#limit);
  }
}
