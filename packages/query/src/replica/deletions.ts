/* The replica's part of deletion by tag, and of EXPLAIN DELETE. */

import { ByteReader, ByteWriter, type Clock, hexBytes, hexText, PathPattern } from "@ringtide/common";
import {
  deviceKey,
  matchAliases,
  type ScannedSeries,
  type Series,
  type TagTest,
  type TimeRange,
} from "@ringtide/engine";
import { DEVICE_TAG, type Expression } from "@ringtide/sql";
import {
  columnFromValues,
  DataType,
  isPresent,
  lowerBound,
  seriesTypeOf,
  type TimeVector,
  timeAt,
  typeName,
} from "@ringtide/tsfile";
import { QueryPacer } from "../budget.ts";
import { textColumn } from "../columns.ts";
import { leafSeries } from "../plan/range.ts";
import { tagPredicateOf } from "../plan/select.ts";
import { hullOf } from "../ranges.ts";
import { readPredicate, writePredicate } from "../wire/predicate.ts";
import { encodeRows } from "../wire/rows.ts";
import { ANY_STATISTICS } from "./activity.ts";
import type { ReplicaContext } from "./resolve.ts";
import { TagChoice } from "./tag-choice.ts";

const SERIES_PER_STEP = 4096;
/** The memory of an entry in a set of ids or paths. */
const ENTRY_BYTES = 32;
const NEVER = new AbortController().signal;

/** Encodes the condition of a `SeriesFilter`. The list of deletions stores it, so later releases must read it. */
export async function encodeTagCondition(condition: Expression, clock: Clock): Promise<string> {
  const predicate = tagPredicateOf(condition);
  // An invalid pattern must fail before the deletion is listed, because UNDO evaluates the listed conditions.
  await new TagChoice(predicate, new QueryPacer(clock, NEVER)).passing([{ device: "root" }]);
  const out = new ByteWriter();
  writePredicate(out, predicate);
  return hexText(out.view());
}

/** Compiles the output of `encodeTagCondition`. */
export function compileTagTest(condition: string, clock: Clock): TagTest {
  const predicate = readPredicate(new ByteReader(hexBytes(condition), "condition on tags"));
  const choice = new TagChoice(predicate, new QueryPacer(clock, NEVER));
  return (series) => choice.passing(series);
}

/** Sends one row: an empty key, the numbers of devices, series and points, and 1 if there are more devices. */
export async function* countDeleted(
  context: ReplicaContext,
  maxDevices: number,
  ranges: readonly TimeRange[],
): AsyncGenerator<Uint8Array> {
  const { fragment, pacer, budget } = context;
  const condition = fragment.pathTags?.condition;
  const choice = condition && new TagChoice(condition, pacer);
  const devices = new Set<string>();
  let series = 0;
  let points = 0;
  let hasMore = false;
  for (const candidates of matchedSeries(context)) {
    const chosen = Array.from((await choice?.passing(candidates)) ?? candidates);
    const known = devices.size;
    for (const { device } of chosen) if (devices.size < maxDevices) devices.add(device);
    budget.reserve((devices.size - known) * ENTRY_BYTES);
    const counted = chosen.filter(({ device }) => devices.has(device));
    series += counted.length;
    if (counted.length > 0 && ranges.length > 0) points += await countPoints(context, counted, ranges);
    hasMore = counted.length < chosen.length;
    if (hasMore) break;
    await pacer.pace();
  }
  const counts = [devices.size, series, points, Number(hasMore)].map((count) =>
    columnFromValues(DataType.INT64, [count]),
  );
  yield* encodeRows(0, { rows: 1, times: undefined, columns: [textColumn([""]), ...counts] });
}

/** Sends a row for each series: its device, its measurement and its type. */
export async function* listDeleted(context: ReplicaContext): AsyncGenerator<Uint8Array> {
  const { fragment, pacer } = context;
  const condition = fragment.pathTags?.condition;
  const choice = condition && new TagChoice(condition, pacer);
  for (const candidates of matchedSeries(context)) {
    const chosen = Array.from((await choice?.passing(candidates)) ?? candidates);
    const columns = [
      textColumn(chosen.map(({ device }) => device)),
      textColumn(chosen.map(({ measurement }) => measurement)),
      textColumn(chosen.map((series) => typeName(seriesTypeOf(series)))),
    ];
    if (chosen.length > 0) yield* encodeRows(0, { rows: chosen.length, times: undefined, columns });
    await pacer.pace();
  }
}

/**
 * Finds the series that match only because they lack a tag that an older series of their device has. Releases up to 0.5.0
 * did not pass tags on. Sends at most one row: the path of such a series, and their number.
 */
export async function* countUntagged(context: ReplicaContext): AsyncGenerator<Uint8Array> {
  const { fragment, pacer, reader } = context;
  const condition = fragment.pathTags?.condition;
  if (condition === undefined || !reader.schema.hasStoredTags) return;
  const choice = new TagChoice(condition, pacer);
  const tested = leafSeries(condition).flat();
  const keys = Array.from(new Set(tested), (key) => (key === DEVICE_TAG ? "device" : key));
  let example: Series | undefined;
  let count = 0;
  for (const candidates of matchedSeries(context)) {
    const chosen = Map.groupBy(await choice.passing(candidates), ({ device }) => device);
    const tagged = Array.from(chosen).flatMap(([device, own]) =>
      withOlderTags(own, reader.schema.ofDevice(device), keys),
    );
    const passing = await choice.passing(tagged);
    example ??= tagged.find((series) => !passing.has(series));
    count += tagged.length - passing.size;
    await pacer.pace();
  }
  if (example === undefined) return;
  const columns = [textColumn([`${example.device}.${example.measurement}`]), columnFromValues(DataType.INT64, [count])];
  yield* encodeRows(0, { rows: 1, times: undefined, columns });
}

/** Returns the chosen series that lack some of these tags, with the values of the oldest series that have them. */
function withOlderTags(chosen: readonly Series[], ofDevice: readonly Series[], keys: readonly string[]): Series[] {
  const oldest = keys.flatMap((key) => {
    const holder = ofDevice.find(({ tags }) => tags?.has(key));
    return holder === undefined ? [] : [{ id: holder.id, key, value: holder.tags?.get(key) as string }];
  });
  return chosen.flatMap((series) => {
    // A series that has the device's pair but not the tag was left without it on purpose.
    const lacked = oldest.filter(
      ({ id, key }) => id < series.id && !series.tags?.has(key) && !series.settings?.has(deviceKey("tags", key)),
    );
    if (lacked.length === 0) return [];
    const tags = new Map(series.tags);
    for (const { key, value } of lacked) tags.set(key, value);
    return [{ ...series, tags }];
  });
}

/** Yields each series once that is at or below a match of a pattern, or whose alias matches. */
function* matchedSeries({ fragment, reader: { schema }, budget }: ReplicaContext): Generator<readonly Series[]> {
  const seen = fragment.patterns.length > 1 || schema.hasAliases ? new Set<number>() : undefined;
  const batch: Series[] = [];
  for (const pattern of fragment.patterns.map((text) => PathPattern.fromLog(text))) {
    const aliased = schema.hasAliases ? matchAliases(schema, pattern) : [];
    for (const matches of [schema.match(pattern, { prefix: true }), aliased])
      for (const series of matches) {
        if (seen !== undefined) {
          if (seen.has(series.id)) continue;
          budget.reserve(ENTRY_BYTES);
          seen.add(series.id);
        }
        if (batch.push(series) === SERIES_PER_STEP) yield batch.splice(0);
      }
    yield batch.splice(0);
  }
}

async function countPoints(
  { reader, signal, pacer }: ReplicaContext,
  series: readonly Series[],
  ranges: readonly TimeRange[],
): Promise<number> {
  const byDevice = Map.groupBy(series, ({ device }) => device);
  // Devices that share a list of series also share batches.
  const shared = new Map<string, readonly ScannedSeries[]>();
  const lists = Array.from(byDevice.values(), (own) => {
    const list = own.map((one) => ({ measurement: one.measurement, type: seriesTypeOf(one) }));
    const key = JSON.stringify(list);
    if (!shared.has(key)) shared.set(key, list);
    return shared.get(key);
  });
  const range = ranges.reduce(hullOf);
  const isOneRange = ranges.length === 1;
  const request = {
    devices: Array.from(byDevice.keys()),
    range,
    ...(isOneRange && { statistics: ANY_STATISTICS }),
    signal,
  };
  let points = 0;
  for await (const batch of reader.scan({ ...request, seriesOf: (at) => lists[at] ?? [] })) {
    if (pacer.isDue) await pacer.pace();
    if (batch.kind === "statistics") {
      for (const { statistics } of batch.entries) points += statistics.count;
      continue;
    }
    const { count, from, to } = batch.runs;
    for (let run = 0; run < count; run++)
      for (const [first, end] of rowsInRanges(batch.times, from[run] as number, to[run] as number, ranges))
        for (const column of batch.columns)
          for (let row = first; row < end; row++) if (isPresent(column, row)) points++;
  }
  return points;
}

/** Yields the first row and the end of each part of the rows [first, end) that lies in one of the ranges. */
function* rowsInRanges(
  times: TimeVector,
  first: number,
  end: number,
  ranges: readonly TimeRange[],
): Generator<readonly [number, number]> {
  if (first === end) return;
  const firstTime = timeAt(times, first);
  const lastTime = timeAt(times, end - 1);
  const offsets = times.offsets.subarray(first, end);
  const rowAt = (time: bigint): number => first + lowerBound(offsets, Number(time - times.base));
  for (const { from, to } of ranges) {
    if (from > lastTime) return;
    if (to >= firstTime) yield [rowAt(from), rowAt(to + 1n)];
  }
}
