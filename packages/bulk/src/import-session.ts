import type { InsertOptions, Session, SqlStatement, Tablet } from "@ringtide/client";

interface Row {
  readonly time?: number | bigint | undefined;
  readonly values: readonly unknown[];
}

interface StatementRows extends AsyncIterable<Row> {
  readonly columns: readonly { readonly name: string; readonly type?: string }[];
  toArray(): Promise<readonly Row[]>;
}

/** What an import needs of a cluster. A client's `Session` has it, and a node provides it for its web console. */
export interface ImportSession {
  readonly cluster: Pick<Session["cluster"], "precision" | "maxWriteBytes">;
  execute(
    statement: string | SqlStatement,
    options?: { readonly signal?: AbortSignal; readonly consistency?: "strong" },
  ): Promise<StatementRows>;
  insert(tablets: readonly Tablet[], options?: InsertOptions): Promise<{ readonly expired?: number | undefined }>;
}
