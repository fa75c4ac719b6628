import { databasePath, hasCode, RingtideError } from "@ringtide/common";
import type { Caller, DoorHost } from "@ringtide/session";
import type { CreateDatabase } from "../ast.ts";
import type { StatementContext } from "../context.ts";

/** Creates the storage group unless it exists. */
export async function createDatabase(
  { name, policy, options }: CreateDatabase,
  context: StatementContext,
): Promise<void> {
  const { host, caller, signal } = context;
  if (name === "") throw new RingtideError("SQL_SEMANTIC", "invalid name");
  if (options?.duration) throw new RingtideError("UNSUPPORTED", "WITH DURATION is not supported: use SET TTL");
  const path = databasePath(name, policy);
  await caller.node.sessions.shared.inTime(create(path, host, caller, signal));
  if (path !== databasePath(name))
    context.warn(`the default retention policy is always autogen: name ${policy} in writes and queries`);
}

/** Telegraf creates its database at every start. A user who may insert there could also create it by inserting. */
async function create(path: string, host: DoorHost, { principal, node }: Caller, signal: AbortSignal): Promise<void> {
  const { sessions, cluster } = node;
  const mayInsert = sessions.mayInsert(principal, path);
  if (mayInsert && cluster.metaState.storageGroupOf(path) !== undefined) return;
  try {
    if (mayInsert && host.config.enableAutoCreateSchema) await cluster.data.createStorageGroupFor(path, true);
    else {
      const session = sessions.requestSession({ session: 0, principal, zone: "" });
      const how = { statementId: 1, numbering: undefined, timeoutMs: 0, consistency: undefined, signal };
      await sessions.execute(session, { ...how, sql: `CREATE DATABASE ${path}` });
    }
  } catch (error) {
    if (!hasCode(error, "STORAGE_GROUP_EXISTS")) throw error;
  }
}
