/* Finds the times at which devices have received rows: from the marks, or else from the newer files and memtables. */

import type { Pacer } from "@ringtide/common";
import { MAX_TIME, type TimeVector } from "@ringtide/tsfile";
import type { ChangedDevice, SpansRequest, TimeRange } from "../api.ts";
import type { MarkList } from "../memory/marks.ts";
import { ALL_TIMES, earlier, later } from "../reads.ts";
import type { ReadableReplica } from "../scanning/device-queue.ts";
import { type Deletion, deletionsOver, type Source } from "../sources/source.ts";
import { SeriesPatterns } from "./series-patterns.ts";

type NumberedDevice = ChangedDevice & { readonly id: number };

export interface SpanTools {
  /** Rows that are up to this far apart share a span. */
  readonly joinTicks: number;
  readonly pacer: Pacer;
}

const MAX_SPANS = 16;
/** A device with more new sources has received its history. Dividing them would cost more than it saves. */
const MAX_DIVIDED_SOURCES = 64;
/** A source is divided only at gaps of at least this share of its time range. */
const MIN_GAP_SHARE = 1 / 64;
const MARKS_PER_STEP = 1024;

export async function* spansOfMarks(
  { state }: ReadableReplica,
  marks: MarkList,
  request: SpansRequest,
  { joinTicks, pacer }: SpanTools,
): AsyncGenerator<NumberedDevice> {
  const { after, fromId = 0, signal } = request;
  const patterns = new SeriesPatterns(request.patterns);
  // A reader of a few devices must not pay for the rows of a fleet.
  const few = marks.count > MARKS_PER_STEP ? patterns.fewIds(state.schema, marks.count / 4) : undefined;
  const byDevice = new Map<number, number[]>();
  for (let mark = 0; mark < marks.count; mark++) {
    if (mark % MARKS_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    const id = marks.deviceIdAt(mark);
    if (id < fromId || few?.has(id) === false) continue;
    const own = byDevice.get(id);
    if (own === undefined) byDevice.set(id, [mark]);
    else own.push(mark);
  }
  for (const id of Float64Array.from(byDevice.keys()).sort()) {
    if (pacer.isDue) await pacer.pace();
    signal.throwIfAborted();
    const device = state.schema.table.device(id);
    if (device === undefined || !patterns.matches(device)) continue;
    const own = byDevice.get(id) as number[];
    const isExact = own.every((mark) => marks.firstIndexAt(mark) > after);
    const ranges = own.map((mark) => ({ from: marks.fromAt(mark), to: marks.toAt(mark) }));
    yield { id, device: device.path, spans: joined(ranges, joinTicks), isExact };
  }
}

/** Every row written after an index is in a source with a higher version. The caller must hold the files. */
export async function* spansOfSources(
  replica: ReadableReplica,
  request: SpansRequest,
  { joinTicks, pacer }: SpanTools,
): AsyncGenerator<NumberedDevice> {
  const { after, fromId = 0, maxTime = MAX_TIME, signal } = request;
  const { state } = replica;
  const times = { ...ALL_TIMES, to: maxTime };
  const files = replica.files().filter((file) => file.record.order > after && file.mayHaveTimes(times));
  const memtables = [...replica.flushing(), state.memtable].filter(
    ({ minTime }) => minTime !== undefined && minTime <= maxTime,
  );
  if (files.length === 0 && memtables.length === 0) return;
  const patterns = new SeriesPatterns(request.patterns);
  let nextId = fromId;
  for (const id of patterns.candidateIds(state.schema)) {
    if (id < nextId) continue;
    nextId = id + 1;
    if (pacer.isDue) await pacer.pace();
    signal.throwIfAborted();
    const device = state.schema.table.device(id);
    if (device === undefined || !patterns.matches(device)) continue;
    let sources = memtables.flatMap((memtable) => memtable.sourcesOf(id).filter(({ index }) => index > after));
    for (const file of files) if (file.mayHave(id)) sources = sources.concat(await file.sources(id, times));
    const ranges: TimeRange[] = [];
    for (const source of sources) {
      const whole = rangeOf(source, source.first, source.last);
      const kept = firstKeptTime(source, state.deletions.of(id), request.upTo);
      if (kept > earlier(whole.to, maxTime)) continue;
      const isDivided = sources.length <= MAX_DIVIDED_SOURCES && mayHaveGaps(source, joinTicks);
      for (const { from, to } of isDivided ? await partsOf(source, joinTicks) : [whole])
        if (to >= kept && from <= maxTime) ranges.push({ from: later(from, kept), to });
    }
    if (ranges.length > 0) yield { id, device: device.path, spans: joined(ranges, joinTicks), isExact: false };
  }
}

/**
 * Skips the deleted rows at the start of a source. After a trim, they would look like late rows before the horizon. If the
 * reader has really missed some, it gets a gap.
 */
function firstKeptTime(source: Source, deletions: readonly Deletion[], upTo: number): bigint {
  const { from, to } = rangeOf(source, source.first, source.last);
  const applied = deletionsOver(deletions, source.index, from, to).filter(({ index }) => index <= upTo);
  if (applied.length === 0) return from;
  applied.sort((a, b) => Number(a.from - b.from));
  const ofSeries = (id: number): bigint =>
    applied.reduce((kept, one) => (one.from <= kept && one.seriesIds.has(id) ? later(kept, one.to + 1n) : kept), from);
  return source.seriesIds.map(ofSeries).reduce(earlier, to + 1n);
}

function rangeOf({ base }: Source, first: number, last: number): TimeRange {
  return { from: base + BigInt(first), to: base + BigInt(last) };
}

function mayHaveGaps({ first, last, rows, hasRegularTimes }: Source, joinTicks: number): boolean {
  return last - first > joinTicks && (hasRegularTimes !== true || rows <= MAX_SPANS);
}

/** Old and current rows share a row buffer, and later a block, whose range then includes the whole history. */
async function partsOf(source: Source, joinTicks: number): Promise<readonly TimeRange[]> {
  const { offsets } = (await source.load([])).times as TimeVector;
  const maxGap = Math.max(joinTicks, (source.last - source.first) * MIN_GAP_SHARE);
  const parts: TimeRange[] = [];
  let first = offsets[0] as number;
  for (let row = 0; row < offsets.length; row++) {
    const time = offsets[row] as number;
    const next = offsets[row + 1];
    if (next !== undefined && next - time <= maxGap) continue;
    parts.push(rangeOf(source, first, time));
    first = next ?? time;
  }
  return parts;
}

/** Joins the ranges that are near each other, and then those with the narrowest gaps until few enough remain. */
function joined(ranges: readonly TimeRange[], joinTicks: number): readonly TimeRange[] {
  if (ranges.length === 1) return ranges;
  const spans = joinedWithin(
    ranges.toSorted((a, b) => Number(a.from - b.from)),
    BigInt(joinTicks),
  );
  if (spans.length <= MAX_SPANS) return spans;
  const gaps = spans.slice(1).map(({ from }, at) => from - (spans[at] as TimeRange).to);
  return joinedWithin(spans, gaps.sort((a, b) => Number(b - a))[MAX_SPANS - 1] as bigint);
}

function joinedWithin(sorted: readonly TimeRange[], maxGap: bigint): readonly TimeRange[] {
  const spans: { readonly from: bigint; to: bigint }[] = [];
  for (const { from, to } of sorted) {
    const last = spans.at(-1);
    if (last === undefined || from - last.to > maxGap) spans.push({ from, to });
    else if (to > last.to) last.to = to;
  }
  return spans;
}
