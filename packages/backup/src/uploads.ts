import { concatBytes, hasCode, RingtideError, randomId } from "@ringtide/common";
import type { Content } from "@ringtide/object-store";
import { BACKUP_READ_BYTES, type NamedFile } from "@ringtide/proto";
import { createDigest } from "@ringtide/tsfile";
import { identityOf } from "./manifest.ts";
import type { History, Repository } from "./repository.ts";
import { SEAL_BYTES } from "./seal.ts";

/**
 * One upload of a file, in pieces of one object each. Every upload gets new object names, so that a delayed prune
 * cannot remove it. Manifests name only the file, and any complete upload of it will do.
 */
export interface Upload {
  readonly id: string;
  /** Identifies the file. */
  readonly key: string;
  /** The start time, by the uploader's clock. */
  readonly beganMs: number;
  /** The names of the pieces that have the expected size, by piece number. */
  readonly pieces: Map<number, string>;
  /** The size of each object, by name. */
  readonly objects: Map<string, number>;
}

/** Small enough for a single S3 PUT, including the sealing overhead. */
const PIECE_BYTES = 7 * BACKUP_READ_BYTES;
const OBJECTS = "objects";
/** The upload's id (key, time, random number), then the piece number and the object's size. */
const NAME = /^objects\/(([0-9a-f]{32})-(\w+)-\w+)-(\d+)-(\d+)(\.\w+\.part)?$/;

const piecesOf = ({ sizeBytes }: NamedFile) => Math.max(1, Math.ceil(sizeBytes / PIECE_BYTES));

/** The uploads in a repository, as of one listing. */
export class Uploads {
  /** The number of the prune step whose removals this listing reflects. */
  readonly tidying: number;
  readonly #repository: Repository;
  readonly #byKey = new Map<string, Upload[]>();
  readonly #removed: ReadonlySet<string>;

  private constructor(repository: Repository, { tidying }: History) {
    this.tidying = tidying.number;
    this.#repository = repository;
    this.#removed = new Set(tidying.removes);
  }

  /** Read `history` first, so that the listing includes the files of all its backups. */
  static async list(repository: Repository, history: History): Promise<Uploads> {
    const uploads = new Uploads(repository, history);
    for await (const { name, sizeBytes } of repository.store.list(OBJECTS)) uploads.#add(name, sizeBytes);
    return uploads;
  }

  #add(name: string, sizeBytes: number): void {
    const [, id, key = "", time = "", piece, size, unfinished] = NAME.exec(name) ?? [];
    if (id === undefined) return;
    const known = this.#byKey.get(key) ?? [];
    let upload = known.find((one) => one.id === id);
    if (upload === undefined) {
      upload = { id, key, beganMs: Number.parseInt(time, 36), pieces: new Map(), objects: new Map() };
      this.#byKey.set(key, [...known, upload]);
    }
    upload.objects.set(name, sizeBytes);
    if (unfinished === undefined && Number(size) === sizeBytes) upload.pieces.set(Number(piece), name);
  }

  get all(): readonly Upload[] {
    return Array.from(this.#byKey.values()).flat();
  }

  keyOf(file: NamedFile): string {
    return this.#repository.seal.nameOf(identityOf(file));
  }

  /** Whether a prune step lists the upload, so that it may disappear at any time. */
  isRemoved({ id }: Upload): boolean {
    return this.#removed.has(id);
  }

  #of(file: NamedFile): readonly Upload[] {
    return (this.#byKey.get(this.keyOf(file)) ?? []).filter((upload) => !this.isRemoved(upload));
  }

  /** Returns the complete uploads of a file. */
  whole(file: NamedFile): readonly Upload[] {
    return this.#of(file).filter((upload) => firstLacking(upload, file) === undefined);
  }

  has(file: NamedFile): boolean {
    return this.whole(file).length > 0;
  }

  /** Explains why a file has no complete upload. */
  lackOf(file: NamedFile): RingtideError {
    const [upload] = this.#of(file).toSorted((a, b) => b.objects.size - a.objects.size);
    const prefix = upload && `${OBJECTS}/${upload.id}-${firstLacking(upload, file)}-`;
    const cut = upload?.objects.entries().find(([name]) => name.startsWith(prefix ?? "") && !name.endsWith(".part"));
    const missing = `${prefix ?? `${OBJECTS}/${this.keyOf(file)}-`}* is missing`;
    const message = cut === undefined ? missing : `${cut[0]} is truncated or corrupted: it has ${cut[1]} bytes`;
    return new RingtideError("BACKUP_DAMAGED", message);
  }

  /**
   * Uploads a file, calling `passed` with the size of each object. The last piece is written only if the file's digest
   * matches, so a damaged file never becomes a complete upload; it causes DISK_CORRUPT instead.
   */
  async send(
    file: NamedFile,
    read: (offset: number) => Promise<Uint8Array>,
    passed: (storedBytes: number) => Promise<void>,
  ): Promise<void> {
    const { store, seal, options } = this.#repository;
    const key = this.keyOf(file);
    const id = `${key}-${Math.floor(options.clock.wallMs()).toString(36)}-${randomId(options.random).toString(36)}`;
    const digest = await createDigest();
    for (let piece = 0; piece < piecesOf(file); piece++) {
      const end = Math.min(file.sizeBytes, (piece + 1) * PIECE_BYTES);
      const parts: Uint8Array[] = [];
      for (let at = piece * PIECE_BYTES; at < end; at += BACKUP_READ_BYTES) parts.push(await read(at));
      const plain = concatBytes(parts);
      digest.update(plain);
      if (end === file.sizeBytes && digest.hex() !== file.digest)
        throw new RingtideError("DISK_CORRUPT", `${file.name} is damaged`, { details: { file: file.name } });
      const sealed = await seal.seal(`${key}-${piece}`, plain);
      const name = `${OBJECTS}/${id}-${piece}-${sealed.length}`;
      const content: Content = {
        sizeBytes: sealed.length,
        read: async (at, length) => sealed.subarray(at, at + length),
      };
      await store.put(name, content);
      this.#add(name, sealed.length);
      await passed(sealed.length);
    }
  }

  /**
   * Downloads a file and passes its pieces to `take`. They are valid only once this resolves, because it may start over
   * with another upload. If all uploads are damaged, rejects with the last one's BACKUP_DAMAGED.
   */
  async fetch(file: NamedFile, take: (bytes: Uint8Array, offset: number) => Promise<void>): Promise<void> {
    let damage: RingtideError | undefined;
    for (const upload of this.whole(file))
      try {
        return await this.#fetch(upload, file, take);
      } catch (error) {
        if (!hasCode(error, "BACKUP_DAMAGED")) throw error;
        damage = error;
      }
    throw damage ?? this.lackOf(file);
  }

  async #fetch(upload: Upload, file: NamedFile, take: (bytes: Uint8Array, offset: number) => Promise<void>) {
    const { store, seal } = this.#repository;
    const digest = await createDigest();
    for (let piece = 0; piece < piecesOf(file); piece++) {
      const name = upload.pieces.get(piece) ?? "";
      const sealed = await store.read(name, 0, PIECE_BYTES + SEAL_BYTES);
      if (sealed === undefined) throw new RingtideError("BACKUP_DAMAGED", `${name} is missing`);
      const plain = await seal.open(`${upload.key}-${piece}`, sealed, name, PIECE_BYTES);
      digest.update(plain);
      await take(plain, piece * PIECE_BYTES);
    }
    if (digest.hex() !== file.digest)
      throw new RingtideError(
        "BACKUP_DAMAGED",
        `${OBJECTS}/${upload.id}-* is corrupted: wrong digest for ${file.name}`,
      );
  }
}

/** Returns the number of the upload's first missing piece, if any. */
function firstLacking({ pieces }: Upload, file: NamedFile): number | undefined {
  for (let piece = 0; piece < piecesOf(file); piece++) if (!pieces.has(piece)) return piece;
  return undefined;
}
