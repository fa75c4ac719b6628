/* CREATE, ALTER and DROP RETENTION POLICY. */

import { AUTOGEN, databasePath, hasCode, type PolicyDatabase, policyState, RingtideError } from "@ringtide/common";
import type { StatementOf } from "../ast.ts";
import type { StatementContext } from "../context.ts";
import { applyChange, requireNoLoss, withDatabase } from "./changes.ts";
import {
  CONFLICT,
  invalid,
  matches,
  type PolicyValues,
  requireShardFits,
  requireValidName,
  shardDurationOf,
  valuesOf,
} from "./options.ts";
import { dropStatement, refuseForSites, ttlStatement } from "./sites.ts";

const EXISTS = "retention policy already exists";

export async function createPolicy(statement: StatementOf<"createPolicy">, context: StatementContext): Promise<void> {
  const { name, isDefault } = statement;
  await requireAllowed("SET_STORAGE_GROUP", statement, context);
  requireValidName(name);
  const values = valuesOf(statement.options);
  requireShardFits(values);
  await withDatabase(statement.database, context, async (database) => {
    if (database === undefined) throw notFound("database", statement.database);
    const existing = database.policies.find((policy) => policy.name === name);
    if (existing?.isDeclared) {
      if (!matches(existing, values)) throw invalid(EXISTS);
      if (isDefault && database.defaultPolicy !== name) throw invalid(CONFLICT);
      return true;
    }
    if (existing !== undefined) await requireNoLoss(existing, values, EXISTS, context);
    const shardDurationMs = shardDurationOf(values.shardDurationMs, values.ttlMs);
    return setPolicy(database, name, { ...values, shardDurationMs, isDefault }, context);
  });
}

export async function alterPolicy(statement: StatementOf<"alterPolicy">, context: StatementContext): Promise<void> {
  await requireAllowed("SET_STORAGE_GROUP", statement, context);
  await withDatabase(statement.database, context, (database) => {
    if (database === undefined) throw notFound("database", statement.database);
    const existing = database.policies.find(({ name }) => name === (statement.name || database.defaultPolicy));
    if (existing === undefined) throw notFound("retention policy", statement.name);
    const values = valuesOf(statement.options);
    const ttlMs = values.ttlMs ?? existing.ttlMs;
    // SQL can set a TTL below the shard duration, which must not prevent other changes.
    if (values.ttlMs !== undefined || values.shardDurationMs !== undefined)
      requireShardFits({ ttlMs, shardDurationMs: values.shardDurationMs ?? existing.shardDurationMs });
    const shardDurationMs =
      values.shardDurationMs === undefined ? undefined : shardDurationOf(values.shardDurationMs, ttlMs);
    return setPolicy(database, existing.name, { ...values, shardDurationMs, isDefault: statement.isDefault }, context);
  });
}

/** As in InfluxDB, a missing database or policy is no error. */
export async function dropPolicy(statement: StatementOf<"dropPolicy">, context: StatementContext): Promise<void> {
  const { database, name: policy, place } = statement;
  await requireAllowed("DELETE_STORAGE_GROUP", statement, context);
  await withDatabase(database, context, async (found) => {
    const paths = found?.policies.find(({ name }) => name === policy)?.storageGroups.map((text) => ({ text, place }));
    try {
      if (found === undefined || paths === undefined) return true;
      await context.perform({ kind: "deleteStorageGroup", paths, owner: { database, policy } });
      if (found.defaultPolicy === policy && found.policies.length > 1)
        context.note(
          `${policy} was the default policy of ${database}, so queries without a policy fail, and a write without one recreates it. Choose another with ALTER RETENTION POLICY ... DEFAULT`,
        );
      return true;
    } catch (error) {
      if (hasCode(error, "STORAGE_GROUP_NOT_FOUND")) return false;
      throw error;
    }
  });
}

/** The session checks privileges too, but errors and statements without effect would reveal what exists before that. */
async function requireAllowed(
  privilege: "SET_STORAGE_GROUP" | "DELETE_STORAGE_GROUP",
  { database, name }: StatementOf<"createPolicy" | "alterPolicy" | "dropPolicy">,
  context: StatementContext,
): Promise<void> {
  const { principal, node } = context.caller;
  await node.sessions.require(principal, [{ privilege, path: databasePath(database, name) }], context.text);
  refuseForSites({ database, policy: name }, privilege === "SET_STORAGE_GROUP" ? ttlStatement : dropStatement, context);
}

async function setPolicy(
  database: PolicyDatabase,
  name: string,
  values: PolicyValues & { readonly isDefault: boolean },
  context: StatementContext,
): Promise<boolean> {
  const paths = database.policies.find((policy) => policy.name === name)?.paths ?? [];
  let expected = policyState(database, name);
  for (const path of paths.length > 0 ? paths : [databasePath(database.name, name)]) {
    if (!(await applyChange({ ...values, path, scope: "policy", expected }, context))) return false;
    expected = "declared";
  }
  if (values.isDefault && database.defaultPolicy !== name) warnOfNewDefault(database, name, context);
  return true;
}

/** Warns of data that InfluxDB would not have had, and that queries without a policy no longer read. */
function warnOfNewDefault(
  { name, policies, defaultPolicy }: PolicyDatabase,
  next: string,
  context: StatementContext,
): void {
  const former = policies.find((policy) => policy.name === defaultPolicy);
  if (former !== undefined && !former.isDeclared && former.storageGroups.length > 0)
    context.warn(`existing points stay in the retention policy ${former.name}: name it in queries to read them`);
  if (name === "mqtt" && next !== AUTOGEN)
    context.warn(`MQTT messages are still written to the retention policy ${AUTOGEN}`);
}

function notFound(what: string, name: string): RingtideError {
  return new RingtideError("STORAGE_GROUP_NOT_FOUND", `${what} not found: ${name}`);
}
