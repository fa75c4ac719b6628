import { createHash } from "node:crypto";
import { stat } from "node:fs/promises";
import type { Session } from "@ringtide/client";
import { asRingtideError, readSealedJson, sealedJson } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import { storageGroupsOf } from "../../storage-groups.ts";
import type { ReadOptions } from "../options.ts";
import { firstBytesOf, type TextFile } from "../parsing/text-file.ts";

/** All rows up to the one that begins in `line` are in the cluster, or in the file of rejected rows. */
export interface Place {
  readonly line: number;
  readonly rows: number;
  readonly rejected: number;
  readonly rejectedBytes: number;
  /** Rows without any value. */
  readonly empty: number;
  /** Rows whose time has lost digits. */
  readonly shortened: number;
  /** Rows of devices that were already older than their TTL. */
  readonly expired: number;
}

const START: Place = { line: 0, rows: 0, rejected: 0, rejectedBytes: 0, empty: 0, shortened: 0, expired: 0 };

interface BookmarkParts {
  readonly path: string;
  readonly rejectsPath: string;
  readonly session: Session;
  readonly say: (line: string) => void;
}

/** Notes how far the import of a file is. */
export class Bookmark {
  readonly #parts: BookmarkParts;
  readonly #disk = createDisk();
  /** Of file, options and cluster. A note of another import says nothing about this one. */
  #fingerprint = "";
  #hasNote = false;
  #hasFailed = false;

  constructor(parts: BookmarkParts) {
    this.#parts = parts;
  }

  /** Where the import has to begin. */
  async read(file: TextFile, options: ReadOptions): Promise<Place> {
    const { path, session, say } = this.#parts;
    const { size, mtimeMs } = await stat(file.path);
    const given = Object.entries(options).filter(([, value]) => value !== undefined);
    this.#fingerprint = createHash("sha256")
      .update(JSON.stringify([session.cluster.clusterUuid, size, mtimeMs, given.sort()]))
      .update(await firstBytesOf(file.path, file.signal))
      .digest("hex");
    // A file that is no such note is not replaced: this throws.
    const note = await readSealedJson(this.#disk, path);
    if (note === undefined) return START;
    this.#hasNote = true;
    // The notes of 0.3.0 have fewer counts.
    const place = { ...START, ...(note["place"] as Partial<Place>) };
    const doubt =
      note["fingerprint"] === this.#fingerprint
        ? await this.#lossSince(place, note["storageGroups"] as readonly string[])
        : "the file, the flags or the cluster are others";
    if (doubt === undefined) say(`going on after line ${place.line}, as ${path} says: remove it to begin anew`);
    else say(`${path} does not count, because ${doubt}: the import begins anew`);
    return doubt === undefined ? place : START;
  }

  async #lossSince({ rejectedBytes }: Place, storageGroups: readonly string[]): Promise<string | undefined> {
    const { session, rejectsPath } = this.#parts;
    const present = new Set(await storageGroupsOf(session));
    const gone = storageGroups.find((one) => !present.has(one));
    if (gone !== undefined) return `${gone} was deleted since`;
    const sizeBytes = (await this.#disk.stat(rejectsPath))?.sizeBytes ?? 0;
    return sizeBytes < rejectedBytes ? `${rejectsPath} has lost rows` : undefined;
  }

  async note(place: Place): Promise<void> {
    const { path, session, say } = this.#parts;
    const storageGroups = await storageGroupsOf(session);
    try {
      await this.#disk.replaceFile(path, sealedJson({ fingerprint: this.#fingerprint, place, storageGroups }));
      this.#hasNote = true;
    } catch (error) {
      if (!this.#hasFailed) say(`a stop would lose the progress; see -fd: ${asRingtideError(error).message}`);
      this.#hasFailed = true;
    }
  }

  /** All is imported. */
  async end(): Promise<void> {
    if (this.#hasNote) await this.#disk.unlink(this.#parts.path);
  }
}
