/* The one loop that writes the rows of JSON and CSV responses. */

import { wordsOf } from "../columns.ts";
import { type Column, type ColumnBatch, DataType } from "../types.ts";
import {
  smallFields,
  VALUE_BYTES,
  writeCsvText,
  writeDouble,
  writeFloat,
  writeInteger,
  writeJsonText,
  writeSmall,
  writeSmallInt64s,
} from "./plain-values.ts";
import { TagColumn } from "./tag-column.ts";
import { type TagForm, tagTextsOf } from "./tag-texts.ts";
import { copyWords, type TextBuffer } from "./text-buffer.ts";
import type { TimeWriter } from "./time-writer.ts";

export interface RowSyntax {
  /**
   * - csv: a line for each row.
   * - jsonLines: a line with an array for each row. INT64 is a string.
   * - jsonList: arrays with commas between them.
   */
  readonly form: "csv" | "jsonLines" | "jsonList";
  /**
   * Formats any value. It is asked only for those in which formats differ: texts that need escapes or quotes, numbers
   * that are very large, very small, −0 or not finite, and the types DATE, TIMESTAMP and BLOB.
   */
  readonly fieldOf: (column: Column, type: string | undefined, row: number) => string;
}

const QUOTED_INT64 = 0;
const INT64 = 1;
const DOUBLE = 2;
const TAGS = 3;
const INT32 = 4;
const FLOAT = 5;
const BOOLEAN = 6;
const TEXT = 7;
const OTHER = 8;

const OPEN = 0x5b;
const CLOSE = 0x5d;
const COMMA = 0x2c;
const QUOTE = 0x22;
const NEW_LINE = 0x0a;
/** The first four letters of these words, the first in the lowest byte. */
const NULL_WORD = 0x6c6c756e;
const TRUE_WORD = 0x65757274;
const FALSE_WORD = 0x736c6166;
const LETTER_E = 0x65;
/** An INT64 whose high half is smaller than this is a safe integer. */
const SAFE_HIGH_HALF = 2 ** 21 - 1;
/** `fieldOf` takes up to a microsecond, so the caller may pause after this many calls. */
const FIELDS_PER_STEP = 2048;

const SMALL_FIELDS: Readonly<Record<RowSyntax["form"], Int32Array>> = {
  csv: smallFields("", ""),
  jsonLines: smallFields('"', "null"),
  jsonList: smallFields("", "null"),
};

const NO_WORDS = new Int32Array(0);
const NO_DOUBLES = new Float64Array(0);
const NO_FLOATS = new Float32Array(0);
const NO_OFFSETS = new Uint32Array(0);
const NO_VIEW = new DataView(new ArrayBuffer(0));

/** A column, or adjacent tag columns. It has the same fields for all types, which keeps the loop over a row fast. */
class Field {
  kind = OTHER;
  present: Uint8Array | undefined = undefined;
  /** INT32 values, the halves of INT64 values, or the ranges of `TagTexts`. */
  words: Int32Array = NO_WORDS;
  doubles: Float64Array = NO_DOUBLES;
  floats: Float32Array = NO_FLOATS;
  /** The offsets of texts, or the devices of tags. */
  offsets: Uint32Array = NO_OFFSETS;
  /** Booleans, texts, or the texts of tags. */
  bytes: DataView = NO_VIEW;
  /** Set for the first of adjacent INT64 columns: all of them. */
  adjacent: Field[] | undefined = undefined;
  /** It stands for the columns [first, end) of the batch. */
  readonly first: number;
  readonly end: number;

  constructor(first: number, end: number) {
    this.first = first;
    this.end = end;
  }
}

/** Writes the rows of one batch. */
export class RowWriter {
  readonly #columns: readonly Column[];
  readonly #types: readonly (string | undefined)[];
  readonly #syntax: RowSyntax;
  readonly #times: TimeWriter;
  readonly #offsets: Float64Array | undefined;
  readonly #fields: Field[] = [];
  readonly #isJson: boolean;
  readonly #isList: boolean;
  #formattedFields = 0;

  /** `types` are the names of the columns' types in the result. */
  constructor(batch: ColumnBatch, types: readonly (string | undefined)[], syntax: RowSyntax, times: TimeWriter) {
    const { columns } = batch;
    this.#columns = columns;
    this.#types = types;
    this.#syntax = syntax;
    this.#times = times;
    this.#offsets = batch.times?.offsets;
    this.#isJson = syntax.form !== "csv";
    this.#isList = syntax.form === "jsonList";
    if (batch.times !== undefined) times.setBase(batch.times.base);
    for (let at = 0; at < columns.length; ) {
      const column = columns[at] as Column;
      const field =
        column instanceof TagColumn
          ? tagsField(columns, at, this.#isJson ? JSON_TAGS : CSV_TAGS)
          : columnField(column, at, types[at], syntax);
      this.#fields.push(field);
      at = field.end;
    }
    findAdjacentInt64s(this.#fields);
  }

  /** For a caller that writes few rows at a time. Returns true after about as much slow work as ends one `write`. */
  shouldPause(): boolean {
    if (this.#formattedFields < FIELDS_PER_STEP) return false;
    this.#formattedFields = 0;
    return true;
  }

  /** Writes at least one of the rows [from, to), and returns the next. It stops when `out` is full, or for a pause. */
  write(out: TextBuffer, from: number, to: number): number {
    const fields = this.#fields;
    const offsets = this.#offsets;
    const isJson = this.#isJson;
    const isList = this.#isList;
    const small = SMALL_FIELDS[this.#syntax.form];
    const rowBytes = (fields.length + 2) * VALUE_BYTES;
    const maxFormatted = this.#formattedFields + FIELDS_PER_STEP;
    let row = from;
    do {
      let bytes = out.reserve(rowBytes);
      let { view, length: end } = out;
      if (isList && row > from) bytes[end++] = COMMA;
      if (isJson) bytes[end++] = OPEN;
      if (offsets !== undefined) {
        end = this.#times.write(view, end, offsets, row);
        bytes[end++] = COMMA;
      }
      for (let at = 0; at < fields.length; at++) {
        const field = fields[at] as Field;
        const { kind, present, adjacent } = field;
        const start = end;
        if (adjacent !== undefined) end = writeSmallInt64s(view, start, adjacent, row, small);
        if (adjacent !== undefined && end > start) {
          at += adjacent.length - 1;
          continue;
        }
        if (present !== undefined && (((present[row >> 3] as number) >> (row & 7)) & 1) === 0) {
          view.setInt32(end, NULL_WORD, true);
          if (isJson) end += 4;
          bytes[end++] = COMMA;
          continue;
        }
        if (kind === QUOTED_INT64) {
          end = writeInt64(view, start + 1, field.words, row);
          bytes[start] = QUOTE;
          bytes[end] = QUOTE;
          end = end > start + 1 ? end + 1 : start;
        } else if (kind === INT64) end = writeInt64(view, start, field.words, row);
        else if (kind === DOUBLE) end = writeDouble(view, bytes, start, field.doubles, row);
        else if (kind === TAGS) {
          const device = field.offsets[row] as number;
          const length = field.words[2 * device + 1] as number;
          if (length >= 0 && start + length + rowBytes <= bytes.length)
            end = copyWords(view, start, field.bytes, field.words[2 * device] as number, length);
        } else end = this.#writeOtherPlain(out, start, field, row, rowBytes);
        if (end === start) {
          out.length = start;
          this.#writeAnyValue(out, field, row);
          bytes = out.reserve(rowBytes);
          view = out.view;
          end = out.length;
        }
        bytes[end++] = COMMA;
      }
      if (offsets !== undefined || fields.length > 0) end--;
      if (isJson) bytes[end++] = CLOSE;
      if (!isList) bytes[end++] = NEW_LINE;
      out.length = end;
    } while (++row < to && out.length < out.pieceBytes && this.#formattedFields < maxFormatted);
    return row;
  }

  /** Returns `start` unless the value is plain, and leaves room for the rest of the row. */
  #writeOtherPlain({ view, bytes }: TextBuffer, start: number, field: Field, row: number, rowBytes: number): number {
    switch (field.kind) {
      case INT32:
        return writeInteger(view, start, field.words[row] as number);
      case FLOAT:
        return writeFloat(view, bytes, start, field.floats, row);
      case BOOLEAN: {
        const isTrue = field.bytes.getUint8(row) === 1;
        view.setInt32(start, isTrue ? TRUE_WORD : FALSE_WORD, true);
        bytes[start + 4] = LETTER_E;
        return start + (isTrue ? 4 : 5);
      }
      case TEXT: {
        const from = field.offsets[row] as number;
        const to = field.offsets[row + 1] as number;
        if (start + (to - from) + rowBytes > bytes.length) return start;
        return this.#isJson
          ? writeJsonText(view, start, field.bytes, from, to)
          : writeCsvText(view, start, field.bytes, from, to);
      }
      default:
        return start;
    }
  }

  #writeAnyValue(out: TextBuffer, { kind, first, end, words, offsets, bytes }: Field, row: number): void {
    const device = kind === TAGS ? (offsets[row] as number) : 0;
    const length = kind === TAGS ? (words[2 * device + 1] as number) : -1;
    if (length >= 0) {
      // The tags lacked only room. Reading them from their columns would expand those.
      out.reserve(length + 3);
      out.length = copyWords(out.view, out.length, bytes, words[2 * device] as number, length);
      return;
    }
    for (let at = first; at < end; at++) {
      if (at > first) out.byte(COMMA);
      out.text(this.#syntax.fieldOf(this.#columns[at] as Column, this.#types[at], row));
    }
    this.#formattedFields += end - first;
  }
}

/** Reads the halves of the value, because reading a BigInt64Array allocates. Declines integers that a double lacks. */
function writeInt64(view: DataView, start: number, words: Int32Array, row: number): number {
  const low = words[2 * row] as number;
  const high = words[2 * row + 1] as number;
  if (high === 0 && low >= 0 && low < 1000) return writeSmall(view, start, low);
  if (high === low >> 31) return writeInteger(view, start, low);
  return Math.abs(high) < SAFE_HIGH_HALF ? writeInteger(view, start, high * 2 ** 32 + (low >>> 0)) : start;
}

function findAdjacentInt64s(fields: readonly Field[]): void {
  let adjacent: Field[] | undefined;
  for (const field of fields) {
    if (field.kind !== QUOTED_INT64 && field.kind !== INT64) adjacent = undefined;
    else if (adjacent !== undefined) adjacent.push(field);
    else {
      adjacent = [field];
      field.adjacent = adjacent;
    }
  }
}

function columnField(column: Column, at: number, typeName: string | undefined, { form }: RowSyntax): Field {
  const field = new Field(at, at + 1);
  field.present = column.present;
  if (typeName === "DATE" || typeName === "TIMESTAMP") return field;
  switch (column.type) {
    case DataType.INT64:
      field.kind = form === "jsonLines" ? QUOTED_INT64 : INT64;
      field.words = wordsOf(column.values);
      break;
    case DataType.DOUBLE:
      field.kind = DOUBLE;
      field.doubles = column.values;
      break;
    case DataType.INT32:
      field.kind = INT32;
      field.words = column.values;
      break;
    case DataType.FLOAT:
      field.kind = FLOAT;
      field.floats = column.values;
      break;
    case DataType.BOOLEAN:
      field.kind = BOOLEAN;
      field.bytes = viewOf(column.values);
      break;
    case DataType.TEXT:
      field.kind = TEXT;
      field.offsets = column.values.offsets;
      field.bytes = viewOf(column.values.bytes);
      break;
    case DataType.BLOB:
      break;
  }
  return field;
}

function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

/** Joins the tag column at `first` with those of the same rows that follow it. */
function tagsField(columns: readonly Column[], first: number, form: TagForm): Field {
  const { rows } = columns[first] as TagColumn;
  const keys: string[] = [];
  for (let next = columns[first]; next instanceof TagColumn && next.rows === rows; next = columns[first + keys.length])
    keys.push(next.key);
  const { buffer, ranges } = tagTextsOf(rows, keys, form);
  const field = new Field(first, first + keys.length);
  field.kind = TAGS;
  field.words = ranges;
  field.offsets = rows.deviceOfRow;
  field.bytes = buffer.view;
  return field;
}

/** Appends a text that is plain. The buffer holds its UTF-8 meanwhile, behind the place of the result. */
function appendPlain(out: TextBuffer, text: string, write: typeof writeJsonText): boolean {
  const start = out.length;
  const from = start + 2;
  out.reserve(2);
  out.length = from;
  out.text(text);
  out.length = write(out.view, start, out.view, from, out.length);
  return out.length > start;
}

const JSON_TAGS: TagForm = {
  name: "JSON",
  append: (out, value) => {
    if (value === undefined) out.ascii("null");
    else if (!appendPlain(out, value, writeJsonText)) out.text(JSON.stringify(value.toWellFormed()));
    return true;
  },
};

/** The formats disagree about the other texts, and one reports formulas. */
const CSV_TAGS: TagForm = {
  name: "CSV",
  append: (out, value) => value === undefined || appendPlain(out, value, writeCsvText),
};
