import type { RingtideError } from "@ringtide/common";
import { columnAt, sliceBatch, type TimeVector, timeAt, valueAt } from "@ringtide/tsfile";
import type {
  AggregateColumn,
  DevicePart,
  DeviceRun,
  DevicesMessage,
  Operation,
  ResolvedSeries,
  RowsMessage,
} from "../model.ts";
import type { Message } from "../wire/message.ts";

type Part = Exclude<Message, { kind: "blocks" }>;

/**
 * Tracks the position in a group's response. If the replica hits corrupted data, another one responds from the
 * beginning, and only new data is passed on. Rows are ordered by device and time, so each timestamp is delivered once.
 */
export class AnswerPlace {
  readonly #operation: Operation["kind"];
  readonly #descending: boolean;
  /** The series delivered so far. */
  readonly #series: readonly ResolvedSeries[];
  #hasAllSeries = false;
  /** The rows that were delivered last. */
  #last: (Pick<RowsMessage, "device"> & Pick<RowsMessage["batch"], "rows" | "times">) | undefined;
  /** The columns of the last device, if its rows identified them. */
  #columns: readonly AggregateColumn[] | undefined;
  /** The error that caused the failover. Set while the new replica resends data that was already delivered. */
  #repeats: RingtideError | undefined;
  #seriesAgain = 0;
  /** The last node of COUNT that the reader got. */
  #lastNode: string | undefined;
  /** The last run of streamed devices that the reader got, and its last time if it had rows. */
  #lastRun: { readonly device: string; readonly time: bigint | undefined } | undefined;

  constructor(operation: Operation["kind"], descending: boolean, series: readonly ResolvedSeries[]) {
    this.#operation = operation;
    this.#descending = descending;
    this.#series = series;
  }

  /** Starts the failover to another replica. Throws `damage` if new rows could not be told from delivered ones. */
  repeat(damage: RingtideError): void {
    // Rows without timestamps can be resumed only for aggregates, which have one row per device.
    if (this.#last !== undefined && this.#last.times === undefined && this.#operation !== "aggregate") throw damage;
    this.#repeats = damage;
    this.#seriesAgain = 0;
  }

  /** Returns the part of the message that was not delivered yet, if any. */
  newIn(message: Part): Part | undefined {
    if (message.kind === "series") return this.#newSeries(message);
    // The merge of tag sets knows the order of their rows, and skips the repeated ones itself.
    if (message.kind === "sets") return message;
    if (message.kind === "devices") return this.#newDevices(message);
    if (this.#operation === "count") return this.#newCounts(message);
    const rows = this.#repeats === undefined ? message : this.#newRows(message, this.#repeats);
    if (rows === undefined) return undefined;
    this.#repeats = undefined;
    const { device, batch } = rows;
    if (device !== this.#last?.device || this.#columns === undefined) this.#columns = rows.columns;
    this.#last = { device, rows: batch.rows, times: batch.times };
    return rows;
  }

  /** Columns refer to series by index, so the new replica must list the same series. */
  #newSeries(message: Extract<Part, { kind: "series" }>): Part | undefined {
    if (this.#repeats === undefined) {
      this.#hasAllSeries = message.last;
      return message;
    }
    const known = this.#series.slice(this.#seriesAgain, this.#seriesAgain + message.series.length);
    this.#seriesAgain += message.series.length;
    const areSame = known.every((one, i) => areEqual(one, message.series[i]));
    const isShort = message.last && this.#seriesAgain < this.#series.length;
    if (!areSame || isShort || (this.#hasAllSeries && this.#seriesAgain > this.#series.length)) throw this.#repeats;
    if (this.#hasAllSeries) return undefined;
    this.#hasAllSeries = message.last;
    return { ...message, series: message.series.slice(known.length) };
  }

  /** The nodes of COUNT ascend by name. */
  #newCounts(message: RowsMessage): RowsMessage | undefined {
    const { batch } = message;
    const nameAt = (row: number) => String(valueAt(columnAt(batch, 0), row));
    const last = this.#repeats === undefined ? undefined : this.#lastNode;
    let first = 0;
    while (last !== undefined && first < batch.rows && nameAt(first) <= last) first++;
    if (first === batch.rows) return undefined;
    this.#repeats = undefined;
    this.#lastNode = nameAt(batch.rows - 1);
    return { ...message, batch: sliceBatch(batch, first, batch.rows) };
  }

  #newDevices(message: DevicesMessage): DevicesMessage | undefined {
    const { parts } = message;
    const timesOf = ({ part }: DeviceRun) => (parts[part] as DevicePart).batch.times as TimeVector;
    const runs =
      this.#repeats === undefined ? message.runs : message.runs.flatMap((run) => this.#newRun(run, timesOf(run)));
    const last = runs.at(-1);
    if (last === undefined) return undefined;
    this.#repeats = undefined;
    const time = last.rows === 0 ? undefined : timeAt(timesOf(last), last.from + last.rows - 1);
    this.#lastRun = { device: last.device, time };
    return { ...message, runs };
  }

  #newRun(run: DeviceRun, times: TimeVector): DeviceRun[] {
    const last = this.#lastRun;
    if (last === undefined || run.device > last.device) return [run];
    if (run.device < last.device || last.time === undefined) return [];
    let old = 0;
    while (old < run.rows && this.#isOld(timeAt(times, run.from + old), last.time)) old++;
    return old === run.rows ? [] : [{ ...run, from: run.from + old, rows: run.rows - old }];
  }

  #isOld(time: bigint, lastTime: bigint): boolean {
    return this.#descending ? time >= lastTime : time <= lastTime;
  }

  #newRows(message: RowsMessage, damage: RingtideError): RowsMessage | undefined {
    const last = this.#last;
    if (last === undefined || message.device > last.device) return message;
    if (message.device < last.device) return undefined;
    const { columns, batch } = message;
    if (columns !== undefined && JSON.stringify(columns) !== JSON.stringify(this.#columns)) throw damage;
    const { times } = batch;
    if (times === undefined || last.times === undefined) return undefined;
    const lastTime = timeAt(last.times, last.rows - 1);
    let first = 0;
    while (first < batch.rows && this.#isOld(timeAt(times, first), lastTime)) first++;
    return first === batch.rows
      ? undefined
      : { ...message, columns: undefined, batch: sliceBatch(batch, first, batch.rows) };
  }
}

function areEqual(a: ResolvedSeries, b: ResolvedSeries | undefined): boolean {
  return a.path === b?.path && a.type === b.type && a.tags === b.tags && String(a.patterns) === String(b.patterns);
}
