export type * from "./api.ts";
export { SeriesPatterns } from "./changes/series-patterns.ts";
export { withAliases, withoutAliases } from "./commands/aliases.ts";
export { areSame } from "./commands/apply-schema.ts";
export { checkPayload, LAST_TICKS, recoded } from "./commands/check.ts";
export {
  addsRows,
  batchInsertBytes,
  decodeCommand,
  decodeWrite,
  encodeCommand,
  encodeWrittenRows,
  hasDeletedTimes,
  hasFilter,
  isDeletion,
  isImport,
  isShared,
  markPathsNest,
  removesEmpty,
  withRemoval,
  withVisibleRows,
} from "./commands/commands.ts";
export { divideItem, withOnlyColumns } from "./commands/divide.ts";
export { idRunsOf, isInRuns } from "./commands/id-runs.ts";
export {
  beginRange,
  decodeItems,
  encodeItems,
  guardedSeriesOf,
  isChecked,
  itemBytes,
  MAX_GUARDED_SERIES,
} from "./commands/import.ts";
export { conflictsOf } from "./commands/merge-series.ts";
export { alteredByDevice } from "./commands/properties.ts";
export { insertedNames } from "./commands/row-blocks.ts";
export { type Selection, selectionOf } from "./commands/selection.ts";
export { batchOfRows } from "./commands/statement-rows.ts";
export { fitRows, newType } from "./commands/values.ts";
export {
  areEncodedRanges,
  type DeletedTimes,
  decodeRanges,
  encodeRanges,
  isDeletedTimes,
  rangeFinder,
  rowChecksum,
  type TestedValues,
} from "./deleted-times.ts";
export { Engine } from "./engine.ts";
export { decodeFeedUpdate, encodeFeedUpdate, isSamePosition } from "./feeds/feed.ts";
export { knownPosition, positionsOf } from "./feeds/feed-table.ts";
export { aheadNumber, PASSING_GROUPS, WHOLE_DEVICE } from "./feeds/origins.ts";
export { VISIBLE_ROWS_BYTES } from "./feeds/visible-rows.ts";
export { isDataFileName, positionOf, replacedBySalvaged, salvagedName } from "./files/directory.ts";
export { IndexCache } from "./files/index-cache.ts";
export { MAX_OUTCOMES, RequestTable } from "./memory/state.ts";
export type { EngineOptions } from "./options.ts";
export { CACHED_LAST_DEVICES } from "./reading/reader.ts";
export { TaskReader } from "./reading/tasks/task-reader.ts";
export { ALL_TIMES, earlier, later } from "./reads.ts";
export { oneRun } from "./scanning/run-collector.ts";
export { devicesAt } from "./scans.ts";
export { shownFormat } from "./schema/creations.ts";
export {
  deviceKey,
  devicePairsOf,
  hasDevicePairs,
  inheritanceProblem,
  inheritedFrom,
  isDeviceKey,
  toDevicePairs,
  withInherited,
  withoutDevicePairs,
  withoutInherited,
} from "./schema/device-pairs.ts";
export { matchAliases } from "./schema/match-aliases.ts";
export { Schema } from "./schema/schema.ts";
export { checkSnapshot, type FileCheck, type InstallOptions, presentFiles } from "./snapshot/install.ts";
export { checkManifest, dataFilesOf, STATE_FILE, stateFileOf } from "./snapshot/manifest.ts";
export { type Extent, RangeReader } from "./snapshot/range-reader.ts";
export type { SplitPart } from "./snapshot/split.ts";
export { encodeCompaction, ownsSlot } from "./store/records.ts";
export { BlockSieve } from "./trash/block-sieve.ts";
export {
  type DeletedPart,
  decodeParts,
  encodePart,
  loggedBytes,
  partsWithin,
  timeRangeOf,
} from "./trash/deleted-parts.ts";
export { type ArchivedTrash, linkTrash, readExpiredRows } from "./trash/expired-rows.ts";
export { readTrash } from "./trash/read-trash.ts";
export { CleaningTurns } from "./writing/cleaning-turns.ts";
export { COMPACT_FILES, compactFiles } from "./writing/compact-task.ts";
export { rewriteRoomBytes } from "./writing/dead-files.ts";
export { ENCODE_MEMTABLE, encodeMemtable, FlushThread } from "./writing/flush-task.ts";
export { knownDigestVersion, NEWEST_DIGEST_VERSION } from "./writing/state-digest.ts";
