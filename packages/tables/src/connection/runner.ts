/* Describes and executes statements. */
import type { Clock } from "@ringtide/common";
import { fail, SqlError, SqlState, unsupported } from "../base/errors.ts";
import type { Login, ResultColumn } from "../base/executor.ts";
import type { Channel } from "../protocol/channel.ts";
import { copyEncoder } from "../protocol/copy.ts";
import { message, noticeResponse } from "../protocol/messages.ts";
import { parseAmount } from "../settings/formats.ts";
import { settingValue, statementSettings } from "../settings/values.ts";
import { selectRow } from "./local-select.ts";
import { type OutputPart, Result, timeoutError } from "./result.ts";
import type { Portal, Prepared, Query, Session } from "./session.ts";

const NO_SNAPSHOT =
  "REPEATABLE READ gives no snapshot here: each statement reads the current data, as in READ COMMITTED";

/** Undefined for a statement that returns no rows. */
type Columns = readonly ResultColumn[] | undefined;

export interface Connection {
  readonly channel: Channel;
  readonly session: Session;
  readonly executor: Login;
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** What the client is waiting for. A timeout, a cancellation or a disconnect aborts it. */
  running?: { abort(reason: unknown): void } | undefined;
}

export function withTimeout<T>(connection: Connection, work: () => Promise<T>): Promise<T> {
  const { channel, session, clock, timeoutMs } = connection;
  const ms = Math.min(parseAmount(settingValue(session.settings, "statement_timeout"), "ms") || timeoutMs, timeoutMs);
  const limit = ms === timeoutMs ? "--timeout" : "statement_timeout";
  channel.signal.throwIfAborted();
  const timer = clock.setTimer(ms, () => connection.running?.abort(timeoutError(limit, ms)));
  return work().finally(() => {
    if (session.takeSnapshotWarning() && session.shows("warning")) channel.send(noticeResponse(NO_SNAPSHOT, "WARNING"));
    timer.cancel();
    connection.running = undefined;
  });
}

export async function describeStatement(connection: Connection, statement: Prepared): Promise<Columns> {
  const { session, executor } = connection;
  const { command, parameterTypes } = statement;
  session.requireUsable(command);
  if ("items" in command) return command.items.map((item) => item.column);
  if (command.kind === "fetch") return describePortal(connection, cursorOf(session, command.name));
  if (!("query" in command)) return undefined;
  const { kind, query } = command;
  const aborter = new AbortController();
  connection.running = aborter;
  const request = { sql: query.sql, parameterTypes, settings: statementSettings(session.settings) };
  statement.description ??= await executor.describe(request, aborter.signal).catch((error) => rethrow(error, query));
  return kind === "query" || kind === "explain" ? statement.description.columns : undefined;
}

/** Throws the errors of a statement before it runs. If its columns depend on its values, each portal finds them instead. */
export async function checkStatement(connection: Connection, statement: Prepared): Promise<void> {
  await describeStatement(connection, statement).catch((error: unknown) => {
    if (!(error instanceof SqlError && error.state === SqlState.indeterminateDatatype)) throw error;
  });
}

/** Starts a query whose columns are not known yet, so that the engine plans it only once. */
export async function describePortal(connection: Connection, portal: Portal): Promise<Columns> {
  const { command, description } = portal.statement;
  const hasRows = command.kind === "query" || command.kind === "explain";
  if (hasRows && description === undefined) return open(connection, portal).columns();
  if (command.kind === "copy" || command.kind === "declare") return undefined;
  return describeStatement(connection, portal.statement);
}

/** Sends all rows if `maxRows` is 0. Returns the message that ends the response. */
export async function runPortal(connection: Connection, portal: Portal, maxRows: number): Promise<Buffer> {
  const { session, channel } = connection;
  const { command } = portal.statement;
  const complete = (tag: string): Buffer => message("C", [tag]); // CommandComplete
  session.requireUsable(command);
  if (command.kind === "empty") return message("I"); // EmptyQueryResponse
  if (command.kind === "change") {
    const tag = session.status === "E" ? "ROLLBACK" : command.tag;
    command.apply(session);
    return complete(tag);
  }
  if (command.kind === "declare") {
    if (!command.hold && session.status === "I") fail(SqlState.noTransaction, "DECLARE CURSOR needs a transaction");
    await checkStatement(connection, portal.statement);
    const statement: Prepared = { ...portal.statement, command: { kind: "query", query: command.query } };
    session.bind(command.name, statement, portal.parameters, ["text"]).hold = command.hold;
    return complete("DECLARE CURSOR");
  }
  if (command.kind === "copy") {
    portal.formats = [command.options.format === "binary" ? "binary" : "text"];
    const names = (await open(connection, portal).columns()).map((column) => column.name);
    const encoder = copyEncoder(command.options, names);
    channel.send(encoder.start);
    const count = await open(connection, portal).sendRows(channel, Number.POSITIVE_INFINITY, encoder.rows);
    return Buffer.concat([encoder.end(), complete(`COPY ${count}`)]);
  }
  if (command.kind === "fetch") {
    const cursor = cursorOf(session, command.name);
    if (cursor.result === undefined) cursor.formats = portal.formats;
    if (cursor.formats.join() !== portal.formats.join()) unsupported("changing the format of a cursor's rows");
    if (maxRows > 0 && maxRows < command.count) unsupported("a row limit below the count of FETCH");
    return complete(`FETCH ${await open(connection, cursor).sendRows(channel, command.count)}`);
  }
  const count = await open(connection, portal).sendRows(channel, maxRows || Number.POSITIVE_INFINITY);
  if (maxRows > 0 && count === maxRows) return message("s"); // PortalSuspended
  return complete(["query", "select"].includes(command.kind) ? `SELECT ${count}` : command.kind.toUpperCase());
}

function cursorOf(session: Session, name: string): Portal {
  const portal = session.portal(name);
  return portal.statement.command.kind === "query" ? portal : unsupported("FETCH from a portal without a query");
}

function open(connection: Connection, portal: Portal): Result {
  portal.result ??= new Result((signal) => produce(connection, portal, signal), connection.clock, connection.timeoutMs);
  connection.running = portal.result;
  return portal.result;
}

async function* produce(connection: Connection, portal: Portal, signal: AbortSignal): AsyncGenerator<OutputPart> {
  const { parameters, formats, settings } = portal;
  const { command, description } = portal.statement;
  // The client encodes values in the described types. After a column is widened, inference would give other types.
  const { parameterTypes } = description ?? portal.statement;
  if ("items" in command) yield { kind: "rows", bytes: selectRow(command.items, connection.session, portal) };
  if (!("query" in command)) return;
  const request = {
    sql: command.query.sql,
    parameterTypes,
    parameters,
    formats,
    settings: statementSettings(settings),
  };
  try {
    for await (const part of connection.executor.execute(request, signal)) {
      if (part.kind === "columns") checkColumns(part.columns, description?.columns, formats.length);
      if (part.kind === "rows") connection.session.requireMemory(part.bytes.length);
      if (part.kind === "setting") connection.session.set(part.name, part.value, part.isLocal);
      // These notices say that a result may be stale or misleading, so they are hidden only together with warnings.
      else if (part.kind !== "notice" || connection.session.shows("warning")) yield part;
    }
  } catch (error) {
    rethrow(error, command.query);
  }
}

/** A table gains columns as new fields are written, but clients decode rows by the description that they have cached. */
function checkColumns(columns: readonly ResultColumn[], described: Columns, formats: number): void {
  const shape = (list: Columns): string => JSON.stringify(list?.map(({ name, typeOid }) => [name, typeOid]));
  // Drivers recognize this error by its routine or its text, and prepare the statement again.
  const routine = "RevalidateCachedQuery";
  if (described !== undefined && shape(described) !== shape(columns))
    throw new SqlError(SqlState.featureNotSupported, "cached plan must not change result type", { routine });
  if (formats > 1 && formats !== columns.length)
    fail(SqlState.protocolViolation, `Bind has ${formats} result formats for ${columns.length} columns`);
}

function rethrow(error: unknown, { prefix }: Query): never {
  if (!(error instanceof SqlError) || error.details.position === undefined) throw error;
  const position = Array.from(prefix).length + error.details.position;
  throw new SqlError(error.state, error.message, { ...error.details, position });
}
