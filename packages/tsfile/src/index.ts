export * from "./blobs.ts";
export { type BlockView, checkBlock, compactedBlock, decodedBytesOf, encodeBlock, openBlock } from "./block/block.ts";
export type { BlockPart } from "./block/block-batch.ts";
export {
  areAllColumns,
  blockBatch,
  blockOf,
  type ColumnReader,
  columnAt,
  columnCountOf,
  decodedBytesOfBlock,
  decodeInto,
  extendBatch,
  hasFullColumn,
  isBlock,
  LazyBatch,
  partBatch,
  selectColumns,
  selectFromBlock,
  takeColumnAt,
  timesAscend,
  typeAt,
} from "./block/block-batch.ts";
export {
  allocateValues,
  bitsOfRows,
  blobColumn,
  bytesAt,
  bytesOf,
  clearBit,
  columnFromValues,
  countBits,
  DecodeBuffer,
  emptyColumn,
  type FixedValues,
  fullPresence,
  hasBit,
  isPresent,
  pooledValues,
  presenceBytes,
  rowsOf,
  setBit,
  sharedMemory,
  sliceBits,
  textAt,
  textsFor,
  valueAt,
  valuesIn,
  valuesOver,
  widthOf,
  wordsOf,
} from "./columns.ts";
export {
  alwaysFits,
  castColumn,
  columnAs,
  commonType,
  convertExactly,
  exactValue,
  inexactReason,
  isConvertible,
  isIntegerType,
  isLargeInteger,
  isNumericType,
  largeIntegerOf,
  mayBeRounded,
  statisticsAs,
  type TypeChange,
  typeAfter,
  typeChangeFor,
  valueAs,
  widensTo,
} from "./conversion.ts";
export * from "./dates.ts";
export {
  commonEncoderVersion,
  type EncoderVersion,
  knownEncoderVersion,
  NEWEST_ENCODER_VERSION,
} from "./encoding/codes.ts";
export { BlockCursor } from "./file/block-cursor.ts";
export { readAt, readInto } from "./file/checked-reads.ts";
export { type BlockRun, DeviceIndex } from "./file/device-index.ts";
export { createDigest, type Digest, digestFile, digestOf } from "./file/digest.ts";
export {
  type BlockRange,
  DIGEST_BLOCKS,
  DIGEST_WHOLE_FILE,
  digestBlocks,
  digestWholeFile,
  LARGEST_BLOCK_BYTES,
  NO_BLOCK,
  repairBlockBytes,
  SMALLEST_BLOCK_BYTES,
} from "./file/digest-tasks.ts";
export { DeviceLocator, type IndexRanges } from "./file/directory.ts";
export type { BlockRef } from "./file/file-reader.ts";
export { type BlockRequest, FileReader, readBlockParts, readBlocks } from "./file/file-reader.ts";
export { FileWriter, type FinishedFile } from "./file/file-writer.ts";
export { corrupt, type DevicePlace, hasPacks, type Range } from "./file/format.ts";
export { readIndex } from "./file/index-reads.ts";
export { isPackEntry, Pack, PackRows } from "./file/pack.ts";
export {
  type BatchRows,
  bytesOfRows,
  type EncodedPack,
  GrowingColumn,
  MAX_PACK_COLUMNS,
  PackBuilder,
} from "./file/pack-builder.ts";
export { type LostRows, SALVAGE_FILE, type Salvaged, salvageFile } from "./file/salvage.ts";
export type { SeriesOwners } from "./file/salvaged-directory.ts";
export { type LargeText, longestText, writeTooLarge } from "./large-writes.ts";
export * from "./last-changes.ts";
export * from "./last-points.ts";
export { mergeBatches } from "./merging.ts";
export * from "./plain-rows.ts";
export { type KnownPath, RowBatch } from "./row-batch/batch.ts";
export { RowBuilder } from "./row-batch/builder.ts";
export { type ColumnFormat, RowFormat } from "./row-batch/format.ts";
export { PathReceiver, PathSender, type PathUpdate } from "./row-batch/path-numbers.ts";
export { RowBatchReader, RowBatchWriter, readWidths, writeWidths } from "./row-batch/wire.ts";
export { anyLayoutOf, isSendable, layoutOf, type RowLayout } from "./row-layout.ts";
export {
  concatBatches,
  concatColumns,
  filterRows,
  reverseBatch,
  rowNumbers,
  sliceBatch,
  sliceColumn,
  spliceColumns,
  takeColumn,
  takeRows,
  takeTimes,
} from "./rows.ts";
export * from "./series-types.ts";
export {
  aggregateRange,
  computeStatistics,
  EMPTY_STATISTICS,
  joinStatistics,
  lacksTexts,
  withoutLongTexts,
} from "./statistics.ts";
export { sortBatchByTime, tabletBatches, timeOrder } from "./tablet-batches.ts";
export { TagColumn } from "./text/tag-column.ts";
export type { DeviceTags, TaggedRows } from "./text/tag-texts.ts";
export * from "./times.ts";
export * from "./types.ts";
export { valueNumber, valueText } from "./value-texts.ts";
