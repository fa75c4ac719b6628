/* The statements of InfluxQL that Ringtide does not run, and what to use instead. */

import { assert, type RingtideError } from "@ringtide/common";
import type { Place } from "@ringtide/sql";
import { errorAt } from "./errors.ts";

export const NO_FLUX = "Flux is not supported: use InfluxQL with /query, or SQL with POST /sql";

const sql = (statement: string): string => `send ${statement} to POST /sql`;
const POLICY = 'a policy is the storage group root."db/policy", and autogen is root.db';

/** A pattern for the names of statements, and the advice for them. The first matching row wins. */
const ADVICE: readonly (readonly [names: RegExp, advice: string])[] = [
  [/INTO$/, sql("SELECT … INTO")],
  [/^DELETE/, sql("DELETE FROM root.db.measurement.** WHERE time < …")],
  [/^DROP DATABASE/, sql("DROP DATABASE root.db")],
  [/^DROP (MEASUREMENT|SERIES)/, sql("DELETE TIMESERIES root.db.measurement.**")],
  [/^DROP RETENTION/, `${POLICY}; ${sql("DROP DATABASE with that path")}`],
  [/RETENTION POLICY$/, `${POLICY}; ${sql("CREATE DATABASE and SET TTL TO with that path")}`],
  [/WITH DURATION$/, `create the database without it, and ${sql("SET TTL TO root.db 30d")}`],
  [/WITH REPLICATION$/, "the cluster's configuration sets the number of replicas for all databases"],
  [/^CREATE CONTINUOUS/, sql("CREATE CONTINUOUS QUERY name BEGIN SELECT … INTO … END")],
  [/^DROP CONTINUOUS/, sql("DROP CONTINUOUS QUERY name")],
  [/^SHOW CONTINUOUS/, sql("SHOW CONTINUOUS QUERIES")],
  [/^CREATE USER/, sql("CREATE USER name 'password'")],
  [/^DROP USER/, sql("DROP USER name")],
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
  [/^DROP SHARD/, `there are no shards; ${sql("DELETE FROM root.db.** WHERE time < …")}`],
  [/^SHOW SHARD/, "there are no shards; nodetool status lists the groups and their replicas"],
  [/^SHOW (STATS|DIAGNOSTICS)/, `read GET /metrics, or ${sql("SHOW CLUSTER")}`],
];

/** `name` consists of keywords only. The rest of a statement is never repeated, because it may have a password. */
export function refusal(name: string, place: Place): RingtideError {
  const [, advice] = ADVICE.find(([names]) => names.test(name)) ?? [];
  assert(advice !== undefined, "every refused statement has advice");
  return errorAt(place, `${name} is not supported in InfluxQL: ${advice}`, "UNSUPPORTED");
}
