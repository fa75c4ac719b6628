import { PathPattern } from "@ringtide/common";
import { matchAliases, type Series } from "@ringtide/engine";
import type { SchemaSearch } from "@ringtide/sql";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import { compilePredicate, type RowMask } from "../operators/filter.ts";
import { isEmptyRange } from "../ranges.ts";
import { pathOf } from "../series.ts";
import { withOthers } from "./alias-reader.ts";
import type { ReplicaContext } from "./resolve.ts";

/** Yields the series for SHOW and COUNT: those at or below the patterns that satisfy WHERE, in path order. */
export async function* foundSeries(
  context: ReplicaContext,
  patterns = context.fragment.patterns,
): AsyncGenerator<Series> {
  const { pacer, fragment } = context;
  const { search } = fragment;
  const fits = search && seriesTest(search);
  const activity = activityOf(context);
  for (const text of patterns)
    for (const series of candidates(context, new PathPattern(text))) {
      if (pacer.isDue) await pacer.pace();
      if (fits?.(series) === false) continue;
      if (activity === undefined || (await activity.hasPoint(series.device, [series.measurement]))) yield series;
    }
}

function candidates({ fragment, reader: { schema } }: ReplicaContext, pattern: PathPattern): Iterable<Series> {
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
export async function* foundDevices(context: ReplicaContext): AsyncGenerator<string> {
  const { pacer, fragment, reader } = context;
  const { search } = fragment;
  const activity = activityOf(context);
  for (const text of fragment.patterns)
    for (const device of reader.schema.matchDevices(new PathPattern(text))) {
      if (pacer.isDue) await pacer.pace();
      if (search !== undefined && !deviceFits(context, device, search)) continue;
      const names = activity && reader.schema.ofDevice(device).map(({ measurement }) => measurement);
      if (names === undefined || (await activity?.hasPoint(device, names))) yield device;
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

/** Returns undefined if WHERE has no time condition. */
function activityOf(context: ReplicaContext): Activity | undefined {
  return context.fragment.needsPoint === true ? new Activity(context) : undefined;
}

/** Checks whether series have points that satisfy the fragment's time condition. */
class Activity {
  readonly #context: ReplicaContext;
  readonly #judge: RowMask | undefined;

  constructor(context: ReplicaContext) {
    const { predicate } = context.fragment;
    this.#context = context;
    this.#judge = predicate && compilePredicate(predicate, () => []);
  }

  async hasPoint(device: string, names: readonly string[]): Promise<boolean> {
    const { reader, fragment, signal } = this.#context;
    const { range } = fragment;
    const measurements = names.filter((name) => reader.schema.find(device, name) !== undefined);
    if (measurements.length === 0 || isEmptyRange(range)) return false;
    for await (const batch of reader.scan({ device, measurements, range, descending: false, signal }))
      if (batch.rows > 0 && (this.#judge?.(batch).includes(1) ?? true)) return true;
    return false;
  }
}
