/* Files that are opened for each read, for readers of more files than the open file limit may allow. */

import type { Disk, DiskFile } from "./ports/index.ts";
import { wrapDisk, wrapFile } from "./wrap-disk.ts";

const MAX_CONCURRENT_READS = 8;

export class ReopenedFiles {
  /** The most recent read of each queue. Each read has a waiting caller, which bounds the queues. */
  readonly #queues = new Map<number, Promise<number>>();
  #reads = 0;

  /** Closes a read-only file, and returns one that calls `open` for each read. */
  async replace(file: DiskFile, open: () => Promise<DiskFile>): Promise<DiskFile> {
    await file.close();
    return wrapFile(file, {
      descriptor: undefined,
      read: (into, position) => this.#enqueue(open, (reopened) => reopened.read(into, position)),
      sizeBytes: () => this.#enqueue(open, (reopened) => reopened.sizeBytes()),
      close: async () => undefined,
    });
  }

  #enqueue(open: () => Promise<DiskFile>, use: (file: DiskFile) => Promise<number>): Promise<number> {
    const run = async (): Promise<number> => {
      const file = await open();
      try {
        return await use(file);
      } finally {
        await file.close();
      }
    };
    const queue = this.#reads++ % MAX_CONCURRENT_READS;
    const result = this.#queues.get(queue)?.then(run, run) ?? run();
    this.#queues.set(queue, result);
    return result;
  }
}

/** Wraps a disk so that only the first `count` files that are read stay open. The others must keep their paths. */
export function keepFirstOpen(inner: Disk, count: number): Disk {
  const reopened = new ReopenedFiles();
  let opened = 0;
  return wrapDisk(inner, {
    open: async (path, mode) => {
      const file = await inner.open(path, mode);
      return mode !== "read" || opened++ < count ? file : reopened.replace(file, () => inner.open(path, mode));
    },
  });
}
