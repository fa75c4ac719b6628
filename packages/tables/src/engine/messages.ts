/*
 * The messages between the gateway and a DuckDB process. The gateway sends a request. The engine then sends calls, and
 * blocks until each has its reply. An outcome ends the request, with all its tables and scans.
 */
import type { ErrorDetails } from "../base/errors.ts";
import type { BoundStatement, Description, ResultPart, Statement } from "../base/executor.ts";
import type { Batch, Scan, Table, TableReference } from "../base/tables.ts";

/** The first message to the process. It has no reply. */
export interface EngineOptions {
  readonly user: string;
  readonly timeZone: string;
  readonly memoryBytes: number;
}

export type EngineRequest =
  | { readonly kind: "describe"; readonly statement: Statement }
  | { readonly kind: "execute"; readonly statement: BoundStatement };

/** Asks only whether a statement belongs to PGlite. The outcome is `done` if it does not. */
export type RouteRequest = { readonly kind: "route"; readonly statement: Statement };

/** The engine chooses the numbers of tables and cursors. The first `read` of a cursor starts its scan. */
export type EngineCall =
  | { readonly kind: "resolve"; readonly table: number; readonly reference: TableReference }
  | { readonly kind: "explain"; readonly table: number; readonly scan: Scan }
  | { readonly kind: "read"; readonly table: number; readonly scan: Scan; readonly cursor: number }
  | { readonly kind: "part"; readonly part: ResultPart };

export interface ReplyValues {
  readonly resolve: Table;
  readonly explain: readonly string[];
  /** Undefined at the end of the scan. */
  readonly read: Batch | undefined;
  readonly part: undefined;
}

export interface Failure {
  readonly kind: "error";
  readonly state: string;
  readonly message: string;
  readonly details: ErrorDetails;
}

/** A failure ends the statement and becomes its outcome, so the gateway can cancel without killing the process. */
export type EngineReply = { readonly kind: "reply"; readonly value: ReplyValues[keyof ReplyValues] } | Failure;

/** `catalog` means that the statement belongs to PGlite. */
export type EngineOutcome =
  | { readonly kind: "described"; readonly description: Description }
  | { readonly kind: "done" }
  | { readonly kind: "catalog" }
  | Failure;

/** Makes a call from the engine. It throws a `SqlError` if the reply is a failure. */
export type CallGateway = <Call extends EngineCall>(call: Call) => ReplyValues[Call["kind"]];
