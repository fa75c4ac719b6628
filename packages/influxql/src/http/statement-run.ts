import { type Clock, Deadline, msText, type Pacer, RingtideError, type Timer } from "@ringtide/common";
import { isAboutMissingSeries, noteText, type QueryStatement, type ResultSet } from "@ringtide/query";
import type { ListedStatement, Session, SessionService, StatementResult } from "@ringtide/session";
import type { Statement } from "@ringtide/sql";

const FALLBACK_NOTE = "served by a replica that may be behind the leader";
const MAX_NOTES = 10;
const ENDED = new RingtideError("QUERY_CANCELLED", "the statement has ended");

interface StatementParts {
  readonly clock: Clock;
  readonly pacer: Pacer;
  readonly sessions: SessionService;
  readonly session: Session;
  readonly database: string;
  readonly isShow: boolean;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
}

/** One running statement. Its queries share an entry in SHOW QUERIES and a timeout, and they end with it. */
export class StatementRun {
  readonly #text: string;
  readonly #parts: StatementParts;
  readonly #abort = new AbortController();
  readonly #listed: ListedStatement;
  readonly #deadline: Deadline;
  readonly #notes = new Set<string>();
  /** A query knows only at its end which replicas served it. */
  readonly #served: (() => string)[] = [];
  #queries = 0;
  #timer: Timer | undefined;

  constructor(text: string, parts: StatementParts) {
    const { clock, sessions, session, signal } = parts;
    this.#text = text;
    this.#parts = parts;
    this.#listed = sessions.list(session, text, this.#abort, parts.database);
    this.#deadline = new Deadline(clock, sessions.queryTimeoutMs);
    signal.addEventListener("abort", this.#onGone);
    // A client that is not reading does not fetch the error either, so the abort itself releases everything.
    this.#abort.signal.addEventListener("abort", () => this.#release());
    this.work();
    if (signal.aborted) this.#onGone();
  }

  readonly #onGone = (): void => this.#abort.abort(new RingtideError("QUERY_CANCELLED", "the client disconnected"));

  #release(): void {
    this.#parts.signal.removeEventListener("abort", this.#onGone);
    this.#timer?.cancel();
    this.#listed.end(this.reason === ENDED ? undefined : this.reason);
  }

  get isDue(): boolean {
    return this.#abort.signal.aborted || this.#parts.pacer.isDue;
  }

  /** Yields to the event loop if that is due, and then calls `check`. */
  async pace(): Promise<void> {
    await this.#parts.pacer.pace();
    this.check();
  }

  /** Why the result may lack rows. */
  get notes(): readonly string[] {
    const isFallback = this.#served.some((served) => served() === "local" || served() === "replica");
    return [...(isFallback ? [FALLBACK_NOTE] : []), ...this.#notes];
  }

  /** Why the statement was ended early, if it was. Its queries report only that their caller has gone. */
  get reason(): unknown {
    return this.#abort.signal.reason;
  }

  /** Throws if the statement was killed, has timed out or has lost its client. */
  check(): void {
    this.#abort.signal.throwIfAborted();
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  warn(text: string): void {
    if (this.#notes.size < MAX_NOTES) this.#notes.add(text);
  }

  perform(statement: Statement, sql = this.#text): Promise<StatementResult> {
    const { sessions, session } = this.#parts;
    const { signal } = this.#abort;
    this.check();
    return sessions.perform(session, statement, {
      sql,
      statementId: ++this.#queries,
      signal,
      numbering: undefined,
      timeoutMs: 0,
      consistency: undefined,
      takesSets: true,
      hasChosenPolicies: true,
      partOf: this.#listed,
    });
  }

  async query(statement: QueryStatement): Promise<ResultSet> {
    const result = await this.perform(statement);
    if (result.kind !== "rows") throw new RingtideError("INTERNAL", `a ${statement.kind} statement returned no rows`);
    const { rows, served } = result;
    // The query misses an abort that came before it began.
    if (this.signal.aborted) await rows.batches[Symbol.asyncIterator]().return?.();
    this.check();
    this.#served.push(served);
    // SHOW covers all databases or all policies of one. Other statements lose nothing if some of those are hidden.
    if (!this.#parts.isShow && statement.kind === "summary" && statement.of === "databases") return rows;
    // InfluxQL says nothing about names without series, and these hints are in terms of SQL.
    for (const note of rows.notes ?? []) if (!isAboutMissingSeries(note)) this.warn(noteText(note));
    return rows;
  }

  /** Starts or resumes the timeout. */
  work(): void {
    if (this.#abort.signal.aborted) return;
    this.#deadline.resume();
    const { leftMs, timeoutMs } = this.#deadline;
    this.#timer = this.#parts.clock.setTimer(leftMs, () =>
      this.#abort.abort(new RingtideError("QUERY_TIMEOUT", `the query took longer than ${msText(timeoutMs)}`)),
    );
  }

  /** Pauses the timeout while the client reads. The HTTP server limits that wait. */
  rest(): void {
    this.#timer?.cancel();
    this.#deadline.pause();
  }

  /** Also ends the queries that were not read to their end. */
  end(): void {
    // Dispatching an abort event is slow, and usually no query is left to receive it.
    if (this.#parts.session.running > 0) this.#abort.abort(ENDED);
    else this.#release();
  }
}
