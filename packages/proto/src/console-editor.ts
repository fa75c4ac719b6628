/* The calls of the console's SQL editor. Positions count UTF-16 code units from 0, and ranges are half-open. */

/** The response to `POST console/statements` with `{ text, zone, at? }`. With `at`, it has only the statement there. */
export interface EditorStatements {
  readonly statements: readonly EditorStatement[];
}

export interface EditorStatement {
  readonly from: number;
  readonly to: number;
  /** `read` is any other statement that changes nothing. */
  readonly kind: "select" | "explain" | "read" | "change" | "invalid";
  /** The text after `withoutPasswords`, if the statement may contain a password. */
  readonly masked?: string;
  /** The console asks for an `EditorDeletion` before it runs such a statement. */
  readonly isDeletion?: true;
  /** Absent for an invalid statement that further typing at the end of the text may complete. */
  readonly problem?: EditorProblem;
}

/** The response to `POST console/deletion` with `{ text, zone }`, where the text is one statement. */
export interface EditorDeletion {
  /** Says what would be deleted, if that is enough to need a confirmation. */
  readonly warning?: string;
}

export interface EditorProblem {
  readonly from: number;
  readonly to: number;
  readonly message: string;
}

/** The response to `POST console/complete` with `{ text, at }`. */
export interface EditorCompletions {
  /** An option replaces the text from here to the cursor. */
  readonly from: number;
  readonly options: readonly { readonly label: string; readonly type: "keyword" | "function" | "name" }[];
  /** Says why names are missing. */
  readonly note?: string;
}
