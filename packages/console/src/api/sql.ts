/* Runs statements through `/sql`, and reads their JSON lines as they arrive. */

import { CallError, type ErrorJson, send, unreachable } from "./calls.ts";

/** INT64, times, NaN and the infinities are strings. */
export type Cell = string | number | boolean | null;
export type Row = readonly Cell[];

export interface Column {
  readonly name: string;
  readonly type: string;
}

export interface Summary {
  readonly rows: number;
  /** Only for a statement without a result set. */
  readonly affected?: number;
  /** The count in words, with its unit. */
  readonly summary?: string;
  readonly notes: readonly string[];
}

export interface SqlOptions {
  /** Aborting it cancels the query on all nodes. */
  readonly signal?: AbortSignal;
  /** Further parameters of `/sql`, such as `zone` and `consistency`. */
  readonly parameters?: Readonly<Record<string, string>>;
}

/** What arrived in one chunk of the response. The first part has the columns, and the last has the summary. */
export interface ResultPart {
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  /** The size of the chunk. */
  readonly bytes: number;
  /** What `now()` was for the statement, in ticks. */
  readonly now: string | undefined;
  readonly summary?: Summary;
}

type Line = Row | { readonly columns: readonly Column[] } | { readonly error: ErrorJson } | Summary;

/** Yields the result in parts. Leaving the loop early cancels the query. */
export async function* streamSql(sql: string, { signal, parameters }: SqlOptions = {}): AsyncGenerator<ResultPart> {
  const response = await send(`sql?${new URLSearchParams({ format: "json", ...parameters })}`, sql, signal);
  const reader = response.body?.getReader();
  if (reader === undefined) throw unreachable();
  const now = response.headers.get("ringtide-now") ?? undefined;
  const decoder = new TextDecoder();
  let columns: readonly Column[] = [];
  let rest = "";
  let isComplete = false;
  try {
    for (;;) {
      const chunk = await reader.read().catch(() => void signal?.throwIfAborted());
      if (chunk?.value === undefined) break;
      const lines = decoder.decode(chunk.value, { stream: true }).split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      const rows: Row[] = [];
      let end: Summary | { readonly error: ErrorJson } | undefined;
      for (const text of lines) {
        const line = JSON.parse(text) as Line;
        if (isRow(line)) rows.push(line);
        else if ("columns" in line) columns = line.columns;
        else end = line;
      }
      const summary = end !== undefined && "rows" in end ? end : undefined;
      isComplete ||= summary !== undefined;
      yield { columns, rows, bytes: chunk.value.length, now, ...(summary !== undefined && { summary }) };
      if (end !== undefined && "error" in end) throw new CallError(end.error);
    }
  } finally {
    // A stream that has failed rejects the cancellation with the failure that is already reported.
    reader.cancel().catch(() => undefined);
  }
  if (!isComplete) throw unreachable();
}

function isRow(line: Line): line is Row {
  return Array.isArray(line);
}

export interface SqlResult {
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  readonly notes: readonly string[];
}

/** Returns a whole result, so the statement must limit its size. */
export async function querySql(sql: string, options?: SqlOptions): Promise<SqlResult> {
  const rows: Row[] = [];
  let last: ResultPart | undefined;
  for await (last of streamSql(sql, options)) for (const row of last.rows) rows.push(row);
  return { columns: last?.columns ?? [], rows, notes: last?.summary?.notes ?? [] };
}

/** Returns the cell of a column as text, which is empty for null. */
export type TextRow = (column: string) => string;

export function textRows({ columns, rows }: SqlResult): readonly TextRow[] {
  const names = columns.map(({ name }) => name);
  return rows.map((row) => (column) => String(row[names.indexOf(column)] ?? ""));
}

/** Quotes a text for SQL. */
export function sqlText(text: string): string {
  return `'${text.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
}
