import { type ByteCache, findPrefix, isPrefixPath, isWildcard, nodesOf, PathPattern } from "@ringtide/common";
import type { SchemaView } from "@ringtide/engine";
import type { Fragment } from "../model.ts";
import { comparePaths } from "../series.ts";

/** A series pattern, split into a test of the device and a test of the measurement. */
export class SeriesPattern {
  /** The pattern's position in the fragment. */
  readonly at: number;
  readonly text: string;
  readonly pattern: PathPattern;
  /** The measurement, if the pattern's last node has no wildcard. */
  readonly measurement: string | undefined;
  /** Patterns with the same text here match the same devices. */
  readonly devicePart: string;
  /** If set, the pattern matches every device whose path begins with this. */
  readonly #matchedStart: string | undefined;
  /** A name that the last node matches. */
  readonly #example: string;

  constructor(pattern: PathPattern, at: number) {
    this.at = at;
    this.text = pattern.text;
    this.pattern = pattern;
    const last = this.pattern.nodes.at(-1) ?? "";
    this.measurement = isWildcard(last) ? undefined : last;
    this.#example = this.measurement ?? last.replaceAll("*", "");
    const { nodes, hasFixedDepth } = pattern;
    const takesLevels = last === "**" || (last === "*" && !hasFixedDepth);
    const deviceNodes = takesLevels ? nodes.with(-1, "**") : nodes.slice(0, -1);
    this.devicePart = `${deviceNodes.join(".")} ${takesLevels}`;
    const endsWithAny = deviceNodes.at(-1) === "**" && deviceNodes.findIndex(isWildcard) === deviceNodes.length - 1;
    this.#matchedStart = endsWithAny ? `${deviceNodes.slice(0, -1).join(".")}.` : undefined;
  }

  /** True if the pattern matches the device's series whose measurement passes `matchesMeasurement`. */
  matchesDevice(nodes: string[]): boolean {
    nodes.push(this.#example);
    const matches = this.pattern.matches(nodes);
    nodes.pop();
    return matches;
  }

  /** Like `matchesDevice`, but for the usual patterns of a fleet it does not split the path. */
  matchesPath(device: string): boolean {
    if (this.#matchedStart !== undefined && device.startsWith(this.#matchedStart)) return true;
    return this.matchesDevice(nodesOf(device));
  }

  matchesMeasurement(name: string): boolean {
    const last = this.pattern.nodes.length - 1;
    return this.pattern.nodes[last] === "**" || this.pattern.matchesNode(last, name);
  }
}

const NONE: readonly SeriesPattern[] = [];
const DOT = 46;
export const QUOTE = 34;

/** Finds the devices that the patterns of a fragment may match. A fragment can have thousands of patterns. */
export class DevicePaths {
  /** The devices that patterns name exactly. */
  readonly named: readonly string[];
  /** All other candidates are at or below these paths. */
  readonly prefixes: readonly string[];
  /** The prefixes, and the named devices that are not below one. */
  readonly tops: readonly string[];
  /** Equal for all lists of patterns that have the same candidates. */
  readonly scope: string;
  /** Equal for all lists of patterns that have the same `matchOf`. */
  readonly deviceParts: string;
  /** By pattern: the number of its device part if no earlier pattern has the same, and otherwise the empty text. */
  readonly #marks: readonly string[];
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
    this.named = Array.from(this.#byDevice.keys());
    this.prefixes = Array.from(this.#byPrefix.keys());
    const others = this.named.filter((device) => !this.#isBelowPrefix(device));
    this.tops = [...this.prefixes, ...others];
    this.scope = JSON.stringify([this.prefixes, others]);
    const parts = new Set<string>();
    this.#marks = patterns.map(({ devicePart }) => (parts.has(devicePart) ? "" : `${parts.add(devicePart).size} `));
    this.deviceParts = JSON.stringify(Array.from(parts));
  }

  /** True for a candidate. */
  includes(device: string): boolean {
    return this.#byDevice.has(device) || this.#isBelowPrefix(device);
  }

  #isBelowPrefix(device: string): boolean {
    const { prefixes } = this;
    if (prefixes.length <= 1) return prefixes[0] !== undefined && isPrefixPath(prefixes[0], device);
    return findPrefix(device, (path) => this.#byPrefix.has(path)) !== undefined;
  }

  /** Equal for the devices that match the same patterns, and empty for those that match none. */
  matchOf(device: string): string {
    let match = "";
    for (const one of this.patternsOf(device)) {
      const mark = this.#marks[one.at] as string;
      if (mark !== "" && one.matchesPath(device)) match += mark;
    }
    return match;
  }

  /** The patterns that may match series of this device, in fragment order. */
  patternsOf(device: string): readonly SeriesPattern[] {
    const own = (this.named.length === 0 ? undefined : this.#byDevice.get(device)) ?? NONE;
    if (this.#byPrefix.size === 0) return own;
    const prefix =
      this.#byPrefix.size === 1 ? this.prefixes[0] : findPrefix(device, (path) => this.#byPrefix.has(path));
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

/** The objects of a pattern, and the copies of its text. */
const PATTERN_BYTES = 768;
const PATTERN_COPIES = 6;

/** The panels of a dashboard repeat their patterns with other values of the tags, so the parsed form is cached. */
export function devicePathsOf(context: {
  readonly fragment: Fragment;
  readonly derived: ByteCache<unknown>;
}): DevicePaths {
  const { patterns } = context.fragment;
  const cache = context.derived;
  const key = `patterns ${JSON.stringify(patterns)}`;
  const known = cache.get(key) as DevicePaths | undefined;
  if (known !== undefined) return known;
  const paths = new DevicePaths(patterns);
  cache.put(key, paths, PATTERN_BYTES * (1 + patterns.length) + PATTERN_COPIES * key.length);
  return paths;
}

/** True if all series that the pattern matches belong to one device. */
function namesDevice({ nodes, exactPrefix, takesAllBelow, isExact }: PathPattern): boolean {
  return isExact || (exactPrefix.length === nodes.length - 1 && !takesAllBelow);
}

function sortedWithDot(paths: Iterable<string>): string[] {
  return Array.from(paths).sort(compareWithDot);
}

/** True if one path begins with the other, and continues with a character before the dot. Their series then swap places. */
export function ordersDiffer(a: string, b: string): boolean {
  if (a.length < b.length) return b.charCodeAt(a.length) < DOT && b.startsWith(a);
  return b.length < a.length && a.charCodeAt(b.length) < DOT && a.startsWith(b);
}

/** The order of the series below two devices. */
export function compareWithDot(a: string, b: string): number {
  return ordersDiffer(a, b) ? comparePaths(b, a) : comparePaths(a, b);
}

/** ALIGN BY DEVICE needs devices in path order. Other queries need the order of their series. */
export function deviceOrderOf({ byDevice }: { readonly byDevice: boolean }): (a: string, b: string) => number {
  return byDevice ? comparePaths : compareWithDot;
}
