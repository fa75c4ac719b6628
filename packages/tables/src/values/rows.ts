/* Encodes DuckDB's results as DataRow messages. */
import type { Format, ResultPart } from "../base/executor.ts";
import { formatAt } from "../protocol/messages.ts";
import { Output } from "./output.ts";
import type { Zone } from "./times.ts";
import type { ValueType } from "./types.ts";

/** Returns a value of DuckDB's API, or text that is already UTF-8. */
export type ColumnReader = (row: number) => unknown;
type Encode = (value: unknown, output: Output) => void;
type List = { readonly items: readonly unknown[] };

const DATA_ROW = 0x44;
const PART_BYTES = 256 * 1024;

/** The bytes of a part are valid until the next part is requested. */
export function rowEncoder(types: readonly ValueType[], formats: readonly Format[], zone: Zone) {
  const output = new Output();
  const encoders = types.map((type, index) => encoderOf(type, formatAt(formats, index), zone));
  return function* (columns: readonly ColumnReader[], rows: number): Generator<ResultPart> {
    for (let row = 0; row < rows; row++) {
      const at = output.int(DATA_ROW, 1).reserve(4);
      output.int(columns.length, 2);
      for (let index = 0; index < columns.length; index++) {
        writeField(columns[index]?.(row), encoders[index] as Encode, output);
      }
      output.setLength(at, at);
      if (output.length >= PART_BYTES || row === rows - 1) yield { kind: "rows", bytes: output.take() };
    }
  };
}

function writeField(value: unknown, encode: Encode, output: Output): void {
  if (value === null) output.int(-1, 4);
  else if (value instanceof Uint8Array) output.int(value.length, 4).bytes(value);
  else {
    const at = output.reserve(4);
    encode(value, output);
    output.setLength(at, at + 4);
  }
}

function encoderOf({ scalar, isArray }: ValueType, format: Format, zone: Zone): Encode {
  const binary: Encode = (value, output) => scalar.binary(value, output);
  if (!isArray) return format === "binary" ? binary : (value, output) => output.text(scalar.text(value, zone));
  const elementText = (value: unknown): string => {
    if (value === null) return "NULL";
    const text = scalar.text(value, zone);
    return /^(null)?$|[{}",\\ \t-\r]/i.test(text) ? `"${text.replace(/["\\]/g, "\\$&")}"` : text;
  };
  return (value, output) => {
    const { items } = value as List;
    if (format === "text") return output.text(`{${items.map(elementText).join(",")}}`);
    // An empty array has no dimensions. Any other has one, with a length and a lower bound.
    for (const field of [Number(items.length > 0), Number(items.includes(null)), scalar.oid]) output.int(field, 4);
    if (items.length > 0) output.int(items.length, 4).int(1, 4);
    for (const item of items) writeField(item, binary, output);
  };
}
