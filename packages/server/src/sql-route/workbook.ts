/* Writes a result as an Excel workbook. A value that Excel would change or cannot hold becomes text. */

import { asRingtideError, counted, Pacer, RingtideError } from "@ringtide/common";
import { type HttpResponse, notesHeader } from "@ringtide/http";
import { noteText } from "@ringtide/query";
import { formatTimestamp, isFixedOffset } from "@ringtide/sql";
import { type ColumnBatch, lastValueOf, type Value } from "@ringtide/tsfile";
import { type ResultShape, shownRow } from "@ringtide/tsfile/text";
import type { ResultStyle } from "./formats.ts";
import { fallbackNotes, inexactHeader, type ResponseParts, type RowsResult, shapeOf } from "./response.ts";

export const WORKBOOK_TYPE = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

/** Excel's limits. The header takes one more row. */
const MAX_ROWS = 1_048_575;
const MAX_COLUMNS = 16_384;
const MAX_CELL_CHARACTERS = 32_767;
const MAX_INTEGER = 10n ** 15n - 1n;
/** Keeps a sheet of numbers below the 4 GiB that an entry of a ZIP file can have. */
const MAX_CELLS = 50_000_000;

const DAY_MS = 86_400_000;
/** A date is the number of days since this one. */
const DAY_ZERO_MS = Date.UTC(1899, 11, 30);
/** Excel treats 1900 as a leap year, so programs disagree about earlier days. */
const FIRST_DATE = "1900-03-01";
const LOCAL_TIME = /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d:\d\d\.\d{3})?/;

const TRUNCATED = " [truncated]";
/** The library escapes control characters as `_x0001_`, but neither text of that form nor two other invalid characters. */
const NEEDS_ESCAPE = /_(?=x[\da-f]{1,4}[_\p{Cc}\ufffe\uffff])|[\ufffe\uffff]/giu;

const MAX_WIDTH = 60;
/** Widths are in characters. Excel shows `###` for a date that does not fit. */
const COLUMN_FORMATS: Readonly<Record<string, { readonly width: number; readonly numFmt?: string }>> = {
  TIMESTAMP: { width: 25, numFmt: "yyyy-mm-dd hh:mm:ss.000" },
  DATE: { width: 12, numFmt: "yyyy-mm-dd" },
  INT64: { width: 21, numFmt: "0" },
  TEXT: { width: 36 },
};

type Cell = string | number | boolean | null;

/** Reads the rows, and throws QUERY_TOO_LARGE as soon as they exceed one sheet. */
export async function requireOneSheet(result: RowsResult, style: ResultStyle): Promise<void> {
  const width = new Sheet(result, style).columns.length;
  let rows = 0;
  for await (const batch of result.rows.batches) {
    rows += batch.rows;
    if (width > MAX_COLUMNS || rows > MAX_ROWS || rows * width > MAX_CELLS) break;
  }
  if (width > MAX_COLUMNS) throw tooLarge(counted(MAX_COLUMNS, "column"), "use ALIGN BY DEVICE");
  if (rows > MAX_ROWS) throw tooLarge(counted(MAX_ROWS, "row"), "shorten the time range, aggregate with GROUP BY");
  if (rows * width > MAX_CELLS) throw tooLarge(counted(MAX_CELLS, "cell"), "select fewer rows or series");
}

function tooLarge(limit: string, advice: string): RingtideError {
  const message = `the result has more than ${limit}, the limit for an Excel sheet: ${advice}, or download CSV`;
  return new RingtideError("QUERY_TOO_LARGE", message);
}

/** If the result has outgrown a sheet since `requireOneSheet`, the library continues on a second one. */
export async function workbookResponse(result: RowsResult, parts: ResponseParts): Promise<HttpResponse> {
  const { writeXlsxStream } = await import("hucre/xlsx");
  const sheet = new Sheet(result, parts.style);
  const pacer = new Pacer(parts.clock);
  async function* rows(): AsyncGenerator<Cell[]> {
    for await (const batch of result.rows.batches)
      for (let row = 0; row < batch.rows; row++) {
        yield sheet.cells(batch, row);
        if (pacer.isDue) await pacer.pace();
      }
  }
  // If the body is never read, the request's signal ends the query.
  async function* body(): AsyncGenerator<Uint8Array> {
    const columns = sheet.columns.map(({ name, type }) => {
      const format = COLUMN_FORMATS[type] ?? { width: 14 };
      return {
        ...format,
        header: sheet.text(name),
        width: Math.min(MAX_WIDTH, Math.max(format.width, name.length + 2)),
      };
    });
    try {
      yield* writeXlsxStream(rows(), { name: "Result", columns, freezePane: { rows: 1 } });
    } catch (error) {
      parts.onLateError(asRingtideError(error));
      throw error;
    } finally {
      // The library does not end rows that it has not begun to read.
      await result.rows.batches[Symbol.asyncIterator]().return?.();
    }
  }
  const fallback = (): readonly string[] => (parts.notesFallback ? fallbackNotes(result) : []);
  const sent = [...fallback(), ...(result.rows.notes ?? []).map(noteText)];
  return {
    status: 200,
    headers: { "content-type": WORKBOOK_TYPE, ...notesHeader(sent), ...inexactHeader(result) },
    body: body(),
    trailers: () => ({
      ...inexactHeader(result),
      ...notesHeader(
        [...fallback(), ...sheet.notes, ...(result.rows.finalNotes?.() ?? []).map(noteText)].filter(
          (note) => !sent.includes(note),
        ),
      ),
    }),
  };
}

/** Converts the rows of one result to cells. */
class Sheet {
  readonly columns: ResultShape["columns"];
  readonly notes = new Set<string>();
  readonly #shape: ResultShape;
  readonly #isLast: boolean;
  readonly #hasExactTime: boolean;
  readonly #timeText: (time: bigint) => string;

  constructor(result: RowsResult, { zone, precision }: ResultStyle) {
    this.#shape = shapeOf(result);
    this.#isLast = result.rows.operation === "LAST";
    this.#timeText = (time) => formatTimestamp(time, precision, zone);
    const { hasTime, columns } = this.#shape;
    // Excel's dates have no offset to tell the repeated hour in autumn apart, and end at milliseconds.
    this.#hasExactTime = hasTime && (!isFixedOffset(zone) || precision !== "ms");
    this.columns = [
      ...(hasTime ? [{ name: `Time (${zone})`, type: "TIMESTAMP" }] : []),
      ...columns,
      ...(this.#hasExactTime ? [{ name: "Time (ISO 8601)", type: "TEXT" }] : []),
    ];
  }

  cells(batch: ColumnBatch, row: number): Cell[] {
    const values = [...shownRow(this.#shape, batch, row, this.#timeText)];
    if (this.#isLast) {
      const [, , text, type] = values;
      const value = lastValueOf(String(type), String(text));
      values[2] = type === "TIMESTAMP" ? this.#timeText(BigInt(value)) : value;
    }
    if (this.#hasExactTime) values.push(values[0] ?? null);
    return values.map((value, at) => this.#cell(value, this.columns[at]?.type));
  }

  #cell(value: Value | null, type: string | undefined): Cell {
    if (typeof value === "string") return type === "TIMESTAMP" || type === "DATE" ? dateCell(value) : this.text(value);
    if (typeof value === "bigint") return value >= -MAX_INTEGER && value <= MAX_INTEGER ? Number(value) : String(value);
    // The library would leave the cell empty.
    return typeof value === "number" && !Number.isFinite(value) ? String(value) : value;
  }

  /** The library stores a string as a text cell, which is never a formula. */
  text(value: string): string {
    let text = value;
    if (text.length > MAX_CELL_CHARACTERS) {
      text = text.slice(0, MAX_CELL_CHARACTERS - TRUNCATED.length) + TRUNCATED;
      this.notes.add(`texts were truncated to Excel's limit of ${counted(MAX_CELL_CHARACTERS, "character")}`);
    }
    return text.replace(
      NEEDS_ESCAPE,
      (found) => `_x${found.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}_`,
    );
  }
}

/** Takes a date or a local time in ISO 8601. */
function dateCell(text: string): Cell {
  const [, day, time = "T00:00"] = LOCAL_TIME.exec(text) ?? [];
  return day === undefined || day < FIRST_DATE ? text : (Date.parse(`${day}${time}Z`) - DAY_ZERO_MS) / DAY_MS;
}
