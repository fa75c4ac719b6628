import { findPrefix, isPrefixPath, isWildcard, nodesOf, type PathPattern, parentOf } from "@ringtide/common";
import type { Device, Schema } from "../schema/schema.ts";

/** Selects series like a deletion does: those at or below a match of any pattern. */
export class SeriesPatterns {
  /** All series below these paths match. */
  readonly #subtrees: ReadonlySet<string>;
  /** Every device with a matching series is at or below one of these paths. */
  readonly #tops: readonly string[];
  /** A repair has a pattern for each of a thousand devices, and must not try all of them on every device of a fleet. */
  readonly #byTop: ReadonlyMap<string, readonly PathPattern[]>;

  constructor(patterns: readonly PathPattern[]) {
    this.#subtrees = new Set(patterns.filter(({ takesAllBelow }) => takesAllBelow).map(({ prefixPath }) => prefixPath));
    this.#byTop = Map.groupBy(patterns, topOf);
    this.#tops = Array.from(this.#byTop.keys());
  }

  /** Returns the measurements of a device that match. */
  among(device: string, measurements: readonly string[]): readonly string[] {
    if (this.#takesAllOf(device)) return measurements;
    const near = this.#near(device);
    if (near.length === 0) return [];
    const nodes = nodesOf(device);
    return measurements.filter((name) => near.some((pattern) => pattern.matchesPrefixOf([...nodes, name])));
  }

  /** True if a series of the device would match, whether it exists or not. */
  mayMatch(device: string): boolean {
    if (this.#takesAllOf(device)) return true;
    const near = this.#near(device);
    if (near.length === 0) return false;
    const nodes = nodesOf(device);
    return near.some((pattern) => {
      const last = pattern.nodes.at(-1) as string;
      return pattern.matchesPrefixOf([...nodes, isWildcard(last) ? last.replaceAll("*", "x") : last]);
    });
  }

  /** True if a series at any depth below the path may match. */
  mayMatchBelow(path: string): boolean {
    return this.#tops.some((top) => isPrefixPath(top, path) || isPrefixPath(path, top));
  }

  matches(device: Device): boolean {
    if (this.#takesAllOf(device.path)) return true;
    const near = this.#near(device.path);
    if (near.length === 0) return false;
    const nodes = nodesOf(device.path);
    for (let at = 0; at < device.seriesCount; at++) {
      const path = [...nodes, device.nameAt(at)];
      if (near.some((pattern) => pattern.matchesPrefixOf(path))) return true;
    }
    return false;
  }

  /** The ids of the devices that may match, ascending. They may repeat. */
  candidateIds(schema: Schema): Float64Array {
    const lists = this.#tops.map((top) => schema.devicesBelow(top));
    const ids = new Float64Array(lists.reduce((count, { length }) => count + length, 0));
    let next = 0;
    for (const devices of lists) for (const { id } of devices) ids[next++] = id;
    return ids.sort();
  }

  /** Like `candidateIds`, but undefined if there are more than `limit`. */
  fewIds(schema: Schema, limit: number): ReadonlySet<number> | undefined {
    const lists = this.#tops.map((top) => schema.devicesBelow(top));
    if (lists.reduce((count, { length }) => count + length, 0) > limit) return undefined;
    return new Set(lists.flat().map(({ id }) => id));
  }

  #takesAllOf(device: string): boolean {
    return this.#subtrees.size > 0 && findPrefix(device, (path) => this.#subtrees.has(path)) !== undefined;
  }

  /** Returns the patterns whose tops are at or above a device. */
  #near(device: string): readonly PathPattern[] {
    let near: readonly PathPattern[] = [];
    findPrefix(device, (path) => {
      near = near.concat(this.#byTop.get(path) ?? []);
      return false;
    });
    return near;
  }
}

/** A pattern without wildcards may be the path of a series. */
function topOf({ isExact, nodes, prefixPath }: PathPattern): string {
  return isExact && nodes.length > 2 ? parentOf(nodes) : prefixPath;
}
