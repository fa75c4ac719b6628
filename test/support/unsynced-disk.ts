import { writeFile } from "node:fs/promises";
import { type Disk, wrapDisk, wrapFile } from "@ringtide/common";
import { asDiskError, createDisk } from "@ringtide/common/node";
import { isFull } from "@ringtide/testkit/testing";

/**
 * The real file system without fsync, which takes most of a storage test's time and has no effect that a running
 * process can see. A test can still wrap this disk to observe the syncs. Under `npm run test:full`, the syncs are real.
 */
export function unsyncedDisk(): Disk {
  const disk = createDisk();
  if (isFull) return disk;
  const skip = async (): Promise<void> => undefined;
  let replacements = 0;
  return wrapDisk(disk, {
    open: async (path, mode) => wrapFile(await disk.open(path, mode), { datasync: skip }),
    syncDir: skip,
    async replaceFile(path, content) {
      const temporary = `${path}.${replacements++}.tmp`;
      await writeFile(temporary, content).catch((error: unknown) => Promise.reject(asDiskError(error)));
      await disk.rename(temporary, path);
    },
  });
}
