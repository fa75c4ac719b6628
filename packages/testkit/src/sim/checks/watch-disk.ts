import { concatBytes, type Disk, type DiskFile, type GroupNumber, wrapDisk, wrapFile } from "@ringtide/common";
import type { LogImage } from "./log-image.ts";
import { readRecords, readSlot } from "./log-parser.ts";

const SEGMENT = /\/segment-\d+\.log$/;
const HARD_STATES = /\/hardstate$/;
const REPLICA = /^\/[^/]+\/groups\/(\d+)$/;

/** Receives the events observed on a node's disk. */
export interface DiskObserver {
  /** Called when a part of the log on disk was read. */
  onLogRead(): void;
  /** Called when the node removes the folder of a replica. */
  onDeletion(group: GroupNumber, path: string): void;
  /** Called when written data violates an invariant. The node would mistake a thrown violation for a disk error. */
  onViolation(violation: unknown): void;
}

/** Wraps the disk of a node to see what is written to its log. Everything is passed on unchanged. */
export function watchDisk(inner: Disk, image: LogImage, observer: DiskObserver): Disk {
  return wrapDisk(inner, {
    open: async (path, mode) => {
      const file = await inner.open(path, mode);
      if (SEGMENT.test(path)) return watchFile(file, path, image, observer, readRecords);
      return HARD_STATES.test(path) ? watchFile(file, path, image, observer, readSlot) : file;
    },
    removeDir: async (path) => {
      const group = REPLICA.exec(path)?.[1];
      if (group !== undefined) observer.onDeletion(Number(group), path);
      await inner.removeDir(path);
    },
  });
}

/** `read` finds the entries and votes in the written bytes. */
function watchFile(
  file: DiskFile,
  path: string,
  image: LogImage,
  observer: DiskObserver,
  read: typeof readRecords,
): DiskFile {
  return wrapFile(file, {
    read: (into, position) => {
      observer.onLogRead();
      return file.read(into, position);
    },
    write: async (parts, position) => {
      const bytes = parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts);
      // Record the bytes before they are written. After a crash in between, the image is reread from the disk.
      read(bytes, path, position, image);
      const { readings } = image;
      await file.write(parts, position);
      // The image was reread in the meantime, without these bytes: record them again.
      if (image.readings !== readings) read(bytes, path, position, image);
    },
    datasync: async () => {
      const synced = image.beginSync(path);
      await file.datasync();
      try {
        synced();
      } catch (violation) {
        observer.onViolation(violation);
      }
    },
  });
}
