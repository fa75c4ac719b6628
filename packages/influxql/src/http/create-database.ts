import { databasePath, hasCode } from "@ringtide/common";
import { type HttpRequest, mayBeFromBrowser } from "@ringtide/http";
import type { Caller, DoorHost } from "@ringtide/session";
import type { CreateDatabase } from "../ast.ts";

/**
 * InfluxDB runs CREATE DATABASE over GET too, and `query()` of its Java and Python clients relies on that. But any web
 * page can make a browser send a GET without an Origin. It cannot add this content type.
 */
export function mayCreate(request: HttpRequest): boolean {
  return (
    request.method === "POST" || request.header("content-type") === "application/json" || !mayBeFromBrowser(request)
  );
}

/** Creates the storage group unless it exists. Returns warnings for the client. */
export async function createDatabase(
  { name, policy }: CreateDatabase,
  host: DoorHost,
  caller: Caller,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const path = databasePath(name, policy);
  await caller.node.sessions.shared.inTime(create(path, host, caller, signal));
  if (path === databasePath(name)) return [];
  return [`the default retention policy is always autogen: name ${policy} in writes and queries`];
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
