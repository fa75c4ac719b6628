import { type ExpiredRows, ROOT_USER, type Served, type Written } from "@ringtide/cluster";
import { type BoundSql, Pacer, type RequestId, type Timer } from "@ringtide/common";
import type { WrittenRow } from "@ringtide/engine";
import type { ParsedStatement, Statement } from "@ringtide/sql";
import { Guard } from "./access/guard.ts";
import { type LogInRequest, LogIns } from "./access/log-ins.ts";
import { lists, type Need } from "./access/needs.ts";
import { type ClientLogIn, OtherMachines } from "./access/other-machines.ts";
import type { Principal } from "./access/principal.ts";
import { AccessStatements } from "./access/statements.ts";
import { bytesOfRows } from "./access/user-limits.ts";
import { Alerts } from "./alerts/alerts.ts";
import { type ColumnsWritten, type Encoded, type SentRows, writeColumns } from "./column-writes.ts";
import { ContinuousQueries } from "./continuous/continuous-queries.ts";
import { Runner } from "./continuous/runner.ts";
import { doubtsOn, refuseMistypedTimes } from "./doubtful-times.ts";
import { expiredNote } from "./expired-rows.ts";
import { type SentImport, takeImport } from "./imports.ts";
import { SelectInto } from "./into/select-into.ts";
import { withNotesOnNames } from "./name-notes.ts";
import { OpenSessions } from "./open-sessions.ts";
import type { SessionServiceOptions } from "./options.ts";
import { DefaultPolicies } from "./policies/defaults.ts";
import { executeWithPolicies } from "./policies/statements.ts";
import { Queries } from "./queries.ts";
import { QueryGate } from "./query-gate.ts";
import type { ListedStatement, Numbering, StatementRequest, StatementResult } from "./requests.ts";
import { SchemaExport } from "./schema-export/schema-export.ts";
import { type OpenRequest, Session } from "./session.ts";
import { SharedSessions } from "./shared-sessions.ts";
import type { Executors } from "./statements/entry.ts";
import { execute, needsOf } from "./statements.ts";
import { StorageGroupStatements } from "./storage-groups.ts";
import { Subscriptions } from "./subscriptions.ts";
import { TagChanges } from "./tags/tag-changes.ts";
import { TemplateChanges } from "./templates/changes.ts";
import { attributesIn, existingSeries } from "./templates/search.ts";
import { type LookupLimits, TypedStatements } from "./typed-statements.ts";
import { UndoStatements } from "./undo/undo-statements.ts";
import { WriteGate } from "./write-gate.ts";
import { Writes } from "./writes.ts";

const SWEEP_MS = 10_000;

function writeGateOf({ clock, random, cluster, onShed }: SessionServiceOptions): WriteGate {
  return new WriteGate({
    clock,
    random,
    stalledWrites: () => cluster.coordinator.writesWithoutLeader + cluster.data.delayedInserts,
    onShed: (protocol, reason, isOverloaded) => onShed?.(protocol, reason, isOverloaded),
  });
}

/** A node's sessions, statements and inserts. Every listener translates its protocol to these calls. */
export class SessionService {
  /** For listeners whose clients have no sessions of their own. */
  readonly shared: SharedSessions;
  /** Listeners pass every write through it, before they parse the rows. */
  readonly writeGate: WriteGate;
  readonly defaultPolicies: DefaultPolicies;
  readonly otherMachines: OtherMachines;
  readonly #options: SessionServiceOptions;
  readonly #sessions: OpenSessions;
  readonly #executors: Executors;
  readonly #logIns: LogIns;
  readonly #guard: Guard;
  readonly #runner: Runner;
  readonly #typed: TypedStatements;
  #sweep: Timer;

  constructor(options: SessionServiceOptions) {
    this.#options = options;
    this.#logIns = new LogIns(options);
    this.otherMachines = new OtherMachines(options, this.#logIns);
    this.#guard = new Guard(options);
    this.#sessions = new OpenSessions({
      ...this.#guard,
      clock: options.clock,
      defaultZone: options.defaultZone,
      get maxSessions() {
        return options.maxSessions;
      },
      get sessionTimeoutMs() {
        return options.sessionTimeoutMs;
      },
    });
    const { clock, random } = options;
    const open = (request: OpenRequest) => this.open(request);
    const existing = (paths: readonly string[]) => existingSeries(options, paths);
    const retryCause = (withinMs: number) => options.cluster.coordinator.retryCause(withinMs);
    const maxBytes = options.writesInFlightBytes;
    this.shared = new SharedSessions({ clock, random, maxBytes, guard: this.#guard, open, existing, retryCause });
    this.writeGate = writeGateOf(options);
    const gate = new QueryGate({
      clock: options.clock,
      queryMemoryBytes: options.queryMemoryBytes,
      allMemoryBytes: options.allQueriesMemoryBytes,
      get maxWorking() {
        return options.maxQueryConcurrency;
      },
    });
    const queries = new Queries(options, gate);
    this.#typed = new TypedStatements(options, this.#guard, queries, this.quotesKeywords);
    const into = new SelectInto(options, queries, this.#guard);
    this.#runner = new Runner(options);
    this.#executors = {
      cluster: options.cluster,
      guard: this.#guard,
      queries,
      into,
      tags: new TagChanges(options, queries, this.#guard),
      continuous: new ContinuousQueries(
        options,
        { guard: this.#guard, queries, into },
        this.#runner,
        this.quotesKeywords,
      ),
      alerts: new Alerts(options, { guard: this.#guard, queries, runner: this.#runner }),
      subscriptions: new Subscriptions(options, this.#guard),
      writes: new Writes(options.cluster),
      undo: new UndoStatements(options, this.#guard, queries.running),
      storageGroups: new StorageGroupStatements(options),
      templates: new TemplateChanges(options, this.#guard),
      schemaExport: new SchemaExport(options),
      access: new AccessStatements(options),
      defaultConsistency: () => options.defaultConsistency,
      loadConfiguration: () => options.loadConfiguration(),
    };
    this.defaultPolicies = new DefaultPolicies(this.#executors);
    this.#sweep = options.clock.setTimer(SWEEP_MS, () => this.#closeIdle());
  }

  /** The query timeout for clients that do not set one. */
  get queryTimeoutMs(): number {
    return this.#options.queryTimeoutMs;
  }

  get slowQueryMs(): number {
    return this.#options.slowQueryMs;
  }

  get continuous(): Pick<ContinuousQueries, "access" | "states" | "createTranslated" | "visibleTo"> {
    return this.#executors.continuous;
  }

  get alerts(): Pick<Alerts, "states" | "receiversStatus"> {
    return this.#executors.alerts;
  }

  get subscriptions(): Pick<Subscriptions, "next" | "reports" | "stop"> {
    return this.#executors.subscriptions;
  }

  get sessionCount(): number {
    return this.#sessions.count;
  }

  /** Authenticates a client. Throws UNAUTHENTICATED for a wrong user or password; see also `OtherMachines`. */
  logIn(request: ClientLogIn): Promise<Principal> {
    return this.otherMachines.logIn(request);
  }

  /** Catches up with the meta leader before a console login is declared unknown. Concurrent callers share the work. */
  catchUpForToken(): Promise<Served> {
    return this.#logIns.catchUpForToken();
  }

  /** Throws UNAUTHENTICATED unless the caller presents the owner key of this node's data directory. */
  requireOwner(request: LogInRequest): void {
    this.#logIns.requireOwner(request);
  }

  /** Opens a session, or returns the existing one if the same user already has that id open here. */
  open(request: OpenRequest): Session {
    const isNew = !this.#sessions.has(request.session);
    const session = this.#sessions.open(request);
    if (isNew) this.#guard.noteLogIn(session.principal);
    return session;
  }

  /** Throws UNAUTHENTICATED if the user was dropped, the password has changed or the token has ended since the login. */
  requireCurrent(principal: Principal): void {
    this.#guard.requireCurrent(principal);
  }

  /** Audits a login that opens no session. */
  noteLogIn(principal: Principal): void {
    this.#guard.noteLogIn(principal);
  }

  isOpen(id: number): boolean {
    return this.#sessions.has(id);
  }

  /** Throws SESSION_UNKNOWN if the session is not open here for that holder, or if its user must log in again. */
  session(id: number, holder?: string): Session {
    return this.#sessions.require(id, holder);
  }

  storageGroupOf(path: string): string | undefined {
    return this.#options.cluster.metaState.storageGroupOf(path);
  }

  close(id: number, holder?: string): void {
    this.#sessions.close(id, holder);
  }

  /** Creates a root session for one internal query. It is not registered, so no client can use it. */
  ownSession(): Session {
    const credential = this.#options.cluster.metaState.access.credentialOf(ROOT_USER);
    const principal = { name: ROOT_USER, credential, from: "", endpoint: "client" } as const;
    return new Session({ session: 0, principal, zone: "UTC" }, this.#options.clock.monotonicMs());
  }

  /**
   * Creates a session for a single request. It is not registered, so it counts against no limit on sessions and needs no
   * closing. Its statement ends with the request's signal.
   */
  requestSession(request: OpenRequest): Session {
    const { clock, defaultZone } = this.#options;
    return new Session({ ...request, zone: request.zone === "" ? defaultZone : request.zone }, clock.monotonicMs());
  }

  /** Throws NO_PERMISSION if the user lacks one of the privileges. `what` describes the call in the audit log. */
  async require(principal: Principal, needs: readonly Need[], what: string): Promise<void> {
    await this.#guard.require(principal, needs, what);
  }

  /** True if this node knows that the user has the privileges. Unlike `require`, it neither waits nor audits. */
  may({ name }: Principal, needs: readonly Need[]): boolean {
    return this.#guard.rights.missing(name, needs) === undefined;
  }

  /** Executes an operator's command, and audits it and its outcome. */
  async order<T>(
    principal: Principal,
    order: string,
    act: () => Promise<T>,
    needs: readonly Need[] = [{ privilege: "MAINTAIN" }],
  ): Promise<T> {
    await this.require(principal, needs, order);
    return this.#guard.recorded(principal, "order", order, act);
  }

  async execute(session: Session, request: StatementRequest): Promise<StatementResult> {
    session.noteStatement(request.statementId);
    return this.perform(session, await this.parse(session, request.sql, request), request);
  }

  /** How IoTDB clients name series in this cluster; see `ParseOptions`. */
  get quotesKeywords(): boolean {
    return this.#options.cluster.record.formedAtVersion === undefined;
  }

  /** The series that exist may decide what a name means. `request` has the limits for looking them up. */
  parse(session: Session, sql: string | BoundSql, request?: LookupLimits): Promise<Statement> {
    return this.#typed.parse(session, typeof sql === "string" ? { sql, bound: [] } : sql, request);
  }

  /** Executes a statement that a listener has parsed or built itself. `request.sql` is only for display. */
  perform(session: Session, statement: ParsedStatement, request: StatementRequest): Promise<StatementResult> {
    const sql = statement.ambiguity?.sql;
    const running = this.#perform(session, statement, sql === undefined ? request : { ...request, sql });
    return statement.ambiguity === undefined ? running : withNotesOnNames(statement, running);
  }

  async #perform(session: Session, statement: ParsedStatement, request: StatementRequest): Promise<StatementResult> {
    const { clock, cluster } = this.#options;
    const now = request.now ?? cluster.time.nowTicks();
    const pacer = new Pacer(clock);
    const needs = needsOf(statement, session.principal.name);
    const permitted = this.#guard.requireFor(session, needs, request.sql);
    if (permitted !== undefined) await permitted;
    // Yield if necessary: checking the many paths of a long statement takes time.
    if (pacer.isDue) await pacer.pace();
    const doubts = doubtsOn(statement, now, this.#options.precision);
    const run = (one: Statement, how: StatementRequest) => {
      const start = () => execute(one, { ...this.#executors, session, request: how, now });
      if (doubts.length === 0) return start();
      const viewOf = (paths: readonly string[]) => this.#guard.rights.viewOf(session.principal.name, lists(paths));
      return refuseMistypedTimes(one, doubts, this.#options, viewOf).then(start);
    };
    if (request.hasChosenPolicies === true || cluster.metaState.policies.map.size === 0) return run(statement, request);
    return executeWithPolicies(statement, request, {
      options: this.#options,
      guard: this.#guard,
      defaults: this.defaultPolicies,
      user: session.principal.name,
      needs,
      parse: (sql) => this.parse(session, sql, request),
      execute: run,
    });
  }

  /** Lists a statement that runs as several queries in SHOW QUERIES. KILL QUERY aborts `abort`. */
  list(session: Session, sql: string, abort: AbortController, database = ""): ListedStatement {
    return this.#executors.queries.running.begin(
      session,
      { sql, database },
      this.#options.cluster.time.nowTicks(),
      abort,
    );
  }

  insert(session: Session, numbering: Numbering | undefined, rows: Encoded, isAligned = false) {
    return this.#insert(session, session.request(numbering), rows, isAligned);
  }

  /** Like `insert`, with a request number from `SharedSessions`. */
  insertNumbered(session: Session, request: RequestId, rows: Encoded): Promise<Written> {
    return this.#insert(session, request, rows, false);
  }

  /** True if this node knows that the user may insert at `path`. `require` has the last word on a refusal. */
  mayInsert({ name }: Principal, path: string): boolean {
    return this.#guard.rights.may(name, "INSERT_TIMESERIES", path);
  }

  #insert(session: Session, request: RequestId | undefined, what: Encoded, isAligned: boolean): Promise<Written> {
    const { principal } = session;
    const { rights, limits } = this.#guard;
    // A privilege on the common prefix of a batch decides for all its devices.
    const named = () => {
      if (what.kind === "blocks") return what.blocks;
      return this.mayInsert(principal, what.batch.commonPrefix()) ? [] : what.batch.names();
    };
    const missing = () => rights.missingForSeries(principal.name, named());
    const write = () => {
      const aliasesCount = rights.aliasesCount(principal.name, "INSERT_TIMESERIES", named());
      return this.#options.cluster.data.write({ ...what, isAligned, aliasesCount }, request);
    };
    // The fast path, which most inserts take.
    if (!limits.limitsCalls && missing() === undefined) return write();
    const bytes =
      what.kind === "batch" ? what.batch.maxBytes() : what.blocks.reduce((sum, { block }) => sum + block.length, 0);
    const limited = () => this.#guard.limited(session, bytes, write, request?.waitsForRoom);
    return rights.require(principal, missing, "an insert").then(limited);
  }

  /** Returns the attributes of a device's series, by path. The caller checks privileges. */
  attributesIn(device: string): ReturnType<typeof attributesIn> {
    return attributesIn(this.#options, device);
  }

  /** Returns the note on already expired rows, for responses that have no field for their count. */
  expiredNote({ zone }: Session, expired: ExpiredRows): string {
    return expiredNote(expired, this.#options.precision, zone);
  }

  /** Writes part of what a source cluster sends. A retry has no further effect. */
  import(sent: SentImport): Promise<Written> {
    return takeImport(sent, { cluster: this.#options.cluster, guard: this.#guard, gate: this.writeGate });
  }

  /**
   * Inserts columnar rows. Columns that their series reject are omitted and listed in the result. Concurrent writes of
   * one session need `nextRequest` from `SharedSessions`.
   */
  insertColumns(
    session: Session,
    rows: readonly SentRows[],
    isAligned = false,
    nextRequest = () => session.nextRequest(),
    { isExact = false } = {},
  ): Promise<ColumnsWritten> {
    const { clock, cluster } = this.#options;
    return writeColumns(rows, {
      clock,
      encoderVersion: cluster.metaState.encoderVersion,
      castsNumbers: session.dialect.writes.castsNumbers,
      isExact,
      write: (what, request) => this.#insert(session, request, what, isAligned),
      nextRequest,
    });
  }

  /**
   * Inserts rows for an IoTDB client, converting values to the types of their series. TYPE_MISMATCH or
   * VALUE_OUT_OF_RANGE lists the measurements that could not be converted; the others are written.
   */
  async insertRows(
    session: Session,
    rows: readonly WrittenRow[],
    isAligned = false,
    nextRequest = () => session.nextRequest(),
  ): Promise<Written> {
    const { rights } = this.#guard;
    const { principal } = session;
    await rights.require(principal, () => rights.missingForSeries(principal.name, rows), "an insert");
    const how = { isAligned, aliasesCount: rights.aliasesCount(principal.name, "INSERT_TIMESERIES", rows) };
    return this.#guard.limited(session, bytesOfRows(rows), () =>
      this.#executors.writes.insertWhatFits(session, rows, how, nextRequest),
    );
  }

  #closeIdle(): void {
    this.#sessions.closeIdle();
    this.#sweep = this.#options.clock.setTimer(SWEEP_MS, () => this.#closeIdle());
  }

  shutdown(): void {
    this.#sweep.cancel();
    this.writeGate.close();
    this.#runner.stop();
    this.#sessions.closeAll();
  }
}
