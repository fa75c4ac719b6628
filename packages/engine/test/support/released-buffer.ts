import {
  columnFromValues,
  type EncoderVersion,
  encodeBlock,
  eraOf,
  sortBatchByTime,
  timesFromBigints,
  type Value,
} from "@ringtide/tsfile";
import type { Wanted } from "../../src/sources/source.ts";

/** One row: its series, each once, and a value for each. */
export interface Row {
  readonly time: bigint;
  readonly series: readonly Wanted[];
  readonly values: readonly Value[];
}

export interface CutBlock {
  readonly index: number;
  readonly seriesIds: readonly number[];
  readonly bytes: Uint8Array;
}

const MAX_ROWS = 1024;
const MAX_BYTES = 2 * 1024 * 1024;
const MAX_COLUMNS = 4096;
const MAX_CELLS = 512 * 1024;

function rowBytes({ values }: Row): number {
  return values.reduce<number>((sum, value) => sum + 16 + (typeof value === "string" ? 2 * value.length : 0), 32);
}

const idsOf = ({ series }: Row): string => series.map(({ id }) => id).join();

/** Cuts one device's single rows into blocks by the rules of release 0.3.0. Do not change them. */
export class ReleasedBuffer {
  readonly blocks: CutBlock[] = [];
  readonly #version: EncoderVersion;
  #rows: Row[] = [];
  #series = new Map<number, Row["series"][number]>();
  #bytes = 0;
  #index = 0;

  constructor(version: EncoderVersion) {
    this.#version = version;
  }

  add(index: number, row: Row, deletedAt: number): void {
    if (deletedAt > this.#index || !this.#accepts(row)) this.seal();
    const previous = this.#rows.at(-1);
    this.#bytes += rowBytes(row) + (previous === undefined || idsOf(previous) === idsOf(row) ? 0 : 128);
    for (const series of row.series) this.#series.set(series.id, series);
    this.#rows.push(row);
    this.#index = index;
    if (this.#rows.length >= MAX_ROWS || this.#bytes >= MAX_BYTES) this.seal();
  }

  #accepts(row: Row): boolean {
    const columns = this.#series.size + row.series.filter(({ id }) => !this.#series.has(id)).length;
    return (
      eraOf(row.time) === eraOf(this.#rows[0]?.time ?? row.time) &&
      this.#bytes + rowBytes(row) <= MAX_BYTES &&
      columns <= MAX_COLUMNS &&
      columns * (this.#rows.length + 1) <= MAX_CELLS
    );
  }

  seal(): void {
    if (this.#rows.length === 0) return;
    const cells = this.#rows.map(({ series, values }) => new Map(series.map(({ id }, i) => [id, values[i]])));
    const columns = Array.from(this.#series.values(), ({ id, type }) =>
      columnFromValues(
        type,
        cells.map((row) => row.get(id)),
      ),
    );
    const times = timesFromBigints(this.#rows.map(({ time }) => time));
    const bytes = encodeBlock(sortBatchByTime({ rows: cells.length, times, columns }), this.#version);
    this.blocks.push({ index: this.#index, seriesIds: Array.from(this.#series.keys()), bytes });
    this.#rows = [];
    this.#series = new Map();
    this.#bytes = 0;
  }
}
