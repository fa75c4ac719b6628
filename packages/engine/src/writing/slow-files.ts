import { MIN_TIME } from "@ringtide/tsfile";
import type { SlowFiles, TimeRange } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import { partsBetweenGaps, type SourcePart, spanningSources } from "../sources/gaps.ts";
import { RangeTree } from "../sources/range-tree.ts";
import { areSameSeries, type Deletions, deletionsOf, type Source } from "../sources/source.ts";
import { affects } from "./dead-share.ts";
import { nextStep, type Search, sampleOf, unlessDamaged } from "./file-sample.ts";

/*
 * Finds files whose blocks an aggregate cannot answer from their statistics alone, because late rows overlap them or
 * deletions touch them. Blocks count by their cells (rows times series). A member of a pack has no statistics to lose,
 * so it never counts as affected, but it can be the late rows that overlap a block.
 */

/** Correcting a block costs far more than using its statistics, so this share of the points is enough to notice. */
const AFFECTED_SHARE = 1 / 64;
/** Late rows must also affect this share of the files to compact. Otherwise a small backfill would rewrite years. */
const AFFECTED_SHARE_OF_RUN = 1 / 4;

function affectedCells(source: Source): number {
  return source.statistics(0) === undefined ? 0 : source.rows * source.seriesIds.length;
}

/**
 * Returns disjoint runs of adjacent files whose overlaps affect a 64th of the group's points, newest first. Each run is
 * within one of the `stretches`, and has at most `maxBytes`.
 */
export async function findOverlapping(
  stretches: readonly (readonly DataFile[])[],
  maxBytes: number,
  search: Search,
): Promise<readonly SlowFiles[]> {
  const groupPoints = stretches.flat().reduce((points, { record }) => points + record.points, 0);
  const found: SlowFiles[] = [];
  for (const files of stretches.toReversed())
    for (let end = files.length; end > 1; ) {
      const { run, cells } = await overlappingRun(newestThatFit(files.slice(0, end), maxBytes), search);
      const causedAt = run.at(-1)?.record.order ?? 0;
      if (cells > 0 && cells >= groupPoints * AFFECTED_SHARE)
        found.push({ cause: "late_rows", inputs: run.map(({ record }) => record.index), causedAt });
      end -= Math.max(1, run.length);
    }
  return found;
}

function newestThatFit(files: readonly DataFile[], maxBytes: number): readonly DataFile[] {
  let bytes = 0;
  const tooMuch = files.findLastIndex(({ record }) => {
    bytes += record.sizeBytes;
    return bytes > maxBytes;
  });
  return files.slice(tooMuch + 1);
}

/** Returns the longest run that ends with the newest file, is affected at both ends, and is worth compacting. */
async function overlappingRun(
  files: readonly DataFile[],
  search: Search,
): Promise<{ readonly run: readonly DataFile[]; readonly cells: number }> {
  const newest = files.length - 1;
  let best = { run: files.slice(newest), cells: 0 };
  let nearest = newest - 1;
  await nextStep(search);
  while (nearest >= 0 && (await overlapOf(files[newest] as DataFile, files[nearest] as DataFile, search)) === 0)
    nearest--;
  if (nearest < 0) return best;
  let cells = 0;
  let points = (files[newest] as DataFile).record.points;
  for (let older = newest - 1; older >= 0; older--) {
    const before = cells;
    await nextStep(search);
    for (let newer = older + 1; newer <= newest; newer++)
      cells += await overlapOf(files[newer] as DataFile, files[older] as DataFile, search);
    points += (files[older] as DataFile).record.points;
    if (older <= nearest && cells > before && cells >= points * AFFECTED_SHARE_OF_RUN)
      best = { run: files.slice(older), cells };
  }
  return best;
}

/** By the newer file, then by the older one. Files never change. */
const OVERLAPS = new WeakMap<DataFile, WeakMap<DataFile, number>>();

/** Estimates the cells of the blocks that overlap a block of the other file, from the newer file's sample. */
async function overlapOf(newer: DataFile, older: DataFile, search: Search): Promise<number> {
  const known = OVERLAPS.get(newer)?.get(older);
  if (known !== undefined) return known;
  await nextStep(search);
  return unlessDamaged(0, async () => {
    const mayOverlap = older.mayHaveTimes({ from: newer.minTime, to: newer.maxTime });
    let cells = 0;
    for (const { id, weight } of mayOverlap ? await sampleOf(newer, search) : []) {
      const late = older.mayHave(id) ? await newer.sources(id, { from: older.minTime, to: older.maxTime }) : [];
      if (late.length > 0) cells += weight * (await overlappingCells(late, await older.sources(id)));
      await nextStep(search);
    }
    OVERLAPS.set(newer, (OVERLAPS.get(newer) ?? new WeakMap<DataFile, number>()).set(older, cells));
    return cells;
  });
}

async function overlappingCells(newer: readonly Source[], older: readonly Source[]): Promise<number> {
  const tree = new RangeTree(await rangesOf(newer, older));
  const overlapping = new Set<Source>();
  for (const { from, to, source: one } of await rangesOf(older, newer))
    for (const { source } of tree.overlapping(from, to)) if (shareSeries(one, source)) overlapping.add(one).add(source);
  return overlapping.values().reduce((cells, source) => cells + affectedCells(source), 0);
}

/** The time ranges in which the sources have rows. Like a read, it divides them at gaps that hold any of `others`. */
async function rangesOf(
  sources: readonly Source[],
  others: readonly Source[],
): Promise<(TimeRange & { readonly source: Source })[]> {
  const own = new Set(sources);
  const divided = new Map<Source, readonly SourcePart[]>();
  for (const ofEra of Map.groupBy([...sources, ...others], ({ base }) => base).values())
    for (const spanning of spanningSources(ofEra, 0))
      if (own.has(spanning.source)) divided.set(spanning.source, await partsBetweenGaps(spanning));
  return sources.flatMap((source) =>
    (divided.get(source) ?? [source]).map(({ first, last }) => ({
      source,
      from: source.base + BigInt(first),
      to: source.base + BigInt(last),
    })),
  );
}

function shareSeries({ seriesIds: some }: Source, { seriesIds: others }: Source): boolean {
  return areSameSeries(some, others) || !new Set(some).isDisjointFrom(new Set(others));
}

/**
 * Returns the files in which deletions touch blocks with a 64th of the points. Deletions from the beginning of time do
 * not count: they touch only one block of a series in part, and expiry would cause a rewrite each time.
 */
export async function findTouchedByDeletions(
  files: readonly DataFile[],
  deletions: Deletions,
  search: Search,
): Promise<readonly SlowFiles[]> {
  const found: SlowFiles[] = [];
  if (deletions.devices().length === 0) return found;
  for (const file of files) found.push(...(await unlessDamaged([], () => ifTouched(file, deletions, search))));
  return found;
}

async function ifTouched(file: DataFile, deletions: Deletions, search: Search): Promise<readonly SlowFiles[]> {
  let cells = 0;
  let causedAt = 0;
  for (const { id, weight } of await sampleOf(file, search)) {
    const ranged = deletions.of(id).filter((one) => one.from > MIN_TIME && affects(one, file));
    for (const source of ranged.length === 0 ? [] : await file.sources(id)) {
      const newest = deletionsOf(source, ranged).findLast((one) => source.seriesIds.some((s) => one.seriesIds.has(s)));
      if (newest === undefined) continue;
      cells += weight * affectedCells(source);
      causedAt = Math.max(causedAt, newest.index);
    }
    await nextStep(search);
  }
  const { index, points } = file.record;
  return cells > 0 && cells >= points * AFFECTED_SHARE ? [{ cause: "deletions", inputs: [index], causedAt }] : [];
}
