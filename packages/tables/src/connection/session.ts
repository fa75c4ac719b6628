import { RecentlyUsed } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";
import type { Description, Format, Parameter } from "../base/executor.ts";
import type { Command, SessionCommand } from "./commands.ts";
import type { Result } from "./result.ts";
import { acceptedValue, type SettingValues, settingName } from "./settings.ts";

const MAX_STATEMENT_BYTES = 32 * 1024 * 1024;
const MAX_PORTALS = 64;
const MAX_SAVEPOINTS = 1000;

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
  formats: readonly Format[];
  sentRows: number;
  cursorOptions?: readonly string[];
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
  readonly processId: number;
  readonly statements = new RecentlyUsed<Prepared>();
  /** As in ReadyForQuery: idle, in a transaction, or in a failed one. */
  status: "I" | "T" | "E" = "I";
  settings: SettingValues;
  readonly #initial: SettingValues;
  readonly #portals = new Map<string, Portal>();
  /** Lacks the changes of SET LOCAL. */
  #settingsAfterCommit: SettingValues;
  /** The first is the start of the transaction, which may be an implicit one. */
  #savepoints: Savepoint[] = [];
  #serial = 0;

  constructor(processId: number, initial: SettingValues) {
    this.processId = processId;
    this.settings = initial;
    this.#initial = initial;
    this.#settingsAfterCommit = initial;
    this.#save();
  }

  set(givenName: string, givenValue: string | undefined, isLocal: boolean): string {
    const name = settingName(givenName);
    const value = givenValue === undefined ? (this.#initial[name] ?? "") : acceptedValue(name, givenValue);
    this.settings = { ...this.settings, [name]: value };
    if (!isLocal) this.#settingsAfterCommit = { ...this.#settingsAfterCommit, [name]: value };
    return value;
  }

  statement(name: string): Prepared {
    return (
      this.statements.get(name) ?? fail(SqlState.undefinedStatement, `prepared statement "${name}" does not exist`)
    );
  }

  addStatement(name: string, statement: Prepared, sqlLength: number): void {
    if (this.statements.get(name)) fail(SqlState.duplicateStatement, `prepared statement "${name}" already exists`);
    const fields = statement.parameterTypes.length + (statement.description?.columns.length ?? 0);
    const bytes = 1024 + 2 * (name.length + sqlLength) + 100 * fields;
    if (name !== "" && this.statements.usedBytes + bytes > MAX_STATEMENT_BYTES)
      fail(SqlState.limitExceeded, "the prepared statements of this connection exceed 32 MiB: DEALLOCATE some");
    this.statements.put(name, statement, bytes);
  }

  portal(name: string): Portal {
    return this.#portals.get(name) ?? fail(SqlState.undefinedCursor, `cursor "${name}" does not exist`);
  }

  bind(name: string, statement: Prepared, parameters: readonly Parameter[], formats: readonly Format[]): Portal {
    this.requireUsable(statement.command);
    if (name === "") this.closePortals((_portal, key) => key === "");
    else if (this.#portals.has(name)) fail(SqlState.duplicateCursor, `cursor "${name}" already exists`);
    else if (this.#portals.size > MAX_PORTALS)
      fail(SqlState.limitExceeded, `${MAX_PORTALS} cursors are open: CLOSE some`);
    const portal = { statement, parameters, formats, settings: this.settings, serial: ++this.#serial, sentRows: 0 };
    this.#portals.set(name, portal);
    return portal;
  }

  closePortals(matches: (portal: Portal, name: string) => boolean): void {
    for (const [name, portal] of this.#portals) {
      if (!matches(portal, name)) continue;
      portal.result?.abort();
      this.#portals.delete(name);
    }
  }

  requireUsable({ kind }: Command): void {
    if (this.status === "E" && !["commit", "rollback", "rollbackTo", "empty"].includes(kind))
      fail(SqlState.failedTransaction, "the current transaction is aborted: end it with ROLLBACK");
  }

  requireTransaction(subject: string): void {
    if (this.status === "I") fail(SqlState.noTransaction, `${subject} needs a transaction: start one with BEGIN`);
  }

  commit(): void {
    this.closePortals((portal) => !portal.cursorOptions?.includes("with hold"));
    this.status = "I";
    this.settings = this.#settingsAfterCommit;
    this.#savepoints = [];
    this.#save();
  }

  abort(): void {
    this.#restore(this.#savepoints.length - 1);
    if (this.status === "T") this.status = "E";
  }

  apply(command: SessionCommand): void {
    switch (command.kind) {
      case "begin":
      case "set":
      case "setLocal":
        for (const [name, value] of command.assignments) this.set(name, value, command.kind !== "set");
        if (command.kind === "begin") this.status = "T";
        break;
      case "commit":
      case "rollback":
        if (command.chain) this.requireTransaction("AND CHAIN");
        if (command.kind === "rollback" || this.status === "E") this.#restore(0);
        this.commit();
        if (command.chain) this.status = "T";
        break;
      case "savepoint":
        this.requireTransaction("SAVEPOINT");
        this.#save(command.name);
        break;
      case "release":
      case "rollbackTo": {
        this.requireTransaction("a savepoint");
        const index = this.#savepoints.findLastIndex(({ name }) => name === command.name);
        if (index < 0) fail(SqlState.undefinedSavepoint, `savepoint "${command.name}" does not exist`);
        if (command.kind === "release") this.#savepoints.length = index;
        else this.#restore(index);
        this.status = "T";
        break;
      }
      case "close": {
        const cursor = command.name === undefined ? undefined : this.portal(command.name);
        this.closePortals((portal) => cursor === undefined || portal === cursor);
        break;
      }
      case "deallocate":
        if (command.name === undefined) this.statements.clear();
        else if (this.statement(command.name)) this.statements.delete(command.name);
        break;
      case "discardAll":
        if (this.status !== "I") fail(SqlState.activeTransaction, "DISCARD ALL is not allowed in a transaction");
        this.closePortals(() => true);
        this.statements.clear();
        this.apply({ ...command, kind: "resetAll" });
        break;
      case "resetAll":
        this.settings = this.#initial;
        this.#settingsAfterCommit = this.#initial;
        break;
      case "noOperation":
    }
  }

  #save(name?: string): void {
    if (this.#savepoints.length > MAX_SAVEPOINTS) fail(SqlState.limitExceeded, "too many savepoints: RELEASE some");
    const settingsAfterCommit = this.#settingsAfterCommit;
    this.#savepoints.push({ name, serial: this.#serial, settings: this.settings, settingsAfterCommit });
  }

  #restore(index: number): void {
    const { serial, settings, settingsAfterCommit } = this.#savepoints[index] as Savepoint;
    this.#savepoints.length = index + 1;
    this.closePortals((portal) => portal.serial > serial);
    this.settings = settings;
    this.#settingsAfterCommit = settingsAfterCommit;
  }
}

export function fail(state: string, text: string): never {
  throw new SqlError(state, text);
}
