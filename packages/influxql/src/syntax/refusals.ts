/* The statements of InfluxQL that Ringtide does not run, and what to use instead. */

import { assert, type RingtideError } from "@ringtide/common";
import type { Place } from "@ringtide/sql";
import { errorAt } from "./errors.ts";

export const NO_FLUX = "Flux is not supported: use InfluxQL with /query, or SQL with POST /sql";

const sql = (statement: string): string => `send ${statement} to POST /sql`;

/**
 * A pattern for the names of statements, and the advice for them. The first matching row wins. Advice that deletes has
 * placeholders that are invalid in a statement, because an example name could exist.
 */
const ADVICE: readonly (readonly [names: RegExp, advice: string])[] = [
  [
    /SUBSCRIPTIONS?$/,
    "CREATE SUBSCRIPTION in SQL lets a program fetch changes, ringtide sync sends rows to another cluster, and ringtide export writes them to tables",
  ],
  [/^DROP SHARD/, "there are no shards; use DELETE WHERE time >= <start> AND time < <end>"],
  [/^SHOW SHARD/, "there are no shards; nodetool status lists the groups and their replicas"],
  [/^SHOW (STATS|DIAGNOSTICS)/, `read GET /metrics, or ${sql("SHOW CLUSTER")}`],
];

/** `name` consists of keywords only. The rest of a statement is never repeated, because it may have a password. */
export function refusal(name: string, place: Place): RingtideError {
  const [, advice] = ADVICE.find(([names]) => names.test(name)) ?? [];
  assert(advice !== undefined, "every refused statement has advice");
  return errorAt(place, `${name} is not supported in InfluxQL: ${advice}`, "UNSUPPORTED");
}
