import type { Result, Session } from "@ringtide/client";
import { counted, hasInto, RingtideError, requireExactCopy, skipBlank } from "@ringtide/common";
import { type Progress, rateText, writeWhole } from "@ringtide/program";
import { type ColumnBatch, dateText, timeAt, type Value } from "@ringtide/tsfile";
import { shownValue, textOf, withoutFormulas } from "@ringtide/tsfile/text";
import type { ResultRows } from "../text/results.ts";
import { shown } from "./options.ts";
import type { Quotes } from "./parsing/records.ts";

const CHARACTERS_A_WRITE = 256 * 1024;
const ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r" };

/** The context in which a CSV command runs. */
export interface Running {
  readonly session: Session;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

export interface ExportParts {
  /** Returns the path of each file, numbered from 0. */
  readonly pathOf: (number: number) => string;
  readonly rowsPerFile: number;
  readonly hasTypes: boolean;
  readonly quotes: Quotes;
  /** Prefix an apostrophe to text and headers that a spreadsheet would run as formulas. */
  readonly forSpreadsheets: boolean;
  /** Called for each such text, whether or not it is changed. */
  readonly onFormula: () => void;
  readonly timeOf: (ticks: bigint) => string;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/** Rejects a statement that would modify data, before it runs. */
export function requireQuery(sql: string): void {
  if (hasInto(sql)) throw new RingtideError("SQL_SEMANTIC", `${shown(sql)} cannot be exported: INTO writes series`);
  if (/^(?:select|show|count|list)\b/i.test(sql.slice(skipBlank(sql, 0)))) return;
  throw new RingtideError("SQL_SEMANTIC", `${shown(sql)} cannot be exported: use SELECT, SHOW, COUNT or LIST`);
}

/** Writes a result so that an import reads it back without loss. Each file starts with the header. */
export async function exportRows(
  result: ResultRows & Pick<Result, "losses">,
  parts: ExportParts,
): Promise<{ rows: number; files: number }> {
  const { pathOf, rowsPerFile, progress, signal } = parts;
  const batches = result.batches();
  const writers = result.columns.map(({ name, type }, i) =>
    writerOf(i === 0 && name === "Device" ? name : type, parts),
  );
  const beganMs = performance.now();
  let [rows, files, row] = [0, 0, 0];
  let batch: ColumnBatch | undefined;
  const hasMore = async () => {
    while (batch === undefined || row === batch.rows) {
      const next = await batches.next();
      // The note on rounded values comes with the end of the result, which is before the last file is complete.
      requireExactCopy(result.losses);
      if (next.done === true) return false;
      [batch, row] = [next.value, 0];
    }
    return true;
  };
  try {
    do {
      await writeWhole(pathOf(files++), async (append) => {
        await append(titlesOf(result, parts));
        for (let left = rowsPerFile; left > 0 && (await hasMore()); ) {
          let text = "";
          for (; batch !== undefined && row < batch.rows && left > 0 && text.length < CHARACTERS_A_WRITE; left--) {
            text += lineOf(batch, row++, writers, parts);
            rows++;
          }
          await append(text);
          signal.throwIfAborted();
          progress.update(() => `${counted(rows, "row")}, ${rateText(rows, beganMs)}`);
        }
      });
    } while (await hasMore());
  } finally {
    progress.clear();
    await batches.return(undefined);
  }
  return { rows, files };
}

function titlesOf({ columns, hasTime }: ResultRows, parts: ExportParts): string {
  const { hasTypes, quotes } = parts;
  const titles = columns.map(({ name, type }, i) =>
    hasTypes && hasTime && !(i === 0 && name === "Device") ? `${name}(${type})` : name,
  );
  return `${[...(hasTime ? ["Time"] : []), ...titles].map((title) => bare(guarded(title, parts), quotes)).join(",")}\n`;
}

function guarded(text: string, { forSpreadsheets, onFormula }: ExportParts): string {
  const safe = withoutFormulas(text);
  if (safe !== text) onFormula();
  return forSpreadsheets ? safe : text;
}

type FieldWriter = (value: Value) => string;

function writerOf(type: string, parts: ExportParts): FieldWriter {
  const { quotes } = parts;
  if (type === "Device") return (value) => bare(guarded(textOf(value), parts), quotes);
  if (type === "TEXT" || type === "STRING") return (value) => inQuotes(guarded(value as string, parts), quotes);
  // IoTDB's tool reads a TIMESTAMP only as a number.
  return type === "DATE" ? (value) => dateText(value as number) : textOf;
}

function lineOf(
  { times, columns }: ColumnBatch,
  row: number,
  writers: readonly FieldWriter[],
  parts: ExportParts,
): string {
  const { quotes, timeOf } = parts;
  let line = "";
  for (const [i, column] of columns.entries()) {
    const value = shownValue(column, row);
    line += value === null ? "," : `,${(writers[i] as FieldWriter)(value)}`;
  }
  if (times === undefined) return `${line.slice(1)}\n`;
  const time = timeOf(timeAt(times, row));
  // IoTDB's tool never quotes the time, so quoting it tells an import that the backslashes are not escapes.
  return `${quotes === "doubled" && line.includes("\\") ? inQuotes(time, quotes) : bare(time, quotes)}${line}\n`;
}

/** Text is always quoted, so that "", "null" and "12" remain text. */
function inQuotes(text: string, quotes: Quotes): string {
  return `"${quotes === "doubled" ? text.replaceAll('"', '""') : escaped(text)}"`;
}

function bare(text: string, quotes: Quotes): string {
  if (quotes === "backslash") return escaped(text);
  return /[",\r\n\\]/.test(text) ? inQuotes(text, quotes) : text;
}

function escaped(text: string): string {
  return text.replaceAll(/[\\,\r\n]/g, (sign) => ESCAPES[sign] ?? `\\${sign}`);
}
