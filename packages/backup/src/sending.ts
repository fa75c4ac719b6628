import { ByteRate, type Clock, forEachConcurrently, hasCode } from "@ringtide/common";
import { BACKUP_READ_BYTES, type NamedFile } from "@ringtide/proto";
import { createDigest } from "@ringtide/tsfile";
import { FILES_AT_ONCE } from "./concurrency.ts";
import { type Links, LinksReleased, type Taken } from "./links.ts";
import { bytesOf, identityOf } from "./manifest.ts";
import type { Progress } from "./progress.ts";
import type { Uploads } from "./uploads.ts";

export interface SendingOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The upload rate limit, if any. */
  readonly bytesPerSecond?: number | undefined;
  readonly progress?: Progress | undefined;
}

interface Missing {
  readonly taken: Taken;
  readonly file: NamedFile;
}

/** Copies linked files from the nodes to the store, unless the store already has them. */
export class Sending {
  readonly sent = { files: 0, storedBytes: 0 };
  readonly #links: Links;
  readonly #options: SendingOptions;
  readonly #rate: ByteRate | undefined;
  #doneBytes = 0;
  #totalBytes = 0;

  constructor(links: Links, options: SendingOptions) {
    const { clock, bytesPerSecond } = options;
    this.#links = links;
    this.#options = options;
    this.#rate = bytesPerSecond === undefined ? undefined : new ByteRate(clock, bytesPerSecond);
  }

  /** Lists the captured files missing from the store, interleaved by group so that several nodes are read at a time. */
  #missing(uploads: Uploads): readonly Missing[] {
    const all = this.#links.taken.flatMap((taken) => {
      const hasState = taken.stateParts.length > 0 && taken.stateParts.every((part) => uploads.has(part));
      const files = [...taken.files.filter((file) => !uploads.has(file)), ...(hasState ? [] : [taken.state])];
      return files.map((file, turn) => ({ taken, file, turn }));
    });
    const once = Map.groupBy(all, ({ file }) => identityOf(file));
    return Array.from(once.values(), ([first]) => first as (typeof all)[number]).sort((a, b) => a.turn - b.turn);
  }

  missingBytes(uploads: Uploads): number {
    return bytesOf(this.#missing(uploads).map(({ file }) => file));
  }

  /** Uploads all files of the groups that remain captured. Rejects only on store errors. */
  async send(uploads: Uploads): Promise<void> {
    // Groups may share a file. If the group chosen to supply it fails, the next pass reads it from another.
    for (let missing = this.#missing(uploads); missing.length > 0; missing = this.#missing(uploads)) {
      this.#totalBytes = this.#doneBytes + bytesOf(missing.map(({ file }) => file));
      await forEachConcurrently(missing, FILES_AT_ONCE, (one) => this.#send(uploads, one));
    }
  }

  async #send(uploads: Uploads, { taken, file }: Missing): Promise<void> {
    const read = async (offset: number) => {
      const bytes = await this.#links.read(taken, file.name, offset);
      this.#doneBytes += bytes.length;
      this.#options.progress?.(this.#doneBytes, this.#totalBytes);
      return bytes;
    };
    try {
      if (file === taken.state) await this.#sendState(uploads, taken, read);
      else await this.#upload(uploads, file, read);
    } catch (error) {
      if (hasCode(error, "DISK_CORRUPT") && error.details["file"] === file.name)
        await this.#links.distrust(taken, file.name);
      else if (!(error instanceof LinksReleased)) throw error;
    }
  }

  async #upload(uploads: Uploads, file: NamedFile, read: (offset: number) => Promise<Uint8Array>): Promise<void> {
    await uploads.send(file, read, async (storedBytes) => {
      this.sent.storedBytes += storedBytes;
      await this.#rate?.passed(storedBytes, this.#options.signal);
    });
    this.sent.files++;
  }

  /** Uploads the state file in parts. It differs in each backup, but most of it is the schema, which rarely changes. */
  async #sendState(uploads: Uploads, taken: Taken, read: (offset: number) => Promise<Uint8Array>): Promise<void> {
    const { name, sizeBytes, digest } = taken.state;
    const [whole, parts] = [await createDigest(), [] as NamedFile[]];
    for (let at = 0; at < sizeBytes; at += BACKUP_READ_BYTES) {
      const [bytes, own] = [await read(at), await createDigest()];
      whole.update(bytes);
      own.update(bytes);
      const part = { name, sizeBytes: bytes.length, digest: own.hex() };
      if (!uploads.has(part)) await this.#upload(uploads, part, async () => bytes);
      parts.push(part);
    }
    if (whole.hex() === digest) taken.stateParts = parts;
    else await this.#links.distrust(taken, name);
  }
}
