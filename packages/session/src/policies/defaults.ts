import type { ClusterApi, ContinuousQuery } from "@ringtide/cluster";
import {
  databasePath,
  inPolicy,
  isPathPrivilege,
  isPrefixPath,
  listed,
  omittedDefaults,
  type PolicyMap,
  type PolicyOmission,
  pathOfScope,
  policyOfPath,
  RingtideError,
  splitPath,
  uncopiedDefaultText,
} from "@ringtide/common";
import type { Guard } from "../access/guard.ts";
import { on } from "../access/needs.ts";
import type { Principal } from "../access/principal.ts";
import { knownEverywhere } from "../admin/known-everywhere.ts";

const MAX_LISTED = 20;

/** What to do about each kind of object that omits a default policy. */
export const OMISSION_ADVICE = {
  alert: "grant its owner READ_TIMESERIES on the default policy, or create the alert again with that path",
  "continuous query": "create the query again, with the default policy as its source",
  export: "create another export for the default policy",
  subscription: "create another subscription for the default policy",
  grant: "grant the privileges on the default policy too, if they should apply there",
} as const;

/** A stored object that names a former default policy, and so misses the points that are written now. */
export interface AffectedObject {
  readonly kind: keyof typeof OMISSION_ADVICE;
  /** Such as `alert hot`. */
  readonly name: string;
  readonly owner: string | undefined;
  readonly omission: PolicyOmission;
  /** The patterns of an alert, a continuous query or a subscription. */
  readonly reads?: readonly string[];
  /** Set by `markStarved`: its result, or the code of the error that prevented one. */
  readonly isStarved?: boolean;
  readonly checkError?: string;
}

interface StoredPaths {
  readonly query: ContinuousQuery;
  readonly reads: readonly string[];
  readonly writes?: readonly string[];
}

interface DefaultsParts {
  readonly cluster: ClusterApi;
  readonly guard: Guard;
  readonly alerts: { paths(): readonly StoredPaths[] };
  readonly continuous: { paths(): readonly StoredPaths[] };
}

/** Finds the objects that a change of a default retention policy affects, and takes defaults from copied databases. */
export class DefaultPolicies {
  readonly #parts: DefaultsParts;

  constructor(parts: DefaultsParts) {
    this.#parts = parts;
  }

  isContinuousTarget(path: string): boolean {
    return this.#parts.continuous.paths().some(({ writes = [] }) => writes.some((one) => isPrefixPath(path, one)));
  }

  affected(map: PolicyMap = this.#parts.cluster.metaState.policies.map): readonly AffectedObject[] {
    if (map.size === 0) return [];
    return [
      ...affectedQueries("alert", this.#parts.alerts.paths(), map),
      ...affectedQueries("continuous query", this.#parts.continuous.paths(), map),
      ...this.#exports(map),
      ...this.#subscriptions(map),
      ...this.#grants("user", map),
      ...this.#grants("role", map),
    ];
  }

  *#exports(map: PolicyMap): Generator<AffectedObject> {
    const { tasks, deleted } = this.#parts.cluster.metaState.exports;
    const all = [...tasks, ...deleted.filter(({ isPaused }) => isPaused)];
    for (const { path, user, isArchive } of all)
      for (const omission of omittedDefaults([path], map)) {
        // A task has one path, so it takes another task to cover the default.
        const others = all.filter(
          (other) => (other.isArchive || !isArchive) && !isPrefixPath(omission.path, other.path),
        );
        const together = omittedDefaults([path, ...others.map((other) => other.path)], map);
        if (together.some((one) => one.path === omission.path))
          yield { kind: "export", name: `the ${isArchive ? "archive" : "export"} of ${path}`, owner: user, omission };
      }
  }

  /** Like an export task, a subscription has one pattern. */
  *#subscriptions(map: PolicyMap): Generator<AffectedObject> {
    const { subscriptions } = this.#parts.cluster.metaState;
    for (const { name, pattern, user } of subscriptions) {
      const owned = subscriptions.filter((other) => other.user === user).map((other) => other.pattern);
      const together = omittedDefaults(owned, map);
      for (const omission of omittedDefaults([pattern], map))
        if (together.some(({ path }) => path === omission.path))
          yield { kind: "subscription", name: `subscription ${name}`, owner: user, omission, reads: [pattern] };
    }
  }

  *#grants(grantee: "user" | "role", map: PolicyMap): Generator<AffectedObject> {
    const { access } = this.#parts.cluster.metaState;
    for (const name of grantee === "user" ? access.users : access.roles)
      for (const { path, privileges } of access.grantsTo(grantee, name)) {
        const [omission] = pathOfScope(path) === path ? omittedDefaults([path], map) : [];
        if (omission?.omittedDefault === undefined) continue;
        const there = inPolicy(path, omission.omittedDefault);
        const isCovered = privileges
          .filter(isPathPrivilege)
          .every((one) => (grantee === "user" ? access.may(name, one, there) : access.roleMay(name, one, there)));
        const owner = grantee === "user" ? name : undefined;
        if (!isCovered) yield { kind: "grant", name: `the grant to ${grantee} ${name} on ${path}`, owner, omission };
      }
  }

  /** Grants are visible with the privileges to list them, and other objects with MONITOR. */
  #maySee(user: string, { kind, owner }: AffectedObject): boolean {
    const listing = owner === undefined ? "LIST_ROLE" : "LIST_USER";
    return owner === user || this.#parts.cluster.metaState.access.may(user, kind === "grant" ? listing : "MONITOR");
  }

  /** Names what has covered the default policy at `formerPath`, and does not cover the current one. */
  notesOnChange(user: string, formerPath: string): readonly string[] {
    const { policies, feeds } = this.#parts.cluster.metaState;
    const { database } = policyOfPath(formerPath);
    const current = policies.map.get(database);
    if (current === undefined || current.defaultPath === formerPath) return [];
    // The meta state records former defaults only from cluster version 6 on.
    const map = new Map([[database, { ...current, formerDefaults: [...current.formerDefaults, formerPath] }]]);
    const byKind = Map.groupBy(this.affected(map), ({ kind }) => kind);
    const notes = Array.from(byKind, ([kind, objects]) => {
      const names = objects.map((one) => (this.#maySee(user, one) ? one.name : `another user's ${kind}`));
      return `the new default policy ${current.defaultPath} is not covered by ${listed([...new Set(names)], MAX_LISTED)}: ${OMISSION_ADVICE[kind]}`;
    });
    // Only the sync clients know their paths.
    if (current.paths.includes(formerPath) && feeds.some(({ settings }) => settings.kind === "sync"))
      notes.push(`if a sync client has ${formerPath} in sync_storage_groups, add ${current.defaultPath}`);
    return notes;
  }

  /**
   * Makes the policy at `path` the default, as it is in a backup, or in the cluster with the UUID `source`. A
   * default that a user or another source has chosen stays. Returns notes on what happened.
   */
  async copy(principal: Principal, path: string, source: string | undefined): Promise<readonly string[]> {
    const { cluster, guard } = this.#parts;
    const { metaState, coordinator } = cluster;
    if (splitPath(path).length !== 2) throw new RingtideError("PATH_INVALID", `${path} is not a retention policy`);
    const { database, policy } = policyOfPath(path);
    const what = `copying the default retention policy ${path}`;
    await guard.require(principal, on("SET_STORAGE_GROUP", [path, databasePath(database)]), what);
    await coordinator.catchUpMetaForWrite();
    const { policies } = metaState;
    if (policies.defaultOf(database) === policy) return [];
    const formerPath = policies.pathOf(database);
    if (policies.takesDefault(path, source)) {
      const command = { kind: "copyDefaultPolicy", path, source } as const;
      await guard.recorded(principal, "order", what, () => coordinator.writeMeta(undefined, command));
      await coordinator.catchUpMetaForWrite();
      await knownEverywhere(cluster, metaState.appliedIndex, "the default retention policy was changed");
    }
    if (policies.defaultOf(database) !== policy)
      return [uncopiedDefaultText(path, `the target keeps its own, ${formerPath}`)];
    return [
      `${path} is now the default retention policy in the target`,
      ...this.notesOnChange(principal.name, formerPath),
    ];
  }
}

function affectedQueries(
  kind: AffectedObject["kind"],
  stored: readonly StoredPaths[],
  map: PolicyMap,
): readonly AffectedObject[] {
  return stored.flatMap(({ query: { order, isOrphan }, reads }) =>
    omittedDefaults(reads, map).map((omission) => ({
      kind,
      name: `${kind} ${order.name}`,
      owner: isOrphan === true ? undefined : order.user,
      omission,
      reads,
    })),
  );
}
