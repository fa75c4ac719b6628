import type { Session } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import type { Asked } from "@ringtide/testkit/sql-model/random-answers";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { answerOf } from "../../compat/influxql/answers.ts";
import { ask } from "../../compat/influxql/servers.ts";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { connectPinned } from "../../robustness/support/pinned-session.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";

export const IOTDB_DIALECTS = ["V_0_12", "V_0_13", "V_1_0"] as const;

export interface Query {
  readonly dialect: "ringtide" | "influxql" | (typeof IOTDB_DIALECTS)[number];
  readonly text: string;
  /** The URL parameters of an InfluxQL request. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** The same query for the model, which can tell whether its result depends on rounding. */
  readonly model?: Asked | undefined;
}

/** Only values that may be floating-point sums are numbers. Times and integers are texts, and so must be equal. */
export type Cell = string | number | null;

/** What a client sees, in one form for all protocols. */
export interface Outcome {
  readonly error?: { readonly code: string; readonly message: string };
  /** Names and types. */
  readonly columns: readonly string[];
  /** The rest of the result's header. */
  readonly properties: string;
  /** Without hints. */
  readonly notes: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
}

const SUCCESS = 200;
const FETCH_ROWS = 1_000_000;

/** Sends queries of all dialects to one node, one at a time. */
export class Client {
  readonly #url: string;
  readonly #session: Session;
  readonly #iotdb: ReadonlyMap<string, IotdbClient>;

  private constructor(url: string, session: Session, iotdb: ReadonlyMap<string, IotdbClient>) {
    this.#url = url;
    this.#session = session;
    this.#iotdb = iotdb;
  }

  static async connect(node: NodeProcess, zone: string): Promise<Client> {
    const iotdb = new Map<string, IotdbClient>();
    for (const dialect of IOTDB_DIALECTS) {
      const client = await IotdbClient.connect(node.iotdb, dialect);
      await client.call("setTimeZone", { request: { zone } });
      iotdb.set(dialect, client);
    }
    return new Client(`http://${node.http}`, await connectPinned(node.rpc, HANG_LIMIT_MS, zone), iotdb);
  }

  run(query: Query): Promise<Outcome> {
    const iotdb = this.#iotdb.get(query.dialect);
    if (iotdb !== undefined) return runIotdb(iotdb, query.text);
    return query.dialect === "influxql" ? runInfluxql(this.#url, query) : runSql(this.#session, query.text);
  }

  async close(): Promise<void> {
    for (const client of this.#iotdb.values()) client.close();
    await this.#session.close();
  }
}

function failure({
  code,
  message = "",
}: {
  readonly code: string | number;
  readonly message?: string | undefined;
}): Outcome {
  return { error: { code: String(code), message }, columns: [], properties: "", notes: [], rows: [] };
}

async function runSql(session: Session, sql: string): Promise<Outcome> {
  try {
    const result = await session.execute(sql);
    const { columns, hasTime, descending, operation } = result;
    const isFloat = columns.map(({ type }) => type === "DOUBLE" || type === "FLOAT");
    const rows = (await result.toArray()).map(({ time, values }) => [
      String(time ?? ""),
      ...values.map((value, at) => (value === null ? null : isFloat[at] ? Number(value) : String(value))),
    ]);
    // Hints depend on a time limit, and change between releases.
    const notes = result.notes.filter((note) => !note.startsWith("hint: "));
    const properties = JSON.stringify({ hasTime, descending, operation });
    return { columns: columns.map(({ name, type }) => `${name} ${type}`), properties, notes, rows };
  } catch (error) {
    return failure(asRingtideError(error));
  }
}

async function runInfluxql(url: string, { text, parameters = {} }: Query): Promise<Outcome> {
  const { status, results, error } = answerOf(await ask(url, { text, parameters }));
  if (error !== undefined) return failure({ code: `${status} after ${results.length} results`, message: error });
  const series = results.flatMap((result) => result.series ?? []);
  const rows = series.flatMap(({ columns, values = [] }, number) =>
    values.map((row) => [
      `series ${number}`,
      ...row.map((cell, at): Cell => {
        if (cell === null) return null;
        return typeof cell === "number" && columns[at] !== "time" ? cell : `${typeof cell} ${cell}`;
      }),
    ]),
  );
  return {
    columns: series.map(({ name, tags, columns }) => JSON.stringify([name, tags, columns])),
    properties: JSON.stringify([status, results.map((result) => [result.statement_id, result.series?.length])]),
    notes: results.flatMap(({ messages = [] }) => messages.map((message) => message.text)),
    rows,
  };
}

type Page = Pick<Awaited<ReturnType<IotdbClient["execute"]>>, "status" | "rows" | "unaligned" | "hasMore">;

async function runIotdb(client: IotdbClient, sql: string): Promise<Outcome> {
  const first = await client.execute(sql, FETCH_ROWS);
  const { query, columns = [], types = [], blockColumns = [], operation, ignoresTime, storageGroups } = first;
  if (query === undefined) return failure(first.status);
  const pages: Page[] = [first];
  while (pages.at(-1)?.hasMore === true)
    pages.push(await client.call("fetchResults", { request: { query, fetchSize: FETCH_ROWS } }));
  await client.call("closeOperation", { request: { query } });
  const failed = pages.find(({ status }) => status.code !== SUCCESS);
  if (failed !== undefined) return failure(failed.status);
  return {
    columns: columns.map((name, at) => `${name} ${types[at]}`),
    properties: JSON.stringify({ operation, ignoresTime, blockColumns, storageGroups }),
    notes: [],
    rows: pages.flatMap((page) => decodePage(page, (column) => types[blockColumns.indexOf(column)])),
  };
}

function decodePage({ rows, unaligned }: Page, typeOf: (column: number) => string | undefined): Cell[][] {
  if (unaligned !== undefined)
    return unaligned.values.flatMap((bytes, column) => {
      const times = decodeValues(unaligned.times[column] as Uint8Array, "INT64");
      return decodeValues(bytes, typeOf(column)).map((value, row) => [`column ${column}`, times[row] ?? null, value]);
    });
  if (rows === undefined) return [];
  const decoded = decodeValues(rows.times, "INT64").map((time) => [time]);
  for (const [column, present] of rows.present.entries()) {
    const values = decodeValues(rows.values[column] as Uint8Array, typeOf(column));
    let next = 0;
    for (const [row, cells] of decoded.entries())
      cells.push((present[row >> 3] as number) & (0x80 >> (row & 7)) ? (values[next++] as Cell) : null);
  }
  return decoded;
}

function decodeValues(bytes: Uint8Array, type: string | undefined): Cell[] {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const fixed = (width: number, read: (at: number) => Cell): Cell[] =>
    Array.from({ length: buffer.length / width }, (_, row) => read(row * width));
  if (type === "BOOLEAN") return fixed(1, (at) => String(buffer[at]));
  if (type === "INT32" || type === "DATE") return fixed(4, (at) => String(buffer.readInt32BE(at)));
  if (type === "INT64" || type === "TIMESTAMP") return fixed(8, (at) => String(buffer.readBigInt64BE(at)));
  if (type === "FLOAT") return fixed(4, (at) => buffer.readFloatBE(at));
  if (type === "DOUBLE") return fixed(8, (at) => buffer.readDoubleBE(at));
  const texts: Cell[] = [];
  for (let at = 0; at < buffer.length; at += 4 + buffer.readInt32BE(at))
    texts.push(buffer.toString("latin1", at + 4, at + 4 + buffer.readInt32BE(at)));
  return texts;
}
