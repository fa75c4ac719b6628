import { asRingtideError, type Clock, hasCode, Pacer, type RingtideError } from "@ringtide/common";
import { statusOf } from "@ringtide/http";
import type { Caller, EndpointHost, Protocol, Session } from "@ringtide/session";
import type { Statement } from "../ast.ts";
import type { Context, StatementContext } from "../context.ts";
import type { NamesCache } from "../names/index.ts";
import { handlerOf } from "../statements.ts";
import { withPosition } from "../syntax/errors.ts";
import type { QueryRequest } from "./request.ts";
import { StatementRun } from "./statement-run.ts";
import type { Writer } from "./writer.ts";

interface ExecutionParts {
  readonly host: EndpointHost;
  /** Sets the timeouts of statements. */
  readonly statementClock: Clock;
  readonly names: NamesCache;
  readonly caller: Caller;
  readonly asked: QueryRequest;
  readonly writer: Writer;
  readonly signal: AbortSignal;
}

/** Counts a failed request or statement. */
export function countFailure(
  { calls, protocols }: EndpointHost,
  error: RingtideError,
  protocol: Protocol = "influxql",
): void {
  calls.failed(error);
  if (error.code !== "QUERY_CANCELLED") protocols.refused(protocol, error.code, 1, error.message);
}

/** Runs the statements of one request in order, until one fails. */
export class Execution {
  /** For the header Ringtide-Notes. */
  readonly notes = new Set<string>();
  readonly #parts: ExecutionParts;
  readonly #writer: Writer;
  readonly #pacer: Pacer;
  readonly #now: bigint;
  /** True once the status has been sent. */
  #hasBegun = false;

  constructor(parts: ExecutionParts) {
    const { cluster } = parts.caller.node;
    this.#parts = parts;
    this.#writer = parts.writer;
    this.#pacer = new Pacer(parts.host.clock);
    this.#now = cluster.time.nowTicks();
  }

  /**
   * Yields the full pieces of the body, and returns the rest. Throws an error that has no place in the body: before the
   * first piece one with a status of its own, and later one in the middle of a result.
   */
  async *pieces(statements: readonly Statement[]): AsyncGenerator<Uint8Array, Uint8Array> {
    const { host, signal } = this.#parts;
    const writer = this.#writer;
    for (const [at, statement] of statements.entries()) {
      if (writer.isFull) yield this.#piece();
      if (this.#pacer.isDue) await this.#pacer.pace();
      writer.beginStatement();
      try {
        const sinceMs = host.calls.nowMs;
        signal.throwIfAborted();
        const warnings = yield* this.#run(statement);
        host.calls.done(handlerOf(statement).isWrite ? "write" : "query", sinceMs);
        writer.endStatement(warnings);
        // CSV has no place for messages.
        if (this.#parts.asked.format === "text/csv") for (const warning of warnings) this.notes.add(warning);
      } catch (error) {
        this.#fail(asRingtideError(error), statement, at < statements.length - 1);
        break;
      }
    }
    writer.end();
    return writer.take();
  }

  #piece(): Uint8Array {
    this.#hasBegun = true;
    return this.#writer.take();
  }

  /** As in InfluxDB 1.6, the statements after a failed one have no results. */
  #fail(error: RingtideError, statement: Statement, skipsOthers: boolean): void {
    const { host, asked } = this.#parts;
    if (!this.#hasBegun && statusOf(error) !== 400) throw error;
    countFailure(host, error);
    if (!this.#writer.canFail) throw error;
    if (error.code === "INTERNAL") host.logger.error("failed to run an InfluxQL statement", { reason: error.message });
    const skipped = skipsOthers ? "; the later statements were not executed" : "";
    // Programs compare errors such as "user already exists" as a whole. Those of queries have had a code since 0.4.0.
    const isQuery = statement.kind === "select" || (statement.kind === "show" && statement.cardinality === undefined);
    const isBare =
      !isQuery && /^(?:SQL_SEMANTIC|ACCESS_INVALID|STATEMENT_UNKNOWN)$|_NOT_FOUND$|_EXISTS$/.test(error.code);
    this.#writer.failStatement(
      isBare ? error.message + skipped : `${withPosition(error, asked.text)}${skipped} (${error.code})`,
    );
  }

  /** Returns the warnings of the statement. */
  async *#run(statement: Statement): AsyncGenerator<Uint8Array, readonly string[]> {
    const { statementClock, caller, asked, signal } = this.#parts;
    const { sessions } = caller.node;
    const handler = handlerOf(statement);
    // With an outdated integer type, INTO would store rounded values.
    if (statement.kind === "selectInto") this.#parts.names.clear();
    const session = sessions.requestSession({ session: 0, principal: caller.principal, zone: "UTC" });
    const text = shownText(statement, asked.text);
    const run = new StatementRun(text, {
      clock: statementClock,
      pacer: this.#pacer,
      sessions,
      session,
      database: asked.database,
      isShow: statement.kind === "show",
      signal,
    });
    try {
      const writer = this.#writer;
      const tables = handler.run(statement, this.#contextFor(run, session, text));
      if (tables instanceof Promise) return await tables.then(() => run.notes);
      for await (const table of tables) {
        writer.beginTable(table);
        for await (const batch of table.batches)
          for (const _ of writer.write(batch)) {
            if (writer.isFull) {
              run.rest();
              yield this.#piece();
              run.work();
            }
            if (run.isDue) await run.pace();
          }
        writer.endTable(table);
        // A SELECT pauses before each table, so that a complete result is sent without delay.
        if (statement.kind === "show" && run.isDue) await run.pace();
      }
      if (!handler.isWrite) run.check();
      return run.notes;
    } catch (error) {
      // The error of a write says whether it took effect.
      throw handler.isWrite && !hasCode(error, "QUERY_CANCELLED") ? error : (run.reason ?? error);
    } finally {
      run.end();
      if (handler.isWrite) this.#parts.names.clear();
    }
  }

  #contextFor(run: StatementRun, session: Session, text: string): StatementContext {
    const { host, names, caller, asked } = this.#parts;
    const { record } = caller.node.cluster;
    const query: Context["query"] = (statement) => run.query(statement);
    const { database, policy } = asked;
    const visible = names.namesOf(caller, { database, policy, query });
    const note = (one: string): void => void this.notes.add(one);
    const perform: StatementContext["perform"] = async (sql, shownAs) => {
      const tree = typeof sql === "string" ? await caller.node.sessions.parse(session, sql) : sql;
      const result = await run.perform(tree, shownAs);
      if (result.kind === "done") for (const { kind, text } of result.notes ?? []) if (kind === "undo") note(text);
      return result;
    };
    return {
      database,
      policy,
      query,
      precision: record.precision,
      now: this.#now,
      names: visible,
      pacer: run,
      host,
      caller,
      session,
      text,
      signal: run.signal,
      perform,
      warn: (warning) => run.warn(warning),
      note,
    };
  }
}

/** Returns the text of a statement for lists and logs. */
function shownText(statement: Statement, query: string): string {
  const { offset, length } = statement.place;
  if (!("password" in statement)) return query.slice(offset, offset + length);
  const user = JSON.stringify(statement.user);
  if (statement.kind === "setPassword") return `SET PASSWORD FOR ${user} = [REDACTED]`;
  return `CREATE USER ${user} WITH PASSWORD [REDACTED]${statement.isAdmin ? " WITH ALL PRIVILEGES" : ""}`;
}
