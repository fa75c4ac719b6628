import { createHash } from "node:crypto";
import { asRingtideError, type Disk, readSealedJson, sealedJson } from "@ringtide/common";
import type { FoundFile } from "@ringtide/iotdb-files";

/** All before it is in the cluster: so many files, and the next one up to `offset`. */
export interface Place {
  readonly files: number;
  readonly offset?: number | undefined;
  /** The numbers of those of which something was left out for good. */
  readonly partly: readonly number[];
}

interface ProgressOptions {
  readonly disk: Disk;
  readonly path: string;
  readonly files: readonly FoundFile[];
  /** The cluster, and the flags that change what is written. */
  readonly settings: readonly unknown[];
  /** Those of the cluster. When one has gone, so may the rows that were loaded. */
  readonly storageGroups: () => Promise<readonly string[]>;
  readonly say: (line: string) => void;
}

/**
 * Notes how far a load is. It is one place in the order of the files, and no list of them: an older file that was loaded
 * after a newer one would overwrite its values.
 */
export class Progress {
  readonly #options: ProgressOptions;
  /** Of the settings and of all files. A note of another load says nothing about this one. */
  #fingerprint = "";
  #hasNote = false;
  #hasFailed = false;

  constructor(options: ProgressOptions) {
    this.#options = options;
  }

  /** Where the load has to begin. */
  async read(): Promise<Place> {
    const { disk, path, files, settings, say } = this.#options;
    const hash = createHash("sha256").update(JSON.stringify(settings));
    for (const file of files) {
      const deletions = [await disk.stat(`${file.target}.mods`), await disk.stat(`${file.target}.mods2`)];
      hash.update(JSON.stringify([file, deletions]));
    }
    this.#fingerprint = hash.digest("hex");
    // A file that is no such note is not replaced: this throws.
    const { fingerprint, place, storageGroups = [] } = (await readSealedJson(disk, path)) ?? {};
    this.#hasNote = fingerprint !== undefined;
    const present = new Set(await this.#options.storageGroups());
    const gone = (storageGroups as readonly string[]).find((one) => !present.has(one));
    if (fingerprint === this.#fingerprint && gone === undefined) return place as Place;
    const reason =
      fingerprint === this.#fingerprint
        ? `${gone} was deleted since`
        : "it is of other files, flags or another cluster";
    if (fingerprint !== undefined) say(`${path} does not count, because ${reason}: the load begins anew`);
    return { files: 0, partly: [] };
  }

  async note(place: Place): Promise<void> {
    const { disk, path, say } = this.#options;
    const storageGroups = await this.#options.storageGroups();
    try {
      await disk.replaceFile(path, sealedJson({ fingerprint: this.#fingerprint, place, storageGroups }));
      this.#hasNote = true;
    } catch (error) {
      if (!this.#hasFailed) say(`a stop would lose the progress; see --progress: ${asRingtideError(error).message}`);
      this.#hasFailed = true;
    }
  }

  /** All is loaded. */
  async end(): Promise<void> {
    if (this.#hasNote) await this.#options.disk.unlink(this.#options.path);
  }
}
