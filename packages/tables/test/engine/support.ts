/* An engine in this process, with one generated table, `plant.pumps`. */
import { SqlError } from "../../src/base/errors.ts";
import type { BoundStatement, Description, ResultColumn } from "../../src/base/executor.ts";
import type { Batch, Table, Vector } from "../../src/base/tables.ts";
import { openDatabase } from "../../src/engine/database.ts";
import { Engine } from "../../src/engine/engine.ts";
import type { EngineCall, EngineReply } from "../../src/engine/messages.ts";

export const BATCH_ROWS = 2500;
export const PUMPS = ["p1", "a pump with a long name", "\uFEFFé"];

const COLUMNS = { time: "timestamptz", pump: "text", flow: "float8", n: "int4" } as const;
const TABLE: Table = {
  kind: "file",
  schema: "plant",
  name: "pumps",
  columns: Object.entries(COLUMNS).map(([name, type]) => ({ name, type, role: "field", key: name })),
};
const rows = Array.from({ length: BATCH_ROWS }, (_, row) => row);
const VECTORS: readonly Vector[] = [
  { values: BigInt64Array.from(rows, (row) => BigInt(row) * 1_000_000n) },
  { values: Int32Array.from(rows, (row) => row % 3), texts: PUMPS, present: Uint8Array.from(rows, (row) => row % 7) },
  { values: Float64Array.from(rows, (row) => row / 2), present: Uint8Array.from(rows, (row) => row % 5) },
  { values: Int32Array.from(rows) },
];

export interface TestTable extends Batch {
  readonly table: Table;
}

interface Options extends Partial<BoundStatement> {
  readonly values?: readonly (string | null)[];
  readonly batches?: number;
  /** Replace `plant.pumps`. */
  readonly tables?: readonly TestTable[];
  /** The number of the call that is answered with a cancellation. */
  readonly cancelAt?: number;
}

interface Result {
  outcome?: string;
  description?: Description;
  columns?: readonly ResultColumn[];
  /** Binary values are in hexadecimal. */
  readonly rows: (string | null)[][];
  readonly notices: string[];
  readonly references: object[];
  calls: number;
}

export type Run = (sql: string, options?: Options, kind?: "describe" | "execute") => Promise<Result>;

export async function openEngine(timeZone = "UTC"): Promise<Run> {
  let answer: (call: EngineCall) => EngineReply;
  const database = await openDatabase({ user: "o'neil", timeZone, memoryBytes: 2 ** 26 });
  const engine = new Engine(database, timeZone, (call) => answer(call));
  return async (sql, options = {}, kind = "execute") => {
    const result: Result = { rows: [], notices: [], references: [], calls: 0 };
    const reads: number[] = [];
    const resolved: (TestTable | undefined)[] = [];
    answer = (call) => {
      if (++result.calls === options.cancelAt) return { kind: "error", state: "57014", message: "", details: {} };
      if (call.kind === "resolve") {
        result.references.push(call.reference);
        const given = options.tables?.find(
          ({ table }) => "name" in call.reference && table.name === call.reference.name,
        );
        resolved[call.table] = given;
        if (given) return { kind: "reply", value: given.table };
        if (call.reference.kind === "query" || call.reference.name === "pumps") return { kind: "reply", value: TABLE };
        return { kind: "error", state: "42P01", message: call.reference.name, details: {} };
      }
      if (call.kind === "explain") return { kind: "reply", value: [`columns ${call.scan.columns.join()}`] };
      if (call.kind === "read") {
        const done = reads[call.cursor] ?? 0;
        reads[call.cursor] = done + 1;
        const all = resolved[call.table] ?? { rows: BATCH_ROWS, vectors: VECTORS };
        const batch: Batch = { rows: all.rows, vectors: call.scan.columns.map((at) => all.vectors[at] as Vector) };
        return { kind: "reply", value: done < (options.batches ?? 1) ? batch : undefined };
      }
      if (call.part.kind === "columns") result.columns = call.part.columns;
      if (call.part.kind === "notice") result.notices.push(call.part.text);
      if (call.part.kind === "rows") result.rows.push(...decodeRows(Buffer.from(call.part.bytes), options));
      return { kind: "reply", value: undefined };
    };
    const statement: BoundStatement = {
      sql,
      settings: { timeZone, searchPath: undefined, pushdown: true, values: { TimeZone: timeZone } },
      parameterTypes: [],
      parameters: (options.values ?? []).map((text) => ({
        format: "text",
        bytes: text === null ? null : Buffer.from(text),
      })),
      formats: ["text"],
      ...options,
    };
    const outcome = await engine.run({ kind, statement });
    if (outcome.kind === "error") throw new SqlError(outcome.state, outcome.message, outcome.details);
    if (outcome.kind === "described") result.description = outcome.description;
    return { ...result, outcome: outcome.kind };
  };
}

function* decodeRows(bytes: Buffer, { formats }: Options): Generator<(string | null)[]> {
  for (let at = 0; at < bytes.length; ) {
    const end = at + 1 + bytes.readInt32BE(at + 1);
    const row: (string | null)[] = [];
    for (at += 7; at < end; ) {
      const length = bytes.readInt32BE(at);
      at += 4 + Math.max(length, 0);
      row.push(
        length < 0 ? null : bytes.toString(formats?.[row.length] === "binary" ? "hex" : "utf8", at - length, at),
      );
    }
    yield row;
  }
}
