import type { Written } from "@ringtide/cluster";
import { type Clock, type Precision, type Random, RingtideError, randomId } from "@ringtide/common";
import type { LooseValue, WrittenRow } from "@ringtide/engine";
import type { ResultSet } from "@ringtide/query";
import {
  type ColumnsWritten,
  type Dialect,
  expiredIn,
  type OpenRequest,
  type Principal,
  type SentRows,
  type Session,
  type SessionService,
  type StatementResult,
  withEarlierTypes,
} from "@ringtide/session";
import { ownPath, type Statement, textLiteral, withOwnQuotes } from "@ringtide/sql";
import { CallNotes } from "./call-notes.ts";
import type { Cursor } from "./cursor.ts";
import { untilAnswered } from "./retries.ts";
import { Statuses } from "./status.ts";

/** The limit on a client's open results. Opening one more closes the oldest. */
const MAX_CURSORS = 1000;

/** Only names with quotes are spelled differently in Ringtide. */
const QUOTES = /[`'"]/;

interface ClientSessionParts {
  readonly sessions: SessionService;
  readonly cluster: () => { readonly precision: Precision };
  readonly random: Random;
  readonly clock: Clock;
  readonly request: Omit<OpenRequest, "session">;
  /** True for clients of 2.x, which know STRING, BLOB, DATE and TIMESTAMP. */
  readonly knowsLaterTypes: boolean;
  /** Aborted when the client disconnects. */
  readonly gone: AbortSignal;
}

/** The state of one login of an IoTDB client. Its calls arrive one at a time. */
export class ClientSession {
  readonly notes: CallNotes = new CallNotes((expired) => this.#parts.sessions.expiredNote(this.#session, expired));
  readonly #parts: ClientSessionParts;
  readonly #cursors = new Map<bigint, { readonly statement: bigint; readonly cursor: Cursor }>();
  #session: Session;
  #zone: string;
  #queries = 0;

  constructor(parts: ClientSessionParts) {
    this.#parts = parts;
    this.#session = this.#open(parts.request);
    this.#zone = this.#session.zone;
  }

  #open({ principal, zone }: Pick<OpenRequest, "principal" | "zone">): Session {
    const { sessions, random, request } = this.#parts;
    return sessions.open({ ...request, principal, zone, session: randomId(random) });
  }

  /** The session for the client's calls. If it was closed for being idle, a new one is opened transparently. */
  get session(): Session {
    const { sessions, gone } = this.#parts;
    if (gone.aborted) throw new RingtideError("SESSION_UNKNOWN", "the client disconnected");
    // Use the last session's principal, because the user may have changed the password in that session.
    if (!sessions.isOpen(this.#session.id)) this.#session = this.#open({ principal: this.principal, zone: this.#zone });
    return sessions.session(this.#session.id);
  }

  get principal(): Principal {
    return this.#session.principal;
  }

  get dialect(): Dialect {
    return this.#session.dialect;
  }

  get statuses(): Statuses {
    return new Statuses(this.dialect.name);
  }

  get zone(): string {
    return this.#zone;
  }

  setZone(zone: string): void {
    this.session.setZone(zone);
    this.#zone = zone;
  }

  /** Returns the storage group of the first series in a column name. */
  storageGroupOf(column: string): string {
    const start = column.indexOf("root.");
    return (start < 0 ? undefined : this.#parts.sessions.storageGroupOf(column.slice(start))) ?? "";
  }

  /** Converts a path from the client's spelling to Ringtide's. */
  ownPath(path: string): string {
    const hasQuotes = this.dialect.syntax.namesKeepQuotes && QUOTES.test(path);
    return ownPath(hasQuotes ? withOwnQuotes(path) : path, this.#parts.sessions.quotesKeywords);
  }

  /** Converts a device and its measurements to Ringtide's spelling. */
  ownNames(device: string, measurements: readonly string[]) {
    const isOwn = !measurements.some((name) => QUOTES.test(name));
    return {
      device: this.ownPath(device),
      measurements: isOwn ? measurements : measurements.map((name) => this.ownPath(name)),
    };
  }

  /** Converts a result to the types that the client knows. */
  shown(rows: ResultSet): ResultSet {
    return this.#parts.knowsLaterTypes ? rows : withEarlierTypes(rows);
  }

  get precision(): Precision {
    return this.#parts.cluster().precision;
  }

  /** Interprets a text value with the session's time zone and the cluster's precision. */
  textValue(text: string): LooseValue {
    return textLiteral(text, { precision: this.precision, zone: this.#session.zone });
  }

  async parse(sql: string): Promise<Statement> {
    return await this.#parts.sessions.parse(this.session, sql);
  }

  /** Executes a statement. `sql` is only for display. */
  async perform(statement: Statement, sql: string, timeoutMs = 0): Promise<StatementResult> {
    const performing = this.#parts.sessions.perform(this.session, statement, {
      sql,
      statementId: ++this.#queries,
      numbering: undefined,
      timeoutMs,
      consistency: undefined,
      mixesDevices: true,
      signal: this.#parts.gone,
    });
    const result = await this.#notingExpired(performing);
    // The note on expired rows is built once for the whole call.
    if (result.kind === "done" && result.expired === undefined) this.notes.add(result.notes ?? []);
    if (result.kind === "rows" && statement.kind === "undoDeletion") this.notes.add(result.rows.notes ?? []);
    return result;
  }

  async #notingExpired<T extends Pick<Written, "expired">>(writing: Promise<T>): Promise<T> {
    try {
      const result = await writing;
      this.notes.addExpired(result.expired);
      return result;
    } catch (error) {
      this.notes.addExpired(expiredIn(error));
      throw error;
    }
  }

  /** Retries a query on transient errors. `ask` receives the timeout for one attempt, or 0 for the default. */
  ask<T>(timeoutMs: number, ask: (timeoutMs: number) => Promise<T>): Promise<T> {
    const { clock, sessions, gone } = this.#parts;
    const limitMs = timeoutMs > 0 ? timeoutMs : sessions.queryTimeoutMs;
    return untilAnswered({ clock, limitMs, gone }, (leftMs) => ask(timeoutMs > 0 ? Math.ceil(leftMs) : 0));
  }

  /** Inserts rows, converting their values to the types of their series. */
  insertRows(rows: readonly WrittenRow[], isAligned: boolean): Promise<Written> {
    return this.#notingExpired(this.#parts.sessions.insertRows(this.session, rows, isAligned));
  }

  /** Inserts rows as blocks. Columns that their series reject are omitted and listed in the result. */
  async insertColumns(rows: readonly SentRows[], isAligned = false): Promise<ColumnsWritten> {
    const written = await this.#parts.sessions.insertColumns(this.session, rows, isAligned);
    this.notes.addExpired(written.result?.expired);
    return written;
  }

  nextStatement(): bigint {
    return BigInt(++this.#queries);
  }

  /** Keeps a result open, and returns the id with which the client fetches more of it. */
  keep(statement: bigint, cursor: Cursor): bigint {
    const [oldest] = this.#cursors.keys();
    if (oldest !== undefined && this.#cursors.size >= MAX_CURSORS) this.closeQuery(oldest);
    const query = BigInt(++this.#queries);
    this.#cursors.set(query, { statement, cursor });
    return query;
  }

  cursor(query: bigint): Cursor {
    const kept = this.#cursors.get(query);
    if (kept === undefined) throw new RingtideError("STATEMENT_UNKNOWN", "Has not executed query");
    return kept.cursor;
  }

  closeQuery(query: bigint): void {
    const kept = this.#cursors.get(query);
    this.#cursors.delete(query);
    // Nothing waits for an abandoned query to end.
    kept?.cursor.close().catch(() => undefined);
  }

  closeStatement(statement: bigint): void {
    for (const [query, kept] of this.#cursors) if (kept.statement === statement) this.closeQuery(query);
  }

  close(): void {
    for (const query of this.#cursors.keys()) this.closeQuery(query);
    if (this.#parts.sessions.isOpen(this.#session.id)) this.#parts.sessions.close(this.#session.id);
  }
}
