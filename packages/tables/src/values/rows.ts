/* Encodes DuckDB's results as DataRow messages. */
import { SqlError } from "../base/errors.ts";
import type { Format, ResultPart } from "../base/executor.ts";
import { Output } from "./output.ts";
import type { Zone } from "./times.ts";
import type { ValueType } from "./types.ts";

/** Returns a value of DuckDB's API, or text that is already UTF-8. */
export type ColumnReader = (row: number) => unknown;
type Encode = (value: unknown, output: Output) => void;
type List = { readonly items: readonly unknown[] };

const DATA_ROW = 0x44;
const PART_BYTES = 256 * 1024;

export class RowEncoder {
  readonly #output = new Output();
  readonly #encoders: readonly Encode[];

  constructor(types: readonly ValueType[], formats: readonly Format[], zone: Zone) {
    this.#encoders = types.map((type, index) => encoderOf(type, formats[index] ?? formats[0] ?? "text", zone));
  }

  /** The bytes of a part are valid until the next part is requested. */
  *encode(columns: readonly ColumnReader[], rows: number): Generator<ResultPart> {
    const output = this.#output;
    for (let row = 0; row < rows; ) {
      for (; row < rows && output.length < PART_BYTES; row++) {
        const at = output.int(DATA_ROW, 1).reserve(4);
        output.int(columns.length, 2);
        for (let index = 0; index < columns.length; index++) {
          writeField(columns[index]?.(row), this.#encoders[index] as Encode, output);
        }
        output.setLength(at, at);
      }
      yield { kind: "rows", bytes: output.take() };
    }
  }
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

function encoderOf({ scalar, dimensions }: ValueType, format: Format, zone: Zone): Encode {
  const binary: Encode = (value, output) => scalar.binary(value, output);
  if (dimensions === 0) return format === "binary" ? binary : (value, output) => output.text(scalar.text(value, zone));
  const arrayText = (value: unknown, depth: number): string => {
    if (value === null) return "NULL";
    if (depth > 0) return `{${(value as List).items.map((item) => arrayText(item, depth - 1)).join(",")}}`;
    const text = scalar.text(value, zone);
    return /^(null)?$|[{}",\\ \t-\r]/i.test(text) ? `"${text.replace(/["\\]/g, "\\$&")}"` : text;
  };
  return (value, output) => {
    const { lengths, elements } = flatten(value, dimensions);
    if (format === "text") return output.text(elements.length === 0 ? "{}" : arrayText(value, dimensions));
    for (const field of [lengths.length, Number(elements.includes(null)), scalar.oid]) output.int(field, 4);
    for (const length of lengths) output.int(length, 4).int(1, 4);
    for (const element of elements) writeField(element, binary, output);
  };
}

function flatten(value: unknown, dimensions: number): { lengths: number[]; elements: unknown[] } {
  const lengths: number[] = [];
  let elements = [value];
  while (lengths.length < dimensions) {
    const lists = elements as (List | null)[];
    const length = lists[0]?.items.length ?? 0;
    if (lists.some((list) => list?.items.length !== length)) {
      throw new SqlError("2202E", "the arrays within an array must have the same length");
    }
    lengths.push(length);
    elements = lists.flatMap((list) => list?.items);
  }
  return { lengths: elements.length === 0 ? [] : lengths, elements };
}
