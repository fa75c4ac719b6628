/* Writes a result as an Arrow IPC stream. Its columns have nearly the layout of Arrow's, so most are only copied. */

import { type Precision, printable, type RingtideError, utf8Bytes } from "@ringtide/common";
import { isFixedOffset, offsetsOf } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  concatColumns,
  countBits,
  DataType,
  DecodeBuffer,
  daysOf,
  decodedBytesOf,
  decodedBytesOfBlock,
  decodeInto,
  hasBytes,
  type TimeVector,
  wordsOf,
} from "@ringtide/tsfile";
import { headerOf, type ResultShape } from "@ringtide/tsfile/text";
import * as arrow from "@uwdata/flechette";
import type { ResultEncoding, ResultStyle } from "./formats.ts";

/** Readers pay for each record batch, so small batches are joined up to these sizes. */
const RECORD_BYTES = 256 * 1024;
const RECORD_COLUMN_PARTS = 16_384;

/** Each message begins with four bytes 0xff and its length. A length of 0 ends the stream. */
const MARKER_BYTES = 4;
const LENGTH_BYTES = 4;
const NO_BITS = new Uint8Array(0);

const UNITS: Readonly<Record<Precision, arrow.TimeUnit_>> = {
  ms: arrow.TimeUnit.MILLISECOND,
  us: arrow.TimeUnit.MICROSECOND,
  ns: arrow.TimeUnit.NANOSECOND,
};

const TYPES: Readonly<Record<string, arrow.DataType>> = {
  BOOLEAN: arrow.bool(),
  INT32: arrow.int32(),
  INT64: arrow.int64(),
  FLOAT: arrow.float32(),
  DOUBLE: arrow.float64(),
  DATE: arrow.dateDay(),
  BLOB: arrow.binary(),
};

/**
 * Readers take a stream that stops between two messages for complete. Each piece therefore ends inside the next message,
 * after its marker, so that they also refuse the saved part of a response whose node has died.
 */
export function arrowEncoding(shape: ResultShape, style: ResultStyle): ResultEncoding {
  const time = arrow.timestamp(UNITS[style.precision], arrowZone(style.zone));
  const types = shape.columns.map(({ type }) => (type === "TIMESTAMP" ? time : (TYPES[type] ?? arrow.utf8())));
  if (shape.hasTime) types.unshift(time);
  const fields = distinct(headerOf(shape)).map((name, at) => arrow.field(name, types[at] as arrow.DataType));
  const sink = new ReusedSink();
  const schemaBytes = streamOf(sink, fields, []).length - LENGTH_BYTES;
  return {
    contentType: "application/vnd.apache.arrow.stream",
    notes: () => [],
    async *pieces(batches, _, pacer) {
      // With new memory for each column, collecting the garbage would take longer than all other work.
      const memory = new DecodeBuffer();
      const pending: ColumnBatch[] = [];
      let pendingBytes = 0;
      // The library writes whole streams, so only the first piece keeps the schema, and only the last the end.
      let start = 0;
      const takePending = (): Uint8Array => {
        const rows = pending.reduce((sum, batch) => sum + batch.rows, 0);
        const parts = pending.splice(0).map((batch) => columnsOf(batch, shape, memory));
        const stream = streamOf(sink, fields, parts, rows).subarray(start);
        memory.clear();
        pendingBytes = 0;
        start = schemaBytes;
        return stream;
      };
      for await (const batch of batches) {
        if (pacer.isDue) await pacer.pace();
        if (batch.rows === 0) continue;
        const bytes = decodedBytesOfBlock(batch) ?? decodedBytesOf(batch);
        // Joining would copy the large batch.
        if (bytes >= RECORD_BYTES && pending.length > 0) yield takePending().subarray(0, -LENGTH_BYTES);
        pending.push(batch);
        pendingBytes += bytes;
        if (pendingBytes >= RECORD_BYTES || pending.length * fields.length >= RECORD_COLUMN_PARTS)
          yield takePending().subarray(0, -LENGTH_BYTES);
      }
      return takePending();
    },
    failure: failureOf,
    cutsOnFailure: true,
  };
}

/** The result is valid until `memory` is cleared. */
function columnsOf(batch: ColumnBatch, { hasTime }: ResultShape, memory: DecodeBuffer): readonly Column[] {
  const { times, columns } = decodeInto(batch, memory.allocate);
  return hasTime ? [timeColumn(times as TimeVector, memory), ...columns] : columns;
}

/** Continues the marker with a message that is shorter than it says, so that readers fail and people find the reason. */
function failureOf({ code, message }: RingtideError): Uint8Array {
  const text = utf8Bytes(`\nincomplete result: ${code}: ${printable(message)}\n`);
  const bytes = new Uint8Array(LENGTH_BYTES + text.length);
  new DataView(bytes.buffer).setInt32(0, text.length + MARKER_BYTES + LENGTH_BYTES, true);
  bytes.set(text, LENGTH_BYTES);
  return bytes;
}

/** Takes the library's output. Its own sink allocates a buffer for each stream, which costs more than the copying. */
class ReusedSink {
  #bytes = new Uint8Array(0);
  #length = 0;

  write(bytes: Uint8Array): void {
    const end = this.#length + bytes.byteLength;
    if (end > this.#bytes.length) {
      const larger = new Uint8Array(2 * end);
      larger.set(this.#bytes.subarray(0, this.#length));
      this.#bytes = larger;
    }
    this.#bytes.set(bytes, this.#length);
    this.#length = end;
  }

  pad(count: number): void {
    this.write(new Uint8Array(count));
  }

  /** The result is valid until the next `write`. */
  finish(): Uint8Array {
    const bytes = this.#bytes.subarray(0, this.#length);
    this.#length = 0;
    return bytes;
  }
}

/** Returns a stream with one record batch, or none if there are no parts. */
function streamOf(
  sink: ReusedSink,
  fields: arrow.Field[],
  parts: readonly (readonly Column[])[],
  rows = 0,
): Uint8Array {
  const columns = fields.map(({ type }, at) => {
    const own = parts.map((part) => part[at] as Column);
    const column = own.length > 1 ? concatColumns(own) : own[0];
    return new arrow.Column(column === undefined ? [] : [batchOf(column, type, rows)], type);
  });
  return arrow.tableToIPC(new arrow.Table({ fields }, columns), { format: "stream", sink }) as Uint8Array;
}

function batchOf(column: Column, type: arrow.DataType, rows: number): arrow.Batch<unknown> {
  const { present } = column;
  const nullCount = present === undefined ? 0 : rows - countBits(present, 0, rows);
  const common = {
    length: rows,
    nullCount,
    type,
    validity: present === undefined || nullCount === 0 ? NO_BITS : present,
  };
  if (hasBytes(column)) {
    const { offsets, bytes } = column.values;
    const first = offsets[0] as number;
    const values = bytes.subarray(first, offsets[rows]);
    return new arrow.Batch({ ...common, offsets: new Int32Array(offsets).map((offset) => offset - first), values });
  }
  if (column.type === DataType.BOOLEAN) return new arrow.Batch({ ...common, values: bitsOf(column.values, rows) });
  const isDate = column.type === DataType.INT32 && type.typeId === arrow.Type.Date;
  return new arrow.Batch({ ...common, values: isDate ? column.values.map(daysOf) : column.values });
}

function bitsOf(values: Uint8Array, rows: number): Uint8Array {
  const bits = new Uint8Array(Math.ceil(rows / 8));
  for (let row = 0; row < rows; row++)
    bits[row >>> 3] = (bits[row >>> 3] as number) | ((values[row] as number) << (row & 7));
  return bits;
}

/** Adds 32-bit halves, which avoids a bigint for each row. */
function timeColumn({ base, offsets }: TimeVector, memory: DecodeBuffer): Column {
  const values = memory.allocate(DataType.INT64, offsets.length).values as BigInt64Array;
  const halves = wordsOf(values);
  const baseLow = Number(BigInt.asUintN(32, base));
  const baseHigh = Number(base >> 32n);
  for (let row = 0; row < offsets.length; row++) {
    const offset = offsets[row] as number;
    const high = Math.floor(offset / 2 ** 32);
    const low = baseLow + (offset - high * 2 ** 32);
    halves[2 * row] = low;
    halves[2 * row + 1] = baseHigh + high + (low >= 2 ** 32 ? 1 : 0);
  }
  return { type: DataType.INT64, values, present: undefined };
}

/** Polars refuses a name that occurs twice. The suffixes are those that pandas gives the columns of a CSV file. */
function distinct(names: readonly string[]): readonly string[] {
  const taken = new Set(names);
  const counts = new Map<string, number>();
  return names.map((name) => {
    let count = counts.get(name) ?? 0;
    while (count > 0 && taken.has(`${name}.${count}`)) count++;
    counts.set(name, count + 1);
    return count === 0 ? name : `${name}.${count}`;
  });
}

/** The zone only labels the times. Polars refuses offsets that are not whole hours from -12 to +14, so those get UTC. */
function arrowZone(zone: string): string {
  if (!isFixedOffset(zone)) {
    // Readers need the exact case. Intl corrects it, but also replaces some names with obsolete ones.
    const hasUsualCase = /^[A-Z][a-z]+(?:\/[A-Z][a-z]+(?:_[A-Z][a-z]+)*)+$/.test(zone);
    return hasUsualCase ? zone : new Intl.DateTimeFormat("en", { timeZone: zone }).resolvedOptions().timeZone;
  }
  const hours = offsetsOf(zone)(0) / 3600;
  if (hours === 0 || !Number.isInteger(hours) || hours < -12 || hours > 14) return "UTC";
  return `${hours < 0 ? "-" : "+"}${String(Math.abs(hours)).padStart(2, "0")}:00`;
}
