import type { Session } from "@ringtide/client";
import { printable } from "@ringtide/common";
import { complete } from "@ringtide/sql";
import { valueAt } from "@ringtide/tsfile";
import { COMMANDS } from "./commands.ts";

const PATH_TAIL = /\broot\.[\w.\-:@#$%&+/\u0080-\uffff]*$|(?<![\w.\-:@#$%])[\w.\-:@#$%]*$/;
const MAX_PATHS = 200;
const TIMEOUT_MS = 2000;

type Complete = (line: string, done: (error: Error | null, result: [string[], string]) => void) => void;

/**
 * Completes keywords from the grammar, and paths by querying the node. `before` returns the earlier lines of the
 * statement.
 */
export function completer(session: Session, before: () => string): Complete {
  return (typed, done) => {
    const line = before() === "" && typed.startsWith("\\") ? statementOf(typed) : typed;
    if (line === undefined) return done(null, [commandsLike(typed), typed]);
    const word = PATH_TAIL.exec(line)?.[0] ?? "";
    const { keywords, path } = complete(before() + line.slice(0, line.length - word.length));
    const matching = keywords
      .filter((keyword) => keyword.startsWith(word.toUpperCase()))
      .map((keyword) => (keyword.endsWith("(") ? keyword : `${keyword} `));
    if (!path && !word.startsWith("root")) return done(null, [matching, word]);
    childPaths(session, word).then(
      (paths) => done(null, [[...matching, ...paths], word]),
      () => done(null, [matching, word]), // the query failed: complete only keywords
    );
  };
}

/** Expands a backslash command to its SQL. Returns undefined while the command name is still being typed. */
function statementOf(typed: string): string | undefined {
  const end = typed.search(/\s/);
  return end < 0 ? undefined : `${COMMANDS.get(typed.slice(0, end)) ?? ""}${typed.slice(end).trimStart()}`;
}

const commandsLike = (typed: string): string[] => [...COMMANDS.keys()].filter((name) => name.startsWith(typed));

async function childPaths(session: Session, word: string): Promise<string[]> {
  const lastDot = word.lastIndexOf(".");
  if (lastDot < 0) return "root".startsWith(word) ? ["root."] : [];
  const result = await session.execute(`SHOW CHILD PATHS ${word.slice(0, lastDot)}`, { timeoutMs: TIMEOUT_MS });
  const found: string[] = [];
  for await (const batch of result.batches()) {
    const column = batch.columns[0];
    if (column === undefined) continue;
    for (let row = 0; row < batch.rows && found.length < MAX_PATHS; row++) {
      const path = String(valueAt(column, row));
      // Skip names with control characters, which the terminal would interpret.
      if (path.startsWith(word) && path === printable(path)) found.push(path);
    }
  }
  return found;
}
