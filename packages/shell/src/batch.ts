import type { Session } from "@ringtide/client";
import { RingtideError } from "@ringtide/common";
import { findStatements } from "@ringtide/sql";
import { type Position, runStatement, type ShellOptions } from "./statement.ts";

/** Longer than any node accepts, so a statement of this length must be unterminated. */
const MAX_STATEMENT_LENGTH = 16 * 1024 * 1024;

/** The number of statements that ran, and how many of them failed. */
export interface BatchOutcome {
  readonly run: number;
  readonly failed: number;
}

/**
 * Runs the statements of a text that arrives in pieces. Stops when the signal aborts, and at the first failure unless
 * `keepGoing` is set. The last statement needs no semicolon. Throws SQL_SYNTAX for an unterminated statement.
 */
export async function runBatch(
  session: Session,
  pieces: AsyncIterable<string>,
  options: ShellOptions,
  keepGoing: boolean,
  signal: AbortSignal,
): Promise<BatchOutcome> {
  let run = 0;
  let failed = 0;
  for await (const { text, start } of statementsOf(pieces)) {
    if (signal.aborted) break;
    run++;
    if (await runStatement(session, text, options, signal, { start })) continue;
    failed++;
    if (!keepGoing) break;
  }
  return { run, failed };
}

interface Placed {
  readonly text: string;
  readonly start: Position;
}

/** Splits only complete lines into statements, because a partial comment might not be recognized as a comment. */
async function* statementsOf(pieces: AsyncIterable<string>): AsyncGenerator<Placed> {
  let text = "";
  let start: Position = { line: 1, column: 1 };
  for await (const piece of pieces) {
    text += piece;
    if (piece.includes("\n")) {
      const lines = text.slice(0, text.lastIndexOf("\n") + 1);
      const { statements, rest } = findStatements(lines);
      yield* placed(lines, statements, start);
      start = moved(start, lines.slice(0, lines.length - rest.length));
      text = rest + text.slice(lines.length);
    }
    if (text.length > MAX_STATEMENT_LENGTH) {
      throw new RingtideError(
        "SQL_SYNTAX",
        `no end of statement within ${text.length} characters: a semicolon or a closing quote is missing`,
      );
    }
  }
  const { statements, rest } = findStatements(text);
  yield* placed(text, statements, start);
  if (rest.trim() !== "") yield { text: rest, start: moved(start, text.slice(0, text.length - rest.length)) };
}

function* placed(
  text: string,
  statements: readonly { readonly text: string; readonly offset: number }[],
  start: Position,
): Generator<Placed> {
  let at = 0;
  let position = start;
  for (const statement of statements) {
    position = moved(position, text.slice(at, statement.offset));
    at = statement.offset;
    yield { text: statement.text, start: position };
  }
}

/** Advances a position over a text. */
function moved({ line, column }: Position, text: string): Position {
  const lines = text.split("\n");
  const last = lines.at(-1) ?? "";
  return { line: line + lines.length - 1, column: lines.length === 1 ? column + last.length : last.length + 1 };
}
