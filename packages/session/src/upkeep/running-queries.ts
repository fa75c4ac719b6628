import type { ListedQuery, QueriesQuestion } from "@ringtide/cluster";
import { type NodeId, type Precision, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import { DataType, eraOf } from "@ringtide/tsfile";
import type { ListedStatement } from "../requests.ts";
import { showRows } from "../show-rows.ts";

/** A query that is executing or waiting on this node. */
interface RunningQuery {
  readonly id: number;
  /** The time of the request, in ticks. */
  readonly since: bigint;
  readonly sql: string;
  readonly abort: AbortController;
  readonly heldBytes: () => number;
}

/** Statements, which may have 1 MiB, are truncated to this length for other nodes. */
const MAX_TOLD_LENGTH = 4096;

/** The queries of all sessions on a node, so that an operator can list and kill them. */
export class RunningQueries {
  readonly #queries = new Map<number, RunningQuery>();
  readonly #node: NodeId;
  readonly #precision: Precision;
  #ids = 0;

  constructor(node: NodeId, precision: Precision) {
    this.#node = node;
    this.#precision = precision;
  }

  /** Adds a query. Returns the function that removes it. */
  begin(since: bigint, sql: string, abort: AbortController, heldBytes = () => 0): () => void {
    const id = ++this.#ids;
    this.#queries.set(id, { id, since, sql, abort, heldBytes });
    return () => {
      this.#queries.delete(id);
    };
  }

  beginStatement(since: bigint, sql: string, abort: AbortController): ListedStatement {
    const queries = new Set<() => number>();
    return {
      addQuery: (heldBytes) => {
        queries.add(heldBytes);
        return () => void queries.delete(heldBytes);
      },
      end: this.begin(since, sql, abort, () => queries.values().reduce((sum, heldBytes) => sum + heldBytes(), 0)),
    };
  }

  /** Kills one query or all, and returns their number. Throws STATEMENT_UNKNOWN if `id` is not running. */
  kill(id: number | undefined): number {
    const killed = id === undefined ? Array.from(this.#queries.values()) : [this.#queries.get(id)];
    for (const query of killed) {
      if (query === undefined) throw new RingtideError("STATEMENT_UNKNOWN", `query ${id} is not running on this node`);
      end(query);
    }
    return killed.length;
  }

  /** Answers a SHOW QUERIES or KILL that was issued on any node. */
  answer({ id, kills }: QueriesQuestion): readonly ListedQuery[] {
    const meant = Array.from(this.#queries.values()).filter((query) => id === undefined || id === this.#nameOf(query));
    if (kills) for (const query of meant) end(query);
    return meant.map((query) => ({
      id: this.#nameOf(query),
      since: String(query.since),
      sql: query.sql.slice(0, MAX_TOLD_LENGTH),
    }));
  }

  /** Formats an id like `20260131_100000_00012_3`: UTC time, number, node. Numbers restart with the node. */
  #nameOf({ id, since }: RunningQuery): string {
    const date = new Date(Number(since / TICKS_PER_MS[this.#precision])).toISOString().slice(0, 19);
    return `${date.replaceAll(/[-:]/g, "").replace("T", "_")}_${String(id).padStart(5, "0")}_${this.#node}`;
  }

  /** Implements SHOW QUERY PROCESSLIST, oldest first. SHOW QUERY RESOURCE adds their memory. */
  show({ hasMemory = false } = {}): ResultSet {
    const queries = Array.from(this.#queries.values());
    const base = eraOf(queries[0]?.since ?? 0n);
    const bytes = queries.map(({ heldBytes }) => BigInt(Math.ceil(heldBytes())));
    return showRows(
      { base, offsets: Float64Array.from(queries, ({ since }) => Number(since - base)) },
      ["queryId", DataType.INT64, queries.map(({ id }) => BigInt(id))],
      ["statement", DataType.TEXT, queries.map(({ sql }) => sql)],
      ...(hasMemory ? [["bytes", DataType.INT64, bytes] as const] : []),
    );
  }
}

function end({ id, abort }: RunningQuery): void {
  abort.abort(new RingtideError("QUERY_CANCELLED", `query ${id} was ended by KILL QUERY`));
}
