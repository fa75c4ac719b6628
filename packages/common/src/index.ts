export { bytesText, counted, durationText } from "./amounts.ts";
export { firstWhere } from "./binary-search.ts";
export type { BrokenRule, QueryRule, SchemaRule } from "./broken-rules.ts";
export { ByteCache, RecentlyUsed, UseOrder } from "./byte-cache.ts";
export * from "./bytes.ts";
export { forEachConcurrently } from "./concurrency.ts";
export * from "./config/index.ts";
export { nearest } from "./config/settings.ts";
export { databaseScope, pathOfScope, policyAround } from "./database-grants.ts";
export { AUTOGEN, databasePath, policyOfPath, splitBucket, tenantOf } from "./database-path.ts";
export * from "./errors.ts";
export { renderErrorDocs } from "./errors-doc.ts";
export { requireExactCopy } from "./exact-copy.ts";
export { isJsonObject, JsonNumber, parseExactJson } from "./exact-json.ts";
export { type Feature, supports, upgradeRequired } from "./features.ts";
export { isForbiddenOnWindows } from "./file-names.ts";
export { createInlineCompute } from "./inline-compute.ts";
export { withLateTimers } from "./late-timers.ts";
export { listed } from "./listed.ts";
export { markdownTable } from "./markdown-table.ts";
export * from "./mistaken-times.ts";
export * from "./names.ts";
export * from "./null-logger.ts";
export { isObject } from "./objects.ts";
export { batchesByPath, pathWeight, requireShortPath } from "./path-sizes.ts";
export { listedName, nameOfPlainNode, nodeFor, plainNode, tagNode, tagOfNode } from "./path-tags.ts";
export * from "./peer-keys.ts";
export * from "./policy-coverage.ts";
export * from "./ports/index.ts";
export { printable, printableLines, printableMessage } from "./printable.ts";
export * from "./privileges.ts";
export { encodedMessage, type ReadMessage, type SentFragment, type UnencodedMessage } from "./read-message.ts";
export { keepFirstOpen, ReopenedFiles } from "./reopened-files.ts";
export {
  type DroppedOwner,
  type PolicyChange,
  type PolicyDatabase,
  policyState,
  type RetentionPolicy,
  type SourceTree,
} from "./retention-policies.ts";
export { type RetryOptions, retry } from "./retry.ts";
export { readSealedJson, sealedJson } from "./sealed-json.ts";
export * from "./site-paths.ts";
export {
  type BoundSql,
  type BoundValue,
  bindParameters,
  questionMarksIn,
} from "./sql-binding.ts";
export { hasSeparator, skipInName, withQuotedEnd } from "./sql-names.ts";
export { endOfQuoted, firstWordOf, hasInto, SqlScanner, skipBlank, trimSql } from "./sql-text.ts";
export {
  countValues,
  fieldValue,
  jsonOfParameters,
  MAX_PARAMETER_VALUES,
  MAX_STATEMENT_LENGTH,
  mapParameters,
  parameterName,
  parametersOfJson,
  SqlValue,
  type SqlValueKind,
} from "./sql-values.ts";
export * from "./steps.ts";
export { decoderFor, markedEncodingOf } from "./text-decoder.ts";
export * from "./time.ts";
export { isTransient } from "./transient.ts";
export * from "./ttls.ts";
export { UserShares } from "./user-shares.ts";
export { HELD_VERSIONS, VERSION } from "./version.ts";
export { readInSteps, syncOften, wrapDisk, wrapFile, writeAndSync } from "./wrap-disk.ts";
