/* The messages between the node and the thread that reads an uploaded file. */

import type { Place } from "@ringtide/bulk/csv";
import type { ErrorCode } from "@ringtide/common";
import type { ImportState } from "@ringtide/proto";

/** The thread's `workerData`. */
export interface Job {
  readonly step: "preview" | "import";
  readonly name: string;
  readonly storedAt: string;
  /** Each table's rejected rows go to this path plus its index. */
  readonly rejectsPath: string;
  readonly scratch: { readonly directory: string; readonly maxBytes: number };
  readonly flags: readonly string[];
  readonly defaults: ImportState["defaults"];
  readonly cluster: { readonly precision: string; readonly maxWriteBytes: number };
  /** Where an earlier run of the import has stopped in each table, by its name. */
  readonly places: ReadonlyMap<string, Place>;
}

interface SentError {
  readonly code: ErrorCode;
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>>;
}

export interface SentBlock {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly meanings: readonly string[];
  readonly block: Uint8Array;
}

export type ClusterCall = { readonly sql: string } | { readonly blocks: readonly SentBlock[] };

export interface ClusterResult {
  readonly columns?: readonly { readonly name: string; readonly type?: string }[];
  /** Each row then starts with its time. */
  readonly hasTime?: boolean;
  readonly rows?: readonly (readonly unknown[])[];
  readonly expired?: number | undefined;
}

export type Report =
  | { readonly kind: "changed"; readonly change: Partial<ImportState> }
  | { readonly kind: "reached"; readonly table: string; readonly place: Place };

export type FromThread =
  | Report
  | { readonly kind: "call"; readonly id: number; readonly call: ClusterCall }
  | { readonly kind: "ended"; readonly error: SentError | undefined };

export type ToThread =
  | { readonly kind: "answer"; readonly id: number; readonly result: ClusterResult }
  | { readonly kind: "failure"; readonly id: number; readonly error: SentError }
  | { readonly kind: "stop" };
