/* A rule may read a former default policy on purpose. It is starved only if the writers have left that policy. */
import { asRingtideError, inPolicy } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { parse, type SelectStatement } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME, valuesIn } from "@ringtide/tsfile";
import { hasSeries, rowsFound, type SearchOptions } from "../templates/search.ts";
import { isWithin } from "./alias.ts";
import type { AffectedObject } from "./defaults.ts";

/** For all checks together, because `doctor` must also respond while groups are unavailable. */
const TIMEOUT_MS = 3000;

/**
 * Marks the alerts and continuous queries whose paths match series in the default policy, while the policy that they
 * read has no point since the first one of the default.
 */
export async function markStarved(
  objects: readonly AffectedObject[],
  { cluster, clock, precision, queryMemoryBytes }: Omit<SearchOptions, "queryTimeoutMs">,
): Promise<readonly AffectedObject[]> {
  const endMs = clock.monotonicMs() + TIMEOUT_MS;
  const search = (): SearchOptions => {
    const queryTimeoutMs = Math.max(1, endMs - clock.monotonicMs());
    return { cluster, clock, precision, queryMemoryBytes, queryTimeoutMs };
  };
  const idleByPolicy = new Map<string, boolean>();
  const isStarved = async ({ reads = [], omission: { path, omittedDefault } }: AffectedObject): Promise<boolean> => {
    if (omittedDefault === undefined) return false;
    const missed = reads
      .filter((pattern) => isWithin(path, pattern))
      .map((pattern) => inPolicy(pattern.replace(/!$/, ""), omittedDefault))
      .flatMap((pattern) => [pattern, `${pattern}.**`]);
    if (missed.length === 0 || !(await hasSeries(search(), missed, undefined))) return false;
    if (!idleByPolicy.has(path)) {
      const former = await timeRangeOf(path, search());
      const current = await timeRangeOf(omittedDefault, search());
      idleByPolicy.set(path, current.first <= current.last && former.last < current.first);
    }
    return idleByPolicy.get(path) === true;
  };
  const marked: AffectedObject[] = [];
  for (const object of objects) {
    try {
      marked.push({ ...object, isStarved: await isStarved(object) });
    } catch (error) {
      marked.push({ ...object, checkError: asRingtideError(error).code });
    }
  }
  return marked;
}

/** Without points, `first` is greater than `last`. */
async function timeRangeOf(
  policyPath: string,
  search: SearchOptions,
): Promise<{ readonly first: bigint; readonly last: bigint }> {
  const sql = "SELECT min_time(*), max_time(*) FROM root.** GROUP BY LEVEL = 0";
  const select = parse(sql, { precision: search.precision, zone: "UTC" }) as SelectStatement;
  const from = select.from.flatMap(({ place }) => [policyPath, `${policyPath}.**`].map((text) => ({ text, place })));
  let first = MAX_TIME;
  let last = MIN_TIME;
  for await (const { columns } of rowsFound(search, { ...select, from }))
    for (const time of columns.flatMap((column) => valuesIn(column))) {
      if (typeof time !== "bigint") continue;
      first = earlier(first, time);
      last = later(last, time);
    }
  return { first, last };
}
