import { shown } from "../../options.ts";
import {
  type Cell,
  type CellValue,
  cellName,
  columnOf,
  MAX_COLUMNS,
  MAX_ROWS,
  type Range,
  type Row,
  rangeOf,
  valueOfIso,
  valueOfNumber,
} from "./cells.ts";
import type { Sheet, Workbook } from "./parts.ts";
import { type Attributes, isTrue, parseInPieces, RichText, unescaped, type XmlHandler } from "./xml.ts";

/** A shared text takes a few bytes in the sheet, so the rows of one piece of XML could otherwise fill the heap. */
const MAX_BATCH_CHARACTERS = 32 * 1024 * 1024;
const MISSING: CellValue = { kind: "missing", value: undefined };

/** What a sheet says apart from its cells. */
export interface SheetListener {
  /** The merged ranges follow the last row. */
  readonly onMerge?: (range: Range) => void;
  readonly onHiddenRow?: () => void;
}

/** Yields the non-empty rows of a sheet in batches. */
export async function* rowsOf(
  workbook: Workbook,
  sheet: Sheet,
  listener: SheetListener = {},
): AsyncGenerator<readonly Row[]> {
  if (sheet.part === undefined) throw new Error(`sheet ${shown(sheet.name)} is missing`);
  const handler = new SheetHandler(workbook, listener);
  for await (const _ of parseInPieces(workbook.archive, sheet.part, handler)) yield handler.takeRows();
}

class SheetHandler implements XmlHandler {
  readonly #workbook: Workbook;
  readonly #listener: SheetListener;
  readonly #inlineText = new RichText();
  /** By column, the last row of an array formula. Only the first of its cells has the formula. */
  readonly #arrayEnds = new Int32Array(MAX_COLUMNS).fill(-1);
  #rows: Row[] = [];
  #batchCharacters = 0;
  #row = -1;
  #isHidden = false;
  #cells: Cell[] = [];
  #rowCharacters = 0;
  #column = -1;
  #attributes: Attributes = {};
  #isFormula = false;
  #value = "";

  constructor(workbook: Workbook, listener: SheetListener) {
    this.#workbook = workbook;
    this.#listener = listener;
  }

  takeRows(): readonly Row[] {
    const rows = this.#rows;
    this.#rows = [];
    this.#batchCharacters = 0;
    return rows;
  }

  open(name: string, attributes: Attributes, parent: string): void {
    if (name === "c" && parent === "row") this.#openCell(attributes);
    else if (name === "row" && parent === "sheetData") this.#openRow(attributes);
    else if (name === "f" && parent === "c") this.#openFormula(attributes);
    else if (name === "mergeCell") {
      const range = rangeOf(attributes["ref"] ?? "");
      if (range !== undefined) this.#listener.onMerge?.(range);
    }
  }

  close(name: string, text: string, parent: string): void {
    if (name === "v") this.#value = text;
    else if (name === "c" && parent === "row") this.#closeCell();
    else if (name === "t") this.#inlineText.add(text);
    else if (name === "row" && parent === "sheetData") this.#closeRow();
  }

  #openRow({ r, hidden }: Attributes): void {
    const row = r === undefined ? this.#row + 1 : Number(r) - 1;
    if (!(Number.isInteger(row) && row > this.#row && row < MAX_ROWS)) throw new Error(`invalid row number ${row + 1}`);
    this.#row = row;
    this.#isHidden = isTrue(hidden);
    this.#column = -1;
  }

  #closeRow(): void {
    if (this.#cells.length === 0) return;
    if (this.#isHidden) this.#listener.onHiddenRow?.();
    this.#rows.push({ index: this.#row, cells: this.#cells });
    this.#cells = [];
    this.#batchCharacters += this.#rowCharacters;
    this.#rowCharacters = 0;
  }

  #openCell(attributes: Attributes): void {
    const { r } = attributes;
    this.#column = r === undefined ? this.#column + 1 : columnOf(r);
    if (this.#column < 0 || this.#column >= MAX_COLUMNS || this.#cells.length >= MAX_COLUMNS)
      throw new Error(`invalid column in row ${this.#row + 1}`);
    this.#attributes = attributes;
    this.#isFormula = this.#row <= (this.#arrayEnds[this.#column] as number);
    this.#value = "";
  }

  #openFormula({ t, ref = "" }: Attributes): void {
    this.#isFormula = true;
    const range = t === "array" ? rangeOf(ref) : undefined;
    if (range !== undefined) this.#arrayEnds.fill(range.bottom, range.left, range.right + 1);
  }

  #closeCell(): void {
    const content = this.#content();
    if (content === undefined || content.value === "") return;
    if (content.kind === "text") this.#rowCharacters += content.value.length;
    if (this.#batchCharacters + this.#rowCharacters > MAX_BATCH_CHARACTERS)
      throw new Error(`too much text in row ${this.#row + 1}`);
    this.#cells.push({ column: this.#column, isFormula: this.#isFormula, content });
  }

  #content(): CellValue | undefined {
    const { t: type, s: style = "0" } = this.#attributes;
    const { strings, styles, dateSystem } = this.#workbook;
    const inlineText = this.#inlineText.take();
    if (inlineText !== "" && (type === "inlineStr" || this.#value === "")) return { kind: "text", value: inlineText };
    // A formula of the type `str` has a result, which may be the empty text.
    if (type === "str" || type === "inlineStr") return { kind: "text", value: unescaped(this.#value) };
    const value = this.#value.trim();
    if (value === "") return this.#isFormula ? MISSING : undefined;
    if (type === "b" && /^(?:[01]|true|false)$/i.test(value)) return { kind: "boolean", value: isTrue(value) };
    if (type === "d") return valueOfIso(value, styles.kindOf(Number(style)));
    if (type === "s") {
      const text = strings.at(Number(value));
      if (text === undefined) throw new Error(`the text of cell ${cellName(this.#row, this.#column)} is missing`);
      return { kind: "text", value: text };
    }
    const number = Number(value);
    if (!Number.isFinite(number)) return { kind: "text", value };
    return valueOfNumber(number, styles.kindOf(Number(style)), dateSystem);
  }
}
