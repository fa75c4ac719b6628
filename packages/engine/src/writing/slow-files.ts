import { MIN_TIME } from "@ringtide/tsfile";
import type { SlowFiles, TimeRange } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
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

/** Starts with the newest file, and extends the run back to each file that a file of the run overlaps. */
async function overlappingRun(
  files: readonly DataFile[],
  search: Search,
): Promise<{ readonly run: readonly DataFile[]; readonly cells: number }> {
  let start = files.length - 1;
  let cells = 0;
  for (let newer = start; newer >= start && newer > 0; newer--)
    for (let older = newer - 1; older >= 0; older--) {
      const affected = await overlapOf(files[newer] as DataFile, files[older] as DataFile, search);
      cells += affected;
      if (affected > 0) start = Math.min(start, older);
    }
  return { run: files.slice(Math.max(0, start)), cells };
}

/** By the newer file, then by the older one. Files never change. */
const OVERLAPS = new WeakMap<DataFile, WeakMap<DataFile, number>>();

/** Estimates the cells of the blocks that overlap a block of the other file, from the newer file's sample. */
async function overlapOf(newer: DataFile, older: DataFile, search: Search): Promise<number> {
  await nextStep(search);
  const known = OVERLAPS.get(newer)?.get(older);
  if (known !== undefined) return known;
  return unlessDamaged(0, async () => {
    if (!older.mayHaveTimes({ from: newer.minTime, to: newer.maxTime })) return 0;
    let cells = 0;
    for (const { id, weight } of await sampleOf(newer, search)) {
      const late = older.mayHave(id) ? await newer.sources(id, { from: older.minTime, to: older.maxTime }) : [];
      if (late.length > 0) cells += weight * overlappingCells(late, await older.sources(id));
      await nextStep(search);
    }
    OVERLAPS.set(newer, (OVERLAPS.get(newer) ?? new WeakMap<DataFile, number>()).set(older, cells));
    return cells;
  });
}

function overlappingCells(newer: readonly Source[], older: readonly Source[]): number {
  const tree = new RangeTree(newer.map((source) => ({ ...rangeOf(source), source })));
  const overlapping = new Set<Source>();
  for (const one of older) {
    const { from, to } = rangeOf(one);
    for (const { source } of tree.overlapping(from, to)) if (shareSeries(one, source)) overlapping.add(one).add(source);
  }
  return overlapping.values().reduce((cells, source) => cells + affectedCells(source), 0);
}

function rangeOf({ base, first, last }: Source): TimeRange {
  return { from: base + BigInt(first), to: base + BigInt(last) };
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
