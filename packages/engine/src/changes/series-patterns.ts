import { isPrefixPath, isWildcard, nodesOf, type PathPattern, parentOf } from "@ringtide/common";
import type { Device, Schema } from "../schema/schema.ts";

/** Selects series like a deletion does: those at or below a match of any pattern. */
export class SeriesPatterns {
  readonly #patterns: readonly PathPattern[];
  /** All series below these paths match. */
  readonly #subtrees: readonly string[];
  /** Every device with a matching series is at or below one of these paths. */
  readonly #tops: readonly string[];

  constructor(patterns: readonly PathPattern[]) {
    this.#patterns = patterns;
    this.#subtrees = patterns.filter(({ takesAllBelow }) => takesAllBelow).map(({ prefixPath }) => prefixPath);
    this.#tops = Array.from(new Set(patterns.map(topOf)));
  }

  /** Returns the measurements of a device that match. */
  among(device: string, measurements: readonly string[]): readonly string[] {
    if (this.#takesAllOf(device)) return measurements;
    if (!this.#isNear(device)) return [];
    const nodes = nodesOf(device);
    return measurements.filter((name) => this.#patterns.some((pattern) => pattern.matchesPrefixOf([...nodes, name])));
  }

  /** True if a series of the device would match, whether it exists or not. */
  mayMatch(device: string): boolean {
    if (this.#takesAllOf(device)) return true;
    if (!this.#isNear(device)) return false;
    const nodes = nodesOf(device);
    return this.#patterns.some((pattern) => {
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
    if (!this.#isNear(device.path)) return false;
    const nodes = nodesOf(device.path);
    for (let at = 0; at < device.seriesCount; at++) {
      const path = [...nodes, device.nameAt(at)];
      if (this.#patterns.some((pattern) => pattern.matchesPrefixOf(path))) return true;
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
    return this.#subtrees.some((path) => isPrefixPath(path, device));
  }

  #isNear(device: string): boolean {
    return this.#tops.some((top) => isPrefixPath(top, device));
  }
}

/** A pattern without wildcards may be the path of a series. */
function topOf({ isExact, nodes, prefixPath }: PathPattern): string {
  return isExact && nodes.length > 2 ? parentOf(nodes) : prefixPath;
}
