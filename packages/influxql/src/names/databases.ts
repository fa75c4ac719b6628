import { AUTOGEN, databasePath, type PolicyDatabase, RingtideError, splitBucket } from "@ringtide/common";
import { type Query, summaryRows } from "./summary.ts";

export interface PolicyName {
  readonly database: string;
  /** Empty for the default policy. */
  readonly policy: string;
}

/** A node below root, as a retention policy of a database. */
interface Policy extends PolicyName {
  readonly path: string;
}

/** Like a write, a query may name its policy in the database, as in `db/rp`. */
export function policyName(database: string, policy = ""): PolicyName {
  if (database === "") throw new RingtideError("SQL_SEMANTIC", "database name required");
  if (policy !== "" && policy !== AUTOGEN) return splitBucket(`${database}/${policy}`);
  const bucket = splitBucket(database);
  return { database: bucket.database, policy: bucket.policy || policy };
}

/** Lists all databases or the named one, with the policies of which the user may read some part. */
export async function listDatabases(query: Query, databaseName?: string): Promise<readonly PolicyDatabase[]> {
  const chunks = await Array.fromAsync(summaryRows(query, { of: "databases", databases: ["root"], databaseName }));
  return chunks.flat().map(({ details }) => JSON.parse(details as string) as PolicyDatabase);
}

/**
 * Throws if there is no such database, or if `policy` is named and does not exist. A user who may not read there gets
 * NO_PERMISSION instead, whether it exists or not.
 */
export async function requireDatabase(query: Query, { database, policy }: PolicyName): Promise<PolicyDatabase> {
  const [found] = await listDatabases(query, database);
  if (found !== undefined && (policy === "" || found.policies.some(({ name }) => name === policy))) return found;
  await Array.fromAsync(
    summaryRows(query, { of: "names", databases: [databasePath(database, policy)], measurements: [] }),
  );
  const message = found === undefined ? `database not found: ${database}` : `retention policy not found: ${policy}`;
  throw new RingtideError("STORAGE_GROUP_NOT_FOUND", message);
}

/** Returns the paths of all policies of a database. Throws like `requireDatabase`. */
export async function policiesOf(query: Query, name: PolicyName): Promise<readonly Policy[]> {
  const { policies } = await requireDatabase(query, name);
  return policies.flatMap(({ name: policy, paths }) =>
    paths.map((path) => ({ database: name.database, policy, path })),
  );
}

/** Returns the paths of one policy. Also throws if that is the default policy, and it was dropped. */
export async function pathsOf(query: Query, name: PolicyName): Promise<readonly string[]> {
  const { policies, defaultPolicy } = await requireDatabase(query, name);
  const policy = name.policy || defaultPolicy;
  return policies.find((one) => one.name === policy)?.paths ?? pathsOf(query, { ...name, policy });
}
