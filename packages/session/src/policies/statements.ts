/* Runs a statement whose paths may omit retention policies: it follows an alias, or names the omitted policies. */
import {
  AUTOGEN,
  hasCode,
  inPolicy,
  isPathPrivilege,
  omissionText,
  omittedPolicies,
  type PolicyOmission,
  policyOfPath,
  RingtideError,
} from "@ringtide/common";
import { plainNote } from "@ringtide/query";
import type { Statement } from "@ringtide/sql";
import { followedPaths } from "../access/followed-paths.ts";
import type { Guard } from "../access/guard.ts";
import { lists, type Need, textsOf } from "../access/needs.ts";
import type { SessionServiceOptions } from "../options.ts";
import { type StatementRequest, type StatementResult, withNotes } from "../requests.ts";
import { hasSeries } from "../templates/search.ts";
import { type Alias, aliasedRows, aliasedStatement, aliasedText, isWithin } from "./alias.ts";
import type { DefaultPolicies } from "./defaults.ts";

interface PolicyContext {
  readonly options: SessionServiceOptions;
  readonly guard: Guard;
  readonly defaults: DefaultPolicies;
  readonly user: string;
  /** The privileges that the statement needs as it was written. */
  readonly needs: readonly Need[];
  readonly parse: (sql: string) => Promise<Statement>;
  readonly execute: (statement: Statement, request: StatementRequest) => StatementResult | Promise<StatementResult>;
}

/**
 * What a statement does with its paths. Statements that write or create series are absent: they mean one policy.
 * - `reads` and `stores` get a note only if they omit the default or the aliased policy, as others usually have derived data.
 * - `drops` can remove points. They follow an alias only if the database has never had `autogen`, so that a repeated
 *   statement cannot move on to another policy.
 * - `templates` follow no alias, because inserts do not.
 */
const POLICY_EFFECTS: Partial<
  Record<Statement["kind"], "reads" | "stores" | "changes" | "drops" | "templates" | "grants">
> = {
  select: "reads",
  selectInto: "reads",
  explain: "reads",
  showStorageGroup: "reads",
  showTimeseries: "reads",
  showDevices: "reads",
  showChildPaths: "reads",
  showChildNodes: "reads",
  showTags: "reads",
  showTtl: "reads",
  showUsage: "reads",
  countTimeseries: "reads",
  countNodes: "reads",
  countDevices: "reads",
  createAlert: "stores",
  createContinuousQuery: "stores",
  createSubscription: "stores",
  alterTimeseries: "changes",
  widenTimeseries: "changes",
  alterDevice: "changes",
  deleteData: "drops",
  deleteTimeseries: "drops",
  deleteStorageGroup: "drops",
  alterStorageGroup: "drops",
  setTtl: "drops",
  flush: "changes",
  setTemplate: "templates",
  unsetTemplate: "templates",
  deactivateTemplate: "templates",
  grantPrivileges: "grants",
  revokePrivileges: "grants",
};

function effectOf(statement: Statement): (typeof POLICY_EFFECTS)[Statement["kind"]] {
  return POLICY_EFFECTS[statement.kind === "explainDeletion" ? statement.deletion.kind : statement.kind];
}

function patternsOf(statement: Statement, needs: readonly Need[]): readonly string[] {
  if (statement.kind === "flush") return statement.storageGroups;
  if (statement.kind === "showUsage") return statement.path === undefined ? [] : [statement.path.text];
  if (statement.kind === "grantPrivileges" || statement.kind === "revokePrivileges")
    return statement.privileges.some(isPathPrivilege) ? statement.paths : [];
  return needs.flatMap(({ privilege, path = [] }) => (privilege === "INSERT_TIMESERIES" ? [] : path));
}

/** The caller has checked the privileges. Those on the path of an alias also apply to its target. */
export async function executeWithPolicies(
  written: Statement,
  writtenRequest: StatementRequest,
  context: PolicyContext,
): Promise<StatementResult> {
  const effect = effectOf(written);
  const { policies } = context.options.cluster.metaState;
  if (written.kind === "insert" && policies.map.size > 0)
    return withNotes(
      await context.execute(written, writtenRequest),
      notesOnInsert(written.device, context).map(plainNote),
    );
  if (effect === undefined) return context.execute(written, writtenRequest);
  const { map } = policies;
  const patterns = patternsOf(written, context.needs);
  const namesAll = writtenRequest.namesOmittedPolicies === true || (effect !== "reads" && effect !== "stores");
  const aliases: Alias[] = [];
  const notes: string[] = [];
  let statement: Statement = written;
  let request = writtenRequest;
  const followed =
    written.kind === "createAlert"
      ? followedPaths(context.options.cluster.metaState, context.guard, context.user, textsOf(written.paths))
      : [];
  const stillOmitted = omittedPolicies([...patterns, ...followed], map).flatMap(({ omitted }) => omitted);
  for (const omission of omittedPolicies(patterns, map)) {
    const alias = await aliasFor(written, patterns, omission, context);
    const omitted = omission.omitted.filter((path) => stillOmitted.includes(path));
    const rest = namedPart({ ...omission, omitted }, alias, context);
    const aliased = map.get(policyOfPath(omission.path).database)?.aliased;
    const isNamed = rest.omitted.some((path) => namesAll || path === rest.omittedDefault || path === aliased);
    // FLUSH only checks its paths, and then flushes everything.
    if (isNamed && written.kind !== "flush")
      notes.push(`${omissionText(rest)}: name each policy that the statement should cover`);
    if (alias === undefined) continue;
    if (effect !== "reads") notes.push(`${alias.path} stands for the retention policy ${alias.target}`);
    if (effect === "grants") continue;
    aliases.push(alias);
    const sql: string = effect === "stores" ? aliasedText(statement, request.sql, alias) : request.sql;
    statement = effect === "stores" ? await context.parse(sql) : aliasedStatement(statement, alias);
    // The compact form of SELECT LAST has no column in which paths could be replaced.
    request = { ...request, sql, takesPoints: false };
  }
  try {
    const result = withNotes(await context.execute(statement, request), notes.map(plainNote));
    if (result.kind === "done") return result;
    return { ...result, rows: aliases.reduce((rows, alias) => aliasedRows(rows, written, alias), result.rows) };
  } catch (cause) {
    if (notes.length === 0 || !hasCode(cause, "PATH_NOT_FOUND", "STORAGE_GROUP_NOT_FOUND", "SQL_SEMANTIC")) throw cause;
    throw new RingtideError(cause.code, [cause.message, ...notes].join("; "), { details: cause.details, cause });
  }
}

/** Inserts follow no alias, because programs of release 0.5.0 expect their rows in `autogen`. */
function notesOnInsert(device: string, { options }: PolicyContext): readonly string[] {
  const { database, policy } = policyOfPath(device);
  const paths = options.cluster.metaState.policies.map.get(database);
  if (policy !== AUTOGEN || paths === undefined || paths.aliased !== paths.defaultPath) return [];
  return [
    `the rows were written to the retention policy autogen, but InfluxQL reads ${paths.defaultPath} by default: to write there, insert into ${inPolicy(device, paths.defaultPath)}`,
  ];
}

/** As in InfluxQL, a user learns only of the default policy and of those in which they have privileges. */
function namedPart(
  omission: PolicyOmission,
  alias: Alias | undefined,
  { options, user }: PolicyContext,
): PolicyOmission {
  const { access } = options.cluster.metaState;
  const mayKnow = (path: string): boolean =>
    path === omission.omittedDefault ||
    access.allowedPaths(user, "READ_TIMESERIES", path).length > 0 ||
    access.allowedPaths(user, "DELETE_TIMESERIES", path).length > 0;
  const omitted = omission.omitted.filter((path) => path !== alias?.target && mayKnow(path));
  return { ...omission, omitted, omittedDefault: omitted.find((path) => path === omission.omittedDefault) };
}

async function aliasFor(
  statement: Statement,
  patterns: readonly string[],
  { path, omitted }: PolicyOmission,
  { options, guard, defaults, user }: PolicyContext,
): Promise<Alias | undefined> {
  const { metaState, metaFreshness, coordinator } = options.cluster;
  const target = metaState.policies.aliasOf(path);
  if (target === undefined || !omitted.includes(target)) return undefined;
  const alias = { path, target };
  const effect = effectOf(statement);
  if (effect === "grants") return alias;
  if (effect === "templates") return undefined;
  // A result could not tell the two spellings apart.
  if (patterns.some((pattern) => isWithin(target, pattern))) return undefined;
  // Another node may just have created `autogen`.
  if (effect !== "reads" || metaFreshness.hearsMajority) await coordinator.catchUpMetaForWrite();
  const database = metaState.policies.map.get(policyOfPath(path).database);
  if (database?.aliased !== target) return undefined;
  const hasAutogen = database.paths.includes(path);
  if (effect === "drops") return hasAutogen || database.hadAutogen ? undefined : alias;
  if (!hasAutogen && !(effect === "stores" && defaults.isContinuousTarget(path))) return alias;
  if (!metaFreshness.hearsMajority) return undefined;
  const own = patterns
    .filter((pattern) => isWithin(path, pattern))
    .flatMap((pattern) => [pattern, `${pattern.replace(/!$/, "")}.**`]);
  const exist = (series: readonly string[]): Promise<boolean> =>
    hasSeries(options, series, guard.rights.viewOf(user, lists(series)));
  if (own.length === 0 || (await exist(own))) return undefined;
  return (await exist(own.map((pattern) => inPolicy(pattern, target)))) ? alias : undefined;
}
