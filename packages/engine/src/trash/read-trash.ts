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
}

/** Yields what the deletions removed, device by device, with the newest deletion of each device first. */
export async function* readTrash(read: TrashRead): AsyncGenerator<DeletedPart> {
  const { disk, clock, directory, encoderVersion } = read;
  const pacer = new Pacer(clock);
  const marks = new Map(read.marks.map((mark) => [mark.index, mark]));
  const files = new StoredFiles(disk);
  try {
    for (const { index, name } of read.files) await files.open(index, `${directory}/${name}`);
    let position = -1;
    for await (const { device, deletions, blocks } of readRecords(disk, `${directory}/${STATE_FILE}`, pacer)) {
      position++;
      const wanted = deletions.filter(({ index }) => marks.has(index));
      if (position < read.skippedDevices || wanted.length === 0) continue;
      const sources = [...(await files.blocksOf(device.id)), ...blocks];
      const byId = new Map(device.series.map((one) => [one.id, one]));
      for (const deletion of wanted.reverse()) {
        const { number, index, dropsSeries } = marks.get(deletion.index) as AppliedMark;
        const partOf = (ids: Iterable<number>, block: Uint8Array | undefined): DeletedPart => {
          const series = Array.from(ids, (id) => byId.get(id) as Series);
          return { number, index, position, device: device.path, isAligned: device.isAligned, series, block };
        };
        if (dropsSeries) yield partOf(deletion.seriesIds, undefined);
        const input = { ...removedBy(deletion, sources, deletions), blockRows: DEFAULT_BLOCK_ROWS, encoderVersion };
        for await (const made of mergedBlocks(input, pacer))
          for (const block of made) yield partOf(block.seriesIds, await block.read());
        if (pacer.isDue) await pacer.pace();
      }
    }
  } finally {
    await files.close();
  }
}

/** Selects the state just before a deletion, within its series and times. */
function removedBy(
  deletion: Deletion,
  sources: readonly StoredBlock[],
  all: readonly Deletion[],
): Pick<FileInput, "blocks" | "deletions"> {
  const { index, seriesIds, from, to } = deletion;
  const blocks = sources.flatMap((block) => {
    if (deletionsOf(block, [deletion]).length === 0) return [];
    const columns = block.seriesIds.flatMap((id, column) => (seriesIds.has(id) ? [column] : []));
    if (columns.length === block.seriesIds.length) return [block];
    return columns.length === 0 ? [] : [selectedBlock(block, columns)];
  });
  const deletions = deletionsOver(all, 0, from, to).filter((earlier) => earlier.index < index);
  if (from > MIN_TIME) deletions.push({ ...deletion, from: MIN_TIME, to: from - 1n });
  if (to < MAX_TIME) deletions.push({ ...deletion, from: to + 1n, to: MAX_TIME });
  return { blocks, deletions };
}
