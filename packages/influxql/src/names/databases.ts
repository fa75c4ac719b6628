import { AUTOGEN, databasePath, type PolicyDatabase, RingtideError, siteOf, splitBucket } from "@ringtide/common";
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

/** Returns the paths of all policies of a database. Throws like `requireDatabase` and `refuseUnreadable`. */
export async function policiesOf(query: Query, name: PolicyName): Promise<readonly Policy[]> {
  const database = await requireDatabase(query, name);
  const all = policiesIn(database);
  refuseUnreadable(
    all.map(({ path }) => path),
    database,
  );
  return all;
}

function policiesIn({ name: database, policies }: PolicyDatabase): readonly Policy[] {
  return policies.flatMap(({ name, paths }) => paths.map((path) => ({ database, policy: name, path })));
}

/** The paths of one policy. */
export interface PolicyScope extends Pick<PolicyDatabase, "sourceTrees"> {
  readonly paths: readonly string[];
  /** The sites whose default policy is meant, but unknown. `paths` has all their policies. */
  readonly undecidedSites?: readonly string[];
}

/** Returns the paths of one policy. Also throws if that is the default policy, and it was dropped. */
export async function pathsOf(query: Query, name: PolicyName): Promise<PolicyScope> {
  const database = await requireDatabase(query, name);
  const { policies, defaultPolicy, sites, sourceTrees } = database;
  const policy = name.policy || defaultPolicy;
  const defaults = name.policy === "" && sites !== undefined ? defaultsOf(database) : undefined;
  const paths =
    defaults === undefined
      ? policies.find((one) => one.name === policy)?.paths
      : [...defaults.known, ...defaults.undecided].map(({ path }) => path);
  if (paths === undefined) return pathsOf(query, { ...name, policy });
  refuseUnreadable(paths, database);
  const undecidedSites = defaults?.undecidedSites ?? [];
  return { paths, ...(sourceTrees && { sourceTrees }), ...(undecidedSites.length > 0 && { undecidedSites }) };
}

/** Throws if the policy does not exist. It does not need to know the default of a site. */
export async function requirePolicy(query: Query, name: PolicyName): Promise<void> {
  const { defaultPolicy, sites } = await requireDatabase(query, name);
  if (name.policy === "" && sites === undefined) await requireDatabase(query, { ...name, policy: defaultPolicy });
}

interface Defaults {
  /** The default policy of the cluster, and of each site that has reported its own or has only one. */
  readonly known: readonly Policy[];
  /** The other sites, and all their policies. */
  readonly undecidedSites: readonly string[];
  readonly undecided: readonly Policy[];
}

export function defaultsOf(database: PolicyDatabase): Defaults {
  const ofSites = new Map(database.sites?.map((site) => [site.path, site.defaultPolicy]));
  const { known = [], undecided = [] } = Object.groupBy(policiesIn(database), ({ path, policy }) => {
    const site = siteOf(path)?.path;
    const chosen = site === undefined ? database.defaultPolicy : ofSites.get(site);
    return chosen === undefined ? "undecided" : chosen === policy ? "known" : "others";
  });
  return { known, undecided, undecidedSites: [...new Set(undecided.flatMap(({ path }) => siteOf(path)?.path ?? []))] };
}

export function unknownDefault(site: string): RingtideError {
  return new RingtideError(
    "SQL_SEMANTIC",
    `${site} has several retention policies of this database, and has not reported its default: name a policy, exclude the site in WHERE, or upgrade its sync clients`,
  );
}

/** Throws if one of the paths denotes a site whose databases would look like measurements. */
export function refuseUnreadable(paths: readonly string[], database: PolicyDatabase | undefined): void {
  const site = database?.unreadableSites?.find((path) => paths.includes(path));
  if (site === undefined) return;
  throw new RingtideError(
    "SQL_SEMANTIC",
    `InfluxQL reads the databases below ${site} once all nodes are upgraded, and only if that path is not itself a database: use SQL`,
  );
}
