import { type Clock, type Disk, Pacer } from "@ringtide/common";
import { type EncoderVersion, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { AppliedMark, Series, TrashFile } from "../api.ts";
import { DEFAULT_BLOCK_ROWS } from "../options.ts";
import { STATE_FILE } from "../snapshot/manifest.ts";
import { type Deletion, deletionsOf, deletionsOver, type StoredBlock, selectedBlock } from "../sources/source.ts";
import { type FileInput, mergedBlocks } from "../writing/blocks-for-file.ts";
import { StoredFiles } from "../writing/stored-files.ts";
import type { DeletedPart } from "./deleted-parts.ts";
import { readRecords } from "./device-records.ts";

export interface TrashRead {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly directory: string;
  readonly files: readonly TrashFile[];
  /** The deletions to read. */
  readonly marks: readonly AppliedMark[];
  /** The number of devices to skip. All copies of a folder have the same devices in the same order. */
  readonly skippedDevices: number;
  readonly encoderVersion: EncoderVersion;
  /** Yields only the series that each deletion matched, without their rows. */
  readonly onlySeries?: boolean;
  /** Selects the devices (default: all). */
  readonly takes?: (device: string) => boolean;
  /** Follows the names of all files, if they are linked into another directory. */
  readonly suffix?: string;
}

/** Yields what the deletions removed, device by device, with the newest deletion of each device first. */
export async function* readTrash(read: TrashRead): AsyncGenerator<DeletedPart> {
  const { disk, clock, directory, encoderVersion, onlySeries = false, suffix = "" } = read;
  const pacer = new Pacer(clock);
  const marks = new Map(read.marks.map((mark) => [mark.index, mark]));
  const files = new StoredFiles(disk);
  try {
    for (const { index, name } of onlySeries ? [] : read.files)
      await files.open(index, `${directory}/${name}${suffix}`);
    let position = -1;
    for await (const { device, deletions, blocks } of readRecords(disk, `${directory}/${STATE_FILE}${suffix}`, pacer)) {
      position++;
      const wanted = deletions.filter(({ index }) => marks.has(index));
      if (position < read.skippedDevices || wanted.length === 0 || read.takes?.(device.path) === false) continue;
      const sources = [...(await files.blocksOf(device.id)), ...blocks];
      const byId = new Map(device.series.map((one) => [one.id, one]));
      for (const ranges of Array.from(Map.groupBy(wanted, ({ index }) => index).values()).reverse()) {
        const deletion = ranges[0] as Deletion;
        const { number, index, dropsSeries } = marks.get(deletion.index) as AppliedMark;
        const partOf = (ids: Iterable<number>, block: Uint8Array | undefined): DeletedPart => {
          const series = Array.from(ids, (id) => byId.get(id) as Series);
          return { number, index, position, device: device.path, isAligned: device.isAligned, series, block };
        };
        if (dropsSeries || onlySeries) yield partOf(deletion.seriesIds, undefined);
        if (onlySeries) continue;
        const input = {
          ...removedBy(ranges, sources, deletions),
          blockRows: DEFAULT_BLOCK_ROWS,
          encoderVersion,
          keepsIntegers: true,
        };
        for await (const made of mergedBlocks(input, pacer))
          for (const block of made) yield partOf(block.seriesIds, await block.read());
        if (pacer.isDue) await pacer.pace();
      }
    }
  } finally {
    await files.close();
  }
}

/** Selects the state just before a deletion, within its series and times. Its ranges ascend, and have the same series. */
function removedBy(
  ranges: readonly Deletion[],
  sources: readonly StoredBlock[],
  all: readonly Deletion[],
): Pick<FileInput, "blocks" | "deletions"> {
  const deletion = ranges[0] as Deletion;
  const { index, seriesIds, from } = deletion;
  const { to } = ranges.at(-1) as Deletion;
  const blocks = sources.flatMap((block) => {
    if (deletionsOf(block, ranges).length === 0) return [];
    const columns = block.seriesIds.flatMap((id, column) => (seriesIds.has(id) ? [column] : []));
    if (columns.length === block.seriesIds.length) return [block];
    return columns.length === 0 ? [] : [selectedBlock(block, columns)];
  });
  const deletions = deletionsOver(all, 0, from, to).filter((earlier) => earlier.index < index);
  let next = MIN_TIME;
  for (const range of ranges) {
    if (range.from > next) deletions.push({ ...deletion, from: next, to: range.from - 1n });
    next = range.to + 1n;
  }
  if (to < MAX_TIME) deletions.push({ ...deletion, from: to + 1n, to: MAX_TIME });
  return { blocks, deletions };
}
