/* DROP USER and REASSIGN OWNED: alert rules, continuous queries and subscriptions must keep an owner. */

import {
  type Access,
  type ContinuousQuery,
  queriesOfUser,
  ROOT_USER,
  requireFeature,
  type Subscription,
} from "@ringtide/cluster";
import {
  counted,
  hasCode,
  listed,
  Pacer,
  PathPattern,
  type PathPrivilege,
  type RequestId,
  RingtideError,
  saltOf,
  splitPath,
  supports,
} from "@ringtide/common";
import { plainNote, warningNote } from "@ringtide/query";
import type { StatementOf } from "../access/needs.ts";
import type { QueryUsage } from "../access/stored-queries.ts";
import { needsToSubscribe } from "../subscriptions.ts";
import type { Changed, Execution } from "./entry.ts";

const MAX_LISTED = 10;

export async function dropUser(
  statement: StatementOf<"dropUser">,
  id: RequestId | undefined,
  execution: Execution,
): Promise<Changed> {
  const { session, access, cluster } = execution;
  const { metaState, coordinator } = cluster;
  const { user } = statement;
  await coordinator.catchUpMetaForWrite();
  // Until the upgrade is complete, the meta group must apply the command as released nodes do, and cannot refuse it.
  const early = supports(metaState, "reassignedQueries") ? undefined : refusalToDrop(user, execution);
  if (early !== undefined) throw early;
  const dashboards = metaState.dashboards.list.filter(({ owner }) => owner === user).length;
  try {
    const { affected, notes } = await access.change(session, id, statement);
    const inherited = dashboards === 0 ? [] : [`root now owns ${counted(dashboards, "dashboard")} of user ${user}`];
    return { affected, notes: [...notes, ...inherited.map(plainNote)] };
  } catch (error) {
    if (!hasCode(error, "USER_OWNS_QUERIES")) throw error;
    await coordinator.catchUpMetaForWrite();
    throw refusalToDrop(user, execution) ?? error;
  }
}

/** Names the objects that the caller may see, and counts the others. */
function refusalToDrop(user: string, execution: Execution): RingtideError | undefined {
  const { session, cluster, alerts, continuous, subscriptions } = execution;
  const subscribed = cluster.metaState.subscriptions.filter((one) => one.user === user);
  const owned = queriesOfUser(cluster.metaState.scheduledQueries, user).filter(({ isOrphan }) => isOrphan !== true);
  if (owned.length + subscribed.length === 0 || user === ROOT_USER) return undefined;
  const visible = owned.filter((query) => (query.alert ? alerts : continuous).access.maySee(session, query));
  const hidden = owned.length - visible.length;
  const visibleSubscribed = subscribed.filter((one) => subscriptions.maySee(session.principal, one));
  const hiddenSubscribed = subscribed.length - visibleSubscribed.length;
  const titles = [...visible.map(titleOf), ...visibleSubscribed.map(subscriptionTitle)];
  const parts = [
    ...(titles.length === 0 ? [] : [listed(titles, MAX_LISTED)]),
    ...(hidden === 0 ? [] : [`${hidden} of the alerts and continuous queries that you may not see`]),
    ...(hiddenSubscribed === 0 ? [] : [`${counted(hiddenSubscribed, "subscription")} that you may not see`]),
  ];
  const reassign = `the SQL statement REASSIGN OWNED BY ${quotedName(user)} TO new_owner`;
  const advice = supports(cluster.metaState, "reassignedQueries")
    ? `first run ${reassign}, or drop them`
    : `first drop them and create them as another user, or finish the upgrade and run ${reassign}`;
  return new RingtideError("USER_OWNS_QUERIES", `dropping user ${user} would stop ${parts.join(", and ")}: ${advice}`);
}

export async function reassignOwned(
  { from, to }: StatementOf<"reassignOwned">,
  id: RequestId | undefined,
  execution: Execution,
): Promise<Changed> {
  const { cluster, alerts, continuous } = execution;
  const { metaState, coordinator } = cluster;
  await coordinator.catchUpMetaForWrite();
  await requireFeature(cluster, "reassignedQueries", "alerts and continuous queries can be reassigned");
  if (!metaState.access.hasUser(to)) throw new RingtideError("ACCESS_NOT_FOUND", `there is no user ${to}`);
  const salt = saltOf(metaState.access.credentialOf(to) ?? "");
  const moved = queriesOfUser(metaState.scheduledQueries, from).filter(({ isOrphan }) => from !== to || isOrphan);
  const pacer = new Pacer(coordinator.writeDeadline().clock);
  const resumed: string[] = [];
  for (const query of moved) {
    if (pacer.isDue) await pacer.pace();
    const kind = query.alert === undefined ? continuous : alerts;
    if (!checkNewOwner(query, kind.usageOf(query), to, execution)) resumed.push(titleOf(query));
  }
  const subscribed = metaState.subscriptions.filter(({ user }) => user === from && from !== to);
  for (const subscription of subscribed) {
    const missing = execution.guard.rights.missing(to, needsToSubscribe(subscription.pattern));
    if (missing !== undefined) throw lacking(to, missing.privilege, missing.path, subscriptionTitle(subscription));
  }
  // The command is sent even if there is nothing to move: it may be a retry, which must get its original outcome.
  const checked = moved.map(({ place, order }) => ({ place, created: order.created }));
  const { affected } = await coordinator.writeMeta(id, { kind: "reassignQueries", from, to, salt, checked });
  const titles = [...moved.map(titleOf), ...subscribed.map(subscriptionTitle)];
  const notes = [
    ...(titles.length === 0 ? [] : [`user ${to} now owns ${listed(titles, MAX_LISTED)}`]),
    ...(affected === 0 ? [`user ${from} has no alerts, continuous queries or subscriptions to reassign`] : []),
  ].map(plainNote);
  if (resumed.length > 0)
    notes.push(
      warningNote(
        `${from} could no longer run ${listed(resumed, MAX_LISTED)}. Runs now resume, on all matching series that ${to} has privileges for`,
      ),
    );
  return { affected, notes };
}

/**
 * Throws unless the user could create the query, and its runs would cover the same series as before. Returns false if
 * the former owner cannot run it, so that there is nothing to compare with.
 */
function checkNewOwner(
  query: ContinuousQuery,
  { needs, reads, writes }: QueryUsage,
  user: string,
  { cluster, guard }: Execution,
): boolean {
  const { access } = cluster.metaState;
  const former = query.order.user;
  const lacks = (privilege: string, path: string | undefined): RingtideError =>
    lacking(user, privilege, path, titleOf(query));
  const missing = guard.rights.missing(user, [{ privilege: "CREATE_CONTINUOUS_QUERY" }, ...needs]);
  if (missing !== undefined) throw lacks(missing.privilege, missing.path);
  if (query.isOrphan === true || guard.rights.missing(former, needs) !== undefined) return false;
  for (const [privilege, patterns] of [["READ_TIMESERIES", reads] as const, ["INSERT_TIMESERIES", writes] as const])
    for (const text of patterns) {
      const pattern = new PathPattern(text);
      const lost = coveredPaths(access, former, privilege, pattern).find((path) => !access.may(user, privilege, path));
      if (lost !== undefined) throw lacks(privilege, lost);
      // Otherwise a query with wildcards could copy series that its creator may not read to a readable target.
      const gained = coveredPaths(access, user, privilege, pattern).find(
        (path) => !access.may(former, privilege, path),
      );
      if (gained !== undefined)
        throw notReassigned(
          user,
          `has ${privilege} on ${gained} and ${former} has not, so ${text} in ${titleOf(query)} would cover more series: choose a user with the same privileges, grant it to ${former} first, or create the query again`,
        );
    }
  return true;
}

function notReassigned(user: string, reason: string): RingtideError {
  return new RingtideError("ACCESS_INVALID", `nothing was reassigned, because user ${user} ${reason}`);
}

function lacking(user: string, privilege: string, path: string | undefined, title: string): RingtideError {
  const where = path === undefined ? "" : ` on ${path}`;
  return notReassigned(user, `lacks ${privilege}${where}, which ${title} needs: grant it, or choose another user`);
}

/** Returns the paths on which the user has the privilege, and below which the pattern may match series. */
function coveredPaths(access: Access, user: string, privilege: PathPrivilege, pattern: PathPattern): readonly string[] {
  const { prefixPath } = pattern;
  if (access.may(user, privilege, prefixPath)) return [prefixPath];
  return access.allowedPaths(user, privilege, prefixPath).filter((path) => mayMatchBelow(pattern, splitPath(path)));
}

function mayMatchBelow(pattern: PathPattern, path: readonly string[]): boolean {
  const deep = pattern.nodes.indexOf("**");
  const fixedDepth = deep < 0 ? pattern.nodes.length : deep;
  return path.slice(0, fixedDepth).every((node, depth) => pattern.matchesNode(depth, node));
}

function titleOf({ order, alert }: ContinuousQuery): string {
  return `${alert === undefined ? "continuous query" : "alert"} ${order.name}`;
}

function subscriptionTitle({ name }: Subscription): string {
  return `subscription ${name}`;
}

function quotedName(name: string): string {
  return /^[a-z_]\w*$/i.test(name) ? name : `'${name.replaceAll("'", "''")}'`;
}
