import type { Consistency, VisiblePart } from "@ringtide/cluster";
import {
  type ByteCache,
  type Clock,
  Deadline,
  findPrefix,
  hasCode,
  msText,
  poll,
  RingtideError,
  supports,
  type Timer,
  withLateTimers,
} from "@ringtide/common";
import {
  executeQuery,
  lastNamesCache,
  passingBytes,
  plainNote,
  type QueryCluster,
  type QueryOptions,
  type QueryResult,
  type QueryStatement,
  type SeriesOptions,
  tableCopiesCache,
} from "@ringtide/query";
import type { ColumnBatch } from "@ringtide/tsfile";
import type { QueryWatch } from "./access/guard.ts";
import { abortOnFailedCheck } from "./access/recheck.ts";
import { notesOn } from "./access/view.ts";
import { RunningQueries } from "./admin/running-queries.ts";
import type { SessionServiceOptions } from "./options.ts";
import type { QueryGate, QueryPlace } from "./query-gate.ts";
import { queryLog } from "./query-log.ts";
import { ReadPlaces } from "./read-places.ts";
import type { StatementRequest, StatementResult } from "./requests.ts";
import type { Session } from "./session.ts";

export interface QueryTimeLimits {
  readonly clock: Clock;
  /** The limit on the query's execution time. */
  readonly timeoutMs: number;
  /** How long a client may pause reading. It also limits the wait for admission if the client set no timeout. */
  readonly unreadMs: number;
  /** True if the user's unread results hold memory that other queries need. Each may then stay unread for only `timeoutMs`. */
  readonly isCrowded: () => boolean;
  /** Called on timeout. The query must release its resources. */
  readonly end: (error: RingtideError) => void;
}

/** The timer of one query. It pauses while the query waits for its client, which has a separate time limit. */
export class QueryTime {
  readonly deadline: Deadline;
  readonly #limits: QueryTimeLimits;
  #timer: Timer | undefined;
  #timerDueMs = Number.POSITIVE_INFINITY;
  /** The limit of the current phase, and what happens when it is reached. */
  #dueMs = 0;
  #onDue: (() => void) | undefined;
  #isOver = false;

  constructor(limits: QueryTimeLimits) {
    this.#limits = limits;
    this.deadline = new Deadline(limits.clock, limits.timeoutMs);
    this.work();
  }

  /** Starts or resumes the execution timer. */
  work(): void {
    const { timeoutMs } = this.#limits;
    this.deadline.resume();
    this.#in(this.deadline.leftMs, () =>
      this.#limits.end(new RingtideError("QUERY_TIMEOUT", `the query took longer than ${msText(timeoutMs)}`)),
    );
  }

  /** Starts the wait for admission, which does not count as execution time. */
  queue(): void {
    const { unreadMs, end } = this.#limits;
    this.deadline.pause();
    this.#in(unreadMs, () => end(new RingtideError("OVERLOADED", `the query waited ${msText(unreadMs)} in the queue`)));
  }

  /** Starts the wait for the client. */
  rest(): void {
    this.deadline.pause();
    this.#waitForClient(0);
  }

  #waitForClient(waitedMs: number): void {
    const { timeoutMs, unreadMs, isCrowded, end } = this.#limits;
    const stepMs = Math.min(timeoutMs, unreadMs - waitedMs);
    this.#in(stepMs, () => {
      const ms = waitedMs + stepMs;
      if (ms < unreadMs && !isCrowded()) return this.#waitForClient(ms);
      const details = { unreadMs: ms };
      end(new RingtideError("QUERY_TIMEOUT", `the client stopped reading the result for ${msText(ms)}`, { details }));
    });
  }

  /** The phase changes twice for each batch. The limit rarely moves closer, so the timer is left to fire early. */
  #in(delayMs: number, onDue: () => void): void {
    // Rows in flight may arrive after the query was abandoned.
    if (this.#isOver) return;
    this.#dueMs = this.#limits.clock.monotonicMs() + delayMs;
    this.#onDue = onDue;
    if (this.#dueMs <= this.#timerDueMs - 1) this.#setTimer(delayMs);
  }

  #setTimer(delayMs: number): void {
    const { clock } = this.#limits;
    this.#timer?.cancel();
    this.#timerDueMs = this.#dueMs;
    this.#timer = clock.setTimer(delayMs, () => {
      if (this.#dueMs > this.#timerDueMs) return this.#setTimer(Math.max(0, this.#dueMs - clock.monotonicMs()));
      this.#timerDueMs = Number.POSITIVE_INFINITY;
      this.#onDue?.();
    });
  }

  over(): void {
    this.#isOver = true;
    this.#timer?.cancel();
  }
}

/** The estimated memory of an unread result besides its batch: messages in flight, and its state at the replicas. */
const REST_BYTES = 1024 * 1024;

/**
 * Most clients read immediately, so a query keeps its slot for the first rows. If the client has not requested rows
 * within this time, the query releases the slot.
 */
const FIRST_READ_MS = 100;

interface Turns {
  readonly clock: Clock;
  readonly gate: QueryGate;
  readonly place: QueryPlace;
  readonly time: QueryTime;
  readonly signal: AbortSignal;
  /** Called when the rows are fully read, abandoned or failed, even if none was read. */
  readonly finish: (error?: unknown) => void;
  /** Throws if the user may no longer read the rows. */
  readonly check: () => void;
  /** Converts an error to the one that the reader gets. */
  readonly failure: (error: unknown) => unknown;
}

/** Wraps a query's rows so that it holds a concurrency slot only while the client is requesting rows. */
export class RowsInTurns implements AsyncIterableIterator<ColumnBatch> {
  readonly #rows: QueryResult;
  readonly #batches: AsyncIterator<ColumnBatch>;
  readonly #turns: Turns;
  readonly #unread: Timer;

  constructor(rows: QueryResult, turns: Turns) {
    this.#rows = rows;
    this.#batches = rows.batches[Symbol.asyncIterator]();
    this.#turns = turns;
    this.#unread = turns.clock.setTimer(FIRST_READ_MS, () => this.#rest(0));
    // A client that is not reading will not fetch the error either, so release the query's resources immediately.
    turns.signal.addEventListener("abort", () => this.#close());
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<ColumnBatch>> {
    const { gate, place, time, signal, finish, check, failure } = this.#turns;
    this.#unread.cancel();
    try {
      if (signal.aborted || !gate.tryResume(place)) await gate.resume(place, signal);
      time.work(); // the wait for a slot does not count
      const polled = poll(this.#batches);
      const step = polled instanceof Promise ? await polled : polled;
      check();
      if (step.done === true) finish();
      else this.#rest(passingBytes(step.value));
      return step;
    } catch (error) {
      finish(error);
      // If the user lost access, the batches have not ended, so close them here.
      this.#close();
      throw failure(error);
    }
  }

  async return(): Promise<IteratorResult<ColumnBatch>> {
    this.#unread.cancel();
    this.#turns.finish();
    await this.#batches.return?.();
    return { done: true, value: undefined };
  }

  #rest(handedBytes: number): void {
    const { gate, place, time } = this.#turns;
    gate.rest(place, this.#rows.bufferedBytes() + handedBytes + REST_BYTES);
    time.rest();
  }

  #close(): void {
    void this.#batches.return?.().catch(() => undefined);
  }
}

/** Statements that show storage groups. */
const READS_STORAGE_GROUPS: ReadonlySet<QueryStatement["kind"]> = new Set([
  "showStorageGroup",
  "showTimeseries",
  "showChildPaths",
  "showChildNodes",
  "countStorageGroups",
  "explainDeletion",
]);

interface AskedQuery {
  /** Applies to all reads of the query. */
  readonly series?: SeriesOptions;
  readonly session: Session;
  /** Undefined for a lookup. */
  readonly statement: QueryStatement | undefined;
  readonly request: StatementRequest;
  readonly now: bigint;
  readonly watch: QueryWatch;
}

/** The forms of a result that the caller needs or accepts. */
type ResultForms = Pick<
  QueryOptions,
  | "takesPoints"
  | "listsDevices"
  | "mixesDevices"
  | "takesSets"
  | "takesDevices"
  | "rules"
  | "sql"
  | "isStored"
  | "integerSources"
  | keyof SeriesOptions
>;

/** The options that follow from the node and the session. */
type QuerySettings = Pick<
  QueryOptions,
  "precision" | "zone" | "rules" | "maxMemoryBytes" | "clusterVersion" | "user" | "lastNames" | "tableCopies"
>;

interface BegunQuery {
  /**
   * Starts the statement, or another that reads the same paths. Resolves when the columns are known. With `within`, it
   * sees no series outside those subtrees.
   */
  readonly open: (statement: QueryStatement, forms: ResultForms, within?: readonly string[]) => Promise<QueryResult>;
  readonly options: QueryOptions;
  readonly places: ReadPlaces;
  readonly turns: Turns;
}

/** A query whose rows are consumed on this node. */
export interface WorkingQuery extends Pick<BegunQuery, "open" | "options"> {
  /** Throws if the query was ended, or its user has lost access. */
  readonly check: () => void;
  /** Runs another read within the query's deadline. It sees all series, regardless of the user's privileges. */
  readonly askLeaders: <T>(ask: (cluster: QueryCluster) => Promise<T>) => Promise<T>;
  /** Like `askLeaders`, but it sees only the series that the user may read. */
  readonly askVisible: WorkingQuery["askLeaders"];
}

/** Executes the statements that return rows. */
export class Queries {
  readonly #options: SessionServiceOptions;
  /** Most queries end before any of their timers would be started. */
  readonly #clock: Clock;
  readonly #gate: QueryGate;
  readonly #lastNames: ByteCache<unknown>;
  readonly #tableCopies: ByteCache<unknown>;
  readonly running: RunningQueries;
  /** If true, every query is logged with its statistics. */
  traces = false;

  constructor(options: SessionServiceOptions, gate: QueryGate) {
    this.#options = options;
    this.#clock = withLateTimers(options.clock);
    this.#gate = gate;
    this.#lastNames = lastNamesCache(options.allQueriesMemoryBytes);
    this.#tableCopies = tableCopiesCache(options.allQueriesMemoryBytes);
    this.running = new RunningQueries(options.cluster.self, options);
    options.cluster.queries.own = this.running;
  }

  run(
    session: Session,
    statement: QueryStatement,
    request: StatementRequest,
    now: bigint,
    watch: QueryWatch,
  ): Promise<StatementResult> {
    const { takesPoints = false, mixesDevices = false, takesSets = false, takesHints = false } = request;
    const forms = { takesPoints, mixesDevices, takesSets, sql: takesHints ? request.sql : undefined };
    return this.#begin({ session, statement, request, now, watch }, async ({ open, places, turns }) => {
      const rows = await open(statement, forms);
      const { served, fallback } = places;
      const notes = [...(rows.notes ?? []), ...notesOn(watch.view, session.principal).map(plainNote)];
      const tells = statement.kind === "select" && statement.traces === true;
      const batches = new RowsInTurns(rows, turns);
      return { kind: "rows", rows: { ...rows, notes, batches }, served, fallback, ...(tells && { told: rows }) };
    });
  }

  /** Calls `read` once this node's meta state is as current as the request's consistency level requires. */
  async withMeta<T>(request: StatementRequest, read: (places: ReadPlaces) => T | Promise<T>): Promise<T> {
    const { cluster, clock, defaultConsistency, queryTimeoutMs } = this.#options;
    const { consistency = defaultConsistency, timeoutMs, signal } = request;
    const places = new ReadPlaces();
    const deadline = new Deadline(clock, timeoutMs > 0 ? timeoutMs : queryTimeoutMs);
    try {
      await cluster.coordinator.catchUpMeta(consistency, deadline, signal, places.onServed);
      return await read(places);
    } catch (error) {
      throw places.explain(error);
    }
  }

  /**
   * Runs a query whose rows stay on this node. Until `act` is done, the query holds its slot, is listed and can be
   * killed. It always reads at `strong`: `act` stores the rows, so what a lagging replica misses would be missing
   * permanently.
   */
  use<T>(asked: AskedQuery, act: (query: WorkingQuery) => Promise<T>): Promise<T> {
    return this.#begin({ ...asked, request: { ...asked.request, consistency: "strong" } }, async (begun) => {
      const { options, turns } = begun;
      const results: QueryResult[] = [];
      const open: WorkingQuery["open"] = async (statement, forms, within) => {
        const rows = await begun.open(statement, forms, within);
        results.push(rows);
        return rows;
      };
      const { deadline, signal } = options;
      const showsExpired = asked.request.showsExpired === true;
      const how = {
        consistency: "strong",
        deadline,
        signal,
        onServed: () => {},
        visible: undefined,
        showsExpired,
      } as const;
      const check = () => {
        signal.throwIfAborted();
        turns.check();
      };
      try {
        const { data } = this.#options.cluster;
        return await act({
          open,
          options,
          check,
          askLeaders: (ask) => data.read(how, ask),
          askVisible: (ask) => data.read({ ...how, visible: viewOf(asked) }, ask),
        });
      } catch (error) {
        turns.finish(error);
        throw error;
      } finally {
        turns.finish();
        for (const rows of results) await rows.batches[Symbol.asyncIterator]().return?.();
      }
    });
  }

  /** Asks about the series that the user may read. It is admitted, listed, limited and canceled like a query. */
  lookUp<T>(
    asked: Pick<AskedQuery, "session" | "request" | "watch">,
    ask: (cluster: QueryCluster, options: QueryOptions) => Promise<T>,
  ): Promise<T> {
    const { cluster, defaultConsistency } = this.#options;
    return this.#begin({ ...asked, statement: undefined, now: cluster.time.nowTicks() }, async ({ options, turns }) => {
      const { consistency = defaultConsistency } = asked.request;
      const { deadline, signal } = options;
      const how = { consistency, deadline, signal, onServed: () => {}, visible: asked.watch.view };
      const found = await cluster.data.read(how, (view) => ask(view, options));
      turns.finish();
      return found;
    });
  }

  /** Calls `goOn` when the query is admitted. */
  async #begin<T>(asked: AskedQuery, goOn: (query: BegunQuery) => T | Promise<T>): Promise<T> {
    const { session, statement, request, now, watch } = asked;
    const clock = this.#clock;
    const consistency = request.consistency ?? this.#options.defaultConsistency;
    const abort = new AbortController();
    try {
      session.begin(request.statementId, abort);
    } catch (error) {
      watch.end();
      throw error;
    }
    const time = this.#timeFor(asked, abort);
    const { deadline } = time;
    const onGone = () => abort.abort(new RingtideError("QUERY_CANCELLED", "the client disconnected"));
    request.signal.addEventListener("abort", onGone);
    const { query, progress, end } = this.#list(asked, abort, deadline);
    let place: QueryPlace | undefined;
    let rows: QueryResult | undefined;
    const places = new ReadPlaces();
    const { onServed } = places;
    const isTraced = this.traces;
    const log = queryLog(this.#options, { sql: request.sql, deadline, isTraced });
    const endChecks = abortOnFailedCheck(abort, clock, watch.check);
    const finish = (error?: unknown) => {
      endChecks();
      log(rows);
      time.over();
      request.signal.removeEventListener("abort", onGone);
      if (place !== undefined) this.#gate.leave(place);
      end(error);
      watch.end();
      session.end(request.statementId);
    };
    try {
      place = this.#gate.tryEnter(session) ?? (await this.#waitForSlot(asked, time, abort.signal));
      if (this.#mayMissTtl(asked, consistency)) await this.#catchUpWith(session);
      if (statement !== undefined && this.#needsMeta(statement)) {
        await this.#options.cluster.coordinator.catchUpMeta(consistency, deadline, abort.signal, onServed);
        await this.#options.cluster.time.known;
      }
      // If the client disconnects, the listener may never read the rows, so the abort must do the cleanup.
      abort.signal.addEventListener("abort", () => finish());
      const { signal } = abort;
      const traces = isTraced || (statement?.kind === "select" && statement.traces === true);
      const options = { ...this.#settingsFor(session), ...asked.series, now, deadline, signal, traces, progress };
      const { check } = watch;
      const view = viewOf(asked);
      const how = { consistency, deadline, signal, onServed, query, showsExpired: request.showsExpired === true };
      const open: BegunQuery["open"] = async (one, forms, within) => {
        rows = await this.#options.cluster.data.read(
          { ...how, visible: within === undefined ? view : narrowedView(view, within) },
          (cluster) => executeQuery(one, cluster, { ...options, ...forms }),
        );
        return rows;
      };
      const failure = (error: unknown) => endOf(error, abort.signal, deadline);
      const turns = { clock, gate: this.#gate, place, time, signal, finish, check, failure };
      return await goOn({ open, options, places, turns });
    } catch (error) {
      finish(error);
      throw places.explain(endOf(error, abort.signal, deadline));
    }
  }

  #settingsFor({ zone, dialect, principal }: Session): QuerySettings {
    const { cluster, precision, queryMemoryBytes: maxMemoryBytes } = this.#options;
    const user = supports(cluster.metaState, "fragmentUsers") ? principal.name : undefined;
    const { clusterVersion } = cluster.metaState;
    return {
      precision,
      zone,
      rules: dialect.rules,
      maxMemoryBytes,
      clusterVersion,
      user,
      lastNames: this.#lastNames,
      tableCopies: this.#tableCopies,
    };
  }

  async #waitForSlot({ session, request }: AskedQuery, time: QueryTime, signal: AbortSignal): Promise<QueryPlace> {
    // A client's timeout includes the wait for admission; the node's default timeout does not.
    if (request.timeoutMs === 0) time.queue();
    const place = await this.#gate.enter(session, request.sql, signal);
    time.work();
    return place;
  }

  /** Adds the query to the list of running queries, as a statement of its own or as part of one. */
  #list({ session, request, now }: AskedQuery, abort: AbortController, deadline: Deadline) {
    const started = request.now === undefined ? now : this.#options.cluster.time.nowTicks();
    const listed = request.partOf ?? this.running.begin(session, request, started, abort);
    const progress = { bufferedBytes: () => 0, rows: 0, workedMs: () => deadline.timeoutMs - deadline.leftMs };
    const endQuery = listed.addQuery(progress);
    let isOver = false;
    const end = (error: unknown) => {
      if (isOver) return;
      isOver = true;
      endQuery(error === undefined ? abort.signal.reason : endOf(error, abort.signal, deadline));
      if (request.partOf === undefined) listed.end();
    };
    return { query: listed.number, progress, end };
  }

  #timeFor({ session, request }: AskedQuery, abort: AbortController): QueryTime {
    const { queryTimeoutMs, sessionTimeoutMs } = this.#options;
    return new QueryTime({
      clock: this.#clock,
      timeoutMs: request.timeoutMs > 0 ? request.timeoutMs : queryTimeoutMs,
      unreadMs: sessionTimeoutMs,
      isCrowded: () => this.#gate.isCrowdedBy(session),
      end: (error) => abort.abort(error),
    });
  }

  /**
   * True for queries that depend on this node's meta state, which may lag behind the meta leader's. For example, a
   * removed TTL must no longer hide rows.
   */
  #needsMeta(statement: QueryStatement): boolean {
    if (statement.kind === "summary") return statement.databases.includes("root");
    const hasTtls = this.#options.cluster.metaState.ttls.length > 0;
    return READS_STORAGE_GROUPS.has(statement.kind) || (readsRows(statement) && hasTtls);
  }

  /**
   * While this node knows no TTL, queries skip the round trip to the meta leader. The exception is a session that may
   * itself have set the first TTL.
   */
  #mayMissTtl({ session, statement }: AskedQuery, consistency: Consistency): boolean {
    if (statement === undefined || !session.mayBeAhead || this.#options.cluster.coordinator.hasCurrentMeta)
      return false;
    return consistency !== "weak" && readsRows(statement) && !this.#needsMeta(statement);
  }

  /** Rows do not otherwise depend on the meta group, so the query continues even if that has no leader. */
  async #catchUpWith(session: Session): Promise<void> {
    const { changes } = session;
    if ((await this.#options.cluster.coordinator.catchUpMetaForWrite()) === "leader") session.caughtUpTo(changes);
  }
}

function viewOf({ watch: { view }, request: { within } }: AskedQuery): VisiblePart | undefined {
  return within === undefined ? view : narrowedView(view, within);
}

/** Returns the part of a user's view that lies in the subtrees. Without a view, the user may read everything. */
function narrowedView(view: VisiblePart | undefined, subtrees: readonly string[]): VisiblePart {
  const inside = (paths: readonly string[], tops: ReadonlySet<string>): readonly string[] =>
    paths.filter((path) => findPrefix(path, (prefix) => tops.has(prefix)) !== undefined);
  return {
    paths:
      view === undefined
        ? subtrees
        : [...inside(view.paths, new Set(subtrees)), ...inside(subtrees, new Set(view.paths))],
    hasStorageGroup: (group) => view?.hasStorageGroup(group) ?? true,
  };
}

function readsRows({ kind }: QueryStatement): boolean {
  return kind === "select" || kind === "explain";
}

/**
 * Returns the error for the caller. A call to another node gets the query's remaining time, so its NET_TIMEOUT may fire
 * just before the query's own timeout.
 */
function endOf(error: unknown, signal: AbortSignal, deadline: Deadline): unknown {
  if (signal.aborted) return signal.reason;
  if (!deadline.isOver || !hasCode(error, "NET_TIMEOUT")) return error;
  return new RingtideError("QUERY_TIMEOUT", `the query took longer than ${msText(deadline.timeoutMs)}`, {
    cause: error,
  });
}
