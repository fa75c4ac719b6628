import {
  databasePath,
  PathPattern,
  type PathPrivilege,
  type Privilege,
  policyOfPath,
  splitSeries,
} from "@ringtide/common";
import { readPaths } from "@ringtide/query";
import {
  fixedTargets,
  hasKeyedTargets,
  hasPlaceholder,
  type PathText,
  type SelectIntoStatement,
  type SelectStatement,
  type Statement,
  setIntoOf,
} from "@ringtide/sql";

/** A privilege that a call needs. If `path` has wildcards, everything that it matches must be allowed. */
export type Need = NeedOfAll | NeedOfSome;

interface NeedOfAll {
  readonly privilege: Privilege;
  readonly path?: string;
  readonly isList?: false;
}

/** A listing needs the privilege on only part of what its path matches, and omits the rest. */
interface NeedOfSome {
  readonly privilege: "READ_TIMESERIES";
  readonly path: string;
  readonly isList: true;
}

export type StatementOf<Kind, Each = Statement> = Each extends { readonly kind: infer Known }
  ? Kind extends Known
    ? Each
    : never
  : never;

/** The privileges for each statement. The caller, `user`, may view their own account and change its password. */
export type Needs = {
  readonly [Kind in Statement["kind"]]: (statement: StatementOf<Kind>, user: string) => readonly Need[];
};

const EVERYTHING = "root";

export function on(privilege: PathPrivilege, paths: readonly string[]): readonly Need[] {
  return paths.map((path) => ({ privilege, path }));
}

/** Setting an alias needs the privilege on the whole device, because it redirects what others write to that name. */
function reachOf(series: string, alias: string | undefined): string {
  return alias === undefined ? series : splitSeries(series).device;
}

function textsOf(paths: readonly PathText[]): readonly string[] {
  return paths.map(({ text }) => text);
}

export function lists(paths: readonly string[]): readonly Need[] {
  return paths.map((path) => ({ privilege: "READ_TIMESERIES", path, isList: true }));
}

const listsPath = ({ path }: { readonly path: PathText | undefined }) => lists([path?.text ?? EVERYTHING]);
const needs = (privilege: Privilege) => () => [{ privilege }];

const reads = (statement: SelectStatement) =>
  readPaths(statement).flatMap((path) =>
    new PathPattern(path).isExact ? on("READ_TIMESERIES", [path]) : lists([path]),
  );

function copies({ select, into, asLines }: SelectIntoStatement): readonly Need[] {
  if (!hasKeyedTargets(select)) return [...reads(select), ...on("INSERT_TIMESERIES", fixedTargets(into))];
  // The data decides the tags of the targets, so the user must be allowed to write any of them.
  const { parent } = setIntoOf({ select, into });
  const isFixed = asLines !== undefined || !parent.some(hasPlaceholder);
  return [...reads(select), ...on("INSERT_TIMESERIES", isFixed ? [parent.join(".")] : [])];
}

/** A deletion by tag also needs DELETE_TIMESERIES, on the part that the user may read; see `tags/tag-deletions.ts`. */
function deletes({ paths, tagCondition }: StatementOf<"deleteData" | "deleteTimeseries">): readonly Need[] {
  return tagCondition === undefined ? on("DELETE_TIMESERIES", textsOf(paths)) : lists(textsOf(paths));
}

/** The default policy decides where others read and write, so choosing it needs the privilege on the database too. */
function changesPolicy({ change: { path, isDefault }, isByWriter }: StatementOf<"createPolicy">): readonly Need[] {
  const paths = isDefault ? [path, databasePath(policyOfPath(path).database)] : [path];
  return on(isByWriter ? "INSERT_TIMESERIES" : "SET_STORAGE_GROUP", paths);
}

export const NEEDS: Needs = {
  select: reads,
  // Targets with placeholders are checked once the query has found its series.
  selectInto: copies,
  explain: ({ select }) => reads(select),
  explainDeletion: ({ deletion }) => lists(textsOf(deletion.paths)),
  showStorageGroup: listsPath,
  showTimeseries: listsPath,
  showDevices: listsPath,
  showChildPaths: listsPath,
  showChildNodes: listsPath,
  showTags: listsPath,
  summary: ({ databases }) => lists(databases),
  countTimeseries: listsPath,
  countNodes: listsPath,
  countDevices: listsPath,
  countStorageGroups: listsPath,
  showTtl: ({ paths }) => lists(paths === undefined ? [EVERYTHING] : textsOf(paths)),
  showVersion: () => [],
  // Clients need the addresses of the nodes.
  showDataNodes: () => [],
  // These reveal nothing about data.
  showFunctions: () => [],
  showTriggers: () => [],
  showTemplates: () => [],
  showTemplateSeries: () => [],
  showTemplatePaths: () => lists([EVERYTHING]),
  showTemplateDevices: ({ devices }) => lists([devices ?? EVERYTHING]),

  insert: ({ device, measurements }) =>
    on(
      "INSERT_TIMESERIES",
      measurements.map((name) => `${device}.${name}`),
    ),
  createTimeseries: ({ path, alias }) => on("CREATE_TIMESERIES", [reachOf(path, alias)]),
  createAlignedTimeseries: ({ series }) =>
    on(
      "CREATE_TIMESERIES",
      series.map(({ path, alias }) => reachOf(path, alias)),
    ),
  alterTimeseries: ({ path, alteration }) =>
    on("ALTER_TIMESERIES", [reachOf(path, alteration.kind === "upsert" ? alteration.alias : undefined)]),
  widenTimeseries: ({ path }) => on("ALTER_TIMESERIES", [path]),
  alterDevice: ({ path }) => on("ALTER_TIMESERIES", [path]),
  createTemplate: needs("UPDATE_TEMPLATE"),
  alterTemplate: needs("UPDATE_TEMPLATE"),
  dropTemplate: needs("UPDATE_TEMPLATE"),
  setTemplate: ({ path }) => on("APPLY_TEMPLATE", [path]),
  unsetTemplate: ({ path }) => on("APPLY_TEMPLATE", [path]),
  activateTemplate: ({ devices }) => on("CREATE_TIMESERIES", devices),
  deactivateTemplate: ({ devices }) => on("DELETE_TIMESERIES", devices),
  deleteTimeseries: deletes,
  deleteData: deletes,
  createStorageGroup: ({ path }) => on("SET_STORAGE_GROUP", [path]),
  alterStorageGroup: ({ path }) => on("SET_STORAGE_GROUP", [path]),
  setTtl: ({ path }) => on("SET_STORAGE_GROUP", [path]),
  deleteStorageGroup: ({ paths, owner }) =>
    on("DELETE_STORAGE_GROUP", [...textsOf(paths), ...(owner ? [databasePath(owner.database, owner.policy)] : [])]),
  createPolicy: changesPolicy,
  alterPolicy: changesPolicy,
  // Without MONITOR, users see their own deletions.
  showDeletions: () => [],
  // The other privileges depend on the listed deletions; see `needsToUndo`.
  undoDeletion: ({ into }) => on("INSERT_TIMESERIES", into === undefined ? [] : [into]),
  purgeDeletions: needs("MAINTAIN"),

  showQueries: needs("MONITOR"),
  showAllQueries: needs("MONITOR"),
  showQueryMemory: needs("MONITOR"),
  showCluster: needs("MONITOR"),
  showRegions: needs("MONITOR"),
  // Without MONITOR, users see the storage groups that they may read entirely.
  showUsage: () => [],
  showSession: () => [],
  useTreeModel: () => [],
  snapshotSchema: needs("MAINTAIN"),
  exportSchema: () => [{ privilege: "MAINTAIN" }, ...on("READ_TIMESERIES", [EVERYTHING])],
  killQuery: needs("MAINTAIN"),
  killQueries: needs("MAINTAIN"),
  setTracing: needs("MAINTAIN"),
  flush: needs("MAINTAIN"),
  merge: needs("MAINTAIN"),
  clearCache: needs("MAINTAIN"),
  setMode: needs("MAINTAIN"),
  loadConfiguration: needs("MAINTAIN"),

  createContinuousQuery: ({ body }) => [{ privilege: "CREATE_CONTINUOUS_QUERY" }, ...copies(body)],
  // Access to an existing query or rule depends on its owner and paths; see `StoredQueryAccess`.
  dropContinuousQuery: () => [],
  showContinuousQueries: () => [],
  // With only a part of its pattern, a rule would take hidden devices for removed ones.
  createAlert: ({ paths }) => [{ privilege: "CREATE_CONTINUOUS_QUERY" }, ...on("READ_TIMESERIES", textsOf(paths))],
  testAlert: needs("CREATE_CONTINUOUS_QUERY"),
  dropAlert: () => [],
  pauseAlert: () => [],
  resumeAlert: () => [],
  showAlerts: () => [],
  showAlertHistory: () => [],
  showFiringAlerts: () => [],
  showPendingAlerts: () => [],

  createUser: needs("CREATE_USER"),
  dropUser: needs("DELETE_USER"),
  setPassword: (statement, user) => (statement.user === user ? [] : [{ privilege: "MODIFY_PASSWORD" }]),
  createRole: needs("CREATE_ROLE"),
  dropRole: needs("DELETE_ROLE"),
  grantPrivileges: ({ grantee }) => [
    { privilege: grantee === "user" ? "GRANT_USER_PRIVILEGE" : "GRANT_ROLE_PRIVILEGE" },
  ],
  revokePrivileges: ({ grantee }) => [
    { privilege: grantee === "user" ? "REVOKE_USER_PRIVILEGE" : "REVOKE_ROLE_PRIVILEGE" },
  ],
  grantRole: needs("GRANT_USER_ROLE"),
  revokeRole: needs("REVOKE_USER_ROLE"),
  listUsers: needs("LIST_USER"),
  listRoles: (statement, user) => (statement.user === user ? [] : [{ privilege: "LIST_ROLE" }]),
  listPrivileges: ({ grantee, name }, user) => {
    if (grantee === "role") return [{ privilege: "LIST_ROLE" }];
    return name === user ? [] : [{ privilege: "LIST_USER" }];
  },
};

export function needsOf(statement: Statement, user: string): readonly Need[] {
  const needsOfKind = NEEDS[statement.kind] as (statement: Statement, user: string) => readonly Need[];
  return needsOfKind(statement, user);
}
