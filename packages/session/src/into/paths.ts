import { isWildcard, parentOf, tagOfNode, withoutNeedlessQuotes } from "@ringtide/common";
import { readPaths } from "@ringtide/query";
import {
  filledNode,
  hasKeyedTargets,
  hasPlaceholder,
  nodesOfTarget,
  SAME,
  type SelectIntoStatement,
  type SelectStatement,
  seriesIn,
  setIntoOf,
} from "@ringtide/sql";
import type { Dialect } from "../dialects/dialect.ts";

/** The nodes of a series pattern. `*` is exactly one node, even at the end. `**` is one or more, and is never last. */
export type Pattern = readonly string[];

/** The patterns that a query may read and write, regardless of which series exist. */
export interface QueryPaths {
  readonly reads: readonly Pattern[];
  readonly writes: readonly Pattern[];
}

/** Above this many combinations of targets and sources, a placeholder is assumed to match any name. */
const MAX_COMBINATIONS = 10_000;
const ANY_SERIES: Pattern = ["root", "**", "*"];

export function pathsOf(whole: SelectIntoStatement, { rules }: Dialect): QueryPaths {
  const { select, into } = whole;
  const isDeep = select.alignByDevice && rules.findsDeepDevices;
  const from = select.from.map((path) => (isDeep ? { ...path, text: path.text.replace(/\.\*$/, ".**") } : path));
  const patternsOf = (statement: SelectStatement) =>
    readPaths({ ...statement, from })
      .flatMap(spellingsOf)
      .flatMap((path) => {
        const nodes = nodesOfTarget(path);
        const hasDeepTail = nodes.at(-1) === "**" || (nodes.at(-1) === "*" && !rules.fixesDepth);
        return hasDeepTail ? [nodes.with(-1, "*"), [...nodes.slice(0, -1), "**", "*"]] : [nodes];
      });
  if (hasKeyedTargets(select)) {
    const reads = patternsOf(select);
    return { reads, writes: keyedWritesOf(whole, reads) };
  }
  // Placeholders take their names from the first series of a column.
  const { having: _, groupByRows: __, withoutNull: ___, orderBy: ____, ...bare } = select;
  const sources = select.items.map(({ expression }) => {
    const items = seriesIn(expression).map((path) => ({
      expression: { kind: "series", path } as const,
      alias: undefined,
    }));
    return patternsOf({ ...bare, where: undefined, items: items.slice(0, 1) });
  });
  const targets =
    into.form === "series"
      ? into.series
      : into.devices.flatMap(({ device, measurements }) => measurements.map((name) => [...device, name]));
  const isPaired = targets.length === sources.length && !select.alignByDevice;
  const all = sources.flat();
  const anyOf = all.length * targets.length > MAX_COMBINATIONS ? [ANY_SERIES] : all;
  const writes = targets.flatMap((target, at) => {
    if (!target.some(hasPlaceholder)) return [target];
    return ((isPaired ? sources[at] : undefined) ?? anyOf).flatMap((source) => filled(target, source));
  });
  return { reads: patternsOf(select), writes: distinct(writes) };
}

/** The schema decides whether needless quotes count, separately for the device and the measurement. */
function spellingsOf(path: string): readonly string[] {
  if (withoutNeedlessQuotes(path) === path) return [path];
  const nodes = nodesOfTarget(path);
  const both = (text: string): readonly string[] => [...new Set([text, withoutNeedlessQuotes(text)])];
  return both(parentOf(nodes)).flatMap((device) => both(nodes.at(-1) ?? "").map((name) => `${device}.${name}`));
}

function keyedWritesOf(statement: SelectIntoStatement, reads: readonly Pattern[]): readonly Pattern[] {
  const { device, keys, pathKey, measurements } = setIntoOf(statement);
  // A subquery may rename its columns.
  const all = statement.select.subquery === undefined ? reads : reads.map((nodes) => nodes.with(-1, "*"));
  const sources = all.length * measurements.length > MAX_COMBINATIONS ? [ANY_SERIES] : all;
  const untagged = measurements.flatMap((name) => {
    const target = [...device, name];
    const isLiteral = statement.asLines !== undefined || !target.some(hasPlaceholder);
    return isLiteral ? [target] : sources.flatMap((source) => filled(target, source));
  });
  if (keys.every((_, at) => at === pathKey)) return distinct(untagged);
  const tagged = untagged.flatMap((nodes) => {
    // The keys are sorted in among the last tags of the device, and any of them may be missing.
    const isFixed = (node: string, at: number): boolean => at < 2 || !(isWildcard(node) || tagOfNode(node));
    const parent = nodes.slice(0, nodes.slice(0, -1).findLastIndex(isFixed) + 1);
    return [parent, [...parent, "**"]].map((above) => [...above, ...nodes.slice(-1)]);
  });
  return distinct(tagged);
}

function distinct(patterns: readonly Pattern[]): readonly Pattern[] {
  return Array.from(new Map(patterns.map((nodes) => [nodes.join("."), nodes])).values());
}

/** Returns the patterns that a target expands to for the series of a source pattern. */
function filled(target: readonly string[], source: Pattern): readonly Pattern[] {
  const deep = source.indexOf("**");
  /** The source levels before `**`. Later levels have no fixed position, so a placeholder for one becomes `*`. */
  const levels = deep < 0 ? source : source.slice(0, deep);
  const nameOf = (node: string) => {
    const names = Array.from(node.matchAll(/\$\{(\d+)\}/g), ([, level]) => levels[Number(level)] ?? "*");
    if (names.every((name) => !isWildcard(name) && name !== "root")) return filledNode(node, levels);
    const name = node.replaceAll(/\$\{(\d+)\}/g, (_, level: string) => levels[Number(level)] ?? "*");
    return name.includes('"') ? "*" : name.replaceAll(/\*+/g, "*");
  };
  const [device, last = SAME] = [target.slice(0, -1), target.at(-1)];
  const measurement = last === SAME ? (source.at(-1) ?? "*") : nameOf(last);
  if (device.at(-1) !== SAME) return [[...device.map(nameOf), measurement]];
  const above = device.slice(0, -1).map(nameOf);
  const rests = deep < 0 || deep >= above.length ? [source.slice(above.length, -1)] : [[], ["**"]];
  return rests.map((rest) => [...above, ...rest, measurement]);
}
