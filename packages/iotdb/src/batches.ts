import { Pacer } from "@ringtide/common";
import type { WrittenRow } from "@ringtide/engine";
import type { Statement } from "@ringtide/sql";
import type { ClientSession } from "./client-session.ts";
import type { ClientConnection } from "./connection.ts";
import type { Status } from "./generated/messages.ts";
import { isQuery } from "./queries.ts";
import { insertTogether, MAX_TOGETHER } from "./row-inserts.ts";
import { SUCCESS } from "./status.ts";

/** Executes statements in order, each with its own status. Consecutive INSERTs are written together. */
export async function executeBatch(client: ClientConnection, statements: readonly string[]): Promise<Status> {
  const { session, statuses } = client;
  const pacer = new Pacer(client.options.clock);
  const outcomes: Status[] = [];
  let inserts: (readonly WrittenRow[])[] = [];
  let areAligned = false;
  const writeInserts = async () => {
    if (inserts.length > 0) outcomes.push(...(await insertTogether(client, inserts, areAligned)));
    inserts = [];
  };
  for (const sql of statements) {
    await pacer.pace();
    const item = await itemOf(session, sql);
    const rows = "statement" in item ? rowsOf(item.statement) : undefined;
    const isAligned = "statement" in item && item.statement.kind === "insert" && item.statement.isAligned === true;
    if (rows === undefined || inserts.length === MAX_TOGETHER || isAligned !== areAligned) await writeInserts();
    areAligned = isAligned;
    if (rows !== undefined) inserts.push(rows);
    else outcomes.push("status" in item ? item.status : await execute(session, item.statement, sql));
  }
  await writeInserts();
  return statuses.ofParts(outcomes);
}

/** Parses a statement of a batch, or returns the status that rejects it. */
async function itemOf(
  session: ClientSession,
  sql: string,
): Promise<{ readonly statement: Statement } | { readonly status: Status }> {
  try {
    const statement = await session.parse(sql);
    // A batch returns no rows, so the only copy of a new token would be lost.
    const isRefused =
      statement.kind === "createToken" ||
      (isQuery(statement, session.dialect) && session.dialect.writes.separatesQueries);
    return isRefused ? { status: session.statuses.queryInBatch() } : { statement };
  } catch (error) {
    return { status: session.statuses.of(error) };
  }
}

/** Returns the rows of an INSERT with only literal timestamps, or undefined for any other statement. */
function rowsOf(statement: Statement): readonly WrittenRow[] | undefined {
  if (statement.kind !== "insert") return undefined;
  const { device, measurements } = statement;
  const rows = statement.rows.flatMap(({ time, values }) =>
    time?.kind === "ticks" && values.every((value) => value.kind !== "now")
      ? [{ device, measurements, values, time: time.value }]
      : [],
  );
  return rows.length === statement.rows.length ? rows : undefined;
}

async function execute(session: ClientSession, statement: Statement, sql: string): Promise<Status> {
  try {
    const result = await session.perform(statement, sql);
    // A batch response cannot carry rows.
    if (result.kind === "rows") await result.rows.batches[Symbol.asyncIterator]().return?.();
    return SUCCESS;
  } catch (error) {
    return session.statuses.of(error);
  }
}
