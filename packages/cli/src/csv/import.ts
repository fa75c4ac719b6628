import { mkdir, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { bytesText, counted, type Precision } from "@ringtide/common";
import { diskError } from "@ringtide/common/node";
import { Batch, type WriteParts } from "./batch.ts";
import { Bookmark, type Place } from "./bookmark.ts";
import { timeTextOf } from "./layout.ts";
import { type ReadOptions, Refusal } from "./options.ts";
import { isRow, type Plan, planOf, wrongWidth } from "./plan.ts";
import { type CsvRecord, recordsOf } from "./records.ts";
import { addRejects, REJECTS_SUFFIX } from "./rejects.ts";
import { type Report, rateText } from "./report.ts";
import { Targets } from "./targets.ts";
import { unreadable } from "./text.ts";
import { TimeReader } from "./times.ts";

export const BATCH_FIELDS = 100_000;
/** With no more than this, the rows of a device are one insert, and the later of two with one time wins. */
const BATCH_BYTES = 2 * 1024 * 1024;
const NOTE_MS = 1000;
/** The reasons of more rows than this are only in the file. */
const MAX_SAID = 5;

export interface ImportParts extends WriteParts {
  readonly options: ReadOptions;
  readonly report: Report;
  /** For rejected rows and the note of progress. Default: beside the file. */
  readonly directory?: string | undefined;
  readonly batchFields?: number;
}

export interface Imported {
  /** What has happened, in one line. */
  readonly summary: string;
  /** False when a row was rejected, or a column left out. */
  readonly isWhole: boolean;
}

/** Imports a file, or the rest of it. When this rejects, the same call goes on where it has stopped. */
export async function importFile(path: string, parts: ImportParts): Promise<Imported> {
  const { session, options, report, signal, directory } = parts;
  const { say } = report;
  const sizeBytes = await sizeOf(path);
  const precision = session.cluster.precision as Precision;
  const passed = (bytes: number) => report.progress(() => `checking: ${bytesText(bytes)} of ${bytesText(sizeBytes)}`);
  const plan = await planOf(path, { options, precision, signal, say, passed });
  for (const column of plan.foreign) say(`left out: ${column}`);
  if (directory !== undefined)
    await mkdir(directory, { recursive: true }).catch((error: unknown) => {
      throw diskError("create", directory, error);
    });
  const stem = directory === undefined ? path : join(directory, basename(path));
  const rejectsPath = `${stem}${REJECTS_SUFFIX}`;
  const bookmark = new Bookmark({ path: `${stem}.progress`, rejectsPath, session, say });
  const first = await bookmark.read(plan.file, options);
  const { rows, rejected } = await new Import({ ...parts, plan, bookmark, rejectsPath, first, sizeBytes }).run();
  await bookmark.end();
  report.clear();
  const rest = rejected === 0 ? "" : `; rejected: ${counted(rejected, "row")}, in ${rejectsPath}`;
  return {
    summary: `imported ${counted(rows - rejected, "row")} of ${path}${rest}`,
    isWhole: rejected === 0 && plan.foreign.length === 0,
  };
}

async function sizeOf(path: string): Promise<number> {
  const found = await stat(path).catch((error: unknown) => {
    throw diskError("read", path, error);
  });
  if (!found.isFile()) throw unreadable(path, "it is no ordinary file. An import reads twice: save the rows in one");
  return found.size;
}

interface RunParts extends ImportParts {
  readonly plan: Plan;
  readonly bookmark: Bookmark;
  readonly rejectsPath: string;
  readonly first: Place;
  readonly sizeBytes: number;
}

/** The second pass. One batch is written while the next is read, so later rows overwrite earlier ones. */
class Import {
  readonly #parts: RunParts;
  readonly #precision: Precision;
  readonly #times: TimeReader;
  readonly #targets: Targets;
  #place: Place;
  #batch: Batch;
  #writing: Promise<void> = Promise.resolve();
  #nextNoteMs = 0;

  constructor(parts: RunParts) {
    const { session, plan, options, report } = parts;
    this.#parts = parts;
    this.#place = parts.first;
    this.#precision = session.cluster.precision as Precision;
    this.#batch = new Batch(this.#precision);
    this.#times = new TimeReader(plan.times, options, this.#precision);
    this.#targets = new Targets({ session, plan, times: this.#times, into: options.into, say: report.say });
  }

  async run(): Promise<Place> {
    const { plan, report, options } = this.#parts;
    try {
      await this.#readAll();
      await this.#writing;
      await this.#write(this.#batch);
    } catch (error) {
      await this.#writing.catch(() => undefined);
      report.say(`the import of ${plan.file.path} has stopped. Start it again with the same arguments, and it goes on`);
      throw error;
    }
    if (this.#times.hasUsedZone && options.zone === undefined)
      report.say(`${plan.file.path}: dates without an offset were read as UTC; --zone names another zone`);
    return this.#place;
  }

  async #readAll(): Promise<void> {
    const { plan, first, report, session, sizeBytes, batchFields = BATCH_FIELDS } = this.#parts;
    const batchBytes = Math.min(BATCH_BYTES, session.cluster.maxWriteBytes / 8);
    const beganMs = performance.now();
    const passed = (bytes: number) =>
      report.progress(() => {
        const rate = rateText(this.#place.rows - first.rows, beganMs);
        return `${bytesText(bytes)} of ${bytesText(sizeBytes)}, ${rate}, ${this.#place.rejected} rejected`;
      });
    for await (const records of recordsOf(plan.file, plan.layout.dialect, passed)) {
      const rows = records.filter((record) => record.line > first.line && isRow(record, plan.layout));
      await this.#targets.learn(rows);
      for (const record of rows) {
        const batch = this.#batch;
        if (batch.fields >= batchFields || batch.sizeBytes + Batch.sizeOf(record) > batchBytes) await this.#send();
        this.#add(record);
      }
    }
  }

  #add(record: CsvRecord): void {
    const { plan } = this.#parts;
    const wrong = wrongWidth(record, plan.layout, plan);
    const time = wrong === undefined ? this.#times.ticksOf(timeTextOf(record, plan.layout)) : new Refusal(wrong);
    const targets = this.#targets.of(record);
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
    const { plan, rejectsPath, report } = this.#parts;
    const before = this.#place;
    const rejected = await batch.write(this.#parts);
    for (const { record, reason } of rejected.slice(0, Math.max(0, MAX_SAID - before.rejected)))
      report.say(`rejected: ${plan.file.path}: line ${record.line}: ${reason}`);
    this.#place = {
      line: batch.lastLine,
      rows: before.rows + batch.rows,
      rejected: before.rejected + rejected.length,
      rejectedBytes:
        rejected.length === 0
          ? before.rejectedBytes
          : await addRejects(rejectsPath, before.rejectedBytes, plan, rejected),
    };
  }

  async #noteNowAndThen(): Promise<void> {
    if (performance.now() < this.#nextNoteMs) return;
    await this.#parts.bookmark.note(this.#place);
    this.#nextNoteMs = performance.now() + NOTE_MS;
  }
}
