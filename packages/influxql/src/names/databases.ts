import {
  AUTOGEN,
  databasePath,
  isPrefixPath,
  isSitePath,
  type PolicyDatabase,
  RingtideError,
  siteOf,
  splitBucket,
} from "@ringtide/common";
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

/** Returns the paths of all policies of a database. Throws like `requireDatabase` and `refuseMerged`. */
export async function policiesOf(query: Query, name: PolicyName): Promise<readonly Policy[]> {
  const { policies, mergedPaths } = await requireDatabase(query, name);
  const all = policies.flatMap(({ name: policy, paths }) =>
    paths.map((path) => ({ database: name.database, policy, path })),
  );
  refuseMerged(
    all.map(({ path }) => path),
    mergedPaths,
  );
  return all;
}

/** The paths of one policy. */
export interface PolicyScope extends Pick<PolicyDatabase, "mergedPaths"> {
  readonly paths: readonly string[];
}

/** Returns the paths of one policy. Also throws if that is the default policy, and it was dropped. */
export async function pathsOf(query: Query, name: PolicyName): Promise<PolicyScope> {
  const database = await requireDatabase(query, name);
  const { policies, defaultPolicy, sites, mergedPaths = [] } = database;
  const policy = name.policy || defaultPolicy;
  const paths =
    name.policy === "" && sites !== undefined
      ? defaultsOf(database).map(({ path }) => path)
      : policies.find((one) => one.name === policy)?.paths;
  if (paths === undefined) return pathsOf(query, { ...name, policy });
  refuseMerged(paths, mergedPaths);
  return { paths, mergedPaths };
}

/** Throws if the policy does not exist. It does not need to know the default of a site. */
export async function requirePolicy(query: Query, name: PolicyName): Promise<void> {
  const { defaultPolicy, sites } = await requireDatabase(query, name);
  if (name.policy === "" && sites === undefined) await requireDatabase(query, { ...name, policy: defaultPolicy });
}

/** Returns the default policy of the cluster and of each site. Throws if that of a site is unknown. */
export function defaultsOf({ name: database, policies, defaultPolicy, sites }: PolicyDatabase): readonly Policy[] {
  const ofSites = new Map(sites?.map((site) => [site.path, site.defaultPolicy]));
  const isDefault = ({ path, policy }: Policy): boolean => {
    const site = siteOf(path)?.path;
    const chosen = site === undefined ? defaultPolicy : ofSites.get(site);
    if (chosen !== undefined) return chosen === policy;
    throw new RingtideError(
      "SQL_SEMANTIC",
      `${site} has several retention policies of ${database}, and has not reported its default: name a policy, or upgrade the site's sync clients`,
    );
  };
  return policies
    .flatMap(({ name, paths }) => paths.map((path) => ({ database, policy: name, path })))
    .filter(isDefault);
}

/** Throws if one of the paths is at or below a path under which another cluster's databases look like measurements. */
export function refuseMerged(paths: readonly string[], mergedPaths: readonly string[] = []): void {
  const merged = mergedPaths.find((top) => paths.some((path) => isPrefixPath(top, path)));
  if (merged === undefined) return;
  throw new RingtideError(
    "SQL_SEMANTIC",
    isSitePath(merged)
      ? `InfluxQL reads the databases below ${merged} once all nodes are upgraded, and only if that path is not itself a database: use SQL`
      : `${merged} holds the databases of another cluster, whose measurements InfluxQL would merge: use SQL, or move them to a path such as root.site:NAME (docs/many-sites.md)`,
  );
}

/** Like `refuseMerged`, for a measurement, which may also contain such a path. */
export function refuseMergedMeasurement(devices: readonly string[], mergedPaths: readonly string[] = []): void {
  if (mergedPaths.length === 0) return;
  const tops = devices.filter((pattern) => pattern.endsWith(".**")).map((pattern) => pattern.slice(0, -".**".length));
  refuseMerged(
    mergedPaths.filter((merged) => tops.some((top) => isPrefixPath(top, merged))),
    mergedPaths,
  );
}
