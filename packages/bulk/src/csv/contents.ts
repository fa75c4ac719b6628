import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import type { SeriesTypeName, Value } from "@ringtide/tsfile";
import type { Batch, Gathered } from "./ingest/batch.ts";
import { ownText } from "./options.ts";

const MAX_LISTED = 1000;
const MAX_VALUE_CHARACTERS = 60;

export interface SeriesContents {
  readonly path: string;
  readonly type: SeriesTypeName;
  readonly unit: string | undefined;
  /** Includes the values that a later row overwrites. */
  values: number;
  /** The first and last value in the order of the file. */
  readonly first: string;
  last: string;
  isConstant: boolean;
}

/** What an import would store. */
export interface Contents {
  /** The series that get a value, up to a limit. */
  readonly series: readonly Readonly<SeriesContents>[];
  readonly hasMoreSeries: boolean;
  /** The earliest and latest timestamp. Undefined if no row has a value. */
  readonly range: { readonly from: bigint; readonly to: bigint } | undefined;
}

/** Summarizes the batches of a preview. */
export class ContentsSurvey {
  readonly #precision: Precision;
  readonly #ttlOf: (device: string) => number | undefined;
  readonly #nowMs: number;
  readonly #series = new Map<string, SeriesContents>();
  #hasMoreSeries = false;
  #from: bigint | undefined;
  #to: bigint | undefined;

  constructor(precision: Precision, ttlOf: (device: string) => number | undefined, nowMs: number) {
    this.#precision = precision;
    this.#ttlOf = ttlOf;
    this.#nowMs = nowMs;
  }

  get contents(): Contents {
    const range = this.#from === undefined || this.#to === undefined ? undefined : { from: this.#from, to: this.#to };
    return { series: [...this.#series.values()], hasMoreSeries: this.#hasMoreSeries, range };
  }

  /** Returns the number of rows that are older than their TTL. */
  add(batch: Batch): number {
    let expired = 0;
    for (const gathered of batch.gathered) {
      const ttlMs = this.#ttlOf(gathered.target.device);
      const oldest = ttlMs === undefined ? undefined : BigInt(this.#nowMs - ttlMs) * TICKS_PER_MS[this.#precision];
      for (const time of gathered.times) {
        if (this.#from === undefined || time < this.#from) this.#from = time;
        if (this.#to === undefined || time > this.#to) this.#to = time;
        if (oldest !== undefined && time < oldest) expired++;
      }
      this.#addValues(gathered);
    }
    return expired;
  }

  #addValues({ target, columns }: Gathered): void {
    for (const [i, { measurement, type, unit }] of target.columns.entries()) {
      const values = columns[i]?.filter((value) => value !== null) ?? [];
      if (values.length === 0) continue;
      const path = `${target.device}.${measurement}`;
      const known = this.#series.get(path);
      const last = textOf(values.at(-1));
      const isConstant = values.every((value) => Object.is(value, values[0]));
      if (known !== undefined) {
        known.values += values.length;
        known.last = last;
        known.isConstant &&= isConstant && last === known.first;
      } else if (this.#series.size === MAX_LISTED) this.#hasMoreSeries = true;
      else
        this.#series.set(path, { path, type, unit, values: values.length, first: textOf(values[0]), last, isConstant });
    }
  }
}

function textOf(value: Value | undefined): string {
  const text = String(value);
  return ownText(text.length > MAX_VALUE_CHARACTERS ? `${text.slice(0, MAX_VALUE_CHARACTERS - 3)}...` : text);
}
