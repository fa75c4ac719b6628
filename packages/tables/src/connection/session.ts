import { randomInt } from "node:crypto";
import { RecentlyUsed } from "@ringtide/common";
import { fail, SqlState } from "../base/errors.ts";
import type { Description, Format, Parameter, SettingValues } from "../base/executor.ts";
import type { CopyOptions } from "../protocol/copy.ts";
import { MESSAGE_LEVELS, NO_SNAPSHOT_LEVEL } from "../settings/definitions.ts";
import { acceptedValue, definitionOf, settingValue, withValue } from "../settings/values.ts";
import type { SelectItem } from "./local-select.ts";
import type { Result } from "./result.ts";

const MAX_STATEMENT_BYTES = 32 * 1024 * 1024;
/** The limit on the prepared statements, portals and unsent rows of all connections. */
const MAX_TOTAL_BYTES = 256 * 1024 * 1024;
/** A connection may hold this much even beyond that limit, so that others cannot make its ordinary queries fail. */
const GUARANTEED_BYTES = 4 * 1024 * 1024;
const MAX_PORTALS = 64;
const MAX_SAVEPOINTS = 1000;
const MAX_SAVEPOINT_NAME = 256;

/** `prefix` is the text before the query in the client's message. */
export type Query = { readonly sql: string; readonly prefix: string };

export type Command =
  | { readonly kind: "empty" }
  | { readonly kind: "change"; readonly tag: string; readonly apply: (session: Session) => unknown }
  | { readonly kind: "select" | "show"; readonly items: readonly SelectItem[] }
  | { readonly kind: "query" | "explain"; readonly query: Query }
  | { readonly kind: "copy"; readonly query: Query; readonly options: CopyOptions }
  | { readonly kind: "declare"; readonly query: Query; readonly name: string; readonly hold: boolean }
  | { readonly kind: "fetch"; readonly name: string; readonly count: number };

export interface Prepared {
  readonly command: Command;
  readonly parameterTypes: readonly number[];
  description?: Description | undefined;
}

/** A bound statement, or a cursor. */
export interface Portal {
  readonly statement: Prepared;
  readonly parameters: readonly Parameter[];
  readonly settings: SettingValues;
  /** Orders portals and savepoints by their creation. */
  readonly serial: number;
  /** The size of its name, query and parameters. */
  readonly bytes: number;
  formats: readonly Format[];
  hold?: boolean;
  result?: Result;
}

interface Savepoint {
  readonly name?: string | undefined;
  readonly serial: number;
  readonly settings: SettingValues;
  readonly settingsAfterCommit: SettingValues;
}

/** The state of a connection. Transactions cover only its settings and portals. */
export class Session {
  readonly processId: number = randomInt(1, 2 ** 31);
  readonly statements = new RecentlyUsed<Prepared>();
  /** As in ReadyForQuery: idle, in a transaction, or in a failed one. */
  status: "I" | "T" | "E" = "I";
  settings: SettingValues;
  readonly #initial: SettingValues;
  readonly #totalBytes: () => number;
  readonly #portals = new Map<string, Portal>();
  /** Lacks the changes of SET LOCAL. */
  #settingsAfterCommit: SettingValues;
  /** The first is the start of the transaction, which may be an implicit one. */
  #savepoints: Savepoint[] = [];
  #serial = 0;
  #expectsSnapshot = false;

  /** `totalBytes` returns the sum of `bufferedBytes` over all connections. */
  constructor(initial: SettingValues, totalBytes: () => number) {
    this.#totalBytes = totalBytes;
    this.settings = initial;
    this.#initial = initial;
    this.#settingsAfterCommit = initial;
    this.end("commit");
  }

  get bufferedBytes(): number {
    let sum = this.statements.usedBytes;
    for (const { bytes, result } of this.#portals.values()) sum += bytes + (result?.bufferedBytes ?? 0);
    return sum;
  }

  /** Throws unless the connection may hold this many more bytes. */
  requireMemory(bytes: number): void {
    if (this.bufferedBytes + bytes <= GUARANTEED_BYTES || this.#totalBytes() + bytes <= MAX_TOTAL_BYTES) return;
    fail(SqlState.outOfMemory, "the cursors and prepared statements of all connections exceed 256 MiB: close some");
  }

  set(givenName: string, givenValue: string | undefined, isLocal: boolean): string {
    const definition = definitionOf(givenName);
    const { name, initial } = definition;
    const value =
      givenValue === undefined
        ? (this.#initial[name] ?? initial)
        : acceptedValue(this.settings, definition, givenValue);
    this.settings = withValue(this.settings, name, value);
    if (!isLocal) this.#settingsAfterCommit = withValue(this.#settingsAfterCommit, name, value);
    if (name.endsWith("transaction_isolation")) this.#expectsSnapshot = value === NO_SNAPSHOT_LEVEL;
    return value;
  }

  /** Whether the client has asked for REPEATABLE READ since the last call. */
  takeSnapshotWarning(): boolean {
    const expectsSnapshot = this.#expectsSnapshot;
    this.#expectsSnapshot = false;
    return expectsSnapshot;
  }

  /** Whether `client_min_messages` lets the client receive messages of this level. */
  shows(level: "notice" | "warning"): boolean {
    return MESSAGE_LEVELS.indexOf(level) >= MESSAGE_LEVELS.indexOf(settingValue(this.settings, "client_min_messages"));
  }

  statement(name: string): Prepared {
    return this.statements.get(name) ?? fail(SqlState.undefinedStatement, `statement "${name}" does not exist`);
  }

  addStatement(name: string, statement: Prepared, sqlLength: number): void {
    if (this.statements.get(name)) fail(SqlState.duplicateStatement, `prepared statement "${name}" already exists`);
    const fields = statement.parameterTypes.length + (statement.description?.columns.length ?? 0);
    const bytes = 1024 + 2 * (name.length + sqlLength) + 100 * fields;
    if (name !== "" && this.statements.usedBytes + bytes > MAX_STATEMENT_BYTES)
      fail(SqlState.limitExceeded, "the prepared statements of this connection exceed 32 MiB: DEALLOCATE some");
    if (name !== "") this.requireMemory(bytes);
    this.statements.put(name, statement, bytes);
  }

  portal(name: string): Portal {
    return this.#portals.get(name) ?? fail(SqlState.undefinedCursor, `cursor "${name}" does not exist`);
  }

  bind(name: string, statement: Prepared, parameters: readonly Parameter[], formats: readonly Format[]): Portal {
    this.requireUsable(statement.command);
    if (name === "") this.closePortal(name);
    else if (this.#portals.has(name)) fail(SqlState.duplicateCursor, `cursor "${name}" already exists`);
    else if (this.#portals.size > MAX_PORTALS) fail(SqlState.limitExceeded, "too many cursors: CLOSE some");
    const sql = "query" in statement.command ? statement.command.query.sql : "";
    const bytes = parameters.reduce((sum, one) => sum + 100 + (one.bytes?.length ?? 0), 2 * (name.length + sql.length));
    // The unnamed portal must remain usable, because CLOSE and ROLLBACK need it.
    if (name !== "") this.requireMemory(bytes);
    const portal = { statement, parameters, bytes, formats, settings: this.settings, serial: ++this.#serial };
    this.#portals.set(name, portal);
    return portal;
  }

  closePortal(name: string): void {
    this.#portals.get(name)?.result?.abort();
    this.#portals.delete(name);
  }

  closePortals(matches: (portal: Portal) => boolean): void {
    for (const [name, portal] of this.#portals) if (matches(portal)) this.closePortal(name);
  }

  requireUsable(command: Command): void {
    if (this.status === "E" && !["COMMIT", "ROLLBACK", "empty"].includes("tag" in command ? command.tag : command.kind))
      fail(SqlState.failedTransaction, "the current transaction is aborted: end it with ROLLBACK");
  }

  begin(isolation = settingValue(this.settings, "transaction_isolation")): void {
    this.set("transaction_isolation", isolation, true);
    this.status = "T";
  }

  end(outcome: "commit" | "rollback"): void {
    if (outcome === "rollback" || this.status === "E") this.#restore(0);
    this.closePortals((portal) => !portal.hold);
    this.status = "I";
    const isolation = settingValue(this.#settingsAfterCommit, "default_transaction_isolation");
    this.settings = { ...this.#settingsAfterCommit, transaction_isolation: isolation };
    this.#savepoints = [];
    this.savepoint(undefined);
  }

  abort(): void {
    this.#restore(this.#savepoints.length - 1);
    if (this.status === "T") this.status = "E";
  }

  release(name: string): void {
    this.#savepoints.length = this.#indexOf(name);
  }

  rollBackTo(name: string): void {
    this.#restore(this.#indexOf(name));
    this.status = "T";
  }

  resetSettings(): void {
    this.settings = this.#initial;
    this.#settingsAfterCommit = this.#initial;
  }

  discardAll(): void {
    if (this.status !== "I") fail(SqlState.activeTransaction, "DISCARD ALL is not allowed in a transaction");
    this.closePortals(() => true);
    this.statements.clear();
    this.resetSettings();
  }

  savepoint(name: string | undefined): void {
    if (name !== undefined && this.status === "I") fail(SqlState.noTransaction, "SAVEPOINT needs a transaction");
    if (this.#savepoints.length > MAX_SAVEPOINTS) fail(SqlState.limitExceeded, "too many savepoints: RELEASE some");
    if (name && name.length > MAX_SAVEPOINT_NAME) fail(SqlState.limitExceeded, "the savepoint's name is too long");
    const settingsAfterCommit = this.#settingsAfterCommit;
    this.#savepoints.push({ name, serial: this.#serial, settings: this.settings, settingsAfterCommit });
  }

  #indexOf(name: string): number {
    const index = this.#savepoints.findLastIndex((savepoint) => savepoint.name === name);
    return index >= 0 ? index : fail(SqlState.undefinedSavepoint, `savepoint "${name}" does not exist`);
  }

  #restore(index: number): void {
    const { serial, settings, settingsAfterCommit } = this.#savepoints[index] as Savepoint;
    this.#savepoints.length = index + 1;
    this.closePortals((portal) => portal.serial > serial);
    this.settings = settings;
    this.#settingsAfterCommit = settingsAfterCommit;
  }
}
