/* The steps that the statements about databases and retention policies share. */

import {
  FOREVER_MS,
  type PolicyChange,
  type PolicyDatabase,
  policyOfPath,
  type RetentionPolicy,
  RingtideError,
  TICKS_PER_MS,
  ticksLiteral,
} from "@ringtide/common";
import { valuesIn } from "@ringtide/tsfile";
import type { StatementContext } from "../context.ts";
import { invalid, type PolicyValues } from "./options.ts";

const MAX_ATTEMPTS = 5;

/** Calls `attempt` with the current state of a database, and again if it returns false because that state has changed. */
export async function withDatabase(
  name: string,
  { caller }: StatementContext,
  attempt: (database: PolicyDatabase | undefined) => Promise<boolean>,
): Promise<void> {
  const { coordinator, metaState } = caller.node.cluster;
  for (let count = 0; count < MAX_ATTEMPTS; count++) {
    await coordinator.catchUpMetaForWrite();
    if (await attempt(metaState.policies.find(name))) return;
  }
  throw new RingtideError("OVERLOADED", `other statements keep changing the retention policies of ${name}: retry`);
}

/** Returns false if the state is no longer the expected one. */
export async function applyChange(
  change: PolicyChange,
  context: StatementContext,
  isByWriter = false,
): Promise<boolean> {
  const kind = change.expected === "missing" ? "createPolicy" : "alterPolicy";
  const { principal, node } = context.caller;
  const formerPath = node.cluster.metaState.policies.pathOf(policyOfPath(change.path).database);
  const result = await context.perform({ kind, change, isByWriter });
  if (result.kind !== "done" || result.affected === 0) return false;
  if (change.isDefault)
    for (const note of node.sessions.defaultPolicies.notesOnChange(principal.name, formerPath)) context.warn(note);
  return true;
}

/**
 * A writer may create a policy before the set-up script does, so CREATE also applies to an implicit policy. But CREATE
 * never removes data in InfluxDB, so this throws `refusal` if it would hide points or replace a TTL that was set in SQL.
 */
export async function requireNoLoss(
  policy: RetentionPolicy,
  { ttlMs }: PolicyValues,
  refusal: string,
  context: StatementContext,
): Promise<void> {
  if (ttlMs === undefined || ttlMs === (policy.ttlMs ?? FOREVER_MS)) return;
  const advice = "use ALTER RETENTION POLICY to change its duration";
  if (policy.ttlMs !== undefined && policy.ttlMs !== context.caller.node.cluster.expiry.defaultTtlMs)
    throw invalid(`${refusal}: ${policy.name} has another TTL; ${advice}`);
  if (ttlMs !== FOREVER_MS && (await mayHaveOlderPoints(policy, ttlMs, context)))
    throw invalid(`${refusal}: ${policy.name} may have points that would expire; ${advice}`);
}

async function mayHaveOlderPoints(
  { paths }: RetentionPolicy,
  ageMs: number,
  context: StatementContext,
): Promise<boolean> {
  if (paths.length === 0) return false;
  const { principal, node } = context.caller;
  if (
    !node.sessions.may(
      principal,
      paths.map((path) => ({ privilege: "READ_TIMESERIES", path })),
    )
  )
    return true;
  const cutoff = context.now - BigInt(ageMs) * TICKS_PER_MS[context.precision];
  const result = await context.perform(
    `EXPLAIN DELETE FROM ${paths.join(", ")} WHERE time < ${ticksLiteral(cutoff, context.precision)}`,
  );
  const [batch] = result.kind === "rows" ? await Array.fromAsync(result.rows.batches) : [];
  const [_devices, _series, points, isComplete] = batch?.columns.flatMap((column) => valuesIn(column)) ?? [];
  return points !== 0n || isComplete !== true;
}
