import { dirname, join } from "node:path";
import type { Session } from "@ringtide/client";
import { asRingtideError, type Disk, hasCode, type Precision, withQuotedEnd } from "@ringtide/common";
import { Encoding, type Found, type FoundFile, iotdbNodesOf, ownNode, pointsIn } from "@ringtide/iotdb-files";
import { storageGroupsOf } from "../storage-groups.ts";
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
  /** The position to resume from. */
  readonly first: Place;
  /** Reports how many bytes of the current file have been read. */
  readonly passed: (bytes: number) => void;
}

/** `partly`: the skipped data can never be loaded. `failed`: it can be loaded once the cause is fixed. */
export type Outcome = "loaded" | "partly" | "failed";

/** The interval for saving the position. Each save waits until all rows are acknowledged. */
const NOTE_MS = 2000;
/** The number of messages that are remembered to suppress duplicates. */
const MAX_SAID = 100_000;

/** Loads TsFiles into a cluster, one at a time. */
export class Load {
  readonly #parts: LoadParts;
  readonly #writer: Writer;
  readonly #said = new Set<string>();
  readonly #storageGroups = new Set<string>();
  readonly #directories = new Set<string>();
  readonly #partly: Set<number>;
  /** The index of the current file. */
  #number = 0;
  #hasFailed = false;
  #hasWarnedOfDatabases = false;
  /** Set after a file fails: the saved position stops advancing, so that the next run starts with that file. */
  #isHeld = false;
  #nextNoteMs = performance.now() + NOTE_MS;

  constructor(parts: LoadParts) {
    this.#parts = parts;
    this.#partly = new Set(parts.first.partly);
    this.#writer = new Writer(parts.session, (path, reason) => this.#miss("failed", `skipped: ${path}: ${reason}`));
  }

  /** The points acknowledged so far. */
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

  /** Loads the next file, or what remains of it. Rejects if the cluster cannot accept rows or the signal aborts. */
  async next(file: FoundFile): Promise<Outcome> {
    const { first, resumeFile } = this.#parts;
    const wasHeld = this.#isHeld;
    this.#hasFailed = false;
    if (this.#number >= first.files) await this.#load(file, this.#number === first.files ? first.offset : undefined);
    // The next run starts with this file.
    if (this.#isHeld && !wasHeld)
      await resumeFile.save({ files: this.#number, partly: [...this.#partly].filter((one) => one < this.#number) });
    const isPartly = this.#partly.has(this.#number++);
    return this.#hasFailed ? "failed" : isPartly ? "partly" : "loaded";
  }

  async #load(file: FoundFile, from: number | undefined): Promise<void> {
    const { signal, passed } = this.#parts;
    await this.#reportCompaction(dirname(file.target));
    const gathering = new Gathering();
    for await (const found of this.#read(file, from)) {
      signal.throwIfAborted();
      if (found.is === "points") await this.#write(file, gathering.add(found));
      else if (found.is === "foreign")
        this.#miss("partly", `skipped: ${found.path}: type ${found.type} is not supported`);
      else if (found.is === "damage") this.#miss("partly", `partly skipped: ${file.path}: ${found.error.message}`);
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

  /** IoTDB removes the log when a compaction ends. Until then, the files that it replaces and its result may both exist. */
  async #reportCompaction(directory: string): Promise<void> {
    const { disk, say } = this.#parts;
    if (this.#directories.has(directory)) return;
    this.#directories.add(directory);
    const names = await disk.list(directory).catch((error: unknown) => {
      // A file can be readable although its directory is not. Other problems are reported when the file is read.
      if (hasCode(error, "DISK_DENIED", "DISK_NOT_FOUND", "DISK_IO")) return [];
      throw error;
    });
    const log = names.find((name) => name.endsWith("compaction.log"));
    if (log !== undefined)
      say(
        `warning: ${join(directory, log)} belongs to an unfinished compaction, so rows may be missing or outdated. Start IoTDB, stop it when no compaction is running, and load again`,
      );
  }

  /** Reads a file. If it becomes unreadable, reports the error and ends early. */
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
      const hint = !flags.recover && details["recoverable"] === true ? ". Use --recover to load the intact parts" : "";
      this.#miss(
        "failed",
        `${hasPoints ? "not loaded completely" : "not loaded"}: ${path}: ${code}: ${message}${hint}`,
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
          `skipped: rows of ${rows.device}: their timestamps in ${from} do not fit the cluster's precision of ${to}`,
        );
      if (converted.batch.rows === 0) continue;
      await this.#makeStorageGroup(rows.device, file.database);
      await this.#writer.add(converted);
    }
  }

  /** Without --sg-level and outside a data directory, the cluster chooses the storage group. */
  async #makeStorageGroup(device: string, database: string | undefined): Promise<void> {
    const { flags, session } = this.#parts;
    const ofFolder = iotdbNodesOf(database ?? "").map(ownNode);
    const nodes = iotdbNodesOf(device);
    const isInFolder = ofFolder.length > 1 && ofFolder.every((node, i) => node === nodes[i]);
    if (flags.sgLevel === undefined && !isInFolder) return;
    const path = nodes.slice(0, flags.sgLevel === undefined ? ofFolder.length : flags.sgLevel + 1).join(".");
    if (this.#storageGroups.has(path)) return;
    // Another storage group may already cover the device. If none does, the insert reports the problem.
    await session.execute(`SET STORAGE GROUP TO ${withQuotedEnd(path)}`).catch((error: unknown) => {
      if (!hasCode(error, "STORAGE_GROUP_EXISTS", "NO_PERMISSION", "PATH_INVALID", "SQL_SYNTAX")) throw error;
      return hasCode(error, "NO_PERMISSION") ? this.#reportMissingDatabase(path) : undefined;
    });
    this.#storageGroups.add(path);
  }

  /** An administrator may have created the database for this load. */
  async #reportMissingDatabase(path: string): Promise<void> {
    const { session, flags, say } = this.#parts;
    // By default, an insert creates the same database.
    if (flags.sgLevel === undefined && iotdbNodesOf(path).length === 2) return;
    if (this.#hasWarnedOfDatabases || (await storageGroupsOf(session))?.includes(path) === true) return;
    this.#hasWarnedOfDatabases = true;
    say(
      `warning: cannot create the database ${path} without the privilege SET_STORAGE_GROUP. Where a database is missing, the cluster chooses one as for any insert`,
    );
  }

  async #noteNowAndThen(files: number, offset?: number): Promise<void> {
    if (this.#isHeld || performance.now() < this.#nextNoteMs) return;
    await this.#writer.drain();
    if (!this.#isHeld) await this.#parts.resumeFile.save({ files, offset, partly: [...this.#partly] });
    this.#nextNoteMs = performance.now() + NOTE_MS;
  }
}
