import { PathPattern } from "@ringtide/common";
import { matchAliases, type Series } from "@ringtide/engine";
import type { SchemaSearch } from "@ringtide/sql";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import { pathOf } from "../series.ts";
import { ACTIVITY_BYTES, Activity } from "./activity.ts";
import { withOthers } from "./alias-reader.ts";
import type { ReplicaContext } from "./resolve.ts";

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
  const { search, needsPoint } = context.fragment;
  const fits = search === undefined ? () => true : seriesTest(search);
  const select = (series: readonly Series[]) => (needsPoint === true ? Activity.ofSeries(context, series) : series);
  for (const text of patterns)
    yield* found(context, { candidates: seriesBelow(context, new PathPattern(text)), fits, select }, wanted);
}

function seriesBelow({ fragment, reader: { schema } }: ReplicaContext, pattern: PathPattern): Iterable<Series> {
  const { search, hasProperties } = fragment;
  const below = { prefix: true };
  const named = search?.kind === "tag" ? schema.matchTag(pattern, below, search) : schema.match(pattern, below);
  return hasProperties === true && schema.hasAliases ? withOthers(named, matchAliases(schema, pattern)) : named;
}

function seriesTest(search: SchemaSearch): (series: Series) => boolean {
  switch (search.kind) {
    case "tag": {
      const { key, value, isPart } = search;
      return ({ tags }) => (isPart ? tags?.get(key)?.includes(value) === true : tags?.get(key) === value);
    }
    case "path": {
      const part = search.part.toLowerCase();
      return (series) => pathOf(series).toLowerCase().includes(part);
    }
    case "type":
      return (series) => typeName(seriesTypeOf(series)) === search.type;
    case "template":
      return () => false;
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

function deviceFits({ reader }: ReplicaContext, device: string, search: SchemaSearch): boolean {
  if (search.kind === "path") return device.toLowerCase().includes(search.part.toLowerCase());
  if (search.kind !== "template") return false;
  const template = reader.schema.factsOf(device)?.template;
  // As with null values, a device without a template matches neither `= name` nor `!= name`.
  if (template === undefined) return search.name === undefined && !search.negated;
  return (template === search.name) !== search.negated;
}
