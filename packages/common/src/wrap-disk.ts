import { hasCode, RingtideError } from "./errors.ts";
import type { Disk, DiskFile } from "./ports/index.ts";

/** A disk that calls `inner`, except for the functions in `changes`. */
export function wrapDisk(inner: Disk, changes: Partial<Disk>): Disk {
  return {
    open: (path, mode) => inner.open(path, mode),
    readFile: (path) => inner.readFile(path),
    replaceFile: (path, content, options) => inner.replaceFile(path, content, options),
    rename: (from, to) => inner.rename(from, to),
    link: (existing, added) => inner.link(existing, added),
    unlink: (path) => inner.unlink(path),
    mkdir: (path) => inner.mkdir(path),
    removeDir: (path) => inner.removeDir(path),
    list: (path) => inner.list(path),
    stat: (path) => inner.stat(path),
    syncDir: (path) => inner.syncDir(path),
    space: (path) => inner.space(path),
    ...changes,
  };
}

/**
 * Wraps an open file and overrides some of its methods. `writeDurably` calls the overridden `write` and `datasync`,
 * unless it is overridden itself.
 */
export function wrapFile(inner: DiskFile, changes: Partial<DiskFile>): DiskFile {
  const inTwoSteps = changes.write !== undefined || changes.datasync !== undefined;
  const file: DiskFile = {
    descriptor: inner.descriptor,
    linkPath: inner.linkPath,
    read: (into, position) => inner.read(into, position),
    write: (parts, position) => inner.write(parts, position),
    datasync: () => inner.datasync(),
    writeDurably: inTwoSteps
      ? (parts, position) => writeAndSync(file, parts, position)
      : (parts, position) => inner.writeDurably(parts, position),
    truncate: (sizeBytes) => inner.truncate(sizeBytes),
    sizeBytes: () => inner.sizeBytes(),
    close: () => inner.close(),
    ...changes,
  };
  return file;
}

/**
 * `writeDurably` in two steps, for a file that has no faster way. If the sync fails because the disk is full, throws
 * DISK_IO, because a failed sync must not be repeated.
 */
export async function writeAndSync(file: DiskFile, parts: readonly Uint8Array[], position: number): Promise<void> {
  await file.write(parts, position);
  try {
    await file.datasync();
  } catch (error) {
    if (!hasCode(error, "DISK_FULL")) throw error;
    throw new RingtideError("DISK_IO", `a sync failed: ${error.message}`, { details: error.details, cause: error });
  }
}

const STEP_BYTES = 256 * 1024;

/** Wraps a disk with read-ahead, for sequential readers that make small reads. It caches the last large read. */
export function readInSteps(inner: Disk): Disk {
  return wrapDisk(inner, {
    open: async (path, mode) => {
      const file = await inner.open(path, mode);
      let last = { position: 0, bytes: new Uint8Array(0) };
      return wrapFile(file, {
        read: async (into, position) => {
          if (into.length >= STEP_BYTES) return file.read(into, position);
          let step = last;
          if (position < step.position || position + into.length > step.position + step.bytes.length) {
            const bytes = new Uint8Array(STEP_BYTES);
            // The error may be in the read-ahead part only. In that case, read just the requested bytes.
            const count = await file.read(bytes, position).catch(() => undefined);
            if (count === undefined) return file.read(into, position);
            step = { position, bytes: bytes.subarray(0, count) };
            last = step;
          }
          const found = step.bytes.subarray(position - step.position, position - step.position + into.length);
          into.set(found);
          return found.length;
        },
      });
    },
  });
}

/** The maximum bytes between two syncs. Writing them takes a few milliseconds, which can delay the log's next write. */
const SPAN_BYTES = 1024 * 1024;

/**
 * Wraps a disk so that large files are synced while they are written.
 *
 * Syncing a whole data file can take seconds on a busy disk. Log writes would wait for it, because a file system may
 * write other files' new data first. With at most SPAN_BYTES per sync, a slow sync indicates a stalled disk, as it does
 * for the log.
 */
export function syncOften(inner: Disk): Disk {
  return wrapDisk(inner, {
    open: async (path, mode) => {
      const file = await inner.open(path, mode);
      let unsyncedBytes = 0;
      return wrapFile(file, {
        write: async (parts, position) => {
          await file.write(parts, position);
          unsyncedBytes += parts.reduce((sum, part) => sum + part.length, 0);
          if (unsyncedBytes < SPAN_BYTES) return;
          unsyncedBytes = 0;
          await file.datasync();
        },
      });
    },
  });
}
