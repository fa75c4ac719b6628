import { type PathText, type SelectStatement, seriesIn } from "@ringtide/sql";
import type { PartitionedBatch } from "../../partitions.ts";
import { type SetRows, valuesOfSet } from "../../set-batch.ts";
import { noteMeasurements, noteUnknownKeys, noteUntagged } from "../notes.ts";
import type { QueryRun } from "../reply.ts";

/**
 * Adds notes about names that no device has, which would otherwise only show as nulls or as an empty result. It reads
 * the first batch, and asks the groups for names only if that batch gives a reason to. Returns all batches.
 */
export async function notedBatches(
  run: QueryRun,
  { from, items, where, tagCondition, alignByTags }: SelectStatement,
  { columns, batches }: SetRows,
): Promise<AsyncGenerator<PartitionedBatch>> {
  const first = await batches.next();
  const set = first.done === true ? undefined : first.value.partitions[0];
  const paths = from.map(({ text }) => text);
  const named = [...items.map(({ expression }) => expression), where, tagCondition].flatMap(seriesIn);
  const textsOf = (some: readonly PathText[]) => [...new Set(some.map(({ text }) => text))];
  const hasAllSeries = run.received.series > 0 && columns.every(({ isMissing }) => isMissing !== true);
  const measurements = items.flatMap(({ expression }) => seriesIn(expression)).filter(({ isTag }) => isTag !== true);
  // If the selected series exist, only a condition on other names can be why there are no rows.
  const selected = new Set(hasAllSeries ? textsOf(measurements) : []);
  const unsure = textsOf(named.filter(({ isTag, text }) => isTag !== true && !selected.has(text)));
  if (set === undefined || !hasAllSeries) await noteMeasurements(run, paths, unsure);
  // A missing tag sorts first, so the first set lacks every key that no device has.
  const values = set === undefined ? undefined : valuesOfSet(set);
  const foundNothing = set === undefined && !hasAllSeries;
  const keys = alignByTags?.keys.filter((_, at) => foundNothing || values?.[at] === "") ?? [];
  if (foundNothing) keys.push(...textsOf(named.filter(({ isTag }) => isTag === true)));
  if (keys.length > 0 && (set !== undefined || run.notes.length === 0)) await noteUnknownKeys(run, paths, keys);
  if (tagCondition === undefined && run.notes.length === 0)
    await noteUntagged(
      run,
      paths.flatMap((path) => Array.from(selected, (name) => `${path}.${name}`)),
    );
  return (async function* () {
    try {
      if (first.done !== true) yield first.value;
      yield* batches;
    } finally {
      await batches.return(undefined);
    }
  })();
}
