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
import { type SeriesTypeName, storedType, typeName } from "@ringtide/tsfile";
import { CallNotes } from "./call-notes.ts";
import type { Cursor } from "./cursor.ts";
import { untilAnswered } from "./retries.ts";
import { Statuses } from "./status.ts";
import { typeOfCode } from "./tablets.ts";

/** Results that a client has open at once. The oldest is closed for one more. */
const MAX_CURSORS = 1000;

/** Only names with one of these are spelled differently here. */
const QUOTES = /[`'"]/;

interface ClientSessionParts {
  readonly sessions: SessionService;
  readonly cluster: () => { readonly precision: Precision; readonly hasLaterTypes: boolean };
  readonly random: Random;
  readonly clock: Clock;
  readonly request: Omit<OpenRequest, "session">;
  /** True for clients of 2.x, which know STRING, BLOB, DATE and TIMESTAMP. */
  readonly knowsLaterTypes: boolean;
  /** Aborted when the client is gone. */
  readonly gone: AbortSignal;
}

/** One log-in of a client. Its calls come one after the other. */
export class ClientSession {
  /** Of the call that is running. */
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

  /**
   * The session that the client's calls are for. One that was idle for long was closed. Then another takes its place,
   * without the client noticing.
   */
  get session(): Session {
    const { sessions, gone } = this.#parts;
    if (gone.aborted) throw new RingtideError("SESSION_UNKNOWN", "the client is gone");
    // The principal is that of the last session: its user may have changed his password there.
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

  /** The storage group of the first series in the name of a column. */
  storageGroupOf(column: string): string {
    const start = column.indexOf("root.");
    return (start < 0 ? undefined : this.#parts.sessions.storageGroupOf(column.slice(start))) ?? "";
  }

  /** A path as the client has it, as ours are. */
  ownPath(path: string): string {
    const hasQuotes = this.dialect.syntax.namesKeepQuotes && QUOTES.test(path);
    return ownPath(hasQuotes ? withOwnQuotes(path) : path, this.#parts.sessions.quotesKeywords);
  }

  /** The device and the measurements of rows, named as ours are. */
  ownNames(device: string, measurements: readonly string[]) {
    const isOwn = !measurements.some((name) => QUOTES.test(name));
    return {
      device: this.ownPath(device),
      measurements: isOwn ? measurements : measurements.map((name) => this.ownPath(name)),
    };
  }

  /** A result with the types that the client knows. */
  shown(rows: ResultSet): ResultSet {
    return this.#parts.knowsLaterTypes ? rows : withEarlierTypes(rows);
  }

  /** The type of a series that the client creates by a call: the stored one, until all nodes know the others. */
  typeToCreate(code: number): SeriesTypeName {
    const type = typeOfCode(code);
    return typeName(this.#parts.cluster().hasLaterTypes ? type : storedType(type));
  }

  /** The value of a text, as the client writes it. */
  textValue(text: string): LooseValue {
    return textLiteral(text, { precision: this.#parts.cluster().precision, zone: this.#session.zone });
  }

  async parse(sql: string): Promise<Statement> {
    return await this.#parts.sessions.parse(this.session, sql);
  }

  /** `sql` is the statement's text for people. */
  async perform(statement: Statement, sql: string, timeoutMs = 0): Promise<StatementResult> {
    const performing = this.#parts.sessions.perform(this.session, statement, {
      sql,
      statementId: ++this.#queries,
      numbering: undefined,
      timeoutMs,
      consistency: undefined,
      signal: this.#parts.gone,
    });
    const result = await this.#notingExpired(performing);
    // The note on expired rows is made once for the whole call.
    if (result.kind === "done" && result.expired === undefined) this.notes.add(result.notes ?? []);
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

  /** Repeats a query while the cluster cannot answer it. `ask` gets the time limit for one attempt; 0: the default. */
  ask<T>(timeoutMs: number, ask: (timeoutMs: number) => Promise<T>): Promise<T> {
    const { clock, sessions, gone } = this.#parts;
    const limitMs = timeoutMs > 0 ? timeoutMs : sessions.queryTimeoutMs;
    return untilAnswered({ clock, limitMs, gone }, (leftMs) => ask(timeoutMs > 0 ? Math.ceil(leftMs) : 0));
  }

  /** Inserts rows whose values take the types of their series. */
  insertRows(rows: readonly WrittenRow[], isAligned: boolean): Promise<Written> {
    return this.#notingExpired(this.#parts.sessions.insertRows(this.session, rows, isAligned));
  }

  /** Inserts rows as blocks. Columns that their series cannot take are left out, and named. */
  async insertColumns(rows: readonly SentRows[], isAligned = false): Promise<ColumnsWritten> {
    const written = await this.#parts.sessions.insertColumns(this.session, rows, isAligned);
    this.notes.addExpired(written.result?.expired);
    return written;
  }

  nextStatement(): bigint {
    return BigInt(++this.#queries);
  }

  /** Keeps a result for its client. Returns the number by which the client asks for more of it. */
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
    // Nobody waits for the end of a query that was given up.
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
