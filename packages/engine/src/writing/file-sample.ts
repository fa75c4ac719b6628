import { hasCode, type Pacer } from "@ringtide/common";
import type { DeviceLocator } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import { PackMember } from "../sources/pack-member.ts";
import type { Source } from "../sources/source.ts";

/** What a search through the data files needs besides the files. */
export interface Search {
  readonly pacer: Pacer;
  readonly signal: AbortSignal;
}

/** One device of a file's sample. A sum over the sample, with these weights, estimates the sum over the file. */
export interface SampledDevice {
  readonly id: number;
  /** The number of devices that this one represents. */
  readonly weight: number;
}

const SAMPLED_DEVICES = 64;

/** A file never changes, so its sample is drawn once. */
const SAMPLES = new WeakMap<DataFile, readonly SampledDevice[]>();

/**
 * Returns up to 64 devices of a file, drawn in proportion to the size of their index, so that one large device among
 * many small ones is not missed. A file with few devices is its own sample.
 */
export async function sampleOf(file: DataFile, { pacer }: Search): Promise<readonly SampledDevice[]> {
  const sample = SAMPLES.get(file) ?? (await draw(file, pacer));
  SAMPLES.set(file, sample);
  return sample;
}

async function draw(file: DataFile, pacer: Pacer): Promise<readonly SampledDevice[]> {
  const locator = await file.locate();
  const ids = Array.from(locator.keys(), (key) => key >>> 0);
  if (ids.length <= SAMPLED_DEVICES) return ids.map((id) => ({ id, weight: 1 }));
  const sizes = await indexSizes(locator, ids, pacer);
  const step = sizes.reduce((sum, size) => sum + size, 0) / SAMPLED_DEVICES;
  const sample: SampledDevice[] = [];
  // Devices are in the order of their hashed slots, so equal steps are as good as random ones.
  let position = step / 2;
  sizes.forEach((size, i) => {
    const hits = Math.floor((position + size) / step) - Math.floor(position / step);
    if (hits > 0) sample.push({ id: ids[i] as number, weight: Math.max(1, step / size) });
    position += size;
  });
  return withMembersByRows(file, sample, pacer);
}

/** The members of a pack share one index entry, so each gets an equal part of it. */
async function indexSizes(locator: DeviceLocator, ids: readonly number[], pacer: Pacer): Promise<Float64Array> {
  const starts = new Float64Array(ids.length);
  const lengths = new Float64Array(ids.length);
  const members = new Map<number, number>();
  for (let i = 0; i < ids.length; i++) {
    const { start = 0, length = 0 } = locator.indexOf(ids[i] as number) ?? {};
    starts[i] = start;
    lengths[i] = length;
    members.set(start, (members.get(start) ?? 0) + 1);
    if (i % 256 === 0) await pacer.pace();
  }
  return lengths.map((length, i) => length / (members.get(starts[i] as number) as number));
}

/**
 * Draws the members of each sampled pack again, in proportion to their rows. The directory does not show these, and a
 * few members may have most of them.
 */
async function withMembersByRows(
  file: DataFile,
  drawn: readonly SampledDevice[],
  pacer: Pacer,
): Promise<readonly SampledDevice[]> {
  const sample: SampledDevice[] = [];
  const packs = new Map<number, { readonly pack: PackMember["pack"]; readonly weights: number[] }>();
  for (const device of drawn) {
    const [source] = await file.sources(device.id);
    if (source instanceof PackMember) {
      const { pack } = source;
      packs.set(pack.start, { pack, weights: [...(packs.get(pack.start)?.weights ?? []), device.weight] });
    } else sample.push(device);
    await pacer.pace();
  }
  for (const { pack, weights } of packs.values()) {
    const packWeight = weights.reduce((sum, weight) => sum + weight, 0) / pack.members;
    const step = pack.header.rows / weights.length;
    const hitsBefore = (member: number) => Math.round((pack.starts[member] as number) / step);
    pack.deviceIds.forEach((id, member) => {
      if (hitsBefore(member + 1) > hitsBefore(member))
        sample.push({ id, weight: packWeight * Math.max(1, step / pack.rowsOf(member)) });
    });
  }
  return sample;
}

/** The points of one column. A member of a pack has no statistics, so its cells count as full as those of its pack. */
export function pointsOfColumn(source: Source, column: number): number {
  if (source instanceof PackMember) return (source.rows * source.pack.count(column)) / source.pack.header.rows;
  return source.statistics(column)?.count ?? source.rows;
}

export function pointsOf(source: Source): number {
  return source.seriesIds.reduce((points, _, column) => points + pointsOfColumn(source, column), 0);
}

/** Call it between the steps of a search. It throws if the storage is being closed. */
export function nextStep({ pacer, signal }: Search): Promise<void> {
  signal.throwIfAborted();
  return pacer.pace();
}

/** Returns `fallback` if the estimate hits a damaged file. That file has to be repaired before it can be compacted. */
export async function unlessDamaged<T>(fallback: T, estimate: () => Promise<T>): Promise<T> {
  try {
    return await estimate();
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT")) throw error;
    return fallback;
  }
}
