import type { DataFile } from "../files/data-file.ts";
import type { Ownership } from "../store/records.ts";
import { hasForeignData } from "./compactor.ts";

/** Finds the files from before the last split that still have data of other groups. */
export class FilesToClean {
  readonly #ownership: Ownership | undefined;
  /** Older files that have only data of this group. */
  readonly #clean = new WeakSet<DataFile>();

  /** `ownership` is undefined while the group has never split. */
  constructor(ownership: Ownership | undefined) {
    this.#ownership = ownership;
  }

  /** Returns their log indexes. Closed files cannot be inspected, so they count unless already known to be clean. */
  among(files: readonly DataFile[], areClosed: boolean): readonly number[] {
    const { epoch, slots } = this.#ownership ?? { epoch: 0, slots: undefined };
    return files
      .filter((file) => {
        if (file.record.index > epoch || this.#clean.has(file)) return false;
        if (areClosed || hasForeignData(file, slots)) return true;
        this.#clean.add(file);
        return false;
      })
      .map(({ record }) => record.index);
  }
}
