import type { Session } from "@ringtide/client";
import { asRingtideError, type Disk, hasCode, type Precision } from "@ringtide/common";
import { Encoding, type Found, type FoundFile, nodesOf, ownNode, pointsIn } from "@ringtide/iotdb-files";
import type { ResumeFile } from "../writing/resume-file.ts";
import { Gathering, inPrecision, type Rows } from "../writing/rows.ts";
import { Writer } from "../writing/writer.ts";
import type { Place } from "./resume-position.ts";

/** The flags of load-tsfile.sh that decide what is read and where it is written. */
interface LoadOptions {
  readonly recover: boolean;
  readonly timeEncoder: keyof typeof Encoding;
  readonly release: string | undefined;
  readonly database: string | undefined;
  readonly timestampPrecision: Precision | undefined;
  readonly sgLevel: number | undefined;
}

interface LoadParts {
  readonly disk: Disk;
  readonly session: Session;
  readonly flags: LoadOptions;
  readonly resumeFile: ResumeFile<Place>;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  /** Where an earlier run has ended. */
  readonly first: Place;
  /** Called often, with the bytes of the present file that are read. */
  readonly passed: (bytes: number) => void;
}

/** `partly`: what was left out of it cannot be loaded. `failed`: it may be, once the cause is mended. */
export type Outcome = "loaded" | "partly" | "failed";

/** Each note waits until all rows are acknowledged. */
const NOTE_MS = 2000;
/** What was said once is not said again, up to so many things. */
const MAX_SAID = 100_000;

/** Loads files into a cluster, one after the other. */
export class Load {
  readonly #parts: LoadParts;
  readonly #writer: Writer;
  readonly #said = new Set<string>();
  readonly #storageGroups = new Set<string>();
  readonly #partly: Set<number>;
  /** The number of the present file. */
  #number = 0;
  #hasFailed = false;
  /** After a file that has failed, the next run has to begin with it. */
  #isHeld = false;
  #nextNoteMs = performance.now() + NOTE_MS;

  constructor(parts: LoadParts) {
    this.#parts = parts;
    this.#partly = new Set(parts.first.partly);
    this.#writer = new Writer(parts.session, (path, reason) => this.#miss("failed", `left out: ${path}: ${reason}`));
  }

  /** Acknowledged so far. */
  get points(): number {
    return this.#writer.points;
  }

  /** Acknowledged rows that were already older than their TTL. */
  get expiredRows(): number {
    return this.#writer.expiredRows;
  }

  #miss(outcome: Exclude<Outcome, "loaded">, line: string): void {
    if (outcome === "partly") this.#partly.add(this.#number);
    this.#hasFailed ||= outcome === "failed";
    this.#isHeld ||= this.#hasFailed;
    if (this.#said.has(line)) return;
    if (this.#said.size >= MAX_SAID) this.#said.clear();
    this.#said.add(line);
    this.#parts.say(line);
  }

  /** Loads what is not loaded yet of the next file. Rejects when the cluster cannot take rows, and when the signal aborts. */
  async next(file: FoundFile): Promise<Outcome> {
    const { first, resumeFile } = this.#parts;
    const wasHeld = this.#isHeld;
    this.#hasFailed = false;
    if (this.#number >= first.files) await this.#load(file, this.#number === first.files ? first.offset : undefined);
    // The next run begins with this file.
    if (this.#isHeld && !wasHeld)
      await resumeFile.save({ files: this.#number, partly: [...this.#partly].filter((one) => one < this.#number) });
    const isPartly = this.#partly.has(this.#number++);
    return this.#hasFailed ? "failed" : isPartly ? "partly" : "loaded";
  }

  async #load(file: FoundFile, from: number | undefined): Promise<void> {
    const { signal, passed } = this.#parts;
    const gathering = new Gathering();
    for await (const found of this.#read(file, from)) {
      signal.throwIfAborted();
      if (found.is === "points") await this.#write(file, gathering.add(found));
      else if (found.is === "foreign") this.#miss("partly", `left out: ${found.path}: there is no type ${found.type}`);
      else if (found.is === "damage") this.#miss("partly", `passed over: ${file.path}: ${found.error.message}`);
      else {
        await this.#write(file, gathering.take());
        passed(found.offset);
        await this.#noteNowAndThen(this.#number, found.offset);
      }
    }
    await this.#write(file, gathering.take());
    await this.#writer.drain();
    await this.#noteNowAndThen(this.#number + 1);
  }

  /** Ends where the file cannot be read. */
  async *#read({ path, target, database, release }: FoundFile, from: number | undefined): AsyncGenerator<Found> {
    const { disk, flags } = this.#parts;
    const options = {
      recovers: flags.recover,
      timeEncoding: Encoding[flags.timeEncoder],
      from,
      release: flags.release ?? release,
    };
    let hasPoints = false;
    try {
      for await (const found of pointsIn(disk, target, { ...options, database: flags.database ?? database })) {
        hasPoints ||= found.is === "points";
        yield found;
      }
    } catch (error) {
      if (!hasCode(error, "TSFILE_UNREADABLE", "DISK_NOT_FOUND", "DISK_DENIED", "DISK_IO")) throw error;
      const { code, message, details } = asRingtideError(error);
      const hint = !flags.recover && details["recoverable"] === true ? ". --recover takes what can be read" : "";
      this.#miss(
        "failed",
        `${hasPoints ? "not loaded to its end" : "not loaded"}: ${path}: ${code}: ${message}${hint}`,
      );
    }
  }

  async #write(file: FoundFile, all: readonly Rows[]): Promise<void> {
    const { flags, session } = this.#parts;
    const [from, to] = [flags.timestampPrecision ?? file.precision ?? "ms", session.cluster.precision as Precision];
    for (const rows of all) {
      const { fitting: converted, incomplete } = inPrecision(rows, from, to);
      if (incomplete.length > 0)
        this.#miss(
          "failed",
          `left out: rows of ${rows.device}: their times in ${from} do not fit a cluster that keeps ${to}`,
        );
      if (converted.batch.rows === 0) continue;
      await this.#makeStorageGroup(rows.device, file.database);
      await this.#writer.add(converted);
    }
  }

  /** Without a level, and outside of a data folder, the cluster chooses one. */
  async #makeStorageGroup(device: string, database: string | undefined): Promise<void> {
    const { flags, session } = this.#parts;
    const ofFolder = nodesOf(database ?? "").map(ownNode);
    const nodes = nodesOf(device);
    const isInFolder = ofFolder.length > 1 && ofFolder.every((node, i) => node === nodes[i]);
    if (flags.sgLevel === undefined && !isInFolder) return;
    const path = nodes.slice(0, flags.sgLevel === undefined ? ofFolder.length : flags.sgLevel + 1).join(".");
    if (this.#storageGroups.has(path)) return;
    // Another storage group may have the device. If none has, the insert says what is missing.
    await session.execute(`SET STORAGE GROUP TO ${path}`).catch((error: unknown) => {
      if (!hasCode(error, "STORAGE_GROUP_EXISTS", "NO_PERMISSION", "PATH_INVALID", "SQL_SYNTAX")) throw error;
    });
    this.#storageGroups.add(path);
  }

  async #noteNowAndThen(files: number, offset?: number): Promise<void> {
    if (this.#isHeld || performance.now() < this.#nextNoteMs) return;
    await this.#writer.drain();
    if (!this.#isHeld) await this.#parts.resumeFile.save({ files, offset, partly: [...this.#partly] });
    this.#nextNoteMs = performance.now() + NOTE_MS;
  }
}
