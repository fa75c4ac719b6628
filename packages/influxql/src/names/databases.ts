import { databasePath, RingtideError } from "@ringtide/common";
import { listedName } from "@ringtide/query";
import { type Query, summaryRows } from "./summary.ts";

export const DEFAULT_POLICY = "autogen";

export interface PolicyName {
  readonly database: string;
  readonly policy: string;
}

/** A node below root, as a retention policy of a database. */
export interface Policy extends PolicyName {
  readonly path: string;
  readonly ttlMs: number | undefined;
}

/** Splits a name such as `db/rp`, which is how `databasePath` stores a policy. */
function split(name: string): PolicyName {
  const slash = name.indexOf("/", 1);
  if (slash < 0) return { database: name, policy: DEFAULT_POLICY };
  return { database: name.slice(0, slash), policy: name.slice(slash + 1) || DEFAULT_POLICY };
}

/** Like a write, a query may name its policy in the database, as in `db/rp`. */
export function policyName(database: string, policy = ""): PolicyName {
  if (database === "") throw new RingtideError("SQL_SEMANTIC", "database name required");
  return split(policy === "" || policy === DEFAULT_POLICY ? database : `${database}/${policy}`);
}

/** Lists the policies of which the user may read some part. */
export async function listPolicies(query: Query): Promise<readonly Policy[]> {
  const policies: Policy[] = [];
  for await (const rows of summaryRows(query, { of: "databases", databases: ["root"] }))
    for (const { parts, details } of rows) {
      const node = parts[0] as string;
      const ttlMs = details === undefined ? undefined : Number(details);
      policies.push({ ...split(listedName(node)), path: `root.${node}`, ttlMs });
    }
  return policies;
}

/**
 * Returns the policies of a database. Throws if there is no such database or `policy`. A user who may not read there
 * gets NO_PERMISSION instead, whether it exists or not.
 */
export async function policiesOf(query: Query, { database, policy }: PolicyName): Promise<readonly Policy[]> {
  const policies = (await listPolicies(query)).filter((one) => one.database === database);
  if (policies.length > 0 && (policy === DEFAULT_POLICY || policies.some((one) => one.policy === policy)))
    return policies;
  await Array.fromAsync(
    summaryRows(query, { of: "names", databases: [databasePath(database, policy)], measurements: [] }),
  );
  const message = policies.length === 0 ? `database not found: ${database}` : `retention policy not found: ${policy}`;
  throw new RingtideError("STORAGE_GROUP_NOT_FOUND", message);
}

/** The paths of one policy. There are several only if SQL has written the same name with and without quotes. */
export async function pathsOf(query: Query, name: PolicyName): Promise<readonly string[]> {
  return (await policiesOf(query, name)).filter(({ policy }) => policy === name.policy).map(({ path }) => path);
}
