import type { Clock } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";
import type { Executor, ResultColumn, ResultPart } from "../base/executor.ts";
import type { Channel } from "../protocol/channel.ts";
import { CopyEncoder } from "../protocol/copy.ts";
import { dataRow, formatAt, MessageType, message, noticeResponse } from "../protocol/messages.ts";
import { type Query, type SessionCommand, unsupported } from "./commands.ts";
import { evaluateItem, TEXT } from "./local-select.ts";
import { Result, timeoutError } from "./result.ts";
import { fail, type Portal, type Prepared, type Session } from "./session.ts";
import { durationMs, engineSettings } from "./settings.ts";

/** Undefined for a statement that returns no rows. */
type Columns = readonly ResultColumn[] | undefined;

/** Describes and executes the statements of one connection. */
export class Runner {
  readonly #channel: Channel;
  readonly #session: Session;
  readonly #executor: Executor;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** What the client is waiting for. */
  #running: { abort(reason: unknown): void } | undefined;

  constructor(channel: Channel, session: Session, executor: Executor, clock: Clock, timeoutMs: number) {
    this.#channel = channel;
    this.#session = session;
    this.#executor = executor;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    channel.signal.addEventListener("abort", () => this.cancel(channel.signal.reason));
  }

  cancel(reason: unknown): void {
    this.#running?.abort(reason);
  }

  /** Runs `work` so that a timeout, a cancellation or a disconnect ends it. */
  cancelable<T>(work: () => Promise<T>): Promise<T> {
    const ownMs = durationMs(this.#session.settings["statement_timeout"] ?? "0");
    const ms = Math.min(ownMs || this.#timeoutMs, this.#timeoutMs);
    const limit = ms === ownMs ? "statement_timeout" : "--timeout";
    this.#channel.signal.throwIfAborted();
    const timer = this.#clock.setTimer(ms, () => this.cancel(timeoutError(limit, ms)));
    return work().finally(() => {
      timer.cancel();
      this.#running = undefined;
    });
  }

  async describe(statement: Prepared): Promise<Columns> {
    const { command, parameterTypes } = statement;
    this.#session.requireUsable(command);
    if ("items" in command) return command.items.map((item) => item.column);
    if (command.kind === "showAll") return ["name", "setting"].map((name) => ({ ...TEXT, name }));
    if (command.kind === "fetch") return this.describePortal(this.#cursor(command.name));
    if (!("query" in command)) return undefined;
    const aborter = new AbortController();
    this.#running = aborter;
    const request = { sql: command.query.sql, parameterTypes, settings: engineSettings(this.#session.settings) };
    statement.description ??= await this.#executor.describe(request, aborter.signal).catch((error: unknown) => {
      throw inClientText(error, command.query);
    });
    return command.kind === "query" || command.kind === "explain" ? statement.description.columns : undefined;
  }

  /** Starts a query whose columns are not known yet, so that the engine plans it only once. */
  async describePortal(portal: Portal): Promise<Columns> {
    const { command, description } = portal.statement;
    if (command.kind === "copy") return undefined;
    return command.kind === "query" && !description ? this.#open(portal).columns() : this.describe(portal.statement);
  }

  async execute(portal: Portal, maxRows: number): Promise<void> {
    const { command } = portal.statement;
    this.#session.requireUsable(command);
    if (command.kind === "empty") return this.#channel.send(message(MessageType.emptyQueryResponse));
    const tag = "tag" in command ? this.#apply(command) : await this.#run(portal, maxRows);
    this.#channel.send(tag ? message(MessageType.commandComplete, [tag]) : message(MessageType.portalSuspended));
  }

  #apply(command: SessionCommand): string {
    const { status } = this.#session;
    this.#session.apply(command);
    if (status === "T" && command.kind === "begin")
      this.#channel.send(noticeResponse("a transaction is already open", "WARNING", SqlState.activeTransaction));
    if (status === "I" && ["commit", "rollback", "setLocal"].includes(command.kind))
      this.#channel.send(noticeResponse("no transaction is open", "WARNING", SqlState.noTransaction));
    return status === "E" ? "ROLLBACK" : command.tag;
  }

  /** Returns the command tag, or undefined after `maxRows` rows. */
  async #run(portal: Portal, maxRows: number): Promise<string | undefined> {
    const { command } = portal.statement;
    if (command.kind === "declare") {
      if (!command.options.includes("with hold")) this.#session.requireTransaction("DECLARE CURSOR");
      await this.describe(portal.statement);
      const statement: Prepared = { ...portal.statement, command: { kind: "query", query: command.query } };
      const format = command.options.includes("binary") ? "binary" : "text";
      this.#session.bind(command.name, statement, portal.parameters, [format]).cursorOptions = command.options;
      return "DECLARE CURSOR";
    }
    if (command.kind === "copy") {
      const encoder = new CopyEncoder(command.options);
      portal.formats = [command.options.format === "binary" ? "binary" : "text"];
      this.#channel.send(encoder.start((await this.#open(portal).columns()).map((column) => column.name)));
      const count = await this.#sendRows(portal, Number.POSITIVE_INFINITY, (rows) => encoder.rows(rows));
      this.#channel.send(encoder.end());
      return `COPY ${count}`;
    }
    if (command.kind === "move")
      return `MOVE ${await this.#sendRows(this.#cursor(command.name), command.count, () => Buffer.alloc(0))}`;
    if (command.kind === "fetch") {
      const cursor = this.#cursor(command.name);
      if (cursor.result === undefined) cursor.formats = portal.formats;
      if (
        [...cursor.formats, ...portal.formats].some(
          (_, at) => formatAt(cursor.formats, at) !== formatAt(portal.formats, at),
        )
      )
        unsupported("fetching both text and binary rows from one cursor");
      const count = await this.#sendRows(cursor, Math.min(maxRows, command.count - portal.sentRows));
      portal.sentRows += count;
      return count === maxRows ? undefined : `FETCH ${count}`;
    }
    const count = await this.#sendRows(portal, maxRows);
    if (count === maxRows) return undefined;
    if (command.kind === "query" || command.kind === "select") return `SELECT ${count}`;
    return command.kind === "explain" ? "EXPLAIN" : "SHOW";
  }

  async #sendRows(portal: Portal, maxRows: number, encode?: (rows: Buffer) => Buffer): Promise<number> {
    const result = this.#open(portal);
    let count = 0;
    while (count < maxRows) {
      const part = await result.read(maxRows - count);
      if (part === undefined) break;
      if ("rows" in part) count += part.count;
      this.#channel.send("rows" in part ? (encode?.(part.rows) ?? part.rows) : noticeResponse(part.notice));
      await this.#channel.flushIfFull();
    }
    return count;
  }

  #cursor(name: string): Portal {
    const portal = this.#session.portal(name);
    return portal.statement.command.kind === "query" ? portal : unsupported("FETCH from a portal without a query");
  }

  #open(portal: Portal): Result {
    portal.result ??= new Result((signal) => this.#produce(portal, signal), this.#clock, this.#timeoutMs);
    this.#running = portal.result;
    return portal.result;
  }

  async *#produce(
    { statement, parameters, formats, settings }: Portal,
    signal: AbortSignal,
  ): AsyncGenerator<ResultPart> {
    const { command, parameterTypes, description } = statement;
    if (!("query" in command)) {
      const rows =
        "items" in command
          ? [
              command.items.map((item, index) =>
                evaluateItem(item, this.#session, parameters, formatAt(formats, index)),
              ),
            ]
          : Object.entries(settings).map((entry) => entry.map((text) => Buffer.from(text)));
      return yield { kind: "rows", count: rows.length, bytes: Buffer.concat(rows.map(dataRow)) };
    }
    const request = { sql: command.query.sql, parameterTypes, parameters, formats, settings: engineSettings(settings) };
    try {
      for await (const part of this.#executor.execute(request, signal)) {
        if (part.kind === "columns") checkColumns(part.columns, description?.columns, formats.length);
        yield part;
      }
    } catch (error) {
      throw inClientText(error, command.query);
    }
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

function inClientText(error: unknown, { prefix }: Query): unknown {
  if (!(error instanceof SqlError) || error.details.position === undefined) return error;
  const position = prefix === undefined ? undefined : Array.from(prefix).length + error.details.position;
  return new SqlError(error.state, error.message, { ...error.details, position });
}
