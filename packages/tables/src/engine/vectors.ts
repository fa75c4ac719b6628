/* Direct access to DuckDB's vectors. Its high-level API converts each value separately. */
import { type DuckDBDataChunk, DuckDBTypeId } from "@duckdb/node-api";
import duckdb from "@duckdb/node-bindings";
import type { Vector } from "../base/tables.ts";
import type { ColumnReader } from "../values/rows.ts";

export const VECTOR_ROWS = duckdb.vector_size();
/** A string is four words: its length, then either up to 12 bytes of text, or a prefix and a pointer. */
const STRING_WORDS = 4;
const INLINE_BYTES = 12;

/** Fills a column of `chunk` with the rows of `source` that start at `from`. */
export function writeColumn(chunk: DuckDBDataChunk, column: number, source: Vector, from: number): void {
  const target = duckdb.data_chunk_get_vector(chunk.chunk, column);
  const present = source.present?.subarray(from, from + chunk.rowCount);
  const values = source.values.subarray(from, from + chunk.rowCount);
  const data = source.texts ? writeStrings(target, values as Int32Array, source.texts, present) : values;
  duckdb.copy_data_to_vector(target, 0, data.buffer as ArrayBuffer, data.byteOffset, data.byteLength);
  if (!present?.includes(0)) return;
  const mask = new Uint8Array(Math.ceil(present.length / 64) * 8).fill(0xff);
  for (let row = 0; row < present.length; row++) {
    if (present[row] === 0) mask[row >> 3] = (mask[row >> 3] as number) & ~(1 << (row & 7));
  }
  duckdb.vector_ensure_validity_writable(target);
  duckdb.copy_data_to_vector_validity(target, 0, mask.buffer, 0, mask.length);
}

/** Stores each distinct text once, and returns the strings of all rows. */
function writeStrings(target: duckdb.Vector, codes: Int32Array, texts: readonly string[], present?: Uint8Array) {
  const firstRows = new Map<number, number>();
  const origins = Int32Array.from(codes);
  for (let row = 0; row < codes.length; row++) {
    const code = present?.[row] === 0 ? -1 : (codes[row] as number);
    const first = firstRows.get(code);
    origins[row] = first ?? row;
    if (first !== undefined) continue;
    firstRows.set(code, row);
    duckdb.vector_assign_string_element(target, row, texts[code] ?? "");
  }
  const words = stringWords(target, codes.length);
  for (let at = 0; at < words.length; at++) {
    words[at] = words[(origins[at >> 2] as number) * STRING_WORDS + (at & 3)] as number;
  }
  return words;
}

function stringWords(vector: duckdb.Vector, rows: number): Int32Array<ArrayBuffer> {
  return new Int32Array(new Uint8Array(duckdb.vector_get_data(vector, rows * STRING_WORDS * 4)).buffer);
}

/** The reader is valid only while the caller keeps a reference to `chunk`. */
export function readColumn(chunk: DuckDBDataChunk, column: number): ColumnReader {
  const values = chunk.getColumnVector(column);
  if (values.type.typeId !== DuckDBTypeId.VARCHAR) return (row) => values.getItem(row);
  const vector = duckdb.data_chunk_get_vector(chunk.chunk, column);
  const mask: Uint8Array | null = duckdb.vector_get_validity(vector, Math.ceil(chunk.rowCount / 64) * 8);
  const words = stringWords(vector, chunk.rowCount);
  const word = (row: number, index: number) => (words[row * STRING_WORDS + index] as number) >>> 0;
  const addressOf = (row: number) => word(row, 2) + word(row, 3) * 2 ** 32;
  const isNull = (row: number) => mask && ((mask[row >> 3] as number) & (1 << (row & 7))) === 0;
  let span = { start: 0, end: 0, bytes: new Uint8Array() as Uint8Array };
  return (row) => {
    if (isNull(row)) return null;
    const length = word(row, 0);
    if (length <= INLINE_BYTES) return new Uint8Array(words.buffer, row * STRING_WORDS * 4 + 4, length);
    const start = addressOf(row);
    if (start < span.start || start + length > span.end) {
      // Following a pointer is slow, so strings that are adjacent in memory are read together.
      let end = start + length;
      for (let next = row + 1; word(next, 0) > INLINE_BYTES && !isNull(next) && addressOf(next) === end; next++) {
        end += word(next, 0);
      }
      span = { start, end, bytes: duckdb.get_data_from_pointer(words.buffer, row * STRING_WORDS * 4 + 8, end - start) };
    }
    return new Uint8Array(span.bytes.buffer, span.bytes.byteOffset + start - span.start, length);
  };
}
