/* Compares what each feature returns with the model of one history. */
import type pg from "pg";
import { type Cluster, Database } from "./database.ts";
import type { History } from "./history.ts";
import { AUTOGEN, type Device, Model, type Point, pointKey } from "./model.ts";

export async function checkSql(history: History): Promise<void> {
  history.compare("SQL", await history.database.readSql(), history.model.visible);
}

export async function checkQueries(history: History): Promise<void> {
  const { database, model } = history;
  await checkTags(history, "SQL", database, model.visible);
  for (const { name } of model.policies) {
    const expected = model.visible.filter(({ policy }) => policy === name);
    history.compare("InfluxQL", await database.readInfluxql(name, name === model.defaultPolicy), expected);
  }
}

/** Ignores other points than `points`: the tags of a series that only a copy has are not specified. */
async function checkTags(
  history: History,
  reader: string,
  database: Database,
  points: readonly Point[],
): Promise<void> {
  const keys = new Set(points.map(pointKey));
  const found = (await database.readSql("WHERE TAGS(line) = 'keep'")).filter((point) => keys.has(pointKey(point)));
  const expected = points.filter((point) => history.model.lineOf(point) === "keep");
  history.compare(`${reader}, by tag`, found, expected);
}

export async function checkTables(history: History, client: pg.Client): Promise<void> {
  const { database, model } = history;
  for (const stored of Map.groupBy(model.stored, ({ policy, measurement }) => `${policy}.${measurement}`).values()) {
    const { policy, measurement } = stored[0] as Point;
    const found = await database.readTable(client, policy === model.defaultPolicy ? undefined : policy, measurement);
    const expected = stored.filter((point) => model.isVisible(point));
    history.compare("tables", found, expected);
  }
}

/** The name of a history's continuous query, and of its target database. */
export const queryNameOf = ({ seed }: History): string => `results${seed}`;
const hasSqlQuery = ({ seed }: History): boolean => seed % 4 >= 2;

/**
 * Creates a continuous query over all days of the default policy. It exists only between steps, so that its results do
 * not depend on timing. Its series remain, with the types of earlier rounds. A window has one point, its maximum.
 */
export async function createContinuousQuery(history: History): Promise<void> {
  const { database, model, dice } = history;
  const name = queryNameOf(history);
  if (hasSqlQuery(history)) {
    const from = `${database.policyPath(model.defaultPolicy)}.**`;
    const align = dice.pick(["", "ALIGN BY DEVICE"]);
    const select = `SELECT max_value(w) INTO root.${name}.::(w) FROM ${from} GROUP BY time(1h) ${align}`;
    await history.sql(`CREATE CQ ${name} RESAMPLE EVERY 1s FOR 7d TIMEOUT POLICY DISCARD BEGIN ${select} END`);
  } else {
    const select = `SELECT max(w) AS w INTO ${name}.autogen.:MEASUREMENT FROM /.*/ GROUP BY time(1h), host`;
    await history.influxql(`CREATE DATABASE ${name}`);
    await history.influxql(`CREATE CONTINUOUS QUERY ${name} ON ${database.name} RESAMPLE FOR 7d BEGIN ${select} END`);
  }
}

/** Call it once the query has run. It drops the query. */
export async function checkContinuousQuery(history: History, source: Cluster): Promise<void> {
  const { database, model } = history;
  const name = queryNameOf(history);
  if (hasSqlQuery(history)) await history.sql(`DROP CQ ${name}`);
  else await history.influxql(`DROP CONTINUOUS QUERY ${name} ON ${database.name}`);
  const results = new Model();
  for (const point of model.visible)
    if (point.field === "w" && point.policy === model.defaultPolicy) results.write({ ...point, policy: AUTOGEN });
  history.compare("continuous query", await new Database(source, name).readSql(), results.stored);
  // The next round's query would keep the results whose source rows have been trimmed or dropped meanwhile.
  if (results.stored.length > 0) await history.sql(`DELETE FROM root.${name}.** WHERE time <= now() + 1d`);
}

/** `root.db` is only the policy autogen, so the output of whatever takes that path must name the other policies. */
export function checkOmittedPolicies({ model, database, coverage }: History, output: string): void {
  for (const policy of new Set(model.stored.map((point) => point.policy))) {
    if (policy === AUTOGEN) continue;
    if (!output.includes(database.policyPath(policy))) throw new Error(`the omitted policy ${policy} is not named`);
    coverage.add("omitted policies that were named");
  }
}

/** True if sync has warned that the target keeps the tags of a series that the source has dropped from this device. */
function hasKeptTags({ log, database }: History, device: Device): boolean {
  return log.some((line) => line.includes(`path: ${database.devicePath(device)}.`) && line.includes("and its tags"));
}

/** Checks the points, the stored tags and the default policy of the database in another cluster. */
export async function checkCluster(
  history: History,
  reader: string,
  cluster: Cluster,
  points: readonly Point[],
  optional?: ReadonlySet<string>,
): Promise<void> {
  const { model } = history;
  const database = new Database(cluster, history.database.name);
  history.compare(reader, await database.readSql(), points, optional);
  const tagged = model.visible.filter((point) => reader !== "sync" || !hasKeptTags(history, point));
  await checkTags(history, reader, database, tagged);
  const inDefault = points.filter(({ policy }) => policy === model.defaultPolicy);
  if (inDefault.length === 0) return;
  const found = await database.readInfluxql(model.defaultPolicy, true);
  history.compare(`${reader}, default policy`, found, inDefault, optional);
}

export async function checkSyncTarget(history: History, target: Cluster): Promise<void> {
  const copy = history.updatedCopy("sync");
  await checkCluster(history, "sync", target, copy.points, copy.optional);
}

export async function checkExport(history: History, lake: string): Promise<void> {
  const copy = history.updatedCopy(history.exportKind);
  history.compare(history.exportKind, await history.database.readExport(lake), copy.points, copy.optional);
}
