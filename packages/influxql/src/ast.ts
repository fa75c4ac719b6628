import type { Place } from "@ringtide/sql";

/* The syntax tree of InfluxQL. It has what the text says, with parameters bound; names are resolved later. */

export type Operator =
  | ("+" | "-" | "*" | "/" | "%" | "&" | "|" | "^")
  | ("=" | "!=" | "<" | "<=" | ">" | ">=" | "=~" | "!~")
  | ("and" | "or");

/** The type after `::`, or of a name that a wildcard stands for. Only the latter can be a BLOB. */
export type Cast = "tag" | "field" | "float" | "integer" | "string" | "boolean" | "blob";

export interface Name {
  readonly kind: "name";
  /** Without quotes. In `a.b`, the dots are part of the name. */
  readonly name: string;
  readonly cast?: Cast;
  /** Set if the name replaces a wildcard or a pattern, so that the user has not written its cast. */
  readonly isExpanded?: true;
  readonly place: Place;
}

export interface Pattern {
  readonly kind: "pattern";
  /** In the syntax of RE2. */
  readonly source: string;
  /**
   * Set if the source exceeds the limits of REGEXP: patterns within them, of which a text must match one. Never set in
   * a condition, where the parser joins the parts with OR.
   */
  readonly parts?: readonly string[];
  readonly place: Place;
}

export interface Call {
  readonly kind: "call";
  /** In lower case. `DISTINCT a` is a call too. */
  readonly name: string;
  readonly inputs: readonly Expression[];
  readonly place: Place;
}

/** `-a` is `-1 * a`. */
export interface Binary {
  readonly kind: "binary";
  readonly operator: Operator;
  readonly left: Expression;
  readonly right: Expression;
  readonly place: Place;
}

export type Literal =
  | { readonly kind: "integer"; readonly value: bigint; readonly place: Place }
  | { readonly kind: "number"; readonly value: number; readonly place: Place }
  | { readonly kind: "string"; readonly value: string; readonly place: Place }
  | { readonly kind: "boolean"; readonly value: boolean; readonly place: Place }
  /** In nanoseconds. */
  | { readonly kind: "duration"; readonly value: bigint; readonly place: Place };

/** Parentheses leave no node. The parser limits the depth of the tree, so it can be walked recursively. */
export type Expression =
  | Name
  | Pattern
  | Call
  | Binary
  | Literal
  | { readonly kind: "wildcard"; readonly cast?: "tag" | "field"; readonly place: Place };

/** `database.policy.measurement`. A missing part is undefined. */
export interface MeasurementSource {
  readonly kind: "measurement";
  readonly database: string | undefined;
  readonly policy: string | undefined;
  readonly name: string | Pattern;
  readonly place: Place;
}

export type Source = MeasurementSource | Select;

export interface Field {
  readonly expression: Expression;
  readonly alias: string | undefined;
}

export type Fill = "null" | "none" | "previous" | "linear" | Extract<Literal, { kind: "integer" | "number" }>;

/** 0 means that the clause is absent, as it does in InfluxDB. */
export interface Limits {
  readonly limit: number;
  readonly offset: number;
  readonly seriesLimit: number;
  readonly seriesOffset: number;
}

export interface Select extends Limits {
  readonly kind: "select";
  readonly fields: readonly Field[];
  readonly sources: readonly Source[];
  readonly where: Expression | undefined;
  /** The expressions of GROUP BY, unchecked. */
  readonly dimensions: readonly Expression[];
  readonly fill: Fill;
  /** Undefined without ORDER BY. */
  readonly descending: boolean | undefined;
  /** The zone of `tz()`, which the parser has checked. */
  readonly zone: string | undefined;
  readonly place: Place;
}

/** `WITH KEY = a` and `WITH KEY IN (a, b)` give names, and `=~` gives a pattern. `!=` and `!~` negate them. */
export interface KeyChoice {
  readonly keys: readonly string[] | Pattern;
  readonly isNegated: boolean;
}

export interface Show extends Limits {
  readonly kind: "show";
  readonly what:
    | "databases"
    | "retention policies"
    | "measurements"
    | "series"
    | "tag keys"
    | "tag values"
    | "field keys";
  /** The name after ON. */
  readonly database: string | undefined;
  /** FROM, or WITH MEASUREMENT. Empty means all measurements. */
  readonly sources: readonly MeasurementSource[];
  readonly withKey: KeyChoice | undefined;
  /** Set if the statement counts what it would otherwise list. */
  readonly cardinality?: { readonly isExact: boolean; readonly dimensions: readonly Expression[] };
  readonly where: Expression | undefined;
  readonly place: Place;
}

/** The name after INTO. A missing part is undefined, and so is the name `:MEASUREMENT`. */
export interface Target {
  readonly database: string | undefined;
  readonly policy: string | undefined;
  readonly name: string | undefined;
  readonly place: Place;
}

export interface SelectInto {
  readonly kind: "selectInto";
  readonly select: Select;
  readonly target: Target;
  readonly place: Place;
}

/** Durations are in nanoseconds, and INF is 0. */
export interface PolicyOptions {
  readonly duration?: bigint;
  readonly replication?: number;
  readonly shardDuration?: bigint;
}

export interface CreateDatabase {
  readonly kind: "createDatabase";
  readonly name: string;
  /** The name after WITH NAME, or empty. */
  readonly policy: string;
  /** Undefined without WITH. */
  readonly options: PolicyOptions | undefined;
  readonly place: Place;
}

/** A statement about `name ON database`. */
interface OnDatabase<Kind> {
  readonly kind: Kind;
  readonly name: string;
  readonly database: string;
  readonly place: Place;
}

interface PolicyChange extends OnDatabase<"createPolicy" | "alterPolicy"> {
  readonly options: PolicyOptions;
  readonly isDefault: boolean;
}

interface CreateContinuousQuery extends OnDatabase<"createContinuousQuery"> {
  /** In nanoseconds. 0 means that the clause is absent. */
  readonly resampleEvery: bigint;
  readonly resampleFor: bigint;
  readonly body: SelectInto;
}

export interface Deletion {
  readonly kind: "delete" | "dropSeries";
  /** They have no database and no policy. Empty means all measurements. */
  readonly sources: readonly MeasurementSource[];
  readonly where: Expression | undefined;
  readonly place: Place;
}

interface AboutUser<Kind> {
  readonly kind: Kind;
  readonly user: string;
  readonly place: Place;
}

export interface Grant extends AboutUser<"grant" | "revoke"> {
  readonly privilege: "READ" | "WRITE" | "ALL";
  /** Undefined for the privileges of an administrator. */
  readonly database: string | undefined;
}

export type StatementOf<Kind extends Statement["kind"]> = Statement & { readonly kind: Kind };

export type Statement =
  | Select
  | Show
  | { readonly kind: "explain"; readonly analyze: boolean; readonly select: Select; readonly place: Place }
  | SelectInto
  | CreateDatabase
  | PolicyChange
  | CreateContinuousQuery
  | OnDatabase<"dropPolicy" | "dropContinuousQuery">
  | Deletion
  | { readonly kind: "dropDatabase" | "dropMeasurement"; readonly name: string; readonly place: Place }
  | (AboutUser<"createUser"> & { readonly password: string; readonly isAdmin: boolean })
  | (AboutUser<"setPassword"> & { readonly password: string })
  | AboutUser<"dropUser" | "showGrants">
  | Grant
  | { readonly kind: "showContinuousQueries" | "showUsers" | "showQueries"; readonly place: Place }
  | { readonly kind: "killQuery"; readonly id: number; readonly place: Place }
  /** A statement of InfluxQL that Ringtide does not run. The message names it, and says what to use instead. */
  | { readonly kind: "refused"; readonly message: string; readonly place: Place };

/** Returns an expression and all those within it, each before its operands. */
export function subexpressionsOf(expression: Expression): readonly Expression[] {
  if (expression.kind === "binary")
    return [expression, ...subexpressionsOf(expression.left), ...subexpressionsOf(expression.right)];
  return expression.kind === "call" ? [expression, ...expression.inputs.flatMap(subexpressionsOf)] : [expression];
}
