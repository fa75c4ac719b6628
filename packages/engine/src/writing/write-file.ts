import type { Clock, Disk, Exclusive, Logger, Metrics, Pacer, RingtideError } from "@ringtide/common";
import { FileWriter, type FinishedFile } from "@ringtide/tsfile";
import { fileName } from "../files/directory.ts";
import type { Deletions } from "../sources/source.ts";
import type { FileRecord } from "../store/records.ts";
import type { Store } from "../store/store.ts";
import { type EmitPart, encodeParts, type FileDevice, type FileEncoding } from "./file-parts.ts";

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

/** The data file to write. */
export interface NewFile extends Pick<FileEncoding, "encoderVersion"> {
  readonly disk: Disk;
  readonly directory: string;
  readonly group: number;
  /** The log position of the entry that creates the file. */
  readonly index: number;
  /** Called after each write. It may limit the rate, or throw to abort. */
  readonly pause: (bytes: number) => Promise<void>;
  /** Called when an unfinished file could not be removed. The next attempt or the next start removes it. */
  readonly onLeftover?: (problem: unknown) => void;
}

/** Writes these devices, sorted by slot and id, to a data file. Returns undefined if there is nothing to write. */
export function writeFile(
  file: NewFile & FileEncoding,
  devices: Iterable<FileDevice> | AsyncIterable<FileDevice>,
  pacer: Pacer,
): Promise<FinishedFile | undefined> {
  return writeParts(file, (emit) => encodeParts(file, devices, pacer, emit));
}

/** Writes the parts that `produce` emits. The file is created with the first one. */
export async function writeParts(
  file: NewFile,
  produce: (emit: EmitPart) => Promise<void>,
): Promise<FinishedFile | undefined> {
  const { disk, directory, group, index, encoderVersion, pause } = file;
  let writer: FileWriter | undefined;
  try {
    await produce(async (part) => {
      writer ??= await FileWriter.create(
        disk,
        directory,
        fileName(group, index),
        { group, index, encoderVersion },
        pause,
      );
      if ("members" in part) await writer.addPack(part);
      else await writer.addDevice(part.slot, part.id, part.seriesIds, part.types, part.blocks);
    });
    return await writer?.finish();
  } catch (error) {
    await writer?.abort().catch((problem: unknown) => file.onLeftover?.(problem));
    throw error;
  }
}

/** The manifest's record of a new file. */
export function recordOf(index: number, order: number, { sizeBytes, digest, points }: FinishedFile): FileRecord {
  return { index, order, sizeBytes, digest, points };
}
