/* Decodes the rows that many devices have in memory into shared batches. */

import { type BatchRows, storedType } from "@ringtide/tsfile";
import { BufferedRows, MAX_DECODED_ROWS } from "../memory/buffered-rows.ts";
import { DecodedSource } from "../sources/decoded-source.ts";
import { columnOfSeries, type Source, wantedIn } from "../sources/source.ts";
import type { CapturedDevice } from "./device-queue.ts";

/** About a millisecond of work. */
const STEP_VALUES = 32_768;
/** The cost of a source apart from its values. */
const SOURCE_VALUES = 64;
const MAX_GROUPS = 16;
const VALUE_BYTES = 8;

/** Buffers that have the requested series in the same columns. */
interface BufferGroup {
  readonly series: CapturedDevice["series"];
  readonly columns: readonly number[];
  readonly buffers: BufferedRows[];
  rows: number;
}

/** The sources of one step of a scan. Announce them all with `add`, and then fetch each with `rowsOf`. */
export class MemoryRows {
  #groups: BufferGroup[] = [];
  readonly #decoded = new Map<Source, BatchRows | undefined>();
  #values = 0;

  get isFull(): boolean {
    return this.#values >= STEP_VALUES;
  }

  add(device: CapturedDevice, source: Source): void {
    const isBuffer = source instanceof BufferedRows;
    // The size of a buffer's average column includes its texts.
    const columnValues = isBuffer ? source.decodedBytes() / VALUE_BYTES : source.rows;
    this.#values += SOURCE_VALUES + columnValues * (device.series.length + 1);
    const group = isBuffer ? this.#groupOf(device, source) : undefined;
    if (group === undefined) return;
    group.buffers.push(source as BufferedRows);
    group.rows += source.rows;
  }

  #groupOf(device: CapturedDevice, buffer: BufferedRows): BufferGroup | undefined {
    for (const group of this.#groups) if (fitsGroup(group, device, buffer)) return group;
    if (this.#groups.length === MAX_GROUPS || !buffer.decodesWith(buffer)) return undefined;
    const columns = device.series.map((_, i) => columnOfSeries(buffer, device.seriesId(i), i));
    if (columns.includes(-1) || !hasRequestedTypes(device, buffer, columns)) return undefined;
    this.#groups.push({ series: device.series, columns, buffers: [], rows: 0 });
    return this.#groups.at(-1);
  }

  /** The source's rows in time order, with a column for each requested series. Ignores deletions. */
  rowsOf(device: CapturedDevice, source: Source): BatchRows {
    // A task receives a column for each requested series.
    if (source instanceof DecodedSource) return source.decoded;
    if (this.#groups.length > 0) this.#decodeGroups();
    const shared = this.#decoded.get(source);
    if (shared !== undefined) return shared;
    const batch = wantedIn(source, device.wanted);
    return { batch, from: 0, to: batch.rows };
  }

  #decodeGroups(): void {
    for (const { buffers, columns } of this.#groups) {
      const decoded = BufferedRows.decodeColumns(buffers, columns);
      for (let i = 0; i < buffers.length; i++) this.#decoded.set(buffers[i] as BufferedRows, decoded[i]);
    }
    this.#groups = [];
  }
}

function fitsGroup(
  { series, columns, buffers, rows }: BufferGroup,
  device: CapturedDevice,
  buffer: BufferedRows,
): boolean {
  if (columns.length !== device.series.length || rows + buffer.rows > MAX_DECODED_ROWS) return false;
  for (let i = 0; i < columns.length; i++)
    if (buffer.seriesIds[columns[i] as number] !== device.seriesId(i)) return false;
  if (series !== device.series && !hasRequestedTypes(device, buffer, columns)) return false;
  return buffer.decodesWith(buffers[0] as BufferedRows);
}

/** False if a series was widened while these rows were being flushed. */
function hasRequestedTypes({ series }: CapturedDevice, buffer: BufferedRows, columns: readonly number[]): boolean {
  return series.every(({ type }, i) => buffer.type(columns[i] as number) === storedType(type));
}
