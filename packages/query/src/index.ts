export type { TimeRange } from "@ringtide/engine";
export {
  type DialectRules,
  OWN_RULES,
  type QueryCluster,
  type QueryOptions,
  type QueryResult,
  type QueryStatement,
  type ResultColumn,
  type ResultSet,
  type ResultSources,
  type SeriesOptions,
  type SeriesOrder,
  type SourcedColumn,
  type TagValues,
} from "./api.ts";
export { parseWithCatalog } from "./bind/ambiguous-names.ts";
export { holdsValues as usesHeldValues } from "./bind/clauses.ts";
export { countSeries } from "./bind/mixed-types.ts";
export { PlainNames } from "./bind/plain-names.ts";
export { resolveSelectQuotes } from "./bind/quoted-names.ts";
export { readPaths } from "./bind/read-paths.ts";
export { FragmentMemory, lastNamesCache, tableCopiesCache } from "./budget.ts";
export { batchBytes, constantText, passingBytes } from "./columns.ts";
export { requiredTagKeys } from "./coordinator/deletion-keys.ts";
export { findDeletedSeries, type MatchedSeries } from "./coordinator/explain-deletion.ts";
export { closestName, hintOnKeys, withShortPaths } from "./coordinator/missing-paths.ts";
export {
  findMatchingPatterns,
  findMeasurements,
  findNamedSeries,
  type NamedSeries,
} from "./coordinator/named-series.ts";
export { doublesOf } from "./functions/numbers.ts";
export { compileRegexp } from "./functions/rows/regexp.ts";
export { LastBatch } from "./last-points.ts";
export {
  distinctNotes,
  hintNote,
  isAboutMissingSeries,
  isAboutSkippedSeries,
  lossesOf,
  type Note,
  noteText,
  plainNote,
  warningNote,
} from "./note.ts";
export { columnOfConstant, valuesOfListed } from "./operators/listed-rows.ts";
export { Margin } from "./operators/meters/margin.ts";
export { tagsOf } from "./operators/series-tags.ts";
export { type PartitionedBatch, partitioned } from "./partitions.ts";
export { withCalculatedBounds } from "./plan/calculated-bounds.ts";
export { clockWindowAt } from "./plan/clock.ts";
export { predicateOf, splitByTime, withinRange } from "./plan/range.ts";
export { possibleTimeRanges, timeRangesOf } from "./plan/time-ranges.ts";
export { windowsOf } from "./plan/windows.ts";
export { earlier, later } from "./ranges.ts";
export { compileTagTest, encodeTagCondition } from "./replica/deletions.ts";
export { AGGREGATE_TASK, aggregateTask } from "./replica/pipeline/aggregate-task.ts";
export type { ScanThreads } from "./replica/resolve.ts";
export { runFragment } from "./replica/run.ts";
export { executeQuery } from "./select.ts";
export { firstKeysOf, type TagSet, tagSetOf, valuesOfSet } from "./set-batch.ts";
export {
  type FieldSeries,
  fieldsIn,
  keyOfParts,
  nodesListedAs,
  partsOfKey,
  type ShapeEntry,
  textOfKey,
} from "./summary-rows.ts";
export { findTagSets } from "./tag-sets.ts";
export type { WindowSteps } from "./window-spec.ts";
