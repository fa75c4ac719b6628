import { PathPattern } from "@ringtide/common";
import { matchAliases, type Series, type TagFilter } from "@ringtide/engine";
import type { SchemaSearch } from "@ringtide/sql";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import { ACTIVITY_BYTES, Activity } from "./activity.ts";
import { withOthers } from "./alias-schema.ts";
import type { ReplicaContext } from "./resolve.ts";
import { termsFilter, wordFilter } from "./search-terms.ts";
import { type Run, type RunFilter, seriesRuns, type Walk } from "./series-runs.ts";

/** The most series or devices that are yielded at once. */
const CHUNK_SIZE = 4096;
/** The series whose points are checked together may take an eighth of the query's memory. More need fewer reads. */
const MEMORY_PARTS = 8;
const ITEMS_PER_STEP = 16;

interface Search<Item, Found> {
  readonly candidates: Iterable<Item>;
  readonly fits: (item: Item) => boolean;
  /** The number of series that an item stands for. */
  readonly sizeOf?: (item: Item) => number;
  /** Returns the results for some items that fit. */
  readonly select: (items: readonly Item[]) => Promise<readonly Found[]> | readonly Found[];
}

/** Yields the results in chunks. If only `wanted` results will be read, it starts with that many items. */
async function* found<Item, Found>(
  { fragment, budget, pacer }: ReplicaContext,
  { candidates, fits, sizeOf, select }: Search<Item, Found>,
  wanted = Number.POSITIVE_INFINITY,
): AsyncGenerator<readonly Found[]> {
  const maxSize = fragment.needsPoint === true ? budget.maxBytes / MEMORY_PARTS / ACTIVITY_BYTES : CHUNK_SIZE;
  async function* chunksOf(items: readonly Item[]): AsyncGenerator<readonly Found[]> {
    const selected = await select(items);
    for (let at = 0; at < selected.length; at += CHUNK_SIZE) {
      await pacer.pace();
      yield selected.slice(at, at + CHUNK_SIZE);
    }
  }
  let items: Item[] = [];
  let [steps, size, fullSize] = [0, 0, Math.min(wanted, maxSize)];
  for (const item of candidates) {
    if (++steps % ITEMS_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    if (!fits(item)) continue;
    items.push(item);
    size += sizeOf?.(item) ?? 1;
    if (size < fullSize) continue;
    yield* chunksOf(items);
    [items, size, fullSize] = [[], 0, Math.min(4 * fullSize, maxSize)];
  }
  if (items.length > 0) yield* chunksOf(items);
}

/** Yields the series for SHOW and COUNT: those at or below the patterns that satisfy WHERE, in path order. */
export async function* foundSeries(
  context: ReplicaContext,
  patterns: readonly string[],
  wanted?: number,
): AsyncGenerator<readonly Series[]> {
  const select = (runs: readonly Run[]) => {
    const series: Series[] = [];
    for (const run of runs) for (const one of run) series.push(one);
    return context.fragment.needsPoint === true ? Activity.ofSeries(context, series) : series;
  };
  for (const text of patterns) yield* found(context, { ...runsBelow(context, text, {}), select }, wanted);
}

/** Like `foundSeries`, but in runs that are ordered only down to the walk's level. */
export async function* foundRuns(
  context: ReplicaContext,
  patterns: readonly string[],
  walk: Walk,
): AsyncGenerator<readonly Run[]> {
  if (context.fragment.needsPoint === true)
    for await (const series of foundSeries(context, patterns)) yield series.map((one) => [one]);
  else
    for (const text of patterns) yield* found(context, { ...runsBelow(context, text, walk), select: (runs) => runs });
}

function runsBelow(context: ReplicaContext, text: string, walk: Walk): Omit<Search<Run, never>, "select"> {
  const { search } = context.fragment;
  const pattern = new PathPattern(text);
  const candidates =
    search?.kind === "tag"
      ? taggedRuns(context, pattern, search)
      : seriesRuns(context, pattern, { ...walk, filter: search && filterOf(search) });
  return { candidates, fits: ({ length }) => length > 0, sizeOf: ({ length }) => length };
}

/** Uses the index of stored tags. */
function* taggedRuns(context: ReplicaContext, pattern: PathPattern, filter: TagFilter): Generator<Run> {
  const { schema } = context.reader;
  const { key, value, isPart } = filter;
  const named = schema.matchTag(pattern, { prefix: true }, filter);
  for (const series of schema.hasAliases ? withOthers(named, matchAliases(schema, pattern)) : named) {
    const own = series.tags?.get(key);
    yield (isPart ? own?.includes(value) === true : own === value) ? [series] : [];
  }
}

function filterOf(search: Exclude<SchemaSearch, { kind: "tag" }>): RunFilter {
  switch (search.kind) {
    case "path":
      return wordFilter(search.part, false);
    case "terms":
      return termsFilter(search);
    case "type":
      return (run) => run.filter((series) => typeName(seriesTypeOf(series)) === search.type);
    case "template":
      return () => [];
  }
}

/** Like `foundSeries`, but yields devices, in the order of their series. */
export async function* foundDevices(context: ReplicaContext, wanted?: number): AsyncGenerator<readonly string[]> {
  const { patterns, search, needsPoint } = context.fragment;
  const { schema } = context.reader;
  const fits = (device: string) => search === undefined || deviceFits(context, device, search);
  for (const text of patterns) {
    const candidates = schema.matchDevices(new PathPattern(text));
    if (needsPoint !== true) {
      yield* found(context, { candidates, fits, select: (devices) => devices }, wanted);
      continue;
    }
    const active: Search<readonly Series[], string> = {
      candidates: Iterator.from(candidates).map((device) => schema.ofDevice(device)),
      fits: ([first]) => first !== undefined && fits(first.device),
      sizeOf: ({ length }) => length,
      select: (devices) => Activity.ofDevices(context, devices),
    };
    yield* found(context, active, wanted);
  }
}

/** Yields, for each device, those of its given series that have a point in the fragment's range. */
export function activeSeriesByDevice(
  context: ReplicaContext,
  candidates: Iterable<readonly Series[]>,
): AsyncGenerator<readonly (readonly Series[])[]> {
  const select = async (devices: readonly (readonly Series[])[]): Promise<Series[][]> =>
    Array.from(Map.groupBy(await Activity.ofSeries(context, devices.flat()), ({ device }) => device).values());
  return found(context, { candidates, fits: ({ length }) => length > 0, sizeOf: ({ length }) => length, select });
}

function deviceFits({ reader }: ReplicaContext, device: string, search: SchemaSearch): boolean {
  if (search.kind === "path") return device.toLowerCase().includes(search.part.toLowerCase());
  if (search.kind !== "template") return false;
  const template = reader.schema.factsOf(device)?.template;
  // As with null values, a device without a template matches neither `= name` nor `!= name`.
  if (template === undefined) return search.name === undefined && !search.negated;
  return (template === search.name) !== search.negated;
}
