import { type ClusterFront, type Consistency, requireWritable, type Written } from "@ringtide/cluster";
import { asRingtideError, type RequestId, RingtideError, splitSeries } from "@ringtide/common";
import type { QueryStatement, ResultSet } from "@ringtide/query";
import type { AccessStatement, Statement, TemplateListing } from "@ringtide/sql";
import type { Guard } from "./access/guard.ts";
import type { StatementOf } from "./access/needs.ts";
import type { AccessChange, AccessStatements } from "./access/statements.ts";
import { notesOn } from "./access/view.ts";
import type { Alerts } from "./alerts/alerts.ts";
import type { ContinuousQueries } from "./continuous/continuous-queries.ts";
import { Deleter } from "./deleter.ts";
import { expiredNote } from "./expired-rows.ts";
import { type Extension, showExtensions } from "./extensions.ts";
import type { SelectInto } from "./into/select-into.ts";
import type { ReloadedKey } from "./options.ts";
import type { Queries } from "./queries.ts";
import type { StatementRequest, StatementResult } from "./requests.ts";
import { deleteRows, explainRows, isRowDeletion } from "./row-deletions/row-deletions.ts";
import type { SchemaExport } from "./schema-export/schema-export.ts";
import { alterSeries, createSeries, widenSeries } from "./series.ts";
import type { Session } from "./session.ts";
import { showDataNodes, showReloaded, showVersion } from "./show-rows.ts";
import type { StorageGroupStatements } from "./storage-groups.ts";
import { alterDevice } from "./tags/alter-device.ts";
import { copyWithTags } from "./tags/copy-tags.ts";
import type { TagChanges } from "./tags/tag-changes.ts";
import { withReach } from "./tags/tag-deletions.ts";
import type { SchemaChange, TemplateChanges } from "./templates/changes.ts";
import { onlyPaths, requireListed, showTemplates } from "./templates/listings.ts";
import { devicesUsing } from "./templates/search.ts";
import type { UndoStatements } from "./undo/undo-statements.ts";
import { killQueries, showAllQueries } from "./upkeep/all-queries.ts";
import { showCluster, showRegions, showSession, withExpiry, withSettings } from "./upkeep/cluster-shows.ts";
import { setMode } from "./upkeep/mode.ts";
import { showUsage } from "./upkeep/usage.ts";
import { type Writes, writtenRows } from "./writes.ts";

export interface Executors {
  readonly cluster: ClusterFront;
  readonly guard: Guard;
  readonly queries: Queries;
  readonly into: SelectInto;
  readonly tags: TagChanges;
  readonly continuous: ContinuousQueries;
  readonly alerts: Alerts;
  readonly writes: Writes;
  readonly undo: UndoStatements;
  readonly storageGroups: StorageGroupStatements;
  readonly templates: TemplateChanges;
  readonly schemaExport: SchemaExport;
  readonly access: AccessStatements;
  readonly defaultConsistency: () => Consistency;
  readonly loadConfiguration: () => readonly ReloadedKey[];
}

/** The context of one statement: its session, request and time, plus the executors. */
interface Execution extends Executors {
  readonly session: Session;
  readonly request: StatementRequest;
  readonly now: bigint;
}

type Execute<Asked> = (statement: Asked, execution: Execution) => StatementResult | Promise<StatementResult>;

/** Wraps rows about nodes and sessions. They read no replica, so they cannot lag behind a leader. */
function shown(rows: ResultSet): StatementResult {
  return { kind: "rows", rows, served: () => "" };
}

/** Returns rows from the meta state, read at the request's consistency level. */
function fromMeta(
  { queries, request }: Execution,
  list: () => ResultSet | Promise<ResultSet>,
): Promise<StatementResult> {
  return queries.withMeta(request, async ({ served, fallback }) => ({
    kind: "rows",
    rows: await list(),
    served,
    fallback,
  }));
}

function done(affected = 0): StatementResult {
  return { kind: "done", affected, redirect: undefined };
}

function query(statement: QueryStatement, { session, request, now, queries, guard }: Execution) {
  return queries.run(session, statement, request, now, guard.watch(session.principal, statement));
}

function extensions({ kind }: { readonly kind: Extension }, { session }: Execution) {
  return shown(showExtensions(kind, session.dialect.lists));
}

function list(
  statement: Extract<AccessStatement, { kind: "listUsers" | "listRoles" | "listPrivileges" }>,
  execution: Execution,
): Promise<StatementResult> {
  return fromMeta(execution, () => execution.access.list(statement, execution.session.dialect.lists));
}

type Changed = Partial<Written> & { readonly notes?: readonly string[]; readonly undoNotes?: readonly string[] };

/** Marks statements that change neither rows nor series, and so are allowed in read-only mode. */
const IN_ANY_MODE = { inAnyMode: true };

/** Wraps a statement that changes something with the user's limits and the audit log. */
function change<Asked extends Statement>(
  act: (statement: Asked, execution: Execution) => Promise<Changed>,
  { inAnyMode = false } = {},
): Execute<Asked> {
  return (statement, execution) => {
    const { session, request, guard, cluster } = execution;
    if (!inAnyMode) requireWritable(cluster.metaState);
    const bytes = statement.kind === "insert" ? request.sql.length : 0;
    return guard.limited(session, bytes, () =>
      guard.audited(session, statement, request.sql, async () => {
        const changed = await act(statement, execution);
        const notes = changed.expired && {
          notes: [expiredNote(changed.expired, cluster.record.precision, session.zone)],
        };
        return { kind: "done", affected: 0, redirect: undefined, ...notes, ...changed } as const;
      }),
    );
  };
}

/** Like `change`, for statements with a request number, which take effect only once when retried. */
function numbered<Asked extends Statement>(
  act: (statement: Asked, request: RequestId | undefined, execution: Execution) => Promise<Changed>,
  how?: typeof IN_ANY_MODE,
): Execute<Asked> {
  return change(
    (statement, execution) =>
      act(statement, requestOf(execution), execution).finally(() => execution.session.noteChange()),
    how,
  );
}

/** Like `numbered`, for statements that UNDO DELETION can undo. */
function undoable<Asked extends Statement>(
  act: (statement: Asked, deleter: Deleter, execution: Execution) => Promise<Changed>,
): Execute<Asked> {
  return numbered((statement, clientId, execution) =>
    execution.undo.withRequestId(clientId, async (id) => {
      const { cluster, session, request } = execution;
      const deleter = new Deleter(cluster, {
        request: id,
        mayBeRetried: clientId !== undefined && session.principal.door === "client",
        user: session.principal.name,
        statement: request.sql.trim(),
      });
      try {
        const changed = await act(statement, deleter, execution);
        return { ...changed, notes: [...(changed.notes ?? []), ...deleter.notes], undoNotes: deleter.notes };
      } catch (cause) {
        if (deleter.notes.length === 0) throw cause;
        const { code, message, details } = asRingtideError(cause);
        throw new RingtideError(code, [message, ...deleter.notes].join("; "), { details, cause });
      }
    }),
  );
}

function requestOf({ session, request }: Execution): RequestId | undefined {
  return session.dialect.writes.repeatsRequests ? session.request(request.numbering) : session.nextRequest();
}

const access = numbered<AccessChange>(
  (statement, request, { session, access: users }) => users.change(session, request, statement),
  IN_ANY_MODE,
);

const template = numbered<SchemaChange>(async (statement, request, { session, templates }) => ({
  affected: await templates.change(statement, { session, request }),
}));

async function listTemplates(listing: TemplateListing, execution: Execution): Promise<StatementResult> {
  const { session, request, queries, cluster, guard } = execution;
  if (listing.kind !== "showTemplateDevices")
    return fromMeta(execution, () => {
      requireListed(listing, cluster);
      return showTemplates(listing, cluster, session.dialect, guard.viewOf(session.principal, listing));
    });
  await queries.withMeta(request, () => requireListed(listing, cluster));
  const result = await query(devicesUsing(listing.template, listing.devices), execution);
  return result.kind === "rows" ? { ...result, rows: onlyPaths(result.rows, cluster, session.dialect) } : result;
}

const create = numbered<StatementOf<"createTimeseries" | "createAlignedTimeseries">>(
  (statement, request, { cluster, templates, session }) => {
    const isAligned = statement.kind === "createAlignedTimeseries";
    const series = isAligned ? statement.series : [statement];
    templates.requireFree(series, session.dialect);
    return createSeries(cluster, request, series, isAligned);
  },
);

async function changeTtl(
  { path, reach, ttlMs }: Omit<StatementOf<"setTtl">, "kind">,
  { session, guard, storageGroups, continuous }: Execution,
  run: () => Promise<number>,
): Promise<Changed> {
  const mayRead = guard.rights.missing(session.principal.name, [{ privilege: "READ_TIMESERIES", path }]) === undefined;
  const { affected, notes } = await storageGroups.explained({ path, reach, ttlMs, zone: session.zone, mayRead }, run);
  return { affected, notes: [...notes, ...(await continuous.notesOnTtl(session, path))] };
}

async function changeGroup(
  { path, ttlMs, settings }: StatementOf<"createStorageGroup" | "alterStorageGroup">,
  execution: Execution,
  run: () => Promise<number>,
): Promise<Changed> {
  const changed =
    ttlMs === undefined ? { affected: await run() } : await changeTtl({ path, reach: "all", ttlMs }, execution, run);
  const note = settings?.["EXPIRE_SERIES"] === 1 ? execution.storageGroups.noteOnSeriesExpiry(path) : undefined;
  return note === undefined ? changed : { ...changed, notes: [...(changed.notes ?? []), note] };
}

const EXECUTE: { readonly [Kind in Statement["kind"]]: Execute<StatementOf<Kind>> } = {
  select: query,
  selectInto: (statement, execution) => {
    const { into, session, request, now } = execution;
    return statement.copiesTags ? copyWithTags(statement, execution) : into.answer(session, statement, request, now);
  },
  explain: query,
  explainDeletion: (statement, execution) => {
    const count = () => query(statement, execution);
    return isRowDeletion(statement.deletion) ? explainRows(statement.deletion, execution, count) : count();
  },
  showStorageGroup: async (statement, execution) => {
    const result = await query(statement, execution);
    if (result.kind === "rows" && statement.hasSettings)
      return { ...result, rows: await withExpiry(result.rows, execution.cluster) };
    const hasDetails = statement.hasDetails === true;
    if (result.kind !== "rows" || !(hasDetails || execution.session.dialect.lists.isLater)) return result;
    return { ...result, rows: await withSettings(result.rows, execution.cluster, hasDetails) };
  },
  showTimeseries: query,
  showDevices: query,
  showChildPaths: query,
  showChildNodes: query,
  showTags: query,
  summary: query,
  countTimeseries: query,
  countNodes: query,
  countDevices: query,
  countStorageGroups: query,
  showTtl: (statement, execution) =>
    fromMeta(execution, () => {
      const { session, guard, storageGroups } = execution;
      const view = guard.viewOf(session.principal, statement);
      const rows = storageGroups.showTtl(statement.paths, session.dialect, view);
      return { ...rows, notes: notesOn(view, session.principal) };
    }),
  showVersion: (_, { session }) => shown(showVersion(session.dialect)),
  showDataNodes: async (_, { session, cluster }) =>
    shown(showDataNodes(await cluster.clusterStatus(), session.dialect.lists)),
  showFunctions: extensions,
  showTriggers: extensions,
  showTemplates: listTemplates,
  showTemplateSeries: listTemplates,
  showTemplatePaths: listTemplates,
  showTemplateDevices: listTemplates,

  insert: change((statement, execution) => {
    const { session, writes, now, guard } = execution;
    const rows = writtenRows(statement, now);
    const aliasesCount = guard.rights.aliasesCount(session.principal.name, "INSERT_TIMESERIES", [statement]);
    const how = { isAligned: statement.isAligned === true, aliasesCount };
    if (session.dialect.writes.takesParts) return writes.insertWhatFits(session, rows, how);
    return writes.insert(requestOf(execution), rows, how);
  }),
  createTimeseries: create,
  createAlignedTimeseries: create,
  alterTimeseries: numbered((statement, request, { cluster, guard, session }) => {
    const byAlias = guard.rights.aliasesCount(session.principal.name, "ALTER_TIMESERIES", [
      splitSeries(statement.path),
    ]);
    return alterSeries(cluster, request, statement, byAlias);
  }),
  widenTimeseries: numbered((statement, _request, { cluster, session }) =>
    widenSeries(cluster, statement, session.dialect),
  ),
  alterDevice: (statement, execution) => alterDevice(statement, execution.tags, execution),
  createTemplate: template,
  alterTemplate: template,
  dropTemplate: template,
  setTemplate: template,
  unsetTemplate: template,
  activateTemplate: template,
  deactivateTemplate: undoable(async (statement, deleter, { templates, session }) => ({
    affected: await templates.deactivate(deleter, statement, session.dialect),
  })),
  deleteTimeseries: undoable((statement, deleter, execution) =>
    withReach(statement, execution, (reach) =>
      execution.writes.deleteTimeseries(deleter, { ...statement, ...reach }, execution.session.dialect),
    ),
  ),
  deleteData: undoable((statement, deleter, execution) =>
    withReach(statement, execution, (reach) =>
      isRowDeletion(statement)
        ? deleteRows({ ...statement, ...reach }, deleter, execution)
        : execution.writes.deleteData(deleter, { ...statement, ...reach }, execution.now, execution.session.dialect),
    ),
  ),
  createStorageGroup: numbered((statement, request, execution) =>
    changeGroup(statement, execution, () => execution.storageGroups.create(request, statement)),
  ),
  alterStorageGroup: undoable((statement, deleter, execution) =>
    changeGroup(statement, execution, () => execution.storageGroups.alter(deleter, statement)),
  ),
  setTtl: undoable((statement, deleter, execution) =>
    changeTtl(statement, execution, () => execution.storageGroups.setTtl(deleter, statement)),
  ),
  createPolicy: numbered(async (statement, request, { storageGroups }) => ({
    affected: await storageGroups.createPolicy(request, statement.change),
  })),
  alterPolicy: undoable(async (statement, deleter, { storageGroups }) => ({
    affected: await storageGroups.alterPolicy(deleter, statement.change),
  })),
  deleteStorageGroup: undoable(async (statement, deleter, { session, storageGroups }) => ({
    affected: await storageGroups.delete(deleter, statement, session.dialect),
  })),
  showDeletions: (_, execution) => fromMeta(execution, () => execution.undo.show(execution)),
  undoDeletion: async (statement, execution) => {
    const { session, request, guard, undo } = execution;
    const run = () => undo.undo(statement, execution).finally(() => session.noteChange());
    return shown(await guard.limited(session, 0, () => guard.audited(session, statement, request.sql, run)));
  },
  purgeDeletions: numbered(
    async (_, request, execution) => ({ affected: await execution.undo.purge(request, execution) }),
    IN_ANY_MODE,
  ),

  showCluster: async (statement, execution) => shown(await showCluster(statement, execution)),
  showRegions: async (statement, { cluster }) => shown(await showRegions(statement, cluster)),
  showUsage: async (statement, execution) => shown(await showUsage(statement, execution)),
  showSession: async (statement, execution) => shown(await showSession(statement, execution)),
  useTreeModel: () => done(),
  snapshotSchema: () => done(),
  exportSchema: change(({ directory }, { schemaExport }) => schemaExport.write(directory), IN_ANY_MODE),
  showQueries: async (_, { session, cluster, queries, now }) =>
    shown(session.dialect.lists.isLater ? await showAllQueries(cluster, {}, now) : queries.running.show()),
  showAllQueries: async (statement, { cluster, now }) => shown(await showAllQueries(cluster, statement, now)),
  showQueryMemory: (_, { queries }) => shown(queries.running.show({ hasMemory: true })),
  killQueries: async ({ id }, { cluster }) => ({
    kind: "done",
    redirect: undefined,
    ...(await killQueries(cluster, id)),
  }),
  killQuery: ({ id }, { queries }) => done(queries.running.kill(id)),
  setTracing: ({ on }, { queries }) => {
    queries.traces = on;
    const notes = on ? ["this node logs its queries until TRACING OFF, or until it stops"] : [];
    return { kind: "done", affected: 0, redirect: undefined, notes };
  },
  flush: numbered(async (statement, _, { writes }) => {
    await writes.flush(statement.storageGroups);
    return {};
  }, IN_ANY_MODE),
  merge: numbered(async ({ all }, _, { cluster }) => {
    await cluster.data.compactFiles(all);
    return {};
  }, IN_ANY_MODE),
  clearCache: (_, { cluster }) => {
    cluster.clearCaches();
    return done();
  },
  setMode: numbered(
    async (statement, request, { cluster }) => ({ affected: await setMode(cluster, request, statement) }),
    IN_ANY_MODE,
  ),
  loadConfiguration: async ({ isForAll }, { session, request, guard, cluster, loadConfiguration }) => {
    if (isForAll && cluster.metaState.members.length > 1)
      throw new RingtideError("UNSUPPORTED", "ON CLUSTER is not supported: send LOAD CONFIGURATION to each node");
    const changed = await guard.recorded(session.principal, "order", request.sql, async () => loadConfiguration());
    return session.dialect.lists.hasReloadedKeys ? shown(showReloaded(changed)) : done(changed.length);
  },

  createContinuousQuery: numbered((statement, id, { session, request, continuous }) =>
    continuous.create(session, id, statement, request),
  ),
  dropContinuousQuery: numbered(async ({ name }, id, { session, request, continuous }) => ({
    affected: await continuous.drop(session, id, name, request.sql),
  })),
  showContinuousQueries: (_, execution) => fromMeta(execution, () => execution.continuous.show(execution.session)),

  createAlert: numbered(
    (statement, id, { session, request, alerts }) => alerts.create(session, id, statement, request),
    IN_ANY_MODE,
  ),
  dropAlert: numbered(
    async ({ name }, id, { session, request, alerts }) => ({
      affected: await alerts.drop(session, id, name, request.sql),
    }),
    IN_ANY_MODE,
  ),
  pauseAlert: numbered(
    (statement, id, { session, request, alerts }) => alerts.changePause(session, id, statement, request),
    IN_ANY_MODE,
  ),
  resumeAlert: numbered(
    (statement, id, { session, request, alerts }) => alerts.changePause(session, id, statement, request),
    IN_ANY_MODE,
  ),
  testAlert: async (statement, { session, request, guard, alerts }) => {
    const run = () => alerts.test(session, statement.name, request);
    return shown(await guard.limited(session, 0, () => guard.audited(session, statement, request.sql, run)));
  },
  showAlerts: (_, execution) => fromMeta(execution, () => execution.alerts.show(execution.session)),
  showAlertHistory: (statement, execution) =>
    fromMeta(execution, () => execution.alerts.showHistory(execution.session, statement)),
  showFiringAlerts: (_, execution) => fromMeta(execution, () => execution.alerts.showFiring(execution.session)),
  showPendingAlerts: (_, execution) => fromMeta(execution, () => execution.alerts.showPending(execution.session)),

  createUser: access,
  dropUser: access,
  setPassword: access,
  createRole: access,
  dropRole: access,
  grantPrivileges: access,
  revokePrivileges: access,
  grantRole: access,
  revokeRole: access,
  listUsers: list,
  listRoles: list,
  listPrivileges: list,
};

export function execute(statement: Statement, execution: Execution): StatementResult | Promise<StatementResult> {
  const executeKind = EXECUTE[statement.kind] as Execute<Statement>;
  return executeKind(statement, execution);
}
