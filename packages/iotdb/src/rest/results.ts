import { type Clock, Pacer, RingtideError, type UserShares } from "@ringtide/common";
import type { HttpResponse } from "@ringtide/http";
import { type Column, DataType, seriesTypeOf, timeAt, typeName, valuesIn, valueText } from "@ringtide/tsfile";
import type { Cursor } from "../cursor.ts";

/** IoTDB's API sends a result column by column, so the node must hold all of it before it sends the first byte. */

export const JSON_HEADERS = { "content-type": "application/json; charset=utf-8" };

const MIB = 1024 * 1024;
const MAX_RESULT_BYTES = 64 * MIB;
const MAX_ALL_BYTES = 256 * MIB;
const SEND_BYTES = 64 * 1024;
const VALUES_PER_STEP = 8192;

/** One result among those that a node is building or sending. */
export class BufferedResult {
  readonly #all: UserShares;
  readonly #user: string;
  #bytes = 0;

  constructor(all: UserShares, user: string) {
    this.#user = user;
    this.#all = all;
  }

  /** Counts a part of the result, and returns it. */
  hold(text: string): string {
    this.#bytes += text.length;
    this.#all.add(this.#user, text.length);
    if (this.#bytes > MAX_RESULT_BYTES)
      throw new RingtideError("QUERY_TOO_LARGE", `the result exceeds ${MAX_RESULT_BYTES / MIB} MiB: ${ADVICE}`);
    if (this.#all.exceeds(this.#user, 0, MAX_ALL_BYTES))
      throw new RingtideError("OVERLOADED", `REST results take over ${MAX_ALL_BYTES / MIB} MiB on this node: retry`);
    return text;
  }

  release(): void {
    this.#all.add(this.#user, -this.#bytes);
    this.#bytes = 0;
  }

  /** Sends the parts, and releases the memory once the client has them or has disconnected. */
  response(parts: readonly string[], gone: AbortSignal): HttpResponse {
    if (this.#bytes > SEND_BYTES && !gone.aborted) {
      gone.addEventListener("abort", () => this.release(), { once: true });
      return { status: 200, headers: JSON_HEADERS, body: this.#chunks(parts) };
    }
    this.release();
    return { status: 200, headers: JSON_HEADERS, body: parts.join("") };
  }

  async *#chunks(parts: readonly string[]): AsyncGenerator<string> {
    try {
      let chunk = "";
      for (const part of parts) {
        if (chunk.length >= SEND_BYTES) {
          yield chunk;
          chunk = "";
        }
        chunk += part;
      }
      yield chunk;
    } finally {
      this.release();
    }
  }
}

const ADVICE = "narrow the query, aggregate with GROUP BY, or stream the rows from POST /sql";

/** How a route presents values and times. */
export interface Style {
  readonly maxRows: number;
  readonly ticksPerUnit: bigint;
  /** Returns the JSON of each of the column's values that the response has. */
  readonly cells: (column: Column) => readonly string[];
}

/** A result as JSON. Each list is in parts, which include the commas between them. */
export interface Table {
  readonly rows: number;
  readonly times: readonly string[];
  readonly columns: readonly (readonly string[])[];
}

/** Numbers keep all their digits. JSON has no NaN or infinity, so those become null. */
export function jsonCells(column: Column): readonly string[] {
  return valuesIn(column).map((value) => {
    if (typeof value === "string") return JSON.stringify(value);
    return value === null || (typeof value === "number" && !Number.isFinite(value))
      ? "null"
      : valueText(column.type, value);
  });
}

/** Grafana's plugin takes a column's type from its first value, and panics on a null among texts or booleans. */
export function grafanaCells(column: Column): readonly string[] {
  if (column.type === DataType.BOOLEAN)
    return valuesIn(column).map((value) => (value === null ? "null" : String(Number(value))));
  const isText = column.type === DataType.TEXT || column.type === DataType.BLOB;
  return isText ? valuesIn(column).map((value) => JSON.stringify(value ?? "")) : jsonCells(column);
}

/** Reads the first `width` columns of a result to its end. Throws QUERY_TOO_LARGE rather than return a part of it. */
export async function readTable(cursor: Cursor, width: number, style: Style, held: BufferedResult, clock: Clock) {
  const pacer = new Pacer(clock);
  const table = { rows: 0, times: [] as string[], columns: Array.from({ length: width }, (): string[] => []) };
  const add = (parts: string[] | undefined, cells: readonly (string | bigint)[]) => {
    if (cells.length > 0) parts?.push(held.hold(`${parts.length > 0 ? "," : ""}${cells.join(",")}`));
  };
  while (!cursor.isDone)
    for (const { rows, times, columns } of await cursor.next(Math.ceil(VALUES_PER_STEP / (width + 1)))) {
      table.rows += rows;
      if (table.rows > style.maxRows) throw tooManyRows(style.maxRows);
      if (times !== undefined) {
        const inUnits = (_: unknown, row: number) => roundedDown(timeAt(times, row), style.ticksPerUnit);
        add(table.times, Array.from({ length: rows }, inUnits));
      }
      for (const [i, column] of columns.slice(0, width).entries()) add(table.columns[i], style.cells(column));
      await pacer.pace();
    }
  return table satisfies Table;
}

function roundedDown(ticks: bigint, perUnit: bigint): bigint {
  return (ticks < 0n ? ticks - perUnit + 1n : ticks) / perUnit;
}

/** The message begins with IoTDB's wording, which clients look for. */
function tooManyRows(maxRows: number): RingtideError {
  const message = `Dataset row size exceeded the given max row size (${maxRows}): raise row_limit, ${ADVICE}`;
  return new RingtideError("QUERY_TOO_LARGE", message);
}

/** What a response says about its rows. */
export interface Header {
  readonly columns: Cursor["result"]["columns"];
  /** False for SHOW, COUNT and LIST, whose names are in another field. */
  readonly isSelect: boolean;
  readonly hasTime: boolean;
}

/** Formats IoTDB's `QueryDataSet`, in the spellings of v1 and v2. It must have no `code`: that marks an error. */
export function dataSet({ columns, isSelect, hasTime }: Header, table: Table): readonly string[] {
  const names = columns.map(({ name }) => name);
  const types = columns.map((column) => typeName(seriesTypeOf(column)));
  const [expressions, listed] = isSelect ? [names, null] : [null, names];
  const head = { expressions, column_names: listed, columnNames: listed, data_types: types, dataTypes: types };
  // As in IoTDB, a result without rows has no arrays of values.
  const values = table.rows === 0 ? [] : table.columns.flatMap((parts, i) => [i > 0 ? ",[" : "[", ...parts, "]"]);
  const times = hasTime ? ["[", ...table.times, "]"] : ["null"];
  return [JSON.stringify(head).slice(0, -1), ',"timestamps":', ...times, ',"values":[', ...values, "]}"];
}
