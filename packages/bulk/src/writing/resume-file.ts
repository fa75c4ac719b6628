import type { Session } from "@ringtide/client";
import { asRingtideError, type Disk, readSealedJson, sealedJson } from "@ringtide/common";
import { storageGroupsOf } from "../storage-groups.ts";

export interface ResumeOptions {
  readonly disk: Disk;
  readonly session: Session;
  readonly path: string;
  readonly say: (line: string) => void;
}

interface Saved<Position> {
  readonly position: Position;
  /** False if the file was written for other input, flags or another cluster. */
  readonly matches: boolean;
  /** A storage group that was deleted since, possibly together with imported rows. */
  readonly deletedGroup: string | undefined;
}

/**
 * Stores the position of an import, so that an interrupted run can resume. Later releases read these files: the stored
 * keys and the inputs of each fingerprint must not change.
 */
export class ResumeFile<Position> {
  readonly #options: ResumeOptions;
  readonly #fingerprint: string;
  readonly #flag: string;
  #exists = false;
  #hasWarned = false;

  /** `fingerprint` identifies the input, the flags and the cluster. `flag` lets the user choose another path. */
  constructor(options: ResumeOptions, fingerprint: string, flag: string) {
    this.#options = options;
    this.#fingerprint = fingerprint;
    this.#flag = flag;
  }

  /** Throws if the path holds an unrelated file, so that it is never overwritten. */
  async read(): Promise<Saved<Position> | undefined> {
    const { disk, session, path, say } = this.#options;
    const { fingerprint, place, storageGroups = [] } = (await readSealedJson(disk, path)) ?? {};
    if (fingerprint === undefined) return undefined;
    this.#exists = true;
    const matches = fingerprint === this.#fingerprint;
    const position = place as Position;
    if (!matches) return { position, matches, deletedGroup: undefined };
    const listed = await storageGroupsOf(session);
    const present = new Set(listed);
    const deletedGroup = (storageGroups as readonly string[]).find((one) => !present.has(one));
    if (listed === undefined && deletedGroup === undefined)
      say(
        `warning: without READ_TIMESERIES, this run cannot check that the rows of the previous one still exist. If their database was deleted, remove ${path} and start again`,
      );
    return { position, matches, deletedGroup };
  }

  /** A failed write does not stop the import. It is reported once. */
  async save(place: Position): Promise<void> {
    const { disk, session, path, say } = this.#options;
    const storageGroups = (await storageGroupsOf(session)) ?? [];
    try {
      await disk.replaceFile(path, sealedJson({ fingerprint: this.#fingerprint, place, storageGroups }));
      this.#exists = true;
    } catch (error) {
      if (!this.#hasWarned)
        say(`cannot save the resume position (see ${this.#flag}): ${asRingtideError(error).message}`);
      this.#hasWarned = true;
    }
  }

  async remove(): Promise<void> {
    if (this.#exists) await this.#options.disk.unlink(this.#options.path);
  }
}
