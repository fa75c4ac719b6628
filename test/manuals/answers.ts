import type { Session } from "@ringtide/client";
import type { IotdbClient } from "../support/iotdb-client.ts";

interface UnalignedRows {
  readonly times: readonly Uint8Array[];
  readonly values: readonly Uint8Array[];
}

/** The answer to a statement as texts, times as ticks; or why there is none. */
export type Answer =
  | { readonly columns: readonly string[]; readonly rows: readonly (readonly string[])[] }
  | { readonly error: string };

/** Asks a statement. */
export type Ask = (sql: string) => Promise<Answer>;

/** As the shell does. */
export function throughSession(session: Session): Ask {
  return async (sql) => {
    try {
      const result = await session.execute(sql);
      const rows: string[][] = [];
      for await (const { time, values } of result)
        rows.push([...(time === undefined ? [] : [time]), ...values].map(String));
      return { columns: result.columns.map(({ name }) => name), rows };
    } catch (error) {
      return { error: String(error) };
    }
  };
}

/** As a program made for IoTDB does. */
export function throughEndpoint(client: IotdbClient): Ask {
  return async (sql) => {
    const answer = await client.execute(sql, 100_000);
    const { status, columns = [], types = [], rows, unaligned, places, ignoresTime } = answer;
    if (status.code !== 200) return { error: `${status.code} ${status.message}` };
    if (unaligned !== undefined) return sideBySide(columns, types, unaligned);
    if (rows === undefined) return { columns, rows: [] };
    const times = bigints(rows.times);
    // A column that stands twice in the result is sent once.
    const names = [...new Set(columns)];
    const cells = columns.map((name, i) => {
      const at = places?.get(name) ?? names.indexOf(name);
      return cellsOf(rows.values[at], rows.present[at], types[i] ?? "", times.length);
    });
    const lines = times.map((time, row) => [
      ...(ignoresTime === true ? [] : [String(time)]),
      ...cells.map((column) => column[row] ?? ""),
    ]);
    return { columns, rows: lines };
  };
}

/** DISABLE ALIGN: each column has its own times in front of it. */
function sideBySide(columns: readonly string[], types: readonly string[], { times, values }: UnalignedRows): Answer {
  const lists = columns.map((_, i) => {
    const own = bigints(times[i] ?? new Uint8Array());
    const cells = cellsOf(values[i], undefined, types[i] ?? "", own.length);
    return cells.map((cell, row) => [String(own[row]), cell]);
  });
  const rows = Array.from({ length: Math.max(...lists.map(({ length }) => length)) }, (_, row) =>
    lists.flatMap((list) => list[row] ?? ["null", "null"]),
  );
  return { columns: columns.flatMap((name, i) => (i === 0 ? [name] : ["Time", name])), rows };
}

function bigints(bytes: Uint8Array): readonly bigint[] {
  const buffer = Buffer.from(bytes);
  return Array.from({ length: buffer.length / 8 }, (_, i) => buffer.readBigInt64BE(i * 8));
}

const NUMBERS: Readonly<Record<string, readonly [bytes: number, read: (from: Buffer, at: number) => unknown]>> = {
  BOOLEAN: [1, (from, at) => from[at] === 1],
  INT32: [4, (from, at) => from.readInt32BE(at)],
  INT64: [8, (from, at) => from.readBigInt64BE(at)],
  FLOAT: [4, (from, at) => from.readFloatBE(at)],
  DOUBLE: [8, (from, at) => from.readDoubleBE(at)],
};

/** Without `present`, there are no gaps. */
function cellsOf(values: Uint8Array = new Uint8Array(), present: Uint8Array | undefined, type: string, rows: number) {
  const bytes = Buffer.from(values);
  let at = 0;
  return Array.from({ length: rows }, (_, row) => {
    if (present !== undefined && (((present[row >> 3] ?? 0) >> (7 - (row & 7))) & 1) === 0) return "null";
    const [length, read] = NUMBERS[type] ?? [4 + bytes.readInt32BE(at), textAt];
    const value = read(bytes, at);
    at += length;
    return String(value);
  });
}

function textAt(from: Buffer, at: number): string {
  return from.toString("utf8", at + 4, at + 4 + from.readInt32BE(at));
}
