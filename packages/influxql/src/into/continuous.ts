/* CREATE, DROP and SHOW of continuous queries. */

import { asRingtideError, hasCode, type PolicyDatabase, RingtideError } from "@ringtide/common";
import type { MeasurementSource, Select, SelectInto, StatementOf, Target } from "../ast.ts";
import type { StatementContext, Table } from "../context.ts";
import { defaultsOf, listDatabases, policyName } from "../names/databases.ts";
import { testsTime } from "../select/time-range.ts";
import { textTable } from "../show/tables.ts";
import { continuousQueryText, identifier } from "../syntax/print.ts";
import { existingDatabase, hasPolicy, intoStatements, policyOf } from "./translate.ts";
import { measurementsIn, overRange } from "./translator.ts";

/** Names are unique within a database, so the cluster's list has them with this prefix. It is stored. */
function prefixOf(database: string): string {
  return `${identifier(database)}.`;
}

export async function createContinuousQuery(
  statement: StatementOf<"createContinuousQuery">,
  context: StatementContext,
): Promise<void> {
  const { sessions, cluster } = context.caller.node;
  const { database, name } = statement;
  if (/\p{Cc}/u.test(name)) throw new RingtideError("SQL_SEMANTIC", "invalid name: it has control characters");
  // This comes first, so that errors do not tell every user which databases exist.
  await sessions.require(context.caller.principal, [{ privilege: "CREATE_CONTINUOUS_QUERY" }], context.text);
  await cluster.coordinator.catchUpMetaForWrite();
  const body = qualified(statement, context);
  const sql = continuousQueryText({ ...statement, body });
  const order = { name: prefixOf(database) + name, database, sql };
  for (const warning of await sessions.continuous.createTranslated(context.session, order)) context.warn(warning);
  for (const warning of surprisesIn(statement, context)) context.warn(warning);
  // InfluxDB accepts a query that cannot run, and set-up scripts would stop at an error.
  try {
    await intoStatements(
      overRange(body, context.now, context.now + 1n, context),
      context,
      cluster.metaState.policies,
    ).next();
  } catch (error) {
    context.warn(`the query was created, but its dry run failed: ${asRingtideError(error).message}`);
  }
}

/** Reports the parts of the statement that, as in InfluxDB, do not have the effect that they suggest. */
function* surprisesIn(
  { database, body: { select, target } }: StatementOf<"createContinuousQuery">,
  { database: requested }: StatementContext,
): Generator<string> {
  if (requested !== "" && requested !== database && [target, ...measurementsIn(select)].some((name) => !name.database))
    yield `names without a database refer to ${requested}, the request's database, and not to ${database}: SHOW CONTINUOUS QUERIES has the full names`;
  if (testsTime(select.where))
    yield "the condition on time is ignored, because each run computes its own windows: RESAMPLE FOR sets how far back they reach";
}

/**
 * Names the database and policy everywhere, so that a later change of the default policy does not affect the query. A source
 * with sites has no single default, so each run resolves it.
 */
function qualified({ database, body }: StatementOf<"createContinuousQuery">, context: StatementContext): SelectInto {
  const { policies, databases } = context.caller.node.cluster.metaState;
  existingDatabase(database, databases);
  // InfluxDB prefers the request's database to the one after ON.
  const request = { database: context.database || database, policy: context.policy };
  const complete = <Name extends MeasurementSource | Target>(written: Name, isSource: boolean): Name => {
    const given = policyName(written.database || request.database, written.policy || request.policy);
    const hasSites = isSource && databases.hasSites(given.database);
    const name = hasSites ? given : policyOf(written, request, policies);
    if (hasSites && name.policy === "") {
      refuseUndecided(existingDatabase(name.database, databases));
      return { ...written, ...name };
    }
    if (hasPolicy(name, hasSites ? databases : policies)) return { ...written, ...name };
    throw new RingtideError("STORAGE_GROUP_NOT_FOUND", `retention policy not found: ${name.database}.${name.policy}`);
  };
  const completeAll = (select: Select): Select => ({
    ...select,
    sources: select.sources.map((source) => (source.kind === "select" ? completeAll(source) : complete(source, true))),
  });
  return { ...body, target: complete(body.target, false), select: completeAll(body.select) };
}

function refuseUndecided(database: PolicyDatabase): void {
  const [site] = defaultsOf(database).undecidedSites;
  if (site !== undefined)
    throw new RingtideError(
      "SQL_SEMANTIC",
      `${site} has not reported its default retention policy, and has several: name the policy in FROM`,
    );
}

export async function dropContinuousQuery(
  { database, name }: StatementOf<"dropContinuousQuery">,
  context: StatementContext,
): Promise<void> {
  const { access } = context.caller.node.sessions.continuous;
  const stored = prefixOf(database) + name;
  const query = await access.requireManage(context.session, stored, context.text);
  // A query in SQL may have the same name.
  if (query?.order.database !== database) return;
  try {
    await context.perform({ kind: "dropContinuousQuery", name: stored });
  } catch (error) {
    if (!hasCode(error, "CONTINUOUS_QUERY_NOT_FOUND")) throw error;
  }
}

export async function* showContinuousQueries(_: unknown, context: StatementContext): AsyncGenerator<Table> {
  const { query, caller, session } = context;
  const { continuous } = caller.node.sessions;
  const databases = await listDatabases(query);
  for (const note of continuous.access.notesOnHidden(session)) context.note(note);
  const orders = Map.groupBy(continuous.visibleTo(session), ({ database }) => database);
  for (const { name: database } of databases) {
    const rows = orders.get(database)?.map(({ name, sql }) => [name.slice(prefixOf(database).length), sql]) ?? [];
    yield { ...textTable(database, ["name", "query"], rows), keepsEmpty: true };
  }
}
