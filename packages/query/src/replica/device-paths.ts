import { findPrefix, isWildcard, PathPattern } from "@ringtide/common";
import type { SchemaView } from "@ringtide/engine";
import { comparePaths } from "../series.ts";

/** A series pattern, split into a test of the device and a test of the measurement. */
export class SeriesPattern {
  /** The pattern's position in the fragment. */
  readonly at: number;
  readonly text: string;
  readonly pattern: PathPattern;
  /** The measurement, if the pattern's last node has no wildcard. */
  readonly measurement: string | undefined;
  /** A name that the last node matches. */
  readonly #example: string;

  constructor(pattern: PathPattern, at: number) {
    this.at = at;
    this.text = pattern.text;
    this.pattern = pattern;
    const last = this.pattern.nodes.at(-1) ?? "";
    this.measurement = isWildcard(last) ? undefined : last;
    this.#example = this.measurement ?? last.replaceAll("*", "");
  }

  /** True if the pattern matches the device's series whose measurement passes `matchesMeasurement`. */
  matchesDevice(nodes: string[]): boolean {
    nodes.push(this.#example);
    const matches = this.pattern.matches(nodes);
    nodes.pop();
    return matches;
  }

  matchesMeasurement(name: string): boolean {
    const last = this.pattern.nodes.length - 1;
    return this.pattern.nodes[last] === "**" || this.pattern.matchesNode(last, name);
  }
}

const NONE: readonly SeriesPattern[] = [];
export const DOT = 46;
export const QUOTE = 34;

/** Finds the devices that the patterns of a fragment may match. A fragment can have thousands of patterns. */
export class DevicePaths {
  /** The patterns that name one device, by its path. */
  readonly #byDevice = new Map<string, SeriesPattern[]>();
  /** The other patterns, by the shortest path that one of them begins with. */
  readonly #byPrefix = new Map<string, SeriesPattern[]>();

  constructor(texts: readonly string[]) {
    const patterns = texts.map((text, at) => new SeriesPattern(new PathPattern(text), at));
    const prefixOf = ({ pattern }: SeriesPattern) =>
      pattern.exactPrefix.slice(0, pattern.nodes.length - 1).join(".") || "root";
    const prefixes = new Set(patterns.filter(({ pattern }) => !namesDevice(pattern)).map(prefixOf));
    for (const one of patterns) {
      const isOne = namesDevice(one.pattern);
      const key = isOne ? prefixOf(one) : (findPrefix(prefixOf(one), (prefix) => prefixes.has(prefix)) as string);
      const map = isOne ? this.#byDevice : this.#byPrefix;
      const known = map.get(key);
      if (known === undefined) map.set(key, [one]);
      else known.push(one);
    }
  }

  /** The devices that patterns name exactly. */
  get named(): readonly string[] {
    return Array.from(this.#byDevice.keys());
  }

  /** All other candidates are at or below these paths. */
  get prefixes(): readonly string[] {
    return Array.from(this.#byPrefix.keys());
  }

  /** The patterns that may match series of this device, in fragment order. */
  patternsOf(device: string): readonly SeriesPattern[] {
    const own = this.#byDevice.get(device) ?? NONE;
    if (this.#byPrefix.size === 0) return own;
    const prefix =
      this.#byPrefix.size === 1
        ? this.#byPrefix.keys().next().value
        : findPrefix(device, (path) => this.#byPrefix.has(path));
    const above = this.#byPrefix.get(prefix ?? "") ?? NONE;
    return own.length === 0 ? above : [...own, ...above].sort((a, b) => a.at - b.at);
  }

  /** Yields the candidates in the order of their series, which is that of their paths with a dot appended. */
  *inSeriesOrder(schema: SchemaView): Generator<string> {
    const named = sortedWithDot(this.#byDevice.keys()).reverse();
    for (const prefix of sortedWithDot(this.#byPrefix.keys()))
      for (const device of schema.matchDevices(new PathPattern(prefix))) {
        for (let next = named.at(-1); next !== undefined && `${next}.` <= `${device}.`; next = named.at(-1))
          if (named.pop() !== device) yield next;
        yield device;
      }
    yield* named.reverse();
  }

  /** Yields the candidates in the order of their paths. It differs from series order for `d1` and `d1-a`. */
  *inPathOrder(schema: SchemaView): Generator<string> {
    let last = "";
    for (const device of this.inSeriesOrder(schema)) {
      if (device <= last) continue;
      for (let end = 0; end < device.length; end++) {
        if (device.charCodeAt(end) >= DOT) continue;
        const shorter = device.slice(0, end);
        if (shorter > last && schema.factsOf(shorter) !== undefined) yield shorter;
      }
      yield device;
      last = device;
    }
  }
}

/** True if all series that the pattern matches belong to one device. */
function namesDevice({ nodes, exactPrefix, takesAllBelow, isExact }: PathPattern): boolean {
  return isExact || (exactPrefix.length === nodes.length - 1 && !takesAllBelow);
}

function sortedWithDot(paths: Iterable<string>): string[] {
  return Array.from(paths).sort(compareWithDot);
}

function compareWithDot(a: string, b: string): number {
  // The dot matters only if one path begins with the other, and continues with a character before the dot.
  const next = a.length < b.length ? b.charCodeAt(a.length) : a.length > b.length ? a.charCodeAt(b.length) : DOT;
  return next < DOT ? comparePaths(`${a}.`, `${b}.`) : comparePaths(a, b);
}

/** ALIGN BY DEVICE needs devices in path order. Other queries need the order of their series. */
export function deviceOrderOf({ byDevice }: { readonly byDevice: boolean }): (a: string, b: string) => number {
  return byDevice ? comparePaths : compareWithDot;
}
