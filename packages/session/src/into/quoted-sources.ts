/*
 * Up to 0.5.0, `Fan*` did not match `"Fan 2"`. Statements from that time list no target for it, so the additional source
 * would make them fail, or move the other sources to the wrong targets.
 */

import { isWildcard, listed, type Pacer, PathPattern, parentOf, splitPath, splitSeries } from "@ringtide/common";
import { plainNote, type QueryResult, withShortPaths } from "@ringtide/query";
import { hasKeyedTargets, hasPlaceholder, type SelectIntoStatement } from "@ringtide/sql";
import type { Dialect } from "../dialects/dialect.ts";
import { type Pattern, pathsOf } from "./paths.ts";
import { countErrorOf, type ListedInto } from "./targets.ts";

const MAX_EXAMPLES = 3;
const ADVICE =
  "INTO lists its targets by position, and has none for the quoted names that a wildcard matches. To include them, use a target such as root.results.::(a)";

/** Opens the query of a statement, without the quoted matches of its wildcards if it has no targets for them. */
export async function openForListedTargets(
  statement: ListedInto,
  dialect: Dialect,
  pacer: Pacer,
  open: (within?: readonly string[]) => Promise<QueryResult>,
): Promise<QueryResult> {
  const { select, ignoresQuotes } = statement;
  const all = await open();
  const sources = ignoresQuotes === true || hasKeyedTargets(select) ? undefined : all.sources?.();
  if (sources === undefined || !sources.series.some((path) => path.includes('"'))) return all;
  const isStored = ignoresQuotes === false;
  // With `keepsMissing`, one target of a continuous query may serve further devices.
  const error = countErrorOf(isStored ? { ...statement, keepsMissing: true } : statement, sources);
  // The count of a continuous query may be right only because it has lost another source.
  if (error === undefined && !(isStored && hasTargetPerSource(statement))) return all;

  const { reads } = pathsOf(statement, dialect);
  const isQuotedMatch = quotedMatchTest(reads);
  const kept: string[] = [];
  const skipped: string[] = [];
  for (const path of new Set(sources.series)) {
    if (pacer.isDue) await pacer.pace();
    (path.includes('"') && isQuotedMatch(path) ? skipped : kept).push(path);
  }
  if (skipped.length === 0 || (kept.length === 0 && !isStored)) return all;

  await all.batches[Symbol.asyncIterator]().return?.();
  const rows = await open(subtreesOf(kept, skipped, reads));
  if (error !== undefined && countErrorOf(statement, rows.sources?.() ?? sources) !== undefined) throw error;
  const note = plainNote(
    `skipped ${skipped.length} series (${withShortPaths(listed(skipped, MAX_EXAMPLES))}): ${ADVICE}`,
  );
  return { ...rows, notes: [...(rows.notes ?? []), note], finalNotes: () => [note, ...(rows.finalNotes?.() ?? [])] };
}

function hasTargetPerSource({ select, into }: SelectIntoStatement): boolean {
  if (select.groupByLevels !== undefined) return false;
  if (into.form === "series") return !into.series.flat().some(hasPlaceholder);
  return !into.devices.some(
    ({ device, measurements }) =>
      device.some(hasPlaceholder) || (!select.alignByDevice && measurements.some(hasPlaceholder)),
  );
}

/** Returns a test for the series that the patterns match only because they ignore quotes. */
function quotedMatchTest(reads: readonly Pattern[]): (path: string) => boolean {
  const bothRules = (text: string) => ({ current: new PathPattern(text), earlier: new PathPattern(text, false) });
  const ofSeries = reads.map((nodes) => bothRules(`${nodes.join(".")}!`));
  const ofDevices = reads.map((nodes) => bothRules(parentOf(nodes)));
  return (path) => {
    const nodes = splitPath(path);
    // A series that was selected by its alias matches only with its device.
    for (const patterns of [ofSeries, ofDevices]) {
      const matching = patterns.filter(({ current }) => current.matchesPrefixOf(nodes));
      if (matching.length > 0) return !matching.some(({ earlier }) => earlier.matchesPrefixOf(nodes));
    }
    return false;
  };
}

/** Returns subtrees that have the kept series, but no skipped one. Aliases resolve only in whole devices. */
function subtreesOf(kept: readonly string[], skipped: readonly string[], reads: readonly Pattern[]): readonly string[] {
  const devices = new Set(kept.map((path) => splitSeries(path).device));
  // With ALIGN BY DEVICE, the sources lack the series of WHERE.
  const names = new Set(reads.flatMap((nodes) => nodes.slice(-1)).filter((name) => !isWildcard(name)));
  const series = [...kept];
  for (const path of skipped) {
    const nodes = splitPath(path);
    for (let depth = 1; depth < nodes.length; depth++) {
      const device = nodes.slice(0, depth).join(".");
      if (devices.delete(device)) for (const name of names) series.push(`${device}.${name}`);
    }
  }
  return [...devices, ...series];
}
