/* Results as text. `RowWriter` writes the rows of all JSON and CSV responses. */

export {
  csvField,
  csvLines,
  headerOf,
  jsonOf,
  type ResultShape,
  type ShownRow,
  shownCell,
  shownRow,
  shownValue,
  textOf,
  withoutFormulas,
} from "./row-text.ts";
export { type RowSyntax, RowWriter } from "./row-writer.ts";
export { FIRST_PIECE_BYTES, TextBuffer } from "./text-buffer.ts";
export { TimeWriter } from "./time-writer.ts";
