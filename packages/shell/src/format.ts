import { setImmediate } from "node:timers/promises";
import type { ResultRows } from "@ringtide/bulk";
import { printable } from "@ringtide/common";
import { formatTimestamp } from "@ringtide/sql";
import type { Value } from "@ringtide/tsfile";
import { headerOf, shownRow } from "@ringtide/tsfile/text";
import { csvPrinter } from "./csv.ts";
import type { Printer, RowStyle } from "./printer.ts";
import { tablePrinter } from "./table.ts";

/** Rows per event loop iteration. The shell notices Ctrl-C only between iterations. */
const ROWS_A_TURN = 1000;
/** How many characters are buffered before a write. */
const CHARACTERS_A_WRITE = 64 * 1024;

/** Writes text, and resolves when more can be written. Rejects with the signal's reason if the signal aborts. */
export type Write = (text: string, signal: AbortSignal) => Promise<void>;

/**
 * Streams the rows of a result, with backpressure, and returns their number. Prints nothing for a statement without a
 * result set. Throws the signal's reason if the signal aborts.
 */
export async function printRows(
  result: ResultRows,
  style: RowStyle,
  write: Write,
  signal: AbortSignal,
): Promise<number> {
  const header = headerOf(result);
  const shownTime = (time: bigint) => timeOf(time, style);
  let count = 0;
  let ready = "";
  const printer =
    header.length === 0
      ? undefined
      : printerOf(header, result.hasTime, style, (text) => {
          ready += text;
        });
  const handOver = async () => {
    const text = ready;
    ready = "";
    if (text !== "") await write(text, signal);
  };
  for await (const batch of result.batches()) {
    for (let row = 0; row < batch.rows; row++) {
      printer?.row(shownRow(result, batch, row, shownTime));
      const isTurn = ++count % ROWS_A_TURN === 0;
      if (isTurn || ready.length > CHARACTERS_A_WRITE) await handOver();
      if (!isTurn) continue;
      await setImmediate();
      signal.throwIfAborted();
    }
    await handOver();
  }
  printer?.end();
  await handOver();
  return count;
}

function printerOf(
  header: readonly string[],
  hasTime: boolean,
  style: RowStyle,
  write: (text: string) => void,
): Printer {
  switch (style.format) {
    case "table":
      return tablePrinter(header, style.width, write);
    case "csv":
      return csvPrinter(header, hasTime, style, write);
    case "json":
      return jsonPrinter(header, write);
  }
}

function timeOf(time: bigint, style: RowStyle): Value {
  return style.format === "json" ? time : formatTimestamp(time, style.precision, style.zone);
}

/**
 * Prints each row as a JSON object. Times are ticks. Integers beyond 2^53, NaN and infinities are strings. The escapes
 * that `printable` adds are valid JSON.
 */
function jsonPrinter(header: readonly string[], write: (text: string) => void): Printer {
  return {
    row: (values) => {
      const row = Object.fromEntries(header.map((name, i) => [name, jsonValue(values[i] ?? null)]));
      write(`${printable(JSON.stringify(row))}\n`);
    },
    end: () => undefined,
  };
}

function jsonValue(value: Value | null): string | number | boolean | null {
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  if (typeof value === "number" && !Number.isFinite(value)) return String(value);
  return value;
}
