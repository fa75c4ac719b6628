import type { Precision } from "@ringtide/common";
import type { ImportSession } from "../import-session.ts";
import { RepeatedHours } from "./checks/row-order.ts";
import { keyOf } from "./columns/column-headers.ts";
import type { Rejected } from "./ingest/batch.ts";
import { withReasons } from "./ingest/rejected-rows.ts";
import { Targets } from "./ingest/targets.ts";
import { Refusal } from "./options.ts";
import { timeTextOf } from "./parsing/layout.ts";
import { type CsvRecord, recordsOf } from "./parsing/records.ts";
import { isRow, mayChangeClocks, type Plan, wrongWidth } from "./plan.ts";
import type { RowSource } from "./row-source.ts";
import { RepeatedHour, TimeReader } from "./times/time-reader.ts";

/** Reads a file's rows and resolves their timestamps and series, for all passes after the first. */
export class Rows implements RowSource {
  readonly plan: Plan;
  readonly precision: Precision;
  readonly times: TimeReader;
  readonly targets: Targets;
  readonly #repeatedHours: RepeatedHours;

  constructor(plan: Plan, session: ImportSession) {
    this.plan = plan;
    this.precision = session.cluster.precision as Precision;
    this.times = new TimeReader(plan.times, plan.options, this.precision);
    this.targets = new Targets({ session, plan, times: this.times });
    this.#repeatedHours = new RepeatedHours(this.precision);
  }

  get width(): number {
    return this.plan.layout.titles.fields.length;
  }

  keyOf({ fields }: CsvRecord): string {
    return keyOf(fields, this.plan);
  }

  rejectedText(rows: readonly Rejected[], isFirst: boolean): string {
    return withReasons(this.plan, rows, isFirst);
  }

  /** Reads the file from the start, and yields its rows in batches. */
  async *read(passed: (bytes: number) => void): AsyncGenerator<readonly CsvRecord[]> {
    const { file, layout } = this.plan;
    for await (const records of recordsOf(file, layout.dialect, passed))
      yield records.filter((record) => isRow(record, layout));
  }

  /** Must complete before `timeOf` is called. */
  async findRepeatedHours(passed: (bytes: number) => void): Promise<void> {
    if (this.plan.isAscending || !mayChangeClocks(this.plan)) return;
    for await (const records of this.read(passed))
      for (const record of records) {
        const time = this.#localTimeOf(record);
        if (typeof time === "bigint" || time instanceof RepeatedHour)
          this.#repeatedHours.add(keyOf(record.fields, this.plan), time, record.line);
      }
  }

  *repeatedHourNotices(): Generator<string> {
    if (this.#repeatedHours.hasInterleaved)
      yield "when daylight saving time ends, each time of the repeated hour has two rows in succession. They are read in the order of the file, one for each pass of that hour";
  }

  timeOf(record: CsvRecord): bigint | Refusal {
    const time = this.#localTimeOf(record);
    if (!(time instanceof RepeatedHour)) return time;
    return this.#repeatedHours.decide(keyOf(record.fields, this.plan), time, record.line);
  }

  #localTimeOf(record: CsvRecord): bigint | Refusal {
    const { layout } = this.plan;
    const wrong = wrongWidth(record, layout, this.plan);
    return wrong === undefined ? this.times.ticksOf(timeTextOf(record, layout)) : new Refusal(wrong);
  }
}
