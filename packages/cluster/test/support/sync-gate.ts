import { type Disk, type DiskFile, wrapDisk, wrapFile } from "@ringtide/common";

/** Holds back fdatasync for the files in some directories: by default, those of the log. Held files are not durable. */
export class SyncGate {
  readonly #directory: string;
  readonly #held: (() => void)[] = [];
  #closed = false;

  constructor(directory = "/log/") {
    this.#directory = directory;
  }

  /** Puts a disk behind this gate. */
  readonly wrap = (inner: Disk): Disk =>
    wrapDisk(inner, {
      open: async (path, mode) => {
        const file = await inner.open(path, mode);
        return path.includes(this.#directory) ? this.#gate(file) : file;
      },
    });

  #gate(file: DiskFile): DiskFile {
    return wrapFile(file, {
      datasync: async () => {
        if (this.#closed) await new Promise<void>((open) => this.#held.push(open));
        await file.datasync();
      },
    });
  }

  hold(): void {
    this.#closed = true;
  }

  release(): void {
    this.#closed = false;
    for (const open of this.#held.splice(0)) open();
  }
}
