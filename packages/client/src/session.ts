import {
  assert,
  type Clock,
  Deadline,
  firstWordOf,
  hasInto,
  msText,
  type Random,
  RingtideError,
  randomId,
} from "@ringtide/common";
import { CancelRequest, ExecuteRequest, encodeMessage, type OpenSessionResponse } from "@ringtide/proto";
import { NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { type Insertable, type Inserted, Inserts } from "./inserts.ts";
import { KeptLastNames } from "./last-names.ts";
import { type Answer, answerOfError, hasFallenBack, newestAnswer } from "./newest-answer.ts";
import type { LinkSettings, NodeLink } from "./node-link.ts";
import { NodePool } from "./nodes.ts";
import { Result, ResultReader, type RunningStatement } from "./result.ts";
import { completeOrRepeat } from "./result-failover.ts";
import { type Attempt, openFirst, withRetries } from "./retries.ts";
import { Sequences } from "./sequences.ts";
import { type PreparedSql, prepareSql, type SqlParameters, type SqlStatement } from "./sql.ts";
import { type ChangeBatch, changeBatches, type SubscribeOptions } from "./subscribe.ts";
import { type Precision, precisionOf } from "./time.ts";
import { type WatchEvent, watchEvents } from "./watch.ts";
import { RowWriter, type WriterOptions } from "./writer/row-writer.ts";

export interface ExecuteOptions {
  /** The values of each `?` or `$name` outside strings and comments. They are never interpreted as SQL. */
  readonly parameters?: SqlParameters;
  /** Timeout of the statement. Default: the node's `query_timeout_ms`. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Consistency level of a read. Default: the node's `consistency_level`. */
  readonly consistency?: "strong" | "mid" | "weak";
  /** Makes a query note the retention policies that it omits, even if none of them is the default. */
  readonly namesOmittedPolicies?: boolean;
  /** Asks for `Result.summary`. A deletion of points then counts them first, for up to two seconds. */
  readonly wantsSummary?: boolean;
}

/** `timeoutMs` applies to each query. */
export interface WatchOptions extends ExecuteOptions {
  /** The time between two queries, from 100 ms to an hour. Default: 1000. */
  readonly everyMs?: number;
}

export interface InsertOptions {
  /** Stops waiting when aborted. The insert may still take effect. */
  readonly signal?: AbortSignal;
  /** Marks the devices that this insert creates as aligned. */
  readonly aligned?: boolean;
}

/** What the node reported about the cluster when the session opened. */
export type ClusterInfo = Pick<
  OpenSessionResponse,
  "clusterUuid" | "clusterName" | "nodeId" | "nodes" | "precision" | "maxWriteBytes" | "serverVersion"
>;

export interface SessionSettings extends LinkSettings {
  readonly clock: Clock;
  readonly random: Random;
  readonly retryTimeoutMs: number;
}

interface SentStatement {
  readonly sql: PreparedSql;
  readonly statementId: number;
  readonly options: ExecuteOptions;
  readonly isRead: boolean;
}

/**
 * The RPC timeout of a statement. It is long because the node enforces the query timeout itself, and does not count the
 * time that it waits for the application to read rows.
 */
const LONGEST_CALL_MS = 24 * 60 * 60 * 1000;
/** The longest delay of a timer, about 25 days. */
const NO_TIME_LIMIT_MS = 2 ** 31 - 1;
/** Added to the query timeout, so that the node's more informative timeout error arrives first. */
const TIMEOUT_MARGIN_MS = 1000;

/** Matches read-only statements. All others carry a sequence number, so that they take effect at most once. */
const READS = /^[\s(]*(select|show|list|count|describe|explain)\b/i;
const INSERTS = /^\s*insert\b/i;

function hasNoTimeLimit(sql: string): boolean {
  const word = firstWordOf(sql);
  return word === "UNDO" || word === "PURGE";
}

function onlyReads(sql: string): boolean {
  return READS.test(sql) && !hasInto(sql);
}

/** A session with the cluster. Create it with `connect`. */
export class Session {
  readonly #settings: SessionSettings;
  readonly #pool: NodePool;
  readonly #sequences = new Sequences();
  #opened: OpenSessionResponse | undefined;
  #inserts: Inserts | undefined;
  #lastStatement = 0;
  readonly #lastNames = new KeptLastNames();
  #closed = false;
  readonly #endWatches = new AbortController();
  readonly #writers = new Set<RowWriter>();

  constructor(settings: SessionSettings) {
    this.#settings = settings;
    this.#pool = new NodePool(settings, settings.clock);
  }

  /** Opens the session at the first node that responds. If none does, fails with the last node's error. */
  async open(addresses: readonly string[], timeoutMs = 0): Promise<void> {
    for (const address of addresses) this.#pool.addGiven(address);
    this.#welcome(await openFirst(this.#pool, this.#settings.clock, timeoutMs));
  }

  #welcome(opened: OpenSessionResponse): void {
    this.#opened = opened;
    this.#inserts = new Inserts(this.#settings.session, this.#sequences, opened);
    for (const node of opened.nodes) this.#pool.add(node.address);
  }

  get cluster(): ClusterInfo {
    assert(this.#opened !== undefined, "a session is open before it is used");
    return this.#opened;
  }

  #policy(signal: AbortSignal | undefined) {
    if (this.#closed) throw new RingtideError("SESSION_UNKNOWN", "this session was closed");
    const { clock, random, retryTimeoutMs } = this.#settings;
    return { pool: this.#pool, clock, random, retryTimeoutMs, signal, closed: () => this.#closed };
  }

  /**
   * Runs one statement.
   *
   * A write is retried until it gets a response, takes effect at most once, and is complete when the promise resolves.
   * After OUTCOME_UNKNOWN, it may or may not have taken effect. A query is retried, on other nodes too, until its first
   * rows arrive. If the node falls back to possibly stale replicas, other nodes are queried for a newer result.
   *
   * ```ts
   * await session.execute("SELECT * FROM root.home.kitchen WHERE door = ?", { parameters: ["open"] });
   * await session.execute(sql`SELECT * FROM root.home.kitchen WHERE time >= ${new Date("2026-01-01")}`);
   * ```
   */
  async execute(statement: string | SqlStatement, options: ExecuteOptions = {}): Promise<Result> {
    return await this.#execute(prepareSql(statement, options.parameters, this.#precision), options);
  }

  async #execute(sql: PreparedSql, options: ExecuteOptions): Promise<Result> {
    const policy = this.#policy(options.signal);
    const { text } = sql;
    const isRead = onlyReads(text);
    const sequence = isRead ? 0 : this.#sequences.next();
    const deadline = options.timeoutMs ? new Deadline(policy.clock, options.timeoutMs) : undefined;
    const ask = (link: NodeLink) => {
      const timeoutMs = deadline === undefined ? 0 : Math.max(1, Math.floor(deadline.leftMs));
      const { response, cancel } = this.#statement(link, sql, { ...options, timeoutMs }, sequence, true);
      return link.monitor.wait(response).catch((error: unknown) => {
        cancel(error);
        throw error;
      });
    };
    try {
      const first = await withRetries(policy, {
        preferred: () => undefined,
        // Nodes reject some retries of SELECT INTO, so mark it as a retry only if it may have taken effect.
        attempt: (link, retry, isOpen) =>
          this.#statement(link, sql, options, sequence, READS.test(text) ? isOpen : retry),
        hasEffect: !isRead,
        // Two runs of SELECT INTO could read different rows and overwrite each other. The activation of a template,
        // ALTER DEVICE, UNDO and PURGE are not deduplicated, so a late first attempt could undo the next statement.
        mayOverlap:
          isRead ||
          INSERTS.test(text) ||
          !(hasInto(text) || hasNoTimeLimit(text) || /\b(?:template|alter\s+device)\b/i.test(text)),
      });
      const { outcome } = hasFallenBack(first) ? await newestAnswer(first, { ...policy, ask, deadline }) : first;
      if (outcome instanceof RingtideError) throw outcome;
      return outcome;
    } finally {
      if (!isRead) this.#sequences.answered(sequence);
    }
  }

  /**
   * Repeats a SELECT LAST, and yields all rows, then what changes. Values between two queries are skipped. Each query is
   * retried like any other. The loop ends when the session closes, and throws if a query fails or `signal` is aborted.
   *
   * ```ts
   * for await (const event of session.watch("SELECT LAST * FROM root.home", { everyMs: 500 })) console.log(event);
   * ```
   */
  watch(statement: string | SqlStatement, options: WatchOptions = {}): AsyncGenerator<WatchEvent, void, undefined> {
    const { parameters, everyMs, signal, ...others } = options;
    const { clock } = this.#policy(signal);
    const sql = prepareSql(statement, parameters, this.#precision);
    const execute = (ofQuery: AbortSignal): Promise<Result> => this.#execute(sql, { ...others, signal: ofQuery });
    const notesFallback = options.consistency !== "weak";
    return watchEvents({
      sql: sql.text,
      everyMs,
      signal,
      notesFallback,
      clock,
      sessionClosed: this.#endWatches.signal,
      execute,
    });
  }

  /**
   * Yields the changes of a subscription. Asking for the next batch acknowledges the previous one, so apply each batch
   * within the loop. The loop ends when the session closes, and throws if its retries fail or `signal` is aborted.
   *
   * ```ts
   * for await (const { changes } of session.subscribe("billing")) for (const change of changes) await apply(change);
   * ```
   */
  subscribe(name: string, options: SubscribeOptions = {}): AsyncGenerator<ChangeBatch, void, undefined> {
    const policy = this.#policy(options.signal);
    const { session, random } = this.#settings;
    const sessionClosed = this.#endWatches.signal;
    return changeBatches({ ...options, name, session, id: randomId(random), policy, sessionClosed });
  }

  get #precision(): Precision {
    return precisionOf(this.cluster.precision);
  }

  #statement(
    link: NodeLink,
    sql: PreparedSql,
    options: ExecuteOptions,
    sequence: number,
    retry: boolean,
  ): Attempt<Answer> {
    const statementId = ++this.#lastStatement;
    const isUnlimited = hasNoTimeLimit(sql.text);
    const timeoutMs = isUnlimited ? 0 : (options.timeoutMs ?? 0);
    const { session, clock } = this.#settings;
    const last = this.#lastNames.ask(sql.text);
    const request = encodeMessage(ExecuteRequest, {
      session,
      sequence,
      acknowledged: this.#sequences.acknowledged,
      retry: retry && sequence > 0,
      statementId,
      ...((link.takesParams && sql.unbound) || { sql: sql.text }),
      timeoutMs,
      consistency: options.consistency ?? "",
      encoderVersion: NEWEST_ENCODER_VERSION,
      knowsLaterTypes: true,
      takesDeviceRuns: true,
      takesHints: true,
      namesOmittedPolicies: options.namesOmittedPolicies ?? false,
      wantsSummary: options.wantsSummary ?? false,
      ...last.request,
    });
    const late = new AbortController();
    const signals = [late.signal, ...(options.signal === undefined ? [] : [options.signal])];
    const call = { timeoutMs: isUnlimited ? NO_TIME_LIMIT_MS : LONGEST_CALL_MS, signal: AbortSignal.any(signals) };
    const reader = new ResultReader(link.calls.serverStream("Execute", request, call), options.signal);
    const beginMs = timeoutMs + TIMEOUT_MARGIN_MS;
    const giveUp = () =>
      late.abort(
        new RingtideError("NET_TIMEOUT", `${link.address} did not start responding within ${msText(beginMs)}`),
      );
    const timer = timeoutMs === 0 ? undefined : clock.setTimer(beginMs, giveUp);
    const begin = async (): Promise<Answer> => {
      try {
        const beginning = await reader.begin(last);
        const running = this.#running(link, { sql, statementId, options, isRead: sequence === 0 }, late);
        const outcome = new Result(beginning, reader, { sql: sql.text, precision: this.#precision }, running);
        return { link, outcome, fallback: beginning.header.fallback, discard: () => reader.close() };
      } catch (error) {
        return answerOfError(link, error);
      } finally {
        timer?.cancel();
      }
    };
    return { response: begin(), cancel: (reason) => late.abort(reason) };
  }

  #running(
    link: NodeLink,
    { sql, statementId, options, isRead }: SentStatement,
    call: AbortController,
  ): RunningStatement {
    const { session, requestTimeoutMs } = this.#settings;
    const cancelled = new AbortController();
    const repeat = (stop: AbortSignal): Promise<Result> => {
      const signal = AbortSignal.any([
        stop,
        cancelled.signal,
        ...(options.signal === undefined ? [] : [options.signal]),
      ]);
      return this.#execute(sql, { ...options, signal });
    };
    return {
      async cancel() {
        cancelled.abort();
        const request = encodeMessage(CancelRequest, { session, statementId });
        await link.calls.unary("Cancel", request, { timeoutMs: requestTimeoutMs });
      },
      complete: (response, read) => {
        if (!isRead) return response;
        const original = { response, cancel: (reason: unknown) => call.abort(reason) };
        return completeOrRepeat(this.#pool, link, original, (stop) => repeat(stop).then(read));
      },
    };
  }

  /**
   * Writes one or more tablets, and resolves once their rows are on disk on a majority of the replicas. Passing several
   * tablets in one call is cheaper than inserting them separately.
   *
   * Inserts may run concurrently, and wait while the limit on inserts in flight is reached. Sequential inserts for one
   * device keep their order as long as the leader does not change. Concurrent inserts have no defined order.
   *
   * Writes are atomic per data group. If only some groups wrote their tablets, the error is OUTCOME_UNKNOWN.
   */
  async insert(tablets: Insertable | readonly Insertable[], options: InsertOptions = {}): Promise<Inserted> {
    const policy = this.#policy(options.signal);
    assert(this.#inserts !== undefined, "a session is open before it is used");
    return await this.#inserts.insert(Array.isArray(tablets) ? tablets : [tablets], policy, options.aligned === true);
  }

  /**
   * Creates a writer for applications that produce one row at a time. The writer buffers rows, sends them in batches,
   * and reports the rows that were not written.
   *
   * ```ts
   * const writer = session.writer({ onFailure: ({ error, rows }) => console.error(rows.length, error.message) });
   * await writer.write("root.home.kitchen", new Date(), { temperature: 21.5, door: "open" });
   * await writer.close();
   * ```
   */
  writer(options: WriterOptions): RowWriter {
    this.#policy(undefined);
    const writer = new RowWriter(options, {
      insert: (tablets) => this.insert(tablets),
      widenings: () => this.#inserts?.widenings ?? 0,
      clock: this.#settings.clock,
      precision: this.#precision,
      maxWriteBytes: this.cluster.maxWriteBytes,
      closed: (closed) => this.#writers.delete(closed),
    });
    this.#writers.add(writer);
    return writer;
  }

  /**
   * Closes the session's writers, waits for their rows, and ends the session on all nodes. Other pending requests fail.
   */
  async close(): Promise<void> {
    if (this.#closed) return;
    if (this.#writers.size > 0) await Promise.all(Array.from(this.#writers, (writer) => writer.close()));
    if (this.#closed) return;
    this.#closed = true;
    this.#endWatches.abort();
    await Promise.all(this.#pool.links.map((link) => link.close()));
  }
}
