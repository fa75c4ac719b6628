/* A replica keeps all of its data files open, and a node may have more of them than the open file limit allows. */

import {
  asRingtideError,
  type Disk,
  type DiskFile,
  hasCode,
  type Logger,
  ReopenedFiles,
  RingtideError,
  wrapDisk,
  wrapFile,
} from "@ringtide/common";
import { temporaryLinksIn } from "./temporary-links.ts";

/** Captures the data directory. */
const DATA_FILE = /^(.*)\/(?:groups|trash)\/[^/]+\/[^/]+\.tsfile$/;

/**
 * Limits the descriptors of data files. Further files are opened for each read, through a hard link. Like a descriptor,
 * the link keeps the content readable after a compaction has deleted the file or a repair has replaced it.
 */
export class DataFileDescriptors {
  readonly disk: Disk;
  readonly #inner: Disk;
  readonly #limit: number;
  readonly #logger: Logger;
  readonly #reopened = new ReopenedFiles();
  #descriptors = 0;
  #linkedFiles = 0;
  #nextLink = 0;

  constructor(inner: Disk, limit: number, logger: Logger) {
    this.#inner = inner;
    this.#limit = limit;
    this.#logger = logger;
    this.disk = wrapDisk(inner, {
      open: (path, mode) => {
        const directory = mode === "read" ? DATA_FILE.exec(path)?.[1] : undefined;
        return directory === undefined
          ? inner.open(path, mode)
          : this.#open(path, `${temporaryLinksIn(directory)}/open-files`);
      },
    });
  }

  /** The number of data files that are opened for each read. */
  get linkedFiles(): number {
    return this.#linkedFiles;
  }

  async #open(path: string, folder: string): Promise<DiskFile> {
    const file = await this.#inner.open(path, "read");
    if (this.#descriptors < this.#limit) return this.#counted(file);
    // A purge recognizes old data files by their names.
    const linkPath = `${folder}/${this.#nextLink++}_${path.slice(path.lastIndexOf("/") + 1)}`;
    try {
      await this.#inner.mkdir(folder);
      await this.#inner.link(path, linkPath);
    } catch (error) {
      // Reads must continue on a full disk.
      this.#logger.warn("failed to link a data file; it stays open", { path, reason: asRingtideError(error).message });
      return this.#counted(file);
    }
    const linked = await this.#reopened.replace(file, () => this.#openLink(linkPath));
    this.#linkedFiles++;
    return wrapFile(linked, {
      linkPath,
      close: () => {
        this.#linkedFiles--;
        return this.#inner.unlink(linkPath);
      },
    });
  }

  #counted(file: DiskFile): DiskFile {
    this.#descriptors++;
    return wrapFile(file, {
      close: () => {
        this.#descriptors--;
        return file.close();
      },
    });
  }

  #openLink(path: string): Promise<DiskFile> {
    return this.#inner.open(path, "read").catch((cause: unknown) => {
      if (!hasCode(cause, "DISK_NOT_FOUND")) throw cause;
      throw new RingtideError("DISK_IO", `${path} was removed while the node was using it: restart the node`, {
        details: cause.details,
        cause,
      });
    });
  }
}
