export { newerLocfAggregateOf, RECEIVER_NAME, silentMeasurement } from "./alerts.ts";
export * from "./ast.ts";
export { ownPath, spelledName, spellingsIn, withOwnQuotes } from "./back-quotes.ts";
export { type AddToCalendar, type CalendarOptions, cachedOffsetsOf, monthAdder } from "./calendar.ts";
export { complete, findStatements, splitStatements } from "./complete.ts";
export { resultWindowsOf, roughTicks } from "./continuous.ts";
export { DATA_TYPES, type TypeName } from "./data-types.ts";
export { isKnownSetting } from "./definitions.ts";
export { notesOnTagNodes, tagConditionOf } from "./deletions.ts";
export { COMPRESSIONS, ENCODINGS, encodingsFor, OLD_DICTIONARY } from "./encodings.ts";
export {
  callOf,
  callsIn,
  expressionsOf,
  isDevice,
  isTimeName,
  literalIn,
  mapExpressions,
  mapSeries,
  selectedSeries,
  seriesIn,
  singleTime,
  timeIn,
} from "./expressions.ts";
export {
  AGGREGATES,
  type AggregateName,
  CALLED,
  type ChoiceFunctionName,
  COMPARISONS,
  type Comparison,
  calledName,
  entryOf,
  FLIPPED,
  type FunctionName,
  isAggregate,
  isChoice,
  isComparison,
  OF_ROWS,
} from "./functions.ts";
export { type NewerPart, newerFunctionOf } from "./functions-newer.ts";
export { GROUP_RATE, hasEpisodes, hasValueGroups, isGroupKey } from "./group-keys.ts";
export {
  hasKeyedTargets,
  hasPlainSets,
  keyItemsOf,
  levelsOf,
  rowKeysOf,
  rowLagsOf,
  type SetInto,
  setIntoOf,
  withoutLastTags,
} from "./into-sets.ts";
export { mayNeedConfirmation, warningBefore } from "./large-deletions.ts";
export { LocalClock, MAX_CALENDAR_MS, RESOLUTION_MS } from "./local-clock.ts";
export { aggregatesLocf, aggregatesLocfOverTime, readsPoints } from "./locf-aggregates.ts";
export { PARSE_STATEMENT, parseInTurns, parseToBytes } from "./long-statements.ts";
export { fixTime } from "./moved-time.ts";
export { oneLine } from "./one-line.ts";
export { textLiteral } from "./operand.ts";
export { needsQuotedNames, parse } from "./parse.ts";
export { withoutPasswords } from "./passwords.ts";
export { NO_RENAMING } from "./refused.ts";
export {
  aggregateResultType,
  completeParameters,
  resultTypeIfKnown,
  resultTypeOf,
  type TypedInput,
} from "./result-types.ts";
export { hasLagOfPoints, isPlainTagQuery } from "./subqueries.ts";
export { OWN_SYNTAX, type Syntax } from "./syntax.ts";
export * from "./tag-sets.ts";
export { filledNode, filledNodes, fixedTargets, hasPlaceholder, nodesOfTarget, SAME } from "./targets.ts";
export { timeUnitOf } from "./time-calls.ts";
export {
  formatTimestamp,
  isFixedOffset,
  localToEpochMs,
  type OffsetAt,
  offsetsOf,
  parseInt64,
  parseTimestamp,
} from "./times.ts";
export { KEYWORDS } from "./tokens.ts";
