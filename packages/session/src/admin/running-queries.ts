import type { ListedQuery, OwnQueries, QueriesRequest } from "@ringtide/cluster";
import { asRingtideError, ENDPOINTS, type NodeId, RingtideError, TICKS_PER_MS, withoutTokens } from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import { withoutPasswords } from "@ringtide/sql";
import { DataType, eraOf } from "@ringtide/tsfile";
import type { Principal } from "../access/principal.ts";
import type { Dialect } from "../dialects/dialect.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { ListedStatement, QueryFigures, StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { showRows } from "../show-rows.ts";

/** A query that is executing or waiting on this node. */
interface RunningQuery {
  readonly id: number;
  /** The time of the request, in ticks. */
  readonly since: bigint;
  /** On the monotonic clock. */
  readonly beganMs: number;
  readonly sql: string;
  readonly principal: Principal;
  readonly dialect: Dialect;
  readonly origin: string | undefined;
  readonly database: string | undefined;
  readonly abort: AbortController;
  readonly parts: Set<QueryFigures>;
  readonly progress: (() => string) | undefined;
}

type SlowQuery = Omit<OwnQueries["slow"][number], "endedAgoMs"> & { readonly endedMs: number };
type Options = Pick<SessionServiceOptions, "clock" | "precision" | "slowQueryMs">;

/** Statements, which may have 1 MiB, are truncated to this length for other nodes and for the list of slow queries. */
const MAX_TOLD_LENGTH = 4096;
/** With `MAX_TOLD_LENGTH`, the list takes at most about 8 MiB. */
const MAX_SLOW = 1000;
/** Thousands of queries may be waiting for admission, so a report lists only this many. */
export const MAX_REPORTED_QUERIES = 500;

/** The queries of all sessions on a node, so that an operator can list and kill them, and the most recent slow ones. */
export class RunningQueries {
  readonly #queries = new Map<number, RunningQuery>();
  /** Newest first. */
  readonly #slow: SlowQuery[] = [];
  readonly #node: NodeId;
  readonly #options: Options;
  #ids = 0;

  constructor(node: NodeId, options: Options) {
    this.#node = node;
    this.#options = options;
  }

  /** Lists a statement until its `end`. KILL QUERY aborts `abort`. `progress` is shown after its text. */
  begin(
    { principal, dialect }: Pick<Session, "principal" | "dialect">,
    { sql, origin, database }: Pick<StatementRequest, "sql" | "origin"> & { readonly database?: string },
    since: bigint,
    abort: AbortController,
    progress?: () => string,
  ): ListedStatement {
    const id = ++this.#ids;
    const parts = new Set<QueryFigures>();
    const query = {
      id,
      since,
      beganMs: this.#options.clock.monotonicMs(),
      sql: withoutTokens(sql),
      principal,
      dialect,
      origin,
      database,
      abort,
      parts,
      progress,
    };
    this.#queries.set(id, query);
    const total = { workedMs: 0, rows: 0, error: undefined as unknown };
    const count = (figures: QueryFigures, error?: unknown) => {
      parts.delete(figures);
      total.workedMs += figures.workedMs();
      total.rows += figures.rows;
      total.error ??= error;
    };
    return {
      number: id,
      addQuery: (figures) => {
        parts.add(figures);
        return (error) => count(figures, error);
      },
      end: (error) => {
        if (!this.#queries.delete(id)) return;
        for (const figures of parts) count(figures);
        this.#noteIfSlow(query, total.workedMs, total.rows, error ?? total.error);
      },
    };
  }

  #noteIfSlow(query: RunningQuery, workedMs: number, rows: number, error: unknown): void {
    const { clock, slowQueryMs } = this.#options;
    const endedMs = clock.monotonicMs();
    // The queries of one statement may run concurrently.
    const elapsedMs = Math.round(Math.min(workedMs, endedMs - query.beganMs));
    if (elapsedMs < slowQueryMs) return;
    const failure = error === undefined ? {} : { error: asRingtideError(error).code };
    // A slice of a string keeps the whole string in memory, so store a copy.
    const slow = structuredClone({ ...this.#described(query), elapsedMs, endedMs, rows, ...failure });
    if (this.#slow.unshift(slow) > MAX_SLOW) this.#slow.pop();
  }

  #described(query: RunningQuery) {
    const { name: user, from, endpoint } = query.principal;
    const client = from === "" ? { from: query.origin ?? "internal" } : { port: ENDPOINTS[endpoint].port, from };
    return { node: this.#node, sql: shownSql(query) + progressOf(query), user, ...client };
  }

  report(maxSlow: number): OwnQueries {
    const nowMs = this.#options.clock.monotonicMs();
    const all = Array.from(this.#queries.values(), (query) => ({
      query,
      bytes: bufferedBytesOf(query),
      workedMs: query.parts.values().reduce((sum, { workedMs }) => sum + workedMs(), 0),
    }));
    // A query that has run may hold memory on other nodes, unlike one that has only waited.
    all.sort((a, b) => b.bytes - a.bytes || b.workedMs - a.workedMs);
    return {
      running: all.slice(0, MAX_REPORTED_QUERIES).map(({ query, bytes }) => ({
        ...{ id: this.#nameOf(query), number: query.id, ...this.#described(query) },
        ...{ elapsedMs: Math.round(nowMs - query.beganMs), bytes },
      })),
      runningCount: all.length,
      slow: this.#slow
        .slice(0, maxSlow)
        .map(({ endedMs, ...slow }) => ({ ...slow, endedAgoMs: Math.round(nowMs - endedMs) })),
      slowCount: this.#slow.length,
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
  answer({ id, kills }: QueriesRequest): readonly ListedQuery[] {
    const meant = Array.from(this.#queries.values()).filter((query) => id === undefined || id === this.#nameOf(query));
    if (kills) for (const query of meant) end(query);
    return meant.map((query) => ({
      id: this.#nameOf(query),
      since: String(query.since),
      sql: query.sql.slice(0, MAX_TOLD_LENGTH) + progressOf(query),
      ...(query.database && { database: query.database.slice(0, MAX_TOLD_LENGTH) }),
    }));
  }

  /** Formats an id like `20260131_100000_00012_3`: UTC time, number, node. Numbers restart with the node. */
  #nameOf({ id, since }: RunningQuery): string {
    const date = new Date(Number(since / TICKS_PER_MS[this.#options.precision])).toISOString().slice(0, 19);
    return `${date.replaceAll(/[-:]/g, "").replace("T", "_")}_${String(id).padStart(5, "0")}_${this.#node}`;
  }

  /** Implements SHOW QUERY PROCESSLIST, oldest first. SHOW QUERY RESOURCE adds their memory. */
  show({ hasMemory = false } = {}): ResultSet {
    const queries = Array.from(this.#queries.values());
    const base = eraOf(queries[0]?.since ?? 0n);
    const bytes = queries.map((query) => BigInt(bufferedBytesOf(query)));
    return showRows(
      { base, offsets: Float64Array.from(queries, ({ since }) => Number(since - base)) },
      ["queryId", DataType.INT64, queries.map(({ id }) => BigInt(id))],
      ["statement", DataType.TEXT, queries.map((query) => query.sql + progressOf(query))],
      ...(hasMemory ? [["bytes", DataType.INT64, bytes] as const] : []),
    );
  }
}

function end({ id, abort }: RunningQuery): void {
  abort.abort(new RingtideError("QUERY_CANCELLED", `query ${id} was ended by KILL QUERY`));
}

function bufferedBytesOf({ parts }: RunningQuery): number {
  return Math.ceil(parts.values().reduce((sum, { bufferedBytes }) => sum + bufferedBytes(), 0));
}

function progressOf({ progress }: RunningQuery): string {
  return progress === undefined ? "" : ` /* ${progress()} */`;
}

function shownSql({ sql, dialect }: RunningQuery): string {
  const shown = withoutPasswords(sql.slice(0, MAX_TOLD_LENGTH), dialect.syntax);
  return sql.length > MAX_TOLD_LENGTH ? `${shown}…` : shown;
}

/** Returns the node in a query's id, or undefined if the text is not an id. */
export function nodeOfQuery(id: string): NodeId | undefined {
  const node = /^\d+_\d+_\d+_(\d+)$/.exec(id)?.[1];
  return node === undefined ? undefined : Number(node);
}
