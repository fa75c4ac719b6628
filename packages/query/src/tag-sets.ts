import type { SelectStatement } from "@ringtide/sql";
import { runWithNotes } from "./advice/observer.ts";
import type { QueryCluster, QueryOptions, QueryResult } from "./api.ts";
import { bindClauses } from "./bind/clauses.ts";
import { seriesInputOf } from "./bound-select.ts";
import { QueryRun } from "./coordinator/reply.ts";
import { partitioned } from "./partitions.ts";
import { allSets } from "./plan/sets.ts";
import type { TagSet } from "./set-batch.ts";

/** The memory of an entry of `findTagSets`, excluding its characters. */
const FOUND_SET_BYTES = 64;

/**
 * Lists the tag sets of an ALIGN BY TAGS from the schema, whether or not they have points. Each has a bit for each of
 * the `measurements` (at most 31) that one of its devices has, apart from the `skipped` series.
 */
export async function findTagSets(
  statement: SelectStatement,
  measurements: readonly string[],
  cluster: QueryCluster,
  options: QueryOptions,
  skipped?: QueryResult["skipped"],
): Promise<Map<TagSet, number>> {
  const bound = bindClauses(statement, options);
  const select = { ...bound, input: { ...seriesInputOf(bound), skipped } };
  const run = new QueryRun(cluster, options);
  try {
    const sets = new Map<TagSet, number>();
    for (const [bit, measurement] of measurements.entries()) {
      const { batches } = await runWithNotes(run, allSets(select, run, measurement));
      for await (const batch of batches)
        for (const set of partitioned(batch).partitions) {
          const mask = sets.get(set) ?? 0;
          if (mask === 0) run.budget.reserve(FOUND_SET_BYTES + set.length);
          sets.set(set, mask | (1 << bit));
        }
    }
    return sets;
  } finally {
    await run.close();
  }
}
