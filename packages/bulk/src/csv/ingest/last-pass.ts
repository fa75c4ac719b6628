import { Refusal } from "../options.ts";
import type { CsvRecord } from "../parsing/records.ts";
import type { RowSource } from "../row-source.ts";
import { Batch, type Rejected } from "./batch.ts";
import type { Place } from "./resume-position.ts";

export const BATCH_FIELDS = 100_000;
/** Up to this size, a device's rows fit in one insert, where the later of two rows with the same timestamp wins. */
const BATCH_BYTES = 2 * 1024 * 1024;
/** Further rejected rows are reported only in the rejected-rows file. */
const MAX_SAID = 5;

export interface PassParts {
  readonly rows: RowSource;
  readonly first: Place;
  readonly maxWriteBytes: number;
  readonly batchFields?: number | undefined;
  readonly say: (line: string) => void;
  /** Reports the number of bytes read so far. */
  readonly passed: (bytes: number) => void;
  /** Writes or previews a batch, and returns its rejected rows. */
  readonly write: (batch: Batch) => Promise<readonly Rejected[]>;
  /** Appends to the rejected-rows file of this size, and returns its new size. */
  readonly saveRejected?: (rows: readonly Rejected[], sizeBytes: number) => Promise<number>;
  /** Called after each batch. */
  readonly reached?: (place: Place) => Promise<void>;
}

/** The last pass. It writes one batch at a time while reading the next, so later rows overwrite earlier ones. */
export class LastPass {
  readonly #parts: PassParts;
  #place: Place;
  #batch: Batch;
  #writing: Promise<void> = Promise.resolve();

  constructor(parts: PassParts) {
    this.#parts = parts;
    this.#place = parts.first;
    this.#batch = new Batch(parts.rows.precision);
  }

  async run(): Promise<Place> {
    try {
      await this.#readAll();
      await this.#send();
    } finally {
      // If reading has failed or was stopped, the caller still needs the outcome of the last write.
      await this.#writing;
    }
    return this.#place;
  }

  async #readAll(): Promise<void> {
    const { rows, first, passed, maxWriteBytes, batchFields = BATCH_FIELDS } = this.#parts;
    const batchBytes = Math.min(BATCH_BYTES, maxWriteBytes / 8);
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
    this.#batch = new Batch(this.#parts.rows.precision);
    await this.#writing;
    this.#writing = this.#write(batch);
    this.#writing.catch(() => undefined); // it is awaited before the next batch
  }

  async #write(batch: Batch): Promise<void> {
    const { rows, say, write, saveRejected, reached } = this.#parts;
    const before = this.#place;
    const rejected = await write(batch);
    for (const { record, reason } of rejected.slice(0, Math.max(0, MAX_SAID - before.rejected)))
      say(`rejected: ${rows.plan.file.path}: line ${record.line}: ${reason}`);
    const saves = saveRejected !== undefined && rejected.length > 0;
    this.#place = {
      ...before,
      line: batch.lastLine,
      rows: before.rows + batch.rows,
      rejected: before.rejected + rejected.length,
      empty: before.empty + batch.empty,
      shortened: before.shortened + batch.shortened,
      expired: before.expired + batch.expired,
      rejectedBytes: saves ? await saveRejected(rejected, before.rejectedBytes) : before.rejectedBytes,
    };
    await reached?.(this.#place);
  }
}
