import { RingtideError, siteOf, withoutSite } from "@ringtide/common";
import type { StatementContext } from "../context.ts";

/**
 * Throws if sites have the database, or with `policy`, that policy of it. A statement that changes the cluster's own
 * policies would leave theirs as they are. `sql` returns the statement that has the effect on the path of a site.
 */
export function refuseForSites(
  { database, policy }: { readonly database: string; readonly policy?: string | undefined },
  sql: (path: string) => string,
  { caller: { node, principal } }: StatementContext,
): void {
  if (!node.cluster.metaState.databases.hasSites(database)) return;
  const found = node.cluster.metaState.databases.find(database);
  const policies = found?.policies.filter(
    ({ name }) => policy === undefined || name === (policy || found.defaultPolicy),
  );
  const path = policies?.flatMap(({ paths }) => paths).find((one) => withoutSite(one) !== one);
  if (path === undefined) return;
  const mayRead = node.sessions.may(principal, [{ privilege: "READ_TIMESERIES", path }]);
  const example = mayRead ? path : `root.${siteOf(path)?.key}:NAME${withoutSite(path).slice("root".length)}`;
  throw new RingtideError(
    "SQL_SEMANTIC",
    `sites sync to ${database}, and this statement does not apply to their copies: use SQL for each, as in ${sql(example)}`,
  );
}

export function ttlStatement(path: string): string {
  return `SET TTL TO ${path} 365d`;
}

export function dropStatement(path: string): string {
  return `DROP DATABASE ${path}`;
}
