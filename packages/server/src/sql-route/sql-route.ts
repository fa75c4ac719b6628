import { isTransient, RingtideError, randomId } from "@ringtide/common";
import { type HttpRequest, type HttpResponse, isFromConsole, type UserRoute } from "@ringtide/http";
import {
  type Caller,
  changesNothing,
  type EndpointHost,
  type StatementResult,
  summaryOfStatement,
} from "@ringtide/session";
import type { InsertStatement, Statement } from "@ringtide/sql";
import { errorJson } from "./formats.ts";
import { readRequest, type SqlRequest } from "./request.ts";
import { type ResponseParts, responseOf } from "./response.ts";
import { requireOneSheet, workbookResponse } from "./workbook.ts";

/** Parses the statement of a download, and throws unless it only reads. */
export async function parseDownload(
  { sql, bound, zone, timeoutMs, consistency }: SqlRequest,
  { signal }: HttpRequest,
  { node: { sessions }, principal }: Caller,
): Promise<Statement> {
  const session = sessions.requestSession({ session: 0, principal, zone });
  const statement = await sessions.parse(session, { sql, bound }, { consistency, timeoutMs, signal });
  if (changesNothing(statement)) return statement;
  throw new RingtideError("REQUEST_INVALID", "only a statement that changes nothing can be downloaded");
}

/**
 * Throws if the result does not fit the format. For Excel, that runs the query an extra time, because a workbook that
 * is already being sent has no place for an error message.
 */
export async function requireFit(
  statement: Statement,
  asked: SqlRequest,
  { signal }: HttpRequest,
  { node: { sessions, cluster }, principal }: Caller,
): Promise<void> {
  if (asked.format !== "xlsx") return;
  const { sql, timeoutMs, consistency, now } = asked;
  const session = sessions.requestSession({ session: 0, principal, zone: asked.zone });
  const how = { sql, statementId: 1, numbering: undefined, timeoutMs, consistency, mixesDevices: true, now, signal };
  const result = await sessions.perform(session, statement, how);
  if (result.kind === "rows")
    await requireOneSheet(result, { ...asked, zone: session.zone, precision: cluster.record.precision });
}

function pointsOf({ rows }: InsertStatement): number {
  let points = 0;
  for (const { values } of rows) for (const { kind } of values) if (kind !== "null") points++;
  return points;
}

/** A session id and its last request number. One statement at a time uses them. */
interface Numbers {
  readonly session: number;
  sequence: number;
}

/** `/sql`: runs one statement per request, each in a session of its own. */
export class SqlRoute implements UserRoute<Caller> {
  readonly path = "/sql";
  readonly methods = ["GET", "POST"] as const;
  readonly #host: EndpointHost;
  /** Groups remember a limited number of session ids, so a statement continues the numbers of a finished one. */
  readonly #unusedNumbers: Numbers[] = [];
  /** The INSERT of a request, whose points count as rejected if it fails. */
  readonly #inserts = new WeakMap<HttpRequest, InsertStatement>();

  constructor(host: EndpointHost) {
    this.#host = host;
  }

  async handle(request: HttpRequest, caller: Caller): Promise<HttpResponse> {
    const asked = await readRequest(request);
    const prepared = asked.format === "xlsx" ? await parseDownload(asked, request, caller) : undefined;
    if (prepared !== undefined) await requireFit(prepared, asked, request, caller);
    const sender = {
      user: caller.principal.name,
      protocol: "sql",
      abandoned: (isOverloaded: boolean) => request.abandoned(isOverloaded),
    } as const;
    return await caller.node.sessions.writeGate.runSql(sender, [asked.sql], () =>
      this.run(asked, request, caller, prepared),
    );
  }

  async run(
    asked: SqlRequest,
    request: HttpRequest,
    { node: { sessions, cluster }, principal }: Caller,
    prepared: Statement | undefined,
    adapt = (result: StatementResult): StatementResult => result,
  ): Promise<HttpResponse> {
    const { calls, clock, random } = this.#host;
    const sinceMs = calls.nowMs;
    const { sql, timeoutMs, consistency } = asked;
    const { signal } = request;
    const numbers = this.#unusedNumbers.pop() ?? { session: randomId(random), sequence: 0 };
    try {
      const session = sessions.requestSession({ session: numbers.session, principal, zone: asked.zone });
      const statement = prepared ?? (await sessions.parse(session, asked, { consistency, timeoutMs, signal }));
      if (prepared === undefined && request.method === "GET" && !changesNothing(statement))
        return this.#needsPost(request);
      const sequence = ++numbers.sequence;
      const numbering = { sequence, acknowledged: sequence - 1, retry: false };
      const now = asked.now ?? (isFromConsole(request) ? cluster.time.nowTicks() : undefined);
      const how = {
        sql,
        now,
        statementId: 1,
        numbering,
        timeoutMs,
        consistency,
        mixesDevices: true,
        takesHints: true,
        takesSummary: true,
        signal,
      };
      if (statement.kind === "insert") this.#inserts.set(request, statement);
      const result = adapt(await sessions.perform(session, statement, how));
      this.#countWritten(statement, result);
      const parts: ResponseParts = {
        clock,
        style: { ...asked, zone: session.zone, precision: cluster.record.precision },
        summary: summaryOfStatement(statement, result),
        notesFallback: consistency !== "weak",
        onLateError: (error) => this.#countFailed(error, request),
      };
      const isWorkbook = asked.format === "xlsx" && result.kind === "rows";
      const response = await (isWorkbook ? workbookResponse(result, parts) : responseOf(result, parts));
      calls.done(
        result.kind === "rows" ? "query" : "write",
        sinceMs,
        statement.kind === "insert" ? statement.rows.length : 0,
      );
      return now === undefined ? response : { ...response, headers: { ...response.headers, "ringtide-now": `${now}` } };
    } finally {
      this.#unusedNumbers.push(numbers);
    }
  }

  errorResponse(error: RingtideError, status: number, request: HttpRequest): HttpResponse {
    this.#countFailed(error, request);
    return { status, headers: { "content-type": "application/json" }, body: errorJson(error) };
  }

  #needsPost(request: HttpRequest): HttpResponse {
    const error = new RingtideError("REQUEST_INVALID", "GET runs only statements that change nothing: use POST");
    const response = this.errorResponse(error, 405, request);
    return { ...response, headers: { ...response.headers, allow: "POST" } };
  }

  #countWritten(statement: Statement, { expired }: StatementResult): void {
    if (statement.kind !== "insert") return;
    const { protocols } = this.#host;
    protocols.written("sql", pointsOf(statement));
    if (expired !== undefined) protocols.adjusted("sql", "expired", expired.rows, `rows of ${statement.device}`);
  }

  #countFailed(error: RingtideError, request: HttpRequest): void {
    const { calls, protocols } = this.#host;
    calls.failed(error);
    // The protocol counters help to find misconfigured programs. A user of the console has seen the error.
    if (isFromConsole(request) || error.code === "QUERY_CANCELLED") return;
    // The later lines of a message quote the statement.
    const [example = ""] = error.message.split("\n", 1);
    const insert = this.#inserts.get(request);
    const points = insert === undefined || isTransient(error) ? 0 : pointsOf(insert);
    if (points > 0) protocols.refused("sql", error.code, points, example, [], "points");
    else protocols.refused("sql", error.code, 1, example);
  }
}
