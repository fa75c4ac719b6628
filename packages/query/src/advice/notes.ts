import { PathPattern, parentOf, poll, type Steps, waitFor } from "@ringtide/common";
import { type PathText, seriesIn } from "@ringtide/sql";
import type { ColumnBatch } from "@ringtide/tsfile";
import type { TagValues } from "../api.ts";
import { type BoundSelect, keyNamesOf, seriesInputOf } from "../bound-select.ts";
import { Catalog } from "../coordinator/catalog.ts";
import { addNote, hintOnKeys, noMatch, noteOn, withoutSeries } from "../coordinator/missing-paths.ts";
import type { QueryRun } from "../coordinator/reply.ts";
import type { Predicate, Rows, Source } from "../model.ts";
import { type Note, plainNote } from "../note.ts";
import { partitioned, withFirst } from "../partitions.ts";
import { replicaKeyOf } from "../plan/keys.ts";
import { leafSeries } from "../plan/range.ts";
import { isExact, type MatchedSeries, missingNames } from "../series.ts";
import { valuesOfSet } from "../set-batch.ts";

const MAX_NOTES = 3;
/** The maximum number of names to check with one request each. */
const MAX_NAMES = 8;
/** A query with more patterns is not checked for series without tags. */
const MAX_PATTERNS = 256;

/** Adds the notes of a SELECT about the series that it has not found, or has left out. */
export async function noteSelected(run: QueryRun, source: Source, found: MatchedSeries): Promise<void> {
  if (!source.rules.hasNotes || source.pathTags?.rowMarker !== undefined) return;
  const unreported = await withoutSeries(run, source.unreportedNames?.filter((paths) => !paths.every(isExact)) ?? []);
  const missing = [...missingNames(source, found), ...unreported.flatMap((patterns) => patterns.slice(0, 1))];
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
    addNote(run, pattern.isExact ? missingSeries(pattern.text) : await noteOnPattern(run, pattern));
  }
}

function missingSeries(path: string): Note {
  return { kind: "missingSeries", level: "note", text: `no series ${path}`, path };
}

/** Users of other databases write a tag like a column, as in `WHERE host = 'web1'`. */
async function noteOnPattern(run: QueryRun, pattern: PathPattern): Promise<Note | undefined> {
  const name = pattern.nodes.at(-1) ?? "";
  const mayBeTag = pattern.nodes.at(-2) === "**";
  if (mayBeTag && (await new Catalog(run).tagKeys(parentOf(pattern.nodes))).has(name))
    return noMatch(`no series match ${pattern.text}: ${name} is a tag, so write TAGS(${name})`, pattern.text);
  const own = mayBeTag ? ownSeriesOf(pattern) : undefined;
  if (own !== undefined && (await new Catalog(run).hasSeries([own.text])))
    return noMatch(
      `no series match ${pattern.path}: write FROM ${parentOf(own.nodes)} for the series of that device itself`,
      pattern.path,
    );
  return noteOn(run, pattern);
}

/** Turns `device.**.name` into a pattern for that measurement of the device itself, which `**` does not match. */
function ownSeriesOf({ nodes }: PathPattern): PathPattern | undefined {
  if (nodes.length < 4 || nodes.indexOf("**") !== nodes.length - 2) return undefined;
  const { text, isExact } = new PathPattern(nodes.toSpliced(-2, 1).join("."));
  return new PathPattern(isExact ? text : `${text}!`);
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
  const found = await new Catalog(run).someSeries(texts, 1, groups);
  const omitted = found.find((nodes) => !patterns.some((pattern) => pattern.matches(nodes)));
  if (omitted === undefined) return;
  const device = parentOf(omitted);
  addNote(
    run,
    plainNote(
      `${omitted.join(".")} has no tags in its path and is left out: to include it, write FROM ${device}, ${device}.**`,
    ),
  );
}

/** Like `noteMissing`, for a query in which the condition on tags may be the reason. */
async function noteUnchosen(run: QueryRun, missing: readonly string[], condition: Predicate): Promise<void> {
  const { path, nodes } = new PathPattern(missing[0] ?? "root");
  const note = (hint: string | undefined) =>
    addNote(run, noMatch(`no series match ${path} and the condition on tags${hint === undefined ? "" : `: ${hint}`}`));
  const known = await new Catalog(run).tagKeys(path);
  if (known.size > 0) return note(hintOnKeys(known, leafSeries(condition).flat()));
  const device = parentOf(nodes);
  if (
    nodes.length > 2 &&
    !nodes.includes("**") &&
    (await new Catalog(run).tagKeys(`${device}.**.${nodes.at(-1)}`)).size > 0
  )
    return note(`write FROM ${device}.** for the devices with tags`);
  if (await new Catalog(run).hasSeries([path])) return note(hintOnKeys(known, []));
  await noteMissing(run, missing.slice(0, 1));
}

/** Adds notes about the measurements that no device of FROM has. */
export async function noteMeasurements(
  run: QueryRun,
  from: readonly string[],
  names: readonly string[],
): Promise<void> {
  const [device = "root"] = from;
  const exists = async (patterns: readonly string[]) => await new Catalog(run).hasSeries(patterns);
  for (const name of names.slice(0, MAX_NAMES)) {
    if (run.notes.length >= MAX_NOTES) return;
    if (await exists(from.map((path) => `${path}.${name}`))) continue;
    const missing = `${device}.${name}`;
    if (!device.includes("**") && (await exists([`${device}.**.${name}`])))
      return addNote(
        run,
        noMatch(`no series match ${missing}: write FROM ${device}.** for the devices below it`, missing),
      );
    await noteMissing(run, [missing]);
  }
}

/** Adds a note if no series of FROM has one of the tag keys. */
async function noteUnknownKeys(run: QueryRun, from: readonly string[], keys: readonly string[]): Promise<void> {
  if (from.length > MAX_NAMES) return;
  const known = new Set<string>();
  for (const path of from) for (const key of await new Catalog(run).tagKeys(path)) known.add(key);
  const hint = hintOnKeys(known, keys);
  if (hint !== undefined) addNote(run, plainNote(`series of ${from.join(", ")}: ${hint}`));
}

/**
 * Adds notes about names that no device has, which would otherwise only show as nulls or as an empty result. It reads
 * the first batch, and asks the groups for names only if that batch gives a reason to. Returns all batches.
 */
export function* notedBatches(
  run: QueryRun,
  select: BoundSelect,
  { columns, batches }: Rows,
): Steps<AsyncGenerator<ColumnBatch>> {
  const first = yield* waitFor(poll(batches));
  const set = first.done === true ? undefined : partitioned(first.value).partitions[0];
  const hasAllSeries = run.seriesCount > 0 && columns.every(({ isMissing }) => isMissing !== true);
  const hasAllKeys = set !== undefined && (select.partitionBy.length === 0 || !valuesOfSet(set).includes(""));
  if (!hasAllSeries || !hasAllKeys || select.parameters.tagCondition === undefined)
    yield noteNamesOfSets(run, select, set, hasAllSeries);
  return withFirst(first, batches);
}

/** `set` is the first one of the result. */
async function noteNamesOfSets(
  run: QueryRun,
  select: BoundSelect,
  set: string | undefined,
  hasAllSeries: boolean,
): Promise<void> {
  const { items, where } = select;
  const { tagCondition } = select.parameters;
  const paths = seriesInputOf(select).from;
  const named = [...items.map(({ expression }) => expression), where].flatMap(seriesIn);
  const textsOf = (some: readonly PathText[]) => [
    ...new Set(some.flatMap(({ text, isReference }) => (isReference ? [] : text))),
  ];
  const measurements = items.flatMap(({ expression }) => seriesIn(expression)).filter(({ isTag }) => isTag !== true);
  // If the selected series exist, only a condition on other names can be why there are no rows.
  const selected = new Set(hasAllSeries ? textsOf(measurements) : []);
  const unsure = textsOf(named.filter(({ isTag, text }) => isTag !== true && !selected.has(text)));
  if (set === undefined || !hasAllSeries) await noteMeasurements(run, paths, unsure);
  // A missing tag sorts first, so the first set lacks every key that no device has.
  const values = set === undefined ? undefined : valuesOfSet(set);
  const foundNothing = set === undefined && !hasAllSeries;
  const keys = keyNamesOf(select).filter(
    (key, at) => replicaKeyOf(key, select) === key && (foundNothing || values?.[at] === ""),
  );
  if (foundNothing)
    keys.push(
      ...new Set([...textsOf(named.filter(({ isTag }) => isTag === true)), ...leafSeries(tagCondition).flat()]),
    );
  const hasOnlyHints = (): boolean => run.notes.every(({ level }) => level === "hint");
  if (keys.length > 0 && (set !== undefined || hasOnlyHints())) await noteUnknownKeys(run, paths, keys);
  if (tagCondition === undefined && hasOnlyHints())
    await noteUntagged(
      run,
      paths.flatMap((path) => Array.from(selected, (name) => `${path}.${name}`)),
    );
}
