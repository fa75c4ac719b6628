import { findPrefix, isPrefixPath, PathPattern, parentOf, splitPath } from "@ringtide/common";
import type { DeviceEntry, DeviceFacts, SchemaView, Series, TagFilter } from "@ringtide/engine";
import { comparePaths, pathOf } from "../series.ts";

const ALL = new PathPattern("root");

/**
 * A schema view that contains only some subtrees. It searches only those, so a user who may read a small part of a
 * large schema does not wait for a scan of the rest.
 */
export class VisibleSchema implements SchemaView {
  readonly #schema: SchemaView;
  readonly #paths: ReadonlySet<string>;
  /** The visible paths that have no visible ancestor. */
  readonly #tops: readonly string[];

  constructor(schema: SchemaView, paths: readonly string[]) {
    this.#schema = schema;
    this.#paths = new Set(paths);
    this.#tops = Array.from(this.#paths).filter(
      (path) => findPrefix(path, (prefix) => this.#paths.has(prefix)) === path,
    );
  }

  get version(): symbol {
    return this.#schema.version;
  }

  grownSince(version: symbol): readonly string[] | undefined {
    return this.#schema.grownSince(version)?.filter((device) => this.ofDevice(device).length > 0);
  }

  /** May list hidden devices, because a removed series no longer tells whether it was visible. */
  changedSince(version: symbol): readonly string[] | undefined {
    return this.#schema.changedSince(version);
  }

  get seriesCount(): number {
    return Array.from(this.match(ALL, { prefix: true })).length;
  }

  get deviceCount(): number {
    return Array.from(this.matchDevices(ALL)).length;
  }

  get hasStoredTags(): boolean {
    return this.#schema.hasStoredTags;
  }

  get hasAliases(): boolean {
    return this.#schema.hasAliases;
  }

  #has(path: string): boolean {
    return findPrefix(path, (prefix) => this.#paths.has(prefix)) !== undefined;
  }

  find(device: string, measurement: string): Series | undefined {
    return this.#has(`${device}.${measurement}`) ? this.#schema.find(device, measurement) : undefined;
  }

  /** Aliases resolve only if the whole device is visible. */
  findByAlias(device: string, alias: string): Series | undefined {
    return this.#has(device) ? this.#schema.findByAlias(device, alias) : undefined;
  }

  /** A device of which only some series are visible shares its kind with no other. */
  device(path: string): DeviceEntry | undefined {
    const entry = this.#schema.device(path);
    if (entry === undefined || this.#has(path)) return entry;
    return this.ofDevice(path).length === 0 ? undefined : { id: entry.id, kind: 0, aliasCount: 0 };
  }

  factsOf(device: string): DeviceFacts | undefined {
    return this.#has(device) || this.ofDevice(device).length > 0 ? this.#schema.factsOf(device) : undefined;
  }

  *matchTag(pattern: PathPattern, options: { readonly prefix: boolean }, filter: TagFilter): Generator<Series> {
    for (const series of this.#schema.matchTag(pattern, options, filter)) if (this.#has(pathOf(series))) yield series;
  }

  ofDevice(device: string): readonly Series[] {
    const series = this.#schema.ofDevice(device);
    return this.#has(device) ? series : series.filter((each) => this.#paths.has(pathOf(each)));
  }

  *match(pattern: PathPattern, options: { readonly prefix: boolean }): Generator<Series> {
    const above = pattern.prefixPath;
    if (this.#has(above)) {
      yield* this.#schema.match(pattern, options);
      return;
    }
    const matches = (path: string[]) => (options.prefix ? pattern.matchesPrefixOf(path) : pattern.matches(path));
    // A series sorts before its subtree, but others may sort in between: root.a, root.a-b.s, root.a.s.
    const places = this.#topsBelow(above).flatMap((top) => [top, `${top}.`]);
    for (const place of places.sort(comparePaths)) {
      const isAtTop = !place.endsWith(".");
      const top = new PathPattern(isAtTop ? place : place.slice(0, -1));
      for (const series of this.#schema.match(top, { prefix: !isAtTop })) {
        const path = pathOf(series);
        if ((path === top.text) === isAtTop && matches(splitPath(path))) yield series;
      }
    }
  }

  *matchDevices(pattern: PathPattern, onePerNodeAt?: number): Generator<string> {
    const above = pattern.prefixPath;
    if (this.#has(above)) {
      yield* this.#schema.matchDevices(pattern, onePerNodeAt);
      return;
    }
    const tops = this.#topsBelow(above);
    const places = new Set([...tops, ...tops.map((top) => parentOf(splitPath(top)))].map((path) => `${path}.`));
    for (const place of Array.from(places).sort(comparePaths)) {
      const path = place.slice(0, -1);
      // A device above the visible paths is visible if one of its series is.
      const found = this.#has(path) ? this.#schema.matchDevices(new PathPattern(path), onePerNodeAt) : [path];
      for (const device of found)
        if (pattern.matchesPrefixOf(splitPath(device)) && this.ofDevice(device).length > 0) yield device;
    }
  }

  #topsBelow(path: string): readonly string[] {
    return this.#tops.filter((top) => isPrefixPath(path, top));
  }
}
