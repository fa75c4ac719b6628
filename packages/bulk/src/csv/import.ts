import { mkdir, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { bytesText, counted, type Precision } from "@ringtide/common";
import { createDisk, diskError } from "@ringtide/common/node";
import { type Progress, rateText } from "@ringtide/program";
import { expiredRowsNote } from "../ttls.ts";
import type { ResumeFile } from "../writing/resume-file.ts";
import { importTags } from "./assets/import-tags.ts";
import type { Repeats } from "./checks/duplicates.ts";
import { createDatabase } from "./influx/database.ts";
import { Batch, type WriteParts } from "./ingest/batch.ts";
import { addRejects, REJECTS_SUFFIX } from "./ingest/rejected-rows.ts";
import { type Place, resumeImport } from "./ingest/resume-position.ts";
import { type ReadOptions, Refusal } from "./options.ts";
import type { CsvRecord } from "./parsing/records.ts";
import { unreadable } from "./parsing/text-file.ts";
import { prepare } from "./prepare.ts";
import type { RowSource } from "./row-source.ts";

export const BATCH_FIELDS = 100_000;
/** Up to this size, a device's rows fit in one insert, where the later of two rows with the same timestamp wins. */
const BATCH_BYTES = 2 * 1024 * 1024;
const NOTE_MS = 1000;
/** Further rejected rows are reported only in the rejected-rows file. */
const MAX_SAID = 5;

export interface ImportParts extends WriteParts {
  readonly options: ReadOptions;
  readonly progress: Progress;
  /** The directory for the rejected-rows and resume files. Default: that of the input file. */
  readonly directory?: string | undefined;
  readonly batchFields?: number;
}

export interface Imported {
  readonly summary: string;
  /** False if a row was rejected or a column could not be imported. */
  readonly isWhole: boolean;
}

/** Imports a file. If it fails, calling it again with the same arguments resumes the import. */
export async function importFile(path: string, parts: ImportParts): Promise<Imported> {
  const { session, options, progress, signal, directory } = parts;
  const { say } = progress;
  const sizeBytes = await sizeOf(path);
  if (options.tags) return await importTags(path, parts);
  const precision = session.cluster.precision as Precision;
  const passed = (bytes: number) => progress.update(() => `checking: ${bytesText(bytes)} of ${bytesText(sizeBytes)}`);
  const { rows, repeats, skipped, notices } = await prepare(path, session, { options, precision, signal, say, passed });
  for (const column of skipped) say(`skipped: ${column}`);
  if (directory !== undefined)
    await mkdir(directory, { recursive: true }).catch((error: unknown) => {
      throw diskError("create", directory, error);
    });
  const stem = directory === undefined ? path : join(directory, basename(path));
  const rejectsPath = `${stem}${REJECTS_SUFFIX}`;
  const resuming = { disk: createDisk(), path: `${stem}.progress`, session, say };
  const { resumeFile, first } = await resumeImport(resuming, rows.plan.file, options, rejectsPath);
  if (options.database !== undefined) await createDatabase(options.database, session);
  const place = await new Import({ ...parts, rows, resumeFile, rejectsPath, first, sizeBytes }).run();
  await resumeFile.remove();
  progress.clear();
  for (const notice of [...timeNotices(precision, place, repeats), ...notices()]) say(`${path}: ${notice}`);
  const { rejected, empty, expired } = place;
  const others = Object.entries({ "repeated times": repeats.rows, "without values": empty, rejected })
    .filter(([, count]) => count > 0)
    .map(([what, count]) => `; ${what}: ${counted(count, "row")}`);
  const stored = counted(Math.max(0, place.rows - rejected - empty - repeats.rows), "row");
  const hidden = expired === 0 ? "" : `; already expired: ${counted(expired, "row")}`;
  return {
    summary: `imported ${stored} of ${path}${hidden}${others.join("")}${rejected === 0 ? "" : `, in ${rejectsPath}`}`,
    isWhole: rejected === 0 && skipped.length === 0,
  };
}

function* timeNotices(precision: Precision, { shortened, expired }: Place, repeats: Repeats): Generator<string> {
  const { rows, conflicts, firstConflict } = repeats;
  if (firstConflict !== undefined)
    yield `${counted(conflicts, "row")} overwrote values of an earlier row with the same timestamp, first in line ${firstConflict.line}`;
  if (rows > conflicts)
    yield `${counted(rows - conflicts, "row")} repeated the timestamp of an earlier row without changing any of its values`;
  if (shortened > 0)
    yield `digits below ${precision}, the cluster's precision, were dropped from ${counted(shortened, "timestamp")}`;
  if (expired > 0) yield expiredRowsNote(expired);
}

async function sizeOf(path: string): Promise<number> {
  const found = await stat(path).catch((error: unknown) => {
    throw diskError("read", path, error);
  });
  if (!found.isFile()) throw unreadable(path, "the input is read several times, so it must be a regular file");
  return found.size;
}

interface RunParts extends ImportParts {
  readonly rows: RowSource;
  readonly resumeFile: ResumeFile<Place>;
  readonly rejectsPath: string;
  readonly first: Place;
  readonly sizeBytes: number;
}

/** The last pass. It writes one batch at a time while reading the next, so later rows overwrite earlier ones. */
class Import {
  readonly #parts: RunParts;
  readonly #precision: Precision;
  #place: Place;
  #batch: Batch;
  #writing: Promise<void> = Promise.resolve();
  #nextNoteMs = 0;

  constructor(parts: RunParts) {
    this.#parts = parts;
    this.#place = parts.first;
    this.#precision = parts.rows.precision;
    this.#batch = new Batch(this.#precision);
  }

  async run(): Promise<Place> {
    const { rows, progress } = this.#parts;
    try {
      await this.#readAll();
      await this.#writing;
      await this.#write(this.#batch);
    } catch (error) {
      await this.#writing.catch(() => undefined);
      progress.say(`the import of ${rows.plan.file.path} stopped; run the same command again to resume`);
      throw error;
    }
    return this.#place;
  }

  async #readAll(): Promise<void> {
    const { rows, first, progress, session, sizeBytes, batchFields = BATCH_FIELDS } = this.#parts;
    const batchBytes = Math.min(BATCH_BYTES, session.cluster.maxWriteBytes / 8);
    const beganMs = performance.now();
    const passed = (bytes: number) =>
      progress.update(() => {
        const rate = rateText(this.#place.rows - first.rows, beganMs);
        return `${bytesText(bytes)} of ${bytesText(sizeBytes)}, ${rate}, ${this.#place.rejected} rejected`;
      });
    for await (const all of rows.read(passed)) {
      const records = all.filter(({ line }) => line > first.line);
      await rows.targets.learn(records);
      for (const record of records) {
        const batch = this.#batch;
        if (batch.fields >= batchFields || batch.sizeBytes + Batch.sizeOf(record) > batchBytes) await this.#send();
        this.#add(record);
      }
    }
  }

  #add(record: CsvRecord): void {
    const { rows } = this.#parts;
    const shortenedBefore = rows.times.shortened;
    const time = rows.timeOf(record);
    this.#batch.shortened += rows.times.shortened - shortenedBefore;
    const targets = rows.targets.of(record);
    if (time instanceof Refusal) this.#batch.reject(record, time.reason);
    else if (targets instanceof Refusal) this.#batch.reject(record, targets.reason);
    else this.#batch.add(record, time, targets);
  }

  async #send(): Promise<void> {
    const batch = this.#batch;
    if (batch.rows === 0) return;
    this.#batch = new Batch(this.#precision);
    await this.#writing;
    this.#writing = this.#write(batch).then(() => this.#noteNowAndThen());
    this.#writing.catch(() => undefined); // it is awaited before the next batch
  }

  async #write(batch: Batch): Promise<void> {
    const { rows, rejectsPath, progress } = this.#parts;
    const before = this.#place;
    const rejected = await batch.write(this.#parts);
    for (const { record, reason } of rejected.slice(0, Math.max(0, MAX_SAID - before.rejected)))
      progress.say(`rejected: ${rows.plan.file.path}: line ${record.line}: ${reason}`);
    this.#place = {
      line: batch.lastLine,
      rows: before.rows + batch.rows,
      rejected: before.rejected + rejected.length,
      empty: before.empty + batch.empty,
      shortened: before.shortened + batch.shortened,
      expired: before.expired + batch.expired,
      rejectedBytes:
        rejected.length === 0
          ? before.rejectedBytes
          : await addRejects(
              rejectsPath,
              before.rejectedBytes,
              rows.rejectedText(rejected, before.rejectedBytes === 0),
            ),
    };
  }

  async #noteNowAndThen(): Promise<void> {
    if (performance.now() < this.#nextNoteMs) return;
    await this.#parts.resumeFile.save(this.#place);
    this.#nextNoteMs = performance.now() + NOTE_MS;
  }
}
