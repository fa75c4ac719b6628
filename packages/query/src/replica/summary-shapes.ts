import { findPrefix, tagOfNode } from "@ringtide/common";
import type { Series } from "@ringtide/engine";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import { keyOfParts, type ShapeEntry } from "../summary-rows.ts";
import { endOfNode, nodesOf, QUOTE } from "./device-paths.ts";
import { differentlyTagged } from "./series-tags.ts";
import type { DeviceSource } from "./summary-cache.ts";
import { ENTRY_BYTES, Listing, listedTags } from "./summary-listing.ts";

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
export class Shapes extends Listing<Shape> {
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
