import { FOREVER_MS, isPrefixPath, type Ttl, ttlsFor, ttlTopOf } from "@ringtide/common";
import {
  type DeviceBlock,
  devicePairsOf,
  hasDevicePairs,
  inheritedFrom,
  RangeReader,
  type Series,
  type SeriesProperties,
  STATE_FILE,
  withoutDevicePairs,
} from "@ringtide/engine";
import type { LinkedFile } from "@ringtide/proto";
import { NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { Fetching, type FetchingOptions, freeBytesAt, stateBytesOf } from "./fetching.ts";
import { type BackedUpGroup, bytesOf, filesOf, identityOf, metaOf } from "./manifest.ts";
import { requireRoom } from "./progress.ts";
import { refused } from "./repository.ts";

interface PartOptions extends FetchingOptions {
  /** The path prefix to read. */
  readonly path: string;
  /** The inclusive time range, in ticks. It selects whole files, so blocks may contain rows outside it. */
  readonly from: bigint;
  readonly to: bigint;
  /** Holds the files of one group at a time. The caller owns the directory. */
  readonly workDirectory: string;
}

/** Storage groups come first, a device's series precede its rows, and an accepted loss comes last. */
export type PartPiece =
  | { readonly kind: "storageGroup"; readonly path: string }
  /** A TTL that applied to some of the data being read. */
  | ({ readonly kind: "ttl" } & Ttl)
  | { readonly kind: "loss" }
  | {
      readonly kind: "series";
      readonly series: readonly Series[];
      readonly isAligned: boolean;
      /** The tags and attributes of the device, unless only one of its series is read. */
      readonly ofDevice: SeriesProperties | undefined;
    }
  | (DeviceBlock & { readonly kind: "rows" });

/** Reads the live points under a path. Throws BACKUP_REFUSED if the backup has no storage group there. */
export async function* readPart(options: PartOptions): AsyncGenerator<PartPiece> {
  const { backup, path, disk, workDirectory, from, to } = options;
  const meta = metaOf(backup);
  const storageGroups = meta.storageGroups.filter((one) => isPrefixPath(one, path) || isPrefixPath(path, one));
  if (storageGroups.length === 0) {
    const some = meta.storageGroups.slice(0, 20).join(", ") || "none";
    throw refused(
      `backup ${backup.number} has no database at ${path} (it has: ${some}). Choose an older backup with --backup`,
    );
  }
  const isNeeded = (file: LinkedFile) => BigInt(file.from) <= to && BigInt(file.to) >= from;
  const needed = backup.groups.map((group) => ({ ...group, files: group.files.filter(isNeeded) }));
  const fetching = await Fetching.open({ ...options, backup: { ...backup, groups: needed } });
  const groups = needed
    .filter((group) => fetching.hasState(group))
    .map((group) => ({ ...group, files: group.files.filter((file) => !fetching.isLost(file)) }));
  const sizes = groups.map((group) => bytesOf(group.files) + stateBytesOf([group]));
  requireRoom(`the largest group in ${workDirectory}`, Math.max(0, ...sizes), await freeBytesAt(disk, workDirectory));
  fetching.totalBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
  for (const one of storageGroups) yield { kind: "storageGroup", path: one };
  for (const ttl of ttlsWithin(meta.ttls, path)) yield { kind: "ttl", ...ttl };
  const takes = (series: string) => isPrefixPath(path, series) && meta.isInStorageGroup(series);
  for (const group of groups) yield* readGroup(options, fetching, group, takes);
  if (filesOf(needed).some((file) => fetching.isLost(file))) yield { kind: "loss" };
}

/** Lists TTL exemptions first: setting the other TTLs without them would expire too much. */
function ttlsWithin(ttls: readonly Ttl[], top: string): readonly Ttl[] {
  const limits = ttlsFor(ttls, top);
  if (limits.length === 0) return [];
  return [...ttls.filter(({ path, ttlMs }) => ttlMs === FOREVER_MS && isPrefixPath(top, ttlTopOf(path))), ...limits];
}

async function* readGroup(
  { repository, backup, disk, workDirectory }: PartOptions,
  fetching: Fetching,
  group: BackedUpGroup,
  takes: (series: string) => boolean,
): AsyncGenerator<PartPiece> {
  const directory = `${workDirectory}/${group.group}`;
  await disk.mkdir(directory);
  await fetching.fetchState(group, `${directory}/${STATE_FILE}`);
  const names = new Set(group.files.map(({ name }) => name));
  const reader = await RangeReader.open({
    ...{ disk, directory, clock: repository.options.clock, group: group.group },
    ...{ slotStrategy: backup.cluster.slotStrategy, encoderVersion: NEWEST_ENCODER_VERSION },
    takesFile: (name) => names.has(name),
  });
  const devices = new Set<string>();
  for await (const { series: all, isAligned } of reader.series()) {
    const series = all.filter(({ device, measurement }) => takes(`${device}.${measurement}`));
    if (series[0] === undefined) continue;
    devices.add(series[0].device);
    const heir = takes(series[0].device) ? series.find(hasDevicePairs) : undefined;
    const ofDevice = heir && inheritedFrom(devicePairsOf(heir));
    yield { kind: "series", series: series.map(withoutDevicePairs), isAligned, ofDevice };
  }
  if (devices.size === 0) fetching.totalBytes -= bytesOf(group.files);
  else {
    await fetching.fetch(group.files, directory);
    for (const file of group.files) await disk.rename(`${directory}/${identityOf(file)}`, `${directory}/${file.name}`);
    for await (const item of reader.rowsFrom(0, (device) => devices.has(device))) if (item.kind === "rows") yield item;
  }
  await disk.removeDir(directory);
}
