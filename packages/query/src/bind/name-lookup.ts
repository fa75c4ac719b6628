/* Tells whether a name exists where a statement uses it: as a series, an alias, a tag key or a subquery's column. */

import {
  hasCode,
  hasWildcard,
  MAX_PATH_LENGTH,
  nameOfNode,
  type Pacer,
  PathPattern,
  RingtideError,
  withoutNeedlessQuotes,
} from "@ringtide/common";
import { type AmbiguousNames, type NameScope, nodesOfTarget, type ScopedName } from "@ringtide/sql";
import { devicesOf } from "../plan/select.ts";

/** Returns those of the patterns that match a series which the user may read. */
export type MatchingPatterns = (patterns: readonly string[]) => Promise<ReadonlySet<string>>;

/** A path in Ringtide's form, and where the statement has it. */
export type UsedPath = readonly [path: string, at: ScopedName];

/** A statement can name as many paths. */
const MAX_PATTERNS = 100_000;
const MAX_PATTERN_CHARS = 16 * 1024 * 1024;

interface Scope {
  /** The devices that relative names belong to. */
  readonly from: readonly string[];
  readonly name: string | undefined;
  readonly aliases: ReadonlySet<string>;
  readonly keys: ReadonlySet<string>;
  /** The last names of the selected series, without quotes. */
  readonly measurements: ReadonlySet<string>;
  readonly selectsWildcard: boolean;
  readonly expressions: ReadonlySet<string>;
}

export class NameLookup {
  readonly #scopes: readonly Scope[];
  readonly #takesWildcards: boolean;
  readonly #matching: MatchingPatterns;
  readonly #pacer: Pacer;
  readonly #known = new Map<string, boolean>();

  constructor({ scopes, use, takesWildcards }: AmbiguousNames, matching: MatchingPatterns, pacer: Pacer) {
    this.#scopes = scopes.map((scope) => scopeOf(scope, use === "deletion"));
    this.#takesWildcards = takesWildcards;
    this.#matching = matching;
    this.#pacer = pacer;
  }

  /** Answers for a path that was passed to `load`. */
  exists(path: string, at: ScopedName): boolean {
    return this.#known.get(keyOf(path, at)) === true;
  }

  /** True for an alias, a tag key or a column that needs no lookup. */
  isDefined(path: string, at: ScopedName): boolean {
    return this.#resolve(path, at) === true;
  }

  /** Looks up the paths with at most one call of the catalog. Throws QUERY_TOO_LARGE rather than omit any. */
  async load(paths: Iterable<UsedPath>): Promise<void> {
    const wanted = new Map<string, readonly string[]>();
    const patterns = new Set<string>();
    let count = 0;
    let chars = 0;
    for (const [path, at] of paths) {
      if (this.#pacer.isDue) await this.#pacer.pace();
      const key = keyOf(path, at);
      if (this.#known.has(key)) continue;
      const found = this.#resolve(path, at);
      this.#known.set(key, found === true);
      if (found === true) continue;
      count += found.length;
      chars += found.reduce((sum, { length }) => sum + length, 0);
      if (count > MAX_PATTERNS || chars > MAX_PATTERN_CHARS) throw tooManyNames();
      const valid = found.filter(isPattern);
      wanted.set(key, valid);
      for (const pattern of valid) patterns.add(pattern);
    }
    if (patterns.size === 0) return;
    const matching = await this.#matching([...patterns]);
    for (const [key, own] of wanted) if (own.some((pattern) => matching.has(pattern))) this.#known.set(key, true);
  }

  /** Returns true if the statement defines the name, and otherwise the patterns of the series that it would mean. */
  #resolve(path: string, { scope: index, clause }: ScopedName): true | readonly string[] {
    const { from, aliases, keys } = this.#scopes[index] as Scope;
    const name = nameOfNode(path);
    if ((clause === "later" && aliases.has(name)) || (clause !== "where" && keys.has(name))) return true;
    const subquery = this.#scopes[index + 1];
    if (subquery !== undefined) {
      const isQualified = subquery.name !== undefined && path.startsWith(`${subquery.name}.`);
      return this.#resolveColumn(isQualified ? path.slice(`${subquery.name}.`.length) : path, index + 1);
    }
    return !this.#takesWildcards && hasWildcard(path) ? [] : patternsOf(from, path);
  }

  /** A column that is named by a series' path is also found by the end of that path. */
  #resolveColumn(path: string, index: number): true | readonly string[] {
    const { from, aliases, keys, measurements, selectsWildcard, expressions } = this.#scopes[index] as Scope;
    const nodes = nodesOfTarget(path);
    const name = nodes.length === 1 ? nameOfNode(path) : path;
    if (path === "*" || aliases.has(name) || keys.has(name) || expressions.has(withoutDevices(name))) return true;
    if (hasWildcard(path) || !(selectsWildcard || measurements.has(lastNameOf(path)))) return [];
    if (index + 1 < this.#scopes.length) return this.#resolveColumn(path, index + 1);
    const above = nodes.length === 1 ? from : ["root"];
    return patternsOf([...above, ...above.map((prefix) => `${prefix}.**`)], path);
  }
}

function scopeOf({ from, name, aliases, keys, series, expressions }: NameScope, isDeletion: boolean): Scope {
  return {
    // The paths of a deletion name series, or everything below a path.
    from: isDeletion ? from.filter(isPattern).flatMap((path) => [...devicesOf(path), path, `${path}.**`]) : from,
    name,
    aliases: new Set(aliases),
    keys: new Set(keys),
    measurements: new Set(series.map(lastNameOf)),
    selectsWildcard: series.some(hasWildcard),
    expressions: new Set(expressions.map(withoutDevices)),
  };
}

function keyOf(path: string, { scope, clause }: ScopedName): string {
  return `${scope} ${clause} ${path}`;
}

function lastNameOf(path: string): string {
  return nameOfNode(nodesOfTarget(path).at(-1) ?? "");
}

/** Makes an item such as `AVG( x )` comparable with the name of its column, `avg(root.a.d.x)`. */
function withoutDevices(expression: string): string {
  const words = expression.toLowerCase().split(/([\s(),])/);
  return words.map((word) => word.slice(word.lastIndexOf(".") + 1).trim()).join("");
}

/** A query finds `s1` for `"s1"`, so the patterns come in both spellings. */
function patternsOf(prefixes: readonly string[], path: string): readonly string[] {
  if (path.length > MAX_PATH_LENGTH) return [];
  if (prefixes.length * path.length > MAX_PATTERN_CHARS) throw tooManyNames();
  const patterns = path.startsWith("root.") ? [path] : prefixes.map((prefix) => `${prefix}.${path}`);
  return [...new Set([...patterns, ...patterns.map(withoutNeedlessQuotes)])];
}

/** A text that is no valid pattern names no series. */
function isPattern(text: string): boolean {
  try {
    return new PathPattern(text).nodes.length > 1;
  } catch (error) {
    if (hasCode(error, "PATH_INVALID")) return false;
    throw error;
  }
}

export function tooManyNames(): RingtideError {
  return new RingtideError(
    "QUERY_TOO_LARGE",
    "the statement has too many ambiguous names to look up: put names in backquotes and texts in single quotes, or use several statements",
  );
}
