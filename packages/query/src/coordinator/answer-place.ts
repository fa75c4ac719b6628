import type { RingtideError } from "@ringtide/common";
import { sliceBatch, timeAt } from "@ringtide/tsfile";
import type { AggregateColumn, Operation, ResolvedSeries, RowsMessage } from "../model.ts";
import type { Message } from "../wire/message.ts";

type Part = Exclude<Message, { kind: "blocks" }>;

/**
 * How far the answer of a group has come. When its replica meets damage, another one answers from the beginning, and
 * only what is new goes on to the reader. Rows ascend by device and time, or descend by time, so each time is read once.
 */
export class AnswerPlace {
  readonly #operation: Operation["kind"];
  readonly #descending: boolean;
  /** What the reader has of the series. */
  readonly #series: readonly ResolvedSeries[];
  #hasAllSeries = false;
  /** The last rows that the reader got. */
  #last: (Pick<RowsMessage, "device"> & Pick<RowsMessage["batch"], "rows" | "times">) | undefined;
  /** The columns of the last device, if its rows named them. */
  #columns: readonly AggregateColumn[] | undefined;
  /** Set while another replica repeats what the reader has. The damage that made it necessary. */
  #repeats: RingtideError | undefined;
  #seriesAgain = 0;

  constructor(operation: Operation["kind"], descending: boolean, series: readonly ResolvedSeries[]) {
    this.#operation = operation;
    this.#descending = descending;
    this.#series = series;
  }

  /** Another replica begins to answer. Throws the damage when nobody could tell which of its rows are new. */
  repeat(damage: RingtideError): void {
    // Rows without times: an aggregate has one for each device, and the last points of many series have no order.
    if (this.#last !== undefined && this.#last.times === undefined && this.#operation !== "aggregate") throw damage;
    this.#repeats = damage;
    this.#seriesAgain = 0;
  }

  /** What is new in a message. Undefined: nothing. */
  newIn(message: Part): Part | undefined {
    if (message.kind === "series") return this.#newSeries(message);
    const rows = this.#repeats === undefined ? message : this.#newRows(message, this.#repeats);
    if (rows === undefined) return undefined;
    this.#repeats = undefined;
    const { device, batch } = rows;
    if (device !== this.#last?.device || this.#columns === undefined) this.#columns = rows.columns;
    this.#last = { device, rows: batch.rows, times: batch.times };
    return rows;
  }

  /** Columns stand for series by their places. So the other replica has to name the same ones. */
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

  #newRows(message: RowsMessage, damage: RingtideError): RowsMessage | undefined {
    const last = this.#last;
    if (last === undefined || message.device > last.device) return message;
    if (message.device < last.device) return undefined;
    const { columns, batch } = message;
    if (columns !== undefined && JSON.stringify(columns) !== JSON.stringify(this.#columns)) throw damage;
    const { times } = batch;
    if (times === undefined || last.times === undefined) return undefined;
    const lastTime = timeAt(last.times, last.rows - 1);
    const isOld = (time: bigint) => (this.#descending ? time >= lastTime : time <= lastTime);
    let first = 0;
    while (first < batch.rows && isOld(timeAt(times, first))) first++;
    return first === batch.rows
      ? undefined
      : { ...message, columns: undefined, batch: sliceBatch(batch, first, batch.rows) };
  }
}

function areEqual(a: ResolvedSeries, b: ResolvedSeries | undefined): boolean {
  return a.path === b?.path && a.type === b.type && a.tags === b.tags && String(a.patterns) === String(b.patterns);
}
