/*
 * A relative name means the same device throughout a statement. Each column therefore knows which paths its wildcards
 * have matched, and is combined or tested only with columns that agree on them.
 */

import { isWildcard, nodesOf, PathPattern } from "@ringtide/common";
import { nodesOfTarget } from "@ringtide/sql";
import type { Match } from "../model.ts";

export interface Matched {
  readonly match?: Match | undefined;
}

const FROM_PATH = "";
/** A device that two paths of FROM match has the columns of each. */
const FROM_POSITION = "#";

function matchesAnyDepth(node: string | undefined): boolean {
  return node === "*" || node === "**";
}

/** True if a relative name may find series of several devices below one path. */
export function spansDevices(name: string): boolean {
  if (!name.includes("*")) return false;
  const nodes = nodesOfTarget(name);
  return matchesAnyDepth(nodes.at(-1)) || nodes.slice(0, -1).some(isWildcard);
}

/** Returns a function for the match of each series that a relative name finds below the FROM path at `position`. */
export function matcherOf(from: string, position: number, name: string): (series: string) => Match {
  const own = nodesOfTarget(name);
  const all = [...nodesOf(from), ...own];
  const depthAt = (nodes: number) => depthFinder(all, all.length - own.length + nodes);
  const parts = partsOfName(own).map(({ key, nodes }) => ({ key, depthOf: depthAt(nodes) }));
  const parent = own.slice(0, -1);
  const parentDepthOf = matchesAnyDepth(own.at(-1)) ? depthAt(parent.length) : undefined;
  return (series) => {
    const nodes = nodesOf(series);
    const match = new Map([[FROM_POSITION, String(position)]]);
    for (const { key, depthOf } of parts) match.set(key, nodes.slice(0, depthOf(nodes)).join("."));
    // For a deeper series, a last `*` also stands for `*.name` and `**.name`.
    const childDepth = (parentDepthOf?.(nodes) ?? nodes.length) + 1;
    if (childDepth < nodes.length) {
      match.set([...parent, "*"].join("."), nodes.slice(0, childDepth).join("."));
      match.set([...parent, "**"].join("."), nodes.slice(0, -1).join("."));
    }
    return match;
  };
}

/** Returns the keys that the match of a relative name has a path for, and how many of the name's nodes each covers. */
function partsOfName(name: readonly string[]): readonly { readonly key: string; readonly nodes: number }[] {
  const wildcards = name.slice(0, -1).flatMap((node, at) => (isWildcard(node) ? [at + 1] : []));
  return [0, ...wildcards].map((nodes) => ({ key: name.slice(0, nodes).join("."), nodes }));
}

/** Returns the devices that a relative name means in the matches of other names, whether or not they exist. */
export function devicesOfName(name: string, columns: readonly Matched[]): ReadonlyMap<string, Match> {
  const own = nodesOfTarget(name);
  const parts = partsOfName(own);
  const keys = new Set([FROM_POSITION, ...parts.map(({ key }) => key)]);
  const { key: lastKey = FROM_PATH, nodes = 0 } = parts.at(-1) ?? {};
  const devices = new Map<string, Match>();
  for (const { match } of columns) {
    if (match === undefined || !parts.every(({ key }) => match.has(key))) continue;
    const device = [match.get(lastKey), ...own.slice(nodes, -1)].join(".");
    devices.set(device, new Map([...match].filter(([key]) => keys.has(key))));
  }
  return devices;
}

/** Returns a function for how many nodes of a matching path the first `count` nodes of the pattern take, at most. */
function depthFinder(pattern: readonly string[], count: number): (path: readonly string[]) => number {
  if (!pattern.slice(0, count).includes("**")) return () => count;
  const rest = pattern.slice(count);
  if (!rest.includes("**") && rest.at(-1) !== "*") return (path) => path.length - rest.length;
  const head = new PathPattern(`${pattern.slice(0, count).join(".")}!`);
  const tail = new PathPattern(["root", ...rest].join("."));
  return (path) => {
    let depth = path.length - rest.length;
    while (depth > count && !(head.matches(path.slice(0, depth)) && tail.matches(["root", ...path.slice(depth)])))
      depth--;
    return depth;
  };
}

/** Returns the match of a column that combines devices. `nameOf` returns the name of a path's level. */
export function levelMatch(match: Match | undefined, nameOf: (path: string) => string): Match | undefined {
  return match && new Map([...match].flatMap(([key, path]) => (key === FROM_POSITION ? [] : [[key, nameOf(path)]])));
}

/** Omits the wildcards of the name. */
export function matchOfFrom(match: Match): Match {
  return new Map([...match].filter(([key]) => key === FROM_PATH || key === FROM_POSITION));
}

/** Returns the distinct paths that FROM stands for in these columns. */
export function fromPathsOf(columns: readonly Matched[]): readonly string[] {
  return [...new Set(columns.flatMap(({ match }) => match?.get(FROM_PATH) ?? []))];
}

/** Keeps, for each key, the first column in which FROM stands for the path with the most nodes. */
export function keepLongestFromPath<K, T extends Matched>(kept: Map<K, T>, key: K, column: T): void {
  const lengthOf = ({ match }: Matched): number => nodesOf(match?.get(FROM_PATH) ?? "root").length;
  const known = kept.get(key);
  if (known === undefined || lengthOf(column) > lengthOf(known)) kept.set(key, column);
}

/** Returns a text that is equal for equal matches. */
export function matchKey(match: Match | undefined): string {
  return match === undefined ? "" : JSON.stringify([...match].sort(([a], [b]) => (a < b ? -1 : 1)));
}

export function hasSeveralMatches(columns: readonly Matched[]): boolean {
  const first = columns.find(({ match }) => match !== undefined)?.match;
  const key = matchKey(first);
  return columns.some(({ match }) => match !== undefined && match !== first && matchKey(match) !== key);
}

/** Returns the match of a column that is computed from these, which must agree. */
export function jointMatch(columns: readonly Matched[]): Match | undefined {
  let joint: Match | undefined;
  for (const { match } of columns) {
    if (joint === undefined || match === undefined) joint ??= match;
    else if (match.keys().some((key) => !joint?.has(key))) joint = new Map([...joint, ...match]);
  }
  return joint;
}

/** The members of a list whose matches have the same keys. */
interface SameKeys {
  readonly keys: readonly string[];
  readonly positions: readonly number[];
  /** For some of the keys, the positions by their paths. */
  readonly indexes: Map<string, ReadonlyMap<string, readonly number[]>>;
}

/** Finds the members of a list that agree with a match, without visiting the others. */
export class MatchIndex<T extends Matched> {
  readonly #all: readonly T[];
  #groups: readonly SameKeys[] | undefined;

  constructor(all: readonly T[]) {
    this.#all = all;
  }

  /** In the order of the list. */
  agreeingWith(match: Match | undefined): readonly T[] {
    if (match === undefined) return this.#all;
    this.#groups ??= this.#groupByKeys();
    const positions = this.#groups.flatMap((group) => this.#positionsIn(group, match));
    if (this.#groups.length > 1) positions.sort((a, b) => a - b);
    return positions.map((at) => this.#all[at] as T);
  }

  #groupByKeys(): readonly SameKeys[] {
    const keysAt = (at: number | undefined): string[] => Array.from(this.#all[at ?? 0]?.match?.keys() ?? []);
    const groups = Map.groupBy(this.#all.keys(), (at) => JSON.stringify(keysAt(at)));
    return Array.from(groups.values(), (positions) => ({ keys: keysAt(positions[0]), positions, indexes: new Map() }));
  }

  #positionsIn({ keys, positions, indexes }: SameKeys, match: Match): readonly number[] {
    const shared = keys.filter((key) => match.has(key));
    const pathsOf = (one: Match | undefined): string => JSON.stringify(shared.map((key) => one?.get(key)));
    const name = JSON.stringify(shared);
    const index = indexes.get(name) ?? Map.groupBy(positions, (at) => pathsOf(this.#all[at]?.match));
    indexes.set(name, index);
    return index.get(pathsOf(match)) ?? [];
  }
}
