import type { Precision } from "@ringtide/common";
import type { Extents } from "./checks/extents.ts";
import type { Rejected } from "./ingest/batch.ts";
import type { Target } from "./ingest/targets.ts";
import type { ReadOptions, Refusal } from "./options.ts";
import type { CsvRecord } from "./parsing/records.ts";
import type { TextFile } from "./parsing/text-file.ts";

/** The rows of a file after the first pass, in any format. Its methods accept only records from its own `read`. */
export interface RowSource {
  readonly plan: {
    readonly file: TextFile;
    readonly options: ReadOptions;
    readonly rows: number;
    /** The timestamps of each key strictly increase. */
    readonly isAscending: boolean;
    /** Complete only if the timestamps increase. */
    readonly extents: Extents;
  };
  readonly precision: Precision;
  /** The largest number of columns. */
  readonly width: number;
  /** Counts the calls of `timeOf` that dropped digits. */
  readonly times: { readonly shortened: number };
  readonly targets: {
    /** Must complete before `of` is called for these records. */
    learn(records: readonly CsvRecord[]): Promise<void>;
    of(record: CsvRecord): readonly Target[] | Refusal;
  };
  read(passed: (bytes: number) => void): AsyncIterable<readonly CsvRecord[]>;
  timeOf(record: CsvRecord): bigint | Refusal;
  /** Rows with the same key write the same columns to the same series. */
  keyOf(record: CsvRecord): string;
  /** Formats rows for the rejected-rows file, so that it can be imported with the same flags. */
  rejectedText(rows: readonly Rejected[], isFirst: boolean): string;
}
