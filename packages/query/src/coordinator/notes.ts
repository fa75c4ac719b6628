import { editDistance, PathPattern, splitPath } from "@ringtide/common";
import { type PathText, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type ColumnBatch, valuesIn } from "@ringtide/tsfile";
import type { TagValues } from "../api.ts";
import type { Predicate, Rows, Source } from "../model.ts";
import { partitioned } from "../partitions.ts";
import { replicaKeyOf } from "../plan/keys.ts";
import { leafSeries } from "../plan/range.ts";
import { ALL_TIMES } from "../ranges.ts";
import { computationIn, type MatchedSeries, missingNames } from "../series.ts";
import { valuesOfSet } from "../set-batch.ts";
import { type GroupReply, plainFragment, type QueryRun } from "./reply.ts";
import { MAX_NOTED_KEYS, tagKeysBelow } from "./tag-lists.ts";

/** The prefix of every note about an unmatched path. Notes are plain strings, so callers recognize these by it. */
export const NO_SERIES = "no series";

const MAX_NOTES = 3;
/** The maximum number of names to check with one request each. */
const MAX_NAMES = 8;
/** A query with more patterns is not checked for series without tags. */
const MAX_PATTERNS = 256;
/** How many series each group lists as candidates for a name that was not found. */
const SERIES_A_GROUP = 512;
/** The maximum number of path nodes to examine. */
const MAX_NODES = 16;

/** Shortens the long paths in a note, so that its reason is still there when the note is truncated. */
export function withShortPaths(note: string): string {
  return note.replace(/\S{164,}/g, (path) => `${path.slice(0, 120)}...${path.slice(-40)}`.toWellFormed());
}

/** Adds the notes of a SELECT about the series that it has not found, or has left out. */
export async function noteSelected(run: QueryRun, source: Source, found: MatchedSeries): Promise<void> {
  if (!source.rules.hasNotes || source.pathTags?.rowMarker !== undefined) return;
  const missing = missingNames(source, found);
  const condition = source.pathTags?.condition;
  if (condition !== undefined) return missing.length === 0 ? undefined : noteUnchosen(run, missing, condition);
  if (missing.length > 0) return noteMissing(run, missing);
  // The check costs a request, so it is made only if the first or last device may have tags in its path.
  const tagged = source.patterns.filter((_, at) => [0, -1].some((end) => found[at]?.at(end)?.device.includes(":")));
  if (tagged.length > 0) await noteUntagged(run, source.patterns, tagged);
}

/** Adds a note if a key of GROUP BY TAGS is null in all groups because no series has it. */
export async function noteGroupedKeys(run: QueryRun, source: Source, found: MatchedSeries): Promise<void> {
  const { rules, tagKeys = [], patterns } = source;
  if (!rules.hasNotes) return;
  const unseen = new Set(tagKeys);
  for (const series of found)
    for (const { tags = "[]" } of series) {
      for (const [at, value] of (JSON.parse(tags) as TagValues).entries())
        if (value !== null) unseen.delete(tagKeys[at] ?? "");
      if (unseen.size === 0) return;
      if (run.pacer.isDue) await run.pacer.pace();
    }
  const from = new Set(patterns.map((text) => parentOf(new PathPattern(text).nodes)));
  await noteUnknownKeys(run, [...from], [...unseen]);
}

/** Adds notes about held series that no device has. In `duration_if(a OR b)`, the result would not show that. */
export async function noteHeldColumns(run: QueryRun, source: Source, { columns }: Rows): Promise<void> {
  if (!source.rules.hasNotes || run.notes.length > 0 || source.pathTags?.condition !== undefined) return;
  const missing = columns.filter(({ isMissing }) => isMissing === true);
  await noteMissing(
    run,
    missing.flatMap(({ key }) => source.patterns.find((text) => text.endsWith(`.${key}`)) ?? []),
  );
}

/** Adds notes about SELECT patterns that matched no series. */
async function noteMissing(run: QueryRun, missing: readonly string[]): Promise<void> {
  for (const text of missing.slice(0, MAX_NOTES)) {
    const pattern = new PathPattern(text);
    // An exact path has one group, which has already been queried.
    addNote(run, pattern.isExact ? `${NO_SERIES} ${pattern.text}` : await noteOnPattern(run, pattern));
  }
}

/** Users of other databases write a tag like a column, as in `WHERE host = 'web1'`. */
async function noteOnPattern(run: QueryRun, pattern: PathPattern): Promise<string | undefined> {
  const name = pattern.nodes.at(-1) ?? "";
  const mayBeTag = pattern.nodes.at(-2) === "**";
  if (mayBeTag && (await tagKeysBelow(run, parentOf(pattern.nodes))).has(name))
    return `${NO_SERIES} match ${pattern.text}: ${name} is a tag, so write TAGS(${name})`;
  const own = mayBeTag ? ownSeriesOf(pattern) : undefined;
  if (own !== undefined && (await someSeries(run, [own.text], 1)).length > 0)
    return `${NO_SERIES} match ${pattern.path}: write FROM ${parentOf(own.nodes)} for the series of that device itself`;
  return noteOn(run, pattern);
}

/** Turns `device.**.name` into a pattern for that measurement of the device itself, which `**` does not match. */
function ownSeriesOf({ nodes }: PathPattern): PathPattern | undefined {
  if (nodes.length < 4 || nodes.indexOf("**") !== nodes.length - 2) return undefined;
  const { text, isExact } = new PathPattern(nodes.toSpliced(-2, 1).join("."));
  return new PathPattern(isExact ? text : `${text}!`);
}

function parentOf(nodes: readonly string[]): string {
  return nodes.slice(0, -1).join(".");
}

/**
 * Adds a note if one of the `suspects` among the selected patterns leaves out a series without tags. Line protocol
 * stores a line without tags in the device that is above those with tags.
 */
async function noteUntagged(
  run: QueryRun,
  selected: readonly string[],
  suspects: readonly string[] = selected,
): Promise<void> {
  if (suspects.length === 0 || selected.length > MAX_PATTERNS) return;
  const patterns = selected.map((text) => new PathPattern(text));
  const paths = new Set(patterns.map(({ path }) => path));
  const own = suspects
    .flatMap((text) => ownSeriesOf(new PathPattern(text)) ?? [])
    .filter(({ path }) => !paths.has(path));
  if (own.length === 0) return;
  const groups = run.cluster.groupsOf(own.map(({ nodes }) => new PathPattern(parentOf(nodes))));
  const texts = own.map(({ text }) => text);
  const found = await someSeries(run, texts, 1, groups);
  const omitted = found.find((nodes) => !patterns.some((pattern) => pattern.matches(nodes)));
  if (omitted === undefined) return;
  const device = parentOf(omitted);
  addNote(
    run,
    `${omitted.join(".")} has no tags in its path and is left out: to include it, write FROM ${device}, ${device}.**`,
  );
}

/** Like `noteMissing`, for a query in which the condition on tags may be the reason. */
async function noteUnchosen(run: QueryRun, missing: readonly string[], condition: Predicate): Promise<void> {
  const { path, nodes } = new PathPattern(missing[0] ?? "root");
  const note = (hint: string | undefined) =>
    addNote(run, `${NO_SERIES} match ${path} and the condition on tags${hint === undefined ? "" : `: ${hint}`}`);
  const known = await tagKeysBelow(run, path);
  if (known.size > 0) return note(hintOnKeys(known, leafSeries(condition).flat()));
  const device = parentOf(nodes);
  if (nodes.length > 2 && !nodes.includes("**") && (await tagKeysBelow(run, `${device}.**.${nodes.at(-1)}`)).size > 0)
    return note(`write FROM ${device}.** for the devices with tags`);
  if ((await someSeries(run, [path], 1)).length > 0) return note(hintOnKeys(known, []));
  await noteMissing(run, missing.slice(0, 1));
}

/** Adds notes about the measurements that no device of FROM has. */
export async function noteMeasurements(
  run: QueryRun,
  from: readonly string[],
  names: readonly string[],
): Promise<void> {
  const [device = "root"] = from;
  const exists = async (patterns: readonly string[]) => (await someSeries(run, patterns, 1)).length > 0;
  for (const name of names.slice(0, MAX_NAMES)) {
    if (run.notes.length >= MAX_NOTES) return;
    if (await exists(from.map((path) => `${path}.${name}`))) continue;
    if (!device.includes("**") && (await exists([`${device}.**.${name}`])))
      return addNote(run, `${NO_SERIES} match ${device}.${name}: write FROM ${device}.** for the devices below it`);
    await noteMissing(run, [`${device}.${name}`]);
  }
}

/** Adds a note if no series of FROM has one of the tag keys. */
async function noteUnknownKeys(run: QueryRun, from: readonly string[], keys: readonly string[]): Promise<void> {
  if (from.length > MAX_NAMES) return;
  const known = new Set<string>();
  for (const path of from) for (const key of await tagKeysBelow(run, path)) known.add(key);
  const hint = hintOnKeys(known, keys);
  if (hint !== undefined) addNote(run, `series of ${from.join(", ")}: ${hint}`);
}

/** Adds a note if SHOW TAG finds nothing because of its path or one of its keys. */
export async function noteUnknownKey(run: QueryRun, path: string, keys: readonly string[]): Promise<void> {
  const hint = hintOnKeys(await tagKeysBelow(run, path), keys);
  if (hint !== undefined) addNote(run, `${NO_SERIES} found below ${path}: ${hint}`);
}

/** Names the first of the keys that is not among the path's `known` keys, and suggests a correction. */
export function hintOnKeys(known: ReadonlySet<string>, keys: readonly string[]): string | undefined {
  if (known.size === 0) return "the path has no series with tags";
  const unknown = known.size < MAX_NOTED_KEYS ? keys.find((key) => !known.has(key)) : undefined;
  const meant = closestName(unknown, known);
  if (unknown === undefined) return undefined;
  return `none has a tag ${unknown || "''"}${meant === undefined ? "" : `, did you mean ${meant}?`}`;
}

function addNote(run: QueryRun, note: string | undefined): void {
  if (note !== undefined && !run.notes.includes(note)) run.notes.push(note);
}

/** Adds a note if no group has a result for a SHOW or COUNT path. It only peeks, so no rows are consumed. */
export async function noteNothing(run: QueryRun, path: string, replies: readonly GroupReply[]): Promise<void> {
  if (!run.rules.hasNotes) return;
  const first = await Promise.all(replies.map((reply) => reply.peekRows()));
  if (first.every((rows) => rows === undefined)) addNote(run, await noteOn(run, new PathPattern(path)));
}

/** Returns a note that names the first missing node and suggests a correction, or undefined if the path exists. */
async function noteOn(run: QueryRun, pattern: PathPattern): Promise<string | undefined> {
  const { nodes, exactPrefix } = pattern;
  const exact = exactPrefix.slice(0, MAX_NODES);
  // All databases matter only if the first name is wrong.
  const near = run.cluster.storageGroups(exact.slice(0, 2).join(".") || "root");
  const groups = near.length > 0 ? near : run.cluster.storageGroups();
  const around = [...(await seriesAround(run, exact)), ...groups.map(splitPath)];
  const depth = Math.max(1, ...around.map((path) => agreeing(nodes, path)));
  const isBelow = depth < exact.length;
  if (depth === nodes.length && pattern.isExact) return undefined;
  const name = isBelow ? exact.slice(0, depth + 1).join(".") : pattern.text;
  const there = new Set(around.flatMap((path) => (agreeing(nodes, path) === depth ? (path[depth] ?? []) : [])));
  const computed = isBelow ? undefined : computationIn(name);
  if (computed?.split(" ").every((part) => /^(?:\W|\d+$)/.test(part) || there.has(part)))
    return `${NO_SERIES} match ${name}, did you mean ${computed}?`;
  const meant = closestName(nodes[depth], there);
  const better = meant === undefined ? undefined : nodes.with(depth, meant).slice(0, isBelow ? depth + 1 : undefined);
  const hint = better === undefined ? "" : `, did you mean ${better.join(".")}?`;
  const note = `${NO_SERIES} ${isBelow ? "below" : "match"} ${name}${hint}`;
  return computed === undefined ? note : `${note}${better === undefined ? "." : ""} To compute, write ${computed}`;
}

/** Returns series near the path, split into nodes: from each group, some below the longest prefix that it has. */
function seriesAround(run: QueryRun, exact: readonly string[]): Promise<string[][]> {
  const above = exact.map((_, at) => exact.slice(0, exact.length - at).join("."));
  return someSeries(run, above.length === 0 ? ["root"] : above, SERIES_A_GROUP);
}

/** Returns up to `limit` matching series of each group, split into nodes. */
export async function someSeries(
  run: QueryRun,
  patterns: readonly string[],
  limit: number,
  groups = run.cluster.groupsOf([new PathPattern("root.**")]),
): Promise<string[][]> {
  const operation = { kind: "listSeries", limit } as const;
  const replies = run.openAll([...new Set(groups)], plainFragment(run, { patterns, range: ALL_TIMES }, operation));
  const paths: string[][] = [];
  for (const reply of replies)
    for await (const { columns } of reply.batches())
      for (const path of columns[0] === undefined ? [] : valuesIn(columns[0])) paths.push(splitPath(String(path)));
  return paths;
}

/** Counts the leading nodes in which the path matches the pattern. `**` ends the comparison. */
function agreeing(pattern: readonly string[], path: readonly string[]): number {
  const end = pattern.findIndex(
    (node, at) => node === "**" || (node !== "*" && node !== path[at]) || at >= path.length,
  );
  return end < 0 ? pattern.length : end;
}

/** Returns the name that was probably meant. Up to a third of the characters may differ. */
export function closestName(written: string | undefined, names: ReadonlySet<string>): string | undefined {
  if (written === undefined || written === "*" || written === "**") return undefined;
  let best: string | undefined;
  let bestDistance = Math.max(1, Math.floor(written.length / 3)) + 1;
  for (const name of names) {
    // Break ties in favor of a name that starts with what was written.
    const distance = editDistance(written, name) - (name.startsWith(written) ? 0.5 : 0);
    if (distance < bestDistance) [best, bestDistance] = [name, distance];
  }
  return best;
}

/**
 * Adds notes about names that no device has, which would otherwise only show as nulls or as an empty result. It reads
 * the first batch, and asks the groups for names only if that batch gives a reason to. Returns all batches.
 */
export async function notedBatches(
  run: QueryRun,
  select: SelectStatement,
  { columns, batches }: Rows,
): Promise<AsyncGenerator<ColumnBatch>> {
  const { from, items, where, tagCondition, alignByTags } = select;
  const first = await batches.next();
  const set = first.done === true ? undefined : partitioned(first.value).partitions[0];
  const paths = from.map(({ text }) => text);
  const named = [...items.map(({ expression }) => expression), where, tagCondition].flatMap(seriesIn);
  const textsOf = (some: readonly PathText[]) => [
    ...new Set(some.flatMap(({ text, isReference }) => (isReference ? [] : text))),
  ];
  const hasAllSeries = run.received.series > 0 && columns.every(({ isMissing }) => isMissing !== true);
  const measurements = items.flatMap(({ expression }) => seriesIn(expression)).filter(({ isTag }) => isTag !== true);
  // If the selected series exist, only a condition on other names can be why there are no rows.
  const selected = new Set(hasAllSeries ? textsOf(measurements) : []);
  const unsure = textsOf(named.filter(({ isTag, text }) => isTag !== true && !selected.has(text)));
  if (set === undefined || !hasAllSeries) await noteMeasurements(run, paths, unsure);
  // A missing tag sorts first, so the first set lacks every key that no device has.
  const values = set === undefined ? undefined : valuesOfSet(set);
  const foundNothing = set === undefined && !hasAllSeries;
  const keys =
    alignByTags?.keys.filter((key, at) => replicaKeyOf(key, select) === key && (foundNothing || values?.[at] === "")) ??
    [];
  if (foundNothing) keys.push(...textsOf(named.filter(({ isTag }) => isTag === true)));
  const hasOnlyHints = (): boolean => run.notes.every((note) => note.startsWith("hint: "));
  if (keys.length > 0 && (set !== undefined || hasOnlyHints())) await noteUnknownKeys(run, paths, keys);
  if (tagCondition === undefined && hasOnlyHints())
    await noteUntagged(
      run,
      paths.flatMap((path) => Array.from(selected, (name) => `${path}.${name}`)),
    );
  return (async function* () {
    try {
      if (first.done !== true) yield first.value;
      yield* batches;
    } finally {
      await batches.return(undefined);
    }
  })();
}
