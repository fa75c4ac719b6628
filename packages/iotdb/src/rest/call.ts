import { assert, inTurns, randomId, type UserShares } from "@ringtide/common";
import type { HttpRequest, HttpResponse } from "@ringtide/http";
import type { Caller, EndpointHost, Session, StatementResult, WriteSender } from "@ringtide/session";
import type { Statement } from "@ringtide/sql";
import { ClientNames } from "../client-names.ts";
import { Cursor } from "../cursor.ts";
import { untilAnswered } from "../retries.ts";
import { Fields } from "./fields.ts";
import { BufferedResult, readTable, type Style, type Table } from "./results.ts";

export const DIALECT = "iotdb-1";

/** A statement has at most 1 Mi characters, but JSON may spell each with several bytes. */
const MAX_QUERY_BODY_BYTES = 4 * 1024 * 1024;

/** A query, and how its route presents the result. */
interface Query {
  readonly statement: Statement;
  /** Only for display. */
  readonly sql: string;
  readonly style: Style;
  /** The number of columns that the response has. Default: all. */
  readonly width?: number;
  readonly format: (table: Table, result: Cursor["result"]) => readonly string[];
}

/** One request of a client that has logged in. */
export class Call {
  readonly host: EndpointHost;
  readonly request: HttpRequest;
  readonly caller: Caller;
  readonly sender: WriteSender;
  readonly #memory: UserShares;
  #session: Session | undefined;
  #statements = 0;

  constructor(host: EndpointHost, memory: UserShares, request: HttpRequest, caller: Caller) {
    this.host = host;
    this.#memory = memory;
    this.request = request;
    this.caller = caller;
    this.sender = {
      user: caller.principal.name,
      protocol: "rest",
      abandoned: (isOverloaded: boolean) => request.abandoned(isOverloaded),
    };
  }

  /** The session for statements. It ends with the request. */
  get session(): Session {
    const { node, principal } = this.caller;
    this.#session ??= node.sessions.requestSession({
      session: randomId(this.host.random),
      principal,
      zone: "",
      dialect: DIALECT,
    });
    return this.#session;
  }

  text(): Promise<string> {
    return this.request.text(MAX_QUERY_BODY_BYTES);
  }

  async fields(): Promise<Fields> {
    return inTurns(this.host.clock, Fields.of(await this.text()));
  }

  parse(sql: string): Promise<Statement> {
    return this.caller.node.sessions.parse(this.session, sql);
  }

  perform(statement: Statement, sql: string): Promise<StatementResult> {
    return this.caller.node.sessions.perform(this.session, statement, {
      sql,
      statementId: ++this.#statements,
      numbering: undefined,
      timeoutMs: 0,
      consistency: undefined,
      mixesDevices: true,
      signal: this.request.signal,
    });
  }

  /** Runs a query. Transient errors are retried, because these clients do not retry. */
  async query(query: Query): Promise<HttpResponse> {
    const { clock, calls } = this.host;
    const sinceMs = calls.nowMs;
    const limits = { clock, limitMs: this.caller.node.sessions.queryTimeoutMs, gone: this.request.signal };
    const response = await untilAnswered(limits, () => this.#attempt(query));
    calls.done("query", sinceMs);
    return response;
  }

  async #attempt({ statement, sql, style, width, format }: Query): Promise<HttpResponse> {
    const result = await this.perform(statement, sql);
    assert(result.kind === "rows", `${statement.kind} answers with rows`);
    const cursor = new Cursor(result.rows, new ClientNames(statement, result.rows, this.session.dialect.syntax, sql));
    const held = new BufferedResult(this.#memory, this.caller.principal.name);
    try {
      const table = await readTable(cursor, width ?? cursor.result.columns.length, style, held, this.host.clock);
      return held.response(format(table, cursor.result), this.request.signal);
    } catch (error) {
      held.release();
      await cursor.close();
      throw error;
    }
  }
}
