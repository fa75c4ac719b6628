import {
  type ClusterApi,
  type DatabaseTarget,
  type DeletionRecord,
  earlyExpiryOf,
  type RestoreReport,
  type UndoResult,
} from "@ringtide/cluster";
import { AUTOGEN, counted, isPrefixPath, listed, ttlText, ttlTopOf, withQuotedEnd } from "@ringtide/common";
import { undoStatement } from "../deleter.ts";

/* The notes with which UNDO DELETION reports what it has not restored. */

type MetaState = ClusterApi["metaState"];

const MAX_LISTED = 10;

export function summaryOf({ restored, series, superseded, covered, expired, rejected }: RestoreReport): string {
  return `restored ${counted(restored, "point")} and ${series} series (${superseded} superseded, ${covered} covered, ${expired} expired, ${rejected} rejected)`;
}

export function notesOnPoints(
  records: readonly DeletionRecord[],
  report: UndoResult,
  metaState: MetaState,
): readonly string[] {
  const notes = [...report.problems];
  const found = report.restored + report.superseded + report.covered + report.expired + report.rejected + report.series;
  if (found === 0 && report.incomplete.length === 0 && records.every(({ target }) => "patterns" in target))
    notes.push(
      "there were no points to restore. If points are missing, an earlier deletion may have removed them: see SHOW DELETIONS",
    );
  if (report.resumed.length > 0) {
    const numbers = report.resumed.map(({ number }) => String(number));
    notes.push(`this also continued the unfinished undo of deletion ${listed(numbers, MAX_LISTED)}`);
  }
  if (report.rejected > 0) {
    const number = report.unfinished.length === 1 ? report.unfinished[0] : "<number>";
    notes.push(`to restore the rejected points under an unused path, run UNDO DELETION ${number} INTO root.<name>`);
  }
  const undoable = report.coveredBy.filter((number) => !metaState.deletions.find(number)?.isSynced);
  if (undoable.length < report.coveredBy.length)
    notes.push("later deletions of a sync source still apply. To get those points back, undo them in that cluster");
  if (undoable.length > 0) {
    const all = [...records.map(({ number }) => number), ...undoable];
    notes.push(`later deletions still apply. To undo them too, run ${undoStatement(all)}`);
  }
  if (report.expired > 0)
    notes.push(
      "the expired points are older than their TTL. To read them, set a longer TTL and run the statement again",
    );
  return notes;
}

/** For an undo without INTO: settings that differ from the former ones, and data derived from the restored points. */
export function notesOnCluster(records: readonly DeletionRecord[], metaState: MetaState): readonly string[] {
  const ttls = new Map(metaState.ttls.map(({ path, ttlMs }) => [path, ttlMs]));
  const all = records.flatMap(({ number, target }) => {
    if (target.kind === "database")
      return [...notesOnDatabase(target, ttls, metaState), ...notesOnDefaultPolicy(target, metaState)];
    if (target.kind !== "ttl") return [];
    const current = metaState.deletions.find(number);
    if (current?.isUndone) {
      const loss = earlyExpiryOf(current);
      return [`the TTL change ${number} on ${target.path} is undone${loss === undefined ? "" : `, but ${loss}`}`];
    }
    const statements = target.changes
      .filter(({ path, beforeMs }) => ttls.get(path) !== beforeMs)
      .map(({ path, beforeMs }) => ttlStatement(path, beforeMs));
    return advice(`TTLs that were changed again after deletion ${number} keep their values`, statements);
  });
  const notes = all.slice(0, MAX_LISTED);
  if (all.length > MAX_LISTED) notes.push(`${all.length - MAX_LISTED} more notes on TTLs and settings are omitted`);
  if (metaState.feeds.length > 0 && records.some(({ target }) => target.kind !== "ttl"))
    notes.push("sync targets and exports receive the restored points. Deleted rows that only they had do not return");
  if (metaState.continuousQueries.length > 0)
    notes.push("continuous queries recompute the windows of restored points, unless those are final");
  return notes;
}

function notesOnDatabase(target: DatabaseTarget, ttls: ReadonlyMap<string, number>, metaState: MetaState): string[] {
  const { path: database } = target;
  if (metaState.storageGroupOf(database) !== database)
    return [`${database} was not created again, because it was dropped later or overlaps another database`];
  const statements: string[] = [];
  const former = new Set(target.ttls.map(({ path }) => path));
  for (const path of ttls.keys())
    if (!former.has(path) && isPrefixPath(database, ttlTopOf(path))) statements.push(ttlStatement(path, undefined));
  for (const { path, ttlMs } of target.ttls) if (ttls.get(path) !== ttlMs) statements.push(ttlStatement(path, ttlMs));
  const settings = { EXPIRE_SERIES: 0, ...target.settings };
  for (const [key, value] of Object.entries(settings))
    if ((metaState.settingsOf(database)[key] ?? 0) !== value)
      statements.push(
        `ALTER DATABASE ${withQuotedEnd(database)} WITH ${key}=${key === "EXPIRE_SERIES" ? value === 1 : value}`,
      );
  for (const { name, path } of target.templates)
    if (metaState.templates.setOn(path)?.whole.name !== name)
      statements.push(`SET DEVICE TEMPLATE ${name} TO ${withQuotedEnd(path)}`);
  return advice(`${database} has other TTLs, settings or templates than before the drop`, statements);
}

function notesOnDefaultPolicy({ owner }: DatabaseTarget, metaState: MetaState): string[] {
  if (owner === undefined || owner.policies[0]?.name !== owner.defaultPolicy) return [];
  const { name, defaultPolicy: former } = owner;
  const { defaultPolicy = former, policies = [] } = metaState.policies.find(name) ?? {};
  if (defaultPolicy !== former) {
    const statement = `ALTER RETENTION POLICY ${JSON.stringify(former)} ON ${JSON.stringify(name)} DEFAULT`;
    return [`${name} keeps its current default retention policy. For the former one, run in InfluxQL: ${statement}`];
  }
  if (former === AUTOGEN || !policies.some((one) => one.name === AUTOGEN && !one.isDeclared)) return [];
  return [`the default retention policy of ${name} is ${former}. Points written since the drop may be in ${AUTOGEN}`];
}

function ttlStatement(storedPath: string, ttlMs: number | undefined): string {
  const path = withQuotedEnd(storedPath.replace(/!$/, ""));
  return ttlMs === undefined ? `UNSET TTL TO ${path}` : `SET TTL TO ${path} ${ttlText(ttlMs)}`;
}

function advice(fact: string, statements: readonly string[]): string[] {
  return statements.length === 0 ? [] : [`${fact}. For the former ones, run ${listed(statements, MAX_LISTED)}`];
}
