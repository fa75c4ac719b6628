/* The interface between a connection and the engines. Engines keep no state of a connection between statements. */

/** The settings that a connection has set, by their names in PostgreSQL's spelling. The others have their defaults. */
export type SettingValues = Readonly<Record<string, string>>;

/** The settings of a connection that affect a statement. */
export interface Settings {
  readonly timeZone: string;
  /** Undefined for the default: `public`, then all other schemas. */
  readonly searchPath: readonly string[] | undefined;
  readonly pushdown: boolean;
  readonly values: SettingValues;
}

/** One query, or the EXPLAIN of one. */
export interface Statement {
  readonly sql: string;
  /** Type OIDs. The type of a parameter is inferred if it is 0 or missing. */
  readonly parameterTypes: readonly number[];
  readonly settings: Settings;
}

export type Format = "text" | "binary";

export interface Parameter {
  readonly format: Format;
  readonly bytes: Uint8Array | null;
}

export interface BoundStatement extends Statement {
  readonly parameters: readonly Parameter[];
  /** One format for all columns, or one for each. */
  readonly formats: readonly Format[];
}

export interface ResultColumn {
  readonly name: string;
  readonly typeOid: number;
  /** In bytes, or -1 for a type of variable size. */
  readonly typeSize: number;
  readonly typeModifier: number;
}

export interface Description {
  readonly parameterTypes: readonly number[];
  readonly columns: readonly ResultColumn[];
}

/** `columns` comes once, before any rows. `bytes` is a sequence of whole DataRow messages. */
export type ResultPart =
  | { readonly kind: "columns"; readonly columns: readonly ResultColumn[] }
  | { readonly kind: "rows"; readonly bytes: Buffer }
  | { readonly kind: "notice"; readonly text: string }
  | SettingChange;

/** A call of `set_config` in a statement on the catalog. Without a value, it resets the setting. */
export interface SettingChange {
  readonly kind: "setting";
  readonly name: string;
  readonly value: string | undefined;
  readonly isLocal: boolean;
}

/** Runs the statements of one user. They fail with a `SqlError`, or with the reason of their signal. */
export interface Login {
  describe(statement: Statement, signal: AbortSignal): Promise<Description>;
  /** Produces rows no faster than they are read. Leaving the loop ends the statement. */
  execute(statement: BoundStatement, signal: AbortSignal): AsyncGenerator<ResultPart>;
  /** Sent to the client after its login. */
  readonly notices: readonly string[];
  /** For a login with a token: aborts with a `SqlError` when that is dropped or expires. */
  readonly ended?: AbortSignal;
  close(): Promise<void>;
}

export type LogIn = (user: string, password: string, clientAddress: string) => Promise<Login>;
