/* The table functions through which DuckDB reads rows from the gateway. */
import * as duckdb from "@duckdb/node-api";
import { SqlError, SqlState } from "../base/errors.ts";
import type { Batch, Table } from "../base/tables.ts";
import type { ScanPlan } from "../pushdown/plan.ts";
import { TYPES } from "../values/types.ts";
import type { CallGateway, EngineCall } from "./messages.ts";
import { VECTOR_ROWS, writeColumn } from "./vectors.ts";

export interface PlannedScan extends ScanPlan {
  readonly table: Table;
  readonly tableNumber: number;
}

interface Cursor {
  readonly read: Extract<EngineCall, { kind: "read" }>;
  batch: Batch | undefined;
  offset: number;
}

export const SCAN_PREFIX = "ringtide_scan_";
const MAX_SCANS = 256;
/** These make a join buffer the file and stream the series. */
const ESTIMATED_ROWS = { series: 10_000_000, query: 100_000, tags: 10_000, file: 1000 } as const;

/** DuckDB cannot drop a table function, so statements reuse them: function `i` reads `planned[i]`. */
export class Scans {
  planned: readonly PlannedScan[] = [];
  readonly #connection: duckdb.DuckDBConnection;
  readonly #call: CallGateway;
  /** DuckDB holds only indexes into this, so that the batches are released with their statement. */
  #cursors: Cursor[] = [];

  constructor(connection: duckdb.DuckDBConnection, call: CallGateway) {
    this.#connection = connection;
    this.#call = call;
    for (let index = 0; index < MAX_SCANS; index++) this.#register(index);
  }

  use(planned: readonly PlannedScan[]): void {
    checkScanCount(planned.length);
    this.planned = planned;
    this.#cursors = [];
  }

  #register(index: number): void {
    const tableFunction = duckdb.DuckDBTableFunction.create({
      name: SCAN_PREFIX + index,
      supportsProjectionPushdown: true,
      bindFunction: (info) => {
        const { columns, table } = this.planned[index] as PlannedScan;
        for (const { name, type } of columns) info.addResultColumn(name, TYPES[type].native);
        info.setCardinality(ESTIMATED_ROWS[table.kind], false);
      },
      initFunction: (info) => {
        const planned = this.planned[index] as PlannedScan;
        const scan = { ...planned.scan, columns: info.getColumnIndexes() };
        const cursor = this.#cursors.length;
        const read = { kind: "read", table: planned.tableNumber, scan, cursor } as const;
        this.#cursors.push({ read, batch: { rows: 0, vectors: [] }, offset: 0 });
        info.setInitData({ cursor });
      },
      mainFunction: (info, chunk) => {
        this.#fill(chunk, this.#cursors[(info.initData as { cursor: number }).cursor] as Cursor);
      },
    });
    this.#connection.registerTableFunction(tableFunction);
    tableFunction.destroySync();
  }

  #fill(chunk: duckdb.DuckDBDataChunk, cursor: Cursor): void {
    // An empty chunk ends the scan, so empty batches are skipped.
    while (cursor.offset === cursor.batch?.rows) {
      cursor.batch = this.#call(cursor.read);
      cursor.offset = 0;
    }
    const { batch, offset } = cursor;
    chunk.rowCount = Math.min(VECTOR_ROWS, (batch?.rows ?? 0) - offset);
    for (const [column, vector] of batch?.vectors.entries() ?? []) writeColumn(chunk, column, vector, offset);
    cursor.offset += chunk.rowCount;
  }
}

export function checkScanCount(count: number): void {
  if (count > MAX_SCANS) throw new SqlError(SqlState.limitExceeded, `a statement can read at most ${MAX_SCANS} tables`);
}
