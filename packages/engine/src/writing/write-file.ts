import type { Clock, Disk, Exclusive, Logger, Metrics, Pacer, RingtideError } from "@ringtide/common";
import { type EncoderVersion, FileWriter, type FinishedFile } from "@ringtide/tsfile";
import { fileName } from "../files/directory.ts";
import type { Deletions } from "../sources/source.ts";
import type { FileRecord } from "../store/records.ts";
import type { Store } from "../store/store.ts";
import { entriesOf, type FileInput, mergedBlocks } from "./blocks-for-file.ts";

/** The options that the flusher and the compactor have in common. */
export interface WritingOptions {
  readonly group: number;
  readonly directory: string;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly store: Store;
  readonly deletions: Deletions;
  readonly blockRows: number;
  /** Held while checkpoint and manifest change. */
  readonly exclusive: Exclusive;
  readonly onFailure: (error: RingtideError) => void;
}

export interface FileDevice extends Pick<FileInput, "blocks" | "deletions"> {
  readonly id: number;
  readonly slot: number;
}

/** The data file to write. */
export interface NewFile {
  readonly disk: Disk;
  readonly directory: string;
  readonly group: number;
  /** The log position of the entry that creates the file. */
  readonly index: number;
  readonly blockRows: number;
  readonly encoderVersion: EncoderVersion;
  /** Called after each write. It may limit the rate, or throw to abort. */
  readonly pause: (bytes: number) => Promise<void>;
  /** Called when an unfinished file could not be removed. The next attempt or the next start removes it. */
  readonly onLeftover?: (problem: unknown) => void;
}

/** Writes these devices, sorted by slot and id, to a data file. Returns undefined if there is nothing to write. */
export async function writeFile(
  { disk, directory, group, index, blockRows, encoderVersion, pause, onLeftover }: NewFile,
  devices: Iterable<FileDevice> | AsyncIterable<FileDevice>,
  pacer: Pacer,
): Promise<FinishedFile | undefined> {
  let writer: FileWriter | undefined;
  try {
    for await (const { id, slot, blocks, deletions } of devices) {
      const entries = entriesOf(mergedBlocks({ blocks, deletions, blockRows, encoderVersion }, pacer), pacer);
      for await (const { seriesIds, types, blocks: written } of entries) {
        const meta = { group, index, encoderVersion };
        writer ??= await FileWriter.create(disk, directory, fileName(group, index), meta, pause);
        await writer.addDevice(slot, id, seriesIds, types, written);
      }
      await pacer.pace();
    }
    return await writer?.finish();
  } catch (error) {
    await writer?.abort().catch((problem: unknown) => onLeftover?.(problem));
    throw error;
  }
}

/** The manifest's record of a new file. */
export function recordOf(index: number, order: number, { sizeBytes, digest, points }: FinishedFile): FileRecord {
  return { index, order, sizeBytes, digest, points };
}
