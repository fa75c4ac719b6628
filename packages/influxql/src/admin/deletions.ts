/* DELETE, DROP SERIES, DROP MEASUREMENT and DROP DATABASE. Each covers all retention policies of its database. */

import {
  databaseAround,
  databasePath,
  lastNodeOf,
  listedName,
  MAX_PATH_LENGTH,
  policyOfPath,
  RingtideError,
  withoutSite,
} from "@ringtide/common";
import { closestName, type Note, nodesListedAs, noteText, requiredTagKeys } from "@ringtide/query";
import type { DeletionStatement } from "@ringtide/sql";
import type { Deletion, Expression, StatementOf } from "../ast.ts";
import type { StatementContext } from "../context.ts";
import { refuseUnreadable } from "../names/databases.ts";
import { byMeasurement, MeasurementReader, summaryRows } from "../names/summary.ts";
import { dropStatement, refuseForSites } from "../policies/sites.ts";
import { conditionOf } from "../select/condition.ts";
import { exactRange, hasTimeBesideOr, splitWhere, ticksIn } from "../select/time-range.ts";
import { tag } from "../select/values.ts";
import { byNameTests, fieldsNotSupported, NAME, testedKeys } from "./deletion-condition.ts";
import { checkTimes, doubtsOnBounds } from "./deletion-times.ts";

export async function dropDatabase(
  { name, place }: StatementOf<"dropDatabase">,
  context: StatementContext,
): Promise<void> {
  const { principal, node } = context.caller;
  await node.cluster.coordinator.catchUpMetaForWrite();
  refuseForSites({ database: name }, dropStatement, context);
  const database = node.cluster.metaState.policies.find(name);
  const paths = database?.policies.flatMap(({ storageGroups }) => storageGroups.map((text) => ({ text, place }))) ?? [];
  if (database === undefined)
    await node.sessions.require(
      principal,
      [{ privilege: "DELETE_STORAGE_GROUP", path: databasePath(name) }],
      context.text,
    );
  else await context.perform({ kind: "deleteStorageGroup", paths, owner: { database: name } });
}

export function dropMeasurement(
  { name, place }: StatementOf<"dropMeasurement">,
  context: StatementContext,
): Promise<void> {
  const source = { kind: "measurement", database: undefined, policy: undefined, name, place } as const;
  return runDeletion({ kind: "dropSeries", sources: [source], where: undefined, place }, context);
}

export async function runDeletion(deletion: Deletion, context: StatementContext): Promise<void> {
  const { kind, place } = deletion;
  const policies = await policyPaths(context);
  const { range, rest } = splitWhere(deletion.where, context);
  checkTimes(deletion.where, range, context);
  if (hasTimeBesideOr(deletion.where))
    throw new RingtideError(
      "SQL_SEMANTIC",
      "OR cannot join a condition on time to one on tags in a deletion: send one statement for each side",
    );
  if (kind === "dropSeries" && (range.from ?? range.to) !== undefined)
    throw new RingtideError("SQL_SEMANTIC", "DROP SERIES doesn't support time in WHERE clause");
  const { from, to } = ticksIn(range, context);
  const startsEarlier = from <= to && from < ticksIn(exactRange(deletion.where, context), context).from;
  const times = { from: { kind: "ticks", value: from }, to: { kind: "ticks", value: to } } as const;
  const doubtfulBounds = doubtsOnBounds(deletion.where, { from, to }, context);
  // SHOW DELETIONS and the audit log have no column for the database.
  const shown = `${context.text} /* database ${JSON.stringify(context.database)} */`;
  const knownTags = new Set<string>();
  const statements: DeletionStatement[] = [];
  const { targets, hasSeries } = await targetsOf({ ...deletion, where: rest }, policies, knownTags, context);
  for (const { patterns, where } of targets) {
    const condition = conditionOf(where, ({ name }) => ({ sql: tag(name), type: "tag" }));
    if (condition === false || patterns.length === 0) continue;
    const series = {
      paths: patterns.map((text) => ({ text, place })),
      ...(condition !== true && { tagCondition: condition }),
    };
    const statement: DeletionStatement =
      kind === "delete"
        ? { kind: "deleteData", ...series, ...times, doubtfulBounds, removesEmpty: true }
        : { kind: "deleteTimeseries", ...series };
    if (hasSeries) await requireTags(statement, knownTags, context);
    statements.push({ ...statement, allowsUnknownKeys: true });
  }
  for (const statement of statements) {
    const result = await context.perform(statement, shown);
    if (result.kind !== "done") continue;
    const { notes = [] } = result;
    for (const note of notes) {
      if (note.level === "warning") context.warn(withUndo(note.text, notes));
      else context.note(noteText(note));
    }
    const unknown = testedKeys(rest).find((key) => key !== NAME && !knownTags.has(key));
    if (unknown !== undefined && result.affected > 0) context.warn(withUndo(unknownTag(unknown, knownTags), notes));
    if (startsEarlier && result.affected > 0) {
      const warning = `the time in the condition was truncated to the cluster's precision, so the deletion includes the time ${from} ${context.precision}`;
      context.warn(withUndo(warning, notes));
    }
  }
}

/** Throws if a comparison is true for every series only because its key is misspelled, as in `hots != 'a'`. */
async function requireTags(
  statement: DeletionStatement,
  knownTags: ReadonlySet<string>,
  { caller }: StatementContext,
): Promise<void> {
  const { clock } = caller.node.cluster.coordinator.writeDeadline();
  const [unknown] = (await requiredTagKeys(statement, clock)).difference(knownTags);
  if (unknown === undefined) return;
  throw new RingtideError(
    "SQL_SEMANTIC",
    `${unknownTag(unknown, knownTags)}, and a missing tag equals the empty string, so the comparison matches every series: correct or remove it`,
  );
}

function unknownTag(key: string, knownTags: ReadonlySet<string>): string {
  const meant = closestName(key, knownTags);
  return `no series has the tag ${key}${meant === undefined ? "" : ` (did you mean ${meant}?)`}`;
}

function withUndo(warning: string, notes: readonly Note[]): string {
  const undo = notes
    .filter(({ kind }) => kind === "undo")
    .map(({ text }) => text.replace(/UNDO DELETION .+/, 'in SQL: ringtide sql -e "$&"'));
  return [warning, ...undo].join("; ");
}

/** Only a user who could delete in a database learns that it does not exist. */
async function policyPaths({
  caller: { principal, node },
  database,
  text,
}: StatementContext): Promise<readonly string[]> {
  await node.cluster.coordinator.catchUpMetaForWrite();
  const found = node.cluster.metaState.databases.find(database);
  const paths = found?.policies.flatMap((policy) => policy.paths) ?? [];
  refuseUnreadable(
    paths.filter((path) => node.sessions.may(principal, [{ privilege: "DELETE_TIMESERIES", path }])),
    found,
  );
  const isAccessible = (path: string): boolean =>
    node.sessions.may(principal, [{ privilege: "DELETE_TIMESERIES", path }]) ||
    node.sessions.may(principal, [{ privilege: "READ_TIMESERIES", path }]);
  // Like a query, a deletion covers only the sites that exist for the user.
  const ofSites = paths.filter((path) => withoutSite(path) !== path);
  if (ofSites.some(isAccessible)) return paths.filter(isAccessible);
  const own = paths.filter((path) => withoutSite(path) === path);
  if (found !== undefined) return own.length > 0 ? own : paths;
  await node.sessions.require(principal, [{ privilege: "DELETE_TIMESERIES", path: databasePath(database) }], text);
  throw new RingtideError("STORAGE_GROUP_NOT_FOUND", `database not found: ${database}`);
}

/** The policies that UNDO can bring back, as far as the user may delete in them. */
function droppedPolicyPaths({ caller: { principal, node }, database }: StatementContext): readonly string[] {
  return node.cluster.metaState.deletions.list
    .flatMap(({ target, isUndone }) => (target.kind === "database" && !isUndone ? [target.path] : []))
    .filter((path) => policyOfPath(withoutSite(path)).database === database)
    .map(databaseAround)
    .filter((path) => node.sessions.may(principal, [{ privilege: "DELETE_TIMESERIES", path }]));
}

/** The series of one deletion in SQL. */
interface Target {
  readonly patterns: readonly string[];
  readonly where: Expression | undefined;
}

/**
 * There are several targets only if `_name` gives measurements different conditions. `hasSeries` is true if the tags of
 * the measurements were read, and there is such a measurement.
 */
async function targetsOf(
  deletion: Deletion,
  policies: readonly string[],
  knownTags: Set<string>,
  context: StatementContext,
): Promise<{ readonly targets: readonly Target[]; readonly hasSeries: boolean }> {
  const { sources, where } = deletion;
  const keys = new Set(testedKeys(where));
  const named = sources.map(({ name }) => name).filter((name) => typeof name === "string");
  const hasPatterns = named.length < sources.length;
  // Without a condition on tags or a pattern, the user needs no privilege to read.
  const found =
    keys.size > 0 || hasPatterns
      ? await measurementsOf(deletion, keys, policies, knownTags, context)
      : new Map<string, never>();
  const hasSeries = found.size > 0;
  // Policies and measurements that do not exist count too: undoing an earlier deletion must not restore what this one covers.
  const covered = Array.from(new Set([...policies, ...droppedPolicyPaths(context)]));
  if (hasPatterns || keys.has(NAME)) {
    const accessible = covered.filter((path) => mayReadAndDelete(path, context));
    const patternsFor = (name: string): string[] => {
      const written = accessible.flatMap((path) => patternsOf(path, name, context).slice(0, 1));
      return Array.from(new Set([...(found.get(name) ?? []), ...written]));
    };
    const groups = await byNameTests(where, Array.from(found.keys()), context);
    return { targets: groups.map(({ names, where }) => ({ patterns: names.flatMap(patternsFor), where })), hasSeries };
  }
  const patterns = covered.flatMap((path) =>
    sources.length === 0 ? `${path}.**` : named.flatMap((name) => patternsOf(path, name, context)),
  );
  return { targets: [{ patterns, where }], hasSeries };
}

function mayReadAndDelete(path: string, { caller: { principal, node } }: StatementContext): boolean {
  return node.sessions.may(principal, [
    { privilege: "READ_TIMESERIES", path },
    { privilege: "DELETE_TIMESERIES", path },
  ]);
}

/** Returns the patterns of each measurement in FROM, and adds its tags to `knownTags`. Throws if one of `keys` is a field there. */
async function measurementsOf(
  { sources }: Deletion,
  keys: ReadonlySet<string>,
  databases: readonly string[],
  knownTags: Set<string>,
  context: StatementContext,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const named = sources.map(({ name }) => name).filter((name) => typeof name === "string");
  const measurements = named.length > 0 && named.length === sources.length ? named : undefined;
  const reader = new MeasurementReader();
  const found = new Map<string, readonly string[]>();
  for await (const some of byMeasurement(summaryRows(context.query, { of: "names", databases, measurements }))) {
    const names = some.map(([name]) => name);
    let chosen = new Set(sources.length === 0 ? names : named);
    for (const { name } of sources)
      if (typeof name !== "string") chosen = chosen.union(await context.names.matching(name, names));
    for (const [name, rows] of some.filter(([name]) => chosen.has(name))) {
      const { tags, fields } = reader.shapeOf(rows);
      if (keys.values().some((key) => fields.has(key) && !tags.has(key))) throw fieldsNotSupported();
      for (const key of tags.keys()) knownTags.add(key);
      found.set(name, Array.from(new Set(rows.map(({ parts }) => parts[1] as string)), seriesPattern));
    }
  }
  return found;
}

/** The series directly below a policy form a measurement of its name. The devices below it are in other measurements. */
function seriesPattern(measurementPath: string): string {
  return measurementPath !== databaseAround(measurementPath) ? `${measurementPath}.**` : `${measurementPath}.*!`;
}

/** Returns the path that line protocol writes, and the other paths of that name on which the user has a privilege. */
function patternsOf(
  policy: string,
  name: string,
  { caller: { principal, node } }: StatementContext,
): readonly string[] {
  const paths = nodesListedAs(name).map((one) => `${policy}.${one}`);
  if (listedName(lastNodeOf(policy)) === name) paths.push(policy);
  const isAccessible = (path: string): boolean =>
    node.sessions.may(principal, [{ privilege: "DELETE_TIMESERIES", path }]) ||
    node.sessions.may(principal, [{ privilege: "READ_TIMESERIES", path }]);
  return paths
    .filter((path, at) => path.length < MAX_PATH_LENGTH && (at === 0 || isAccessible(path)))
    .map(seriesPattern);
}
