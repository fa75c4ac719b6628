/* The statements of InfluxQL that Ringtide does not run, and what to use instead. */

import { assert, type RingtideError } from "@ringtide/common";
import type { Place } from "@ringtide/sql";
import { errorAt } from "./errors.ts";

export const NO_FLUX = "Flux is not supported: use InfluxQL with /query, or SQL with POST /sql";

const sql = (statement: string): string => `send ${statement} to POST /sql`;
const POLICY = "a policy is the storage group root.<database>/<policy>, and autogen is root.<database>";
/** The advice lists the series, because a wildcard could cover other tag values. */
const LIST_SERIES = `to list the series, ${sql("SELECT LAST * FROM root.<database>.<measurement>")}, with WHERE TAGS(<key>) = '<value>' for a condition on tags`;
const FULL_PATHS = "with the full paths of those to delete. A path includes everything below it";

/**
 * A pattern for the names of statements, and the advice for them. The first matching row wins. Advice that deletes has
 * placeholders that are invalid in SQL, because an example name could exist.
 */
const ADVICE: readonly (readonly [names: RegExp, advice: string])[] = [
  [/INTO$/, sql("SELECT … INTO")],
  [/^DELETE/, `${LIST_SERIES}; then send DELETE FROM <series>, … WHERE <the same condition on time> ${FULL_PATHS}`],
  [/^DROP DATABASE/, sql("DROP DATABASE root.<database>")],
  [/^DROP (MEASUREMENT|SERIES)/, `${LIST_SERIES}; then send DELETE TIMESERIES <series>, … ${FULL_PATHS}`],
  [/^DROP RETENTION/, `${POLICY}; ${sql("DROP DATABASE with that path")}`],
  [/RETENTION POLICY$/, `${POLICY}; ${sql("CREATE DATABASE and SET TTL TO with that path")}`],
  [/WITH DURATION$/, `create the database without it, and ${sql("SET TTL TO root.<database> <duration>")}`],
  [/WITH REPLICATION$/, "the cluster's configuration sets the number of replicas for all databases"],
  [/^CREATE CONTINUOUS/, sql("CREATE CONTINUOUS QUERY name BEGIN SELECT … INTO … END")],
  [/^DROP CONTINUOUS/, sql("DROP CONTINUOUS QUERY <name>")],
  [/^SHOW CONTINUOUS/, sql("SHOW CONTINUOUS QUERIES")],
  [/^CREATE USER/, sql("CREATE USER name 'password'")],
  [/^DROP USER/, sql("DROP USER <name>")],
  [/^SET PASSWORD/, sql("ALTER USER name SET PASSWORD 'password'")],
  [/^SHOW USERS/, sql("LIST USER")],
  [/^SHOW GRANTS/, sql("LIST PRIVILEGES USER name")],
  [/^GRANT/, sql("GRANT USER name PRIVILEGES READ_TIMESERIES ON root.db")],
  [/^REVOKE/, sql("REVOKE USER name PRIVILEGES READ_TIMESERIES ON root.db")],
  [/SUBSCRIPTIONS?$/, "ringtide sync sends rows to another cluster, and ringtide export writes them to tables"],
  [/^KILL/, sql("KILL QUERY 'id'")],
  [/^SHOW QUERIES/, sql("SHOW QUERIES")],
  [/^EXPLAIN/, sql("EXPLAIN SELECT …")],
  [/CARDINALITY$/, sql("COUNT DEVICES root.db.** or COUNT TIMESERIES root.db.**")],
  [/^DROP SHARD/, `there are no shards; ${sql("DELETE FROM <series>, … WHERE time >= <start> AND time < <end>")}`],
  [/^SHOW SHARD/, "there are no shards; nodetool status lists the groups and their replicas"],
  [/^SHOW (STATS|DIAGNOSTICS)/, `read GET /metrics, or ${sql("SHOW CLUSTER")}`],
];

/** `name` consists of keywords only. The rest of a statement is never repeated, because it may have a password. */
export function refusal(name: string, place: Place): RingtideError {
  const [, advice] = ADVICE.find(([names]) => names.test(name)) ?? [];
  assert(advice !== undefined, "every refused statement has advice");
  return errorAt(place, `${name} is not supported in InfluxQL: ${advice}`, "UNSUPPORTED");
}
