import type { ResultRows } from "@ringtide/bulk";
import type { Result, Session } from "@ringtide/client";
import { firstWordOf, printable, printableMessage, type RingtideError } from "@ringtide/common";
import type { Answer } from "./answer.ts";
import type { Write } from "./format.ts";
import type { RowStyle } from "./printer.ts";
import { showUndoProgress } from "./undo-progress.ts";

export interface ShellOptions {
  readonly style: RowStyle;
  /** The read consistency, or undefined for the node's default. */
  readonly consistency: "strong" | "mid" | "weak" | undefined;
  /** Suppresses the warning about formulas in CSV output. */
  readonly isExact?: boolean;
  /** 0 selects the node's default. */
  readonly timeoutMs: number;
  /** Whether to print row counts and times with the results. */
  readonly chatty: boolean;
  /** Called when a statement is sent. The returned function is called when the response arrives. */
  readonly whileWaiting: () => () => void;
  /** Converts a thrown value to an error, and adds advice for the user. */
  readonly explained: (error: unknown) => RingtideError;
  /** The default printer, which a single statement can override. */
  readonly print: Print;
  /** Creates the destination for the output of the next statement. */
  readonly answer: () => Answer;
  /** Prints errors, notes and row counts. */
  readonly say: (text: string) => void;
}

/** Notes for results that the leader did not serve, which may be missing the latest writes. */
const SERVED: Readonly<Record<string, string>> = {
  local: "served by a replica that may be behind the leader",
  replica: "served by a replica that may be behind the leader",
};

/** A line and a column, both counted from 1. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** Turns a result into text. Returns the number of rows. */
export type Print = (
  result: ResultRows & Pick<Result, "losses">,
  style: RowStyle,
  write: Write,
  signal: AbortSignal,
) => Promise<number>;

/** Settings for a single statement. */
export interface StatementOptions {
  /** Where the statement begins in its file, so that errors can give positions in the file. */
  readonly start?: Position;
  readonly print?: Print;
}

/** Runs one statement and prints its result or error. Returns false if it failed. */
export async function runStatement(
  session: Session,
  sql: string,
  options: ShellOptions,
  signal: AbortSignal,
  { start, print = options.print }: StatementOptions = {},
): Promise<boolean> {
  const startedMs = performance.now();
  const { say, timeoutMs, consistency } = options;
  const answer = options.answer();
  const reading = AbortSignal.any([signal, answer.left]);
  const endWait = options.whileWaiting();
  const endProgress = firstWordOf(sql) === "UNDO" ? showUndoProgress(session, say) : undefined;
  try {
    const result = await session
      .execute(sql, {
        signal: reading,
        wantsSummary: options.chatty,
        ...(timeoutMs === 0 ? {} : { timeoutMs }),
        ...(consistency === undefined ? {} : { consistency }),
      })
      .finally(endWait)
      .finally(endProgress);
    const rows = await print(result, options.style, answer.write.bind(answer), reading);
    const time = elapsed(startedMs);
    const wasRead = await answer.end();
    sayAbout(result, options, [summary(result, rows), ...(wasRead ? [] : [time])]);
    return true;
  } catch (error) {
    const hasLeft = answer.left.aborted && !signal.aborted;
    await answer.end();
    if (hasLeft) return true;
    const failure = options.explained(error);
    say(`${failure.code}: ${printableMessage(placed(failure, start))}${hintOf(failure)}\n`);
    return false;
  }
}

/** Prints the notes on a result, and its row count and duration. */
function sayAbout(result: Result, { say, chatty, consistency }: ShellOptions, facts: readonly string[]): void {
  for (const note of result.notes) say(`note: ${printable(note)}\n`);
  if (result.losses.length > 0)
    say("warning: the result is not exact: it omits series or rounds values, as noted above\n");
  const served = SERVED[result.served];
  if (chatty) say(`${[...facts, ...(served === undefined ? [] : [served])].join(", ")}\n`);
  // Warn in every output format, unless the user asked for weak consistency.
  else if (served !== undefined && consistency !== "weak") say(`note: ${served}\n`);
}

/**
 * Translates the position in an error message from the statement to the file. An error without a position gets the
 * statement's line, unless that is line 1. Relies on the `line L:C: ` prefix of SQL errors.
 */
function placed({ message, details }: RingtideError, start: Position | undefined): string {
  if (start === undefined || (start.line === 1 && start.column === 1)) return message;
  const { line, column } = details;
  const own = `line ${String(line)}:${String(column)}: `;
  if (typeof line !== "number" || typeof column !== "number" || !message.startsWith(own))
    return start.line === 1 ? message : `line ${start.line}: ${message}`;
  const shownColumn = line === 1 ? start.column + column - 1 : column;
  return `line ${start.line + line - 1}:${shownColumn}: ${message.slice(own.length)}`;
}

/** Suggests --timeout, unless the query timed out because the client stopped reading. */
function hintOf({ code, details }: RingtideError): string {
  return code === "QUERY_TIMEOUT" && details["unreadMs"] === undefined ? "; use --timeout MS to allow more time" : "";
}

function summary(result: Result, rows: number): string {
  if (result.columns.length > 0) return `${rows} ${rows === 1 ? "row" : "rows"}`;
  return result.summary === "" ? "ok" : `ok, ${result.summary}`;
}

function elapsed(startedMs: number): string {
  const ms = performance.now() - startedMs;
  return ms < 1000 ? `${ms.toFixed(1)} ms` : `${(ms / 1000).toFixed(2)} s`;
}
