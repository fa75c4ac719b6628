import { requireWritable } from "@ringtide/cluster";
import { type Statement, withoutPasswords } from "@ringtide/sql";
import type { Need } from "./access/needs.ts";
import type { StatementResult } from "./requests.ts";
import { CLUSTER_STATEMENTS } from "./statements/cluster.ts";
import { DATA_STATEMENTS } from "./statements/data.ts";
import { DATABASE_STATEMENTS } from "./statements/databases.ts";
import type { Entries, Entry, Execution } from "./statements/entry.ts";
import { SCHEMA_STATEMENTS } from "./statements/schema.ts";
import { STORED_QUERY_STATEMENTS } from "./statements/stored-queries.ts";
import { SUBSCRIPTION_STATEMENTS } from "./statements/subscriptions.ts";
import { USER_STATEMENTS } from "./statements/users.ts";

/** A kind of statement without an entry is a compile error here. */
export const STATEMENT_ENTRIES: Entries = {
  ...DATA_STATEMENTS,
  ...SCHEMA_STATEMENTS,
  ...DATABASE_STATEMENTS,
  ...CLUSTER_STATEMENTS,
  ...USER_STATEMENTS,
  ...STORED_QUERY_STATEMENTS,
  ...SUBSCRIPTION_STATEMENTS,
};

function entryOf({ kind }: Statement): Entry<Statement> {
  return STATEMENT_ENTRIES[kind] as Entry<Statement>;
}

export function needsOf(statement: Statement, user: string): readonly Need[] {
  return entryOf(statement).needs(statement, user);
}

export function changesNothing(statement: Statement): boolean {
  return entryOf(statement).effect === "read";
}

/** Applies the read-only mode, the user's limits and the audit log. The caller has checked the privileges. */
export function execute(statement: Statement, execution: Execution): Promise<StatementResult> {
  const { session, request, guard, cluster } = execution;
  const entry = entryOf(statement);
  if (entry.effect === "write" && !entry.checksReadOnly) requireWritable(cluster.metaState);
  const run = async (): Promise<StatementResult> => await entry.execute(statement, execution);
  const audited = (): Promise<StatementResult> => {
    if (entry.audit === undefined) return run();
    return guard.recorded(session.principal, entry.audit, withoutPasswords(request.sql, session.dialect.syntax), run);
  };
  if (entry.bypassesLimits) return audited();
  return guard.limited(session, statement.kind === "insert" ? request.sql.length : 0, audited);
}
