export * from "./ast/ast.ts";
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
} from "./ast/expressions.ts";
export { GROUP_RATE, hasEpisodes, hasValueGroups, isGroupKey } from "./ast/group-keys.ts";
export { aggregatesLocf, aggregatesLocfOverTime, locfColumnOf, readsPoints } from "./ast/locf-aggregates.ts";
export * from "./ast/tag-sets.ts";
export { filledNode, filledNodes, fixedTargets, hasPlaceholder, nodesOfTarget, SAME } from "./ast/targets.ts";
export { DATA_TYPES, type TypeName } from "./catalogue/data-types.ts";
export { COMPRESSIONS, ENCODINGS, encodingsFor, OLD_DICTIONARY } from "./catalogue/encodings.ts";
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
} from "./catalogue/functions.ts";
export {
  aggregateResultType,
  completeParameters,
  resultTypeIfKnown,
  resultTypeOf,
  type TypedInput,
} from "./catalogue/result-types.ts";
export { RECEIVER_NAME, silentMeasurement } from "./checks/alerts.ts";
export { resultWindowsOf, roughTicks } from "./checks/continuous.ts";
export { isKnownSetting } from "./checks/definitions.ts";
export { isDeletion, notesOnTagNodes, tagConditionOf } from "./checks/deletions.ts";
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
} from "./checks/into-sets.ts";
export { warningBefore } from "./checks/large-deletions.ts";
export { isPlainTagQuery } from "./checks/subqueries.ts";
export { complete, findStatements, splitStatements } from "./complete.ts";
export {
  type AmbiguousNames,
  findAmbiguousNames,
  mayHaveAmbiguousNames,
  type NameScope,
  type ScopedName,
  type SignedName,
} from "./grammar/ambiguous-names.ts";
export { ownPath, spelledName, spellingsIn, withOwnQuotes } from "./grammar/back-quotes.ts";
export { loadGrammar } from "./grammar/grammar.ts";
export { operandsOf, pathOfText, type Reading, readingsOf, spacesOf } from "./grammar/name-operators.ts";
export { textLiteral } from "./grammar/operand.ts";
export { NO_RENAMING } from "./grammar/refused.ts";
export { KEYWORDS } from "./grammar/tokens.ts";
export { findNamesInTurns, findNamesToBytes, PARSE_STATEMENT, parseInTurns, parseToBytes } from "./long-statements.ts";
export { oneLine } from "./one-line.ts";
export { needsQuotedNames, parse, parseStored } from "./parse.ts";
export { withoutPasswords } from "./passwords.ts";
export { originalOf, preparedKeyOf, setPreparedKey } from "./prepared/prepared-keys.ts";
export { PreparedSelects } from "./prepared/prepared-selects.ts";
export {
  kindOfLiteral,
  type Parameter,
  type SplitText,
  StatementCache,
  splitText,
} from "./prepared/statement-cache.ts";
export { refusalAt, SpacedText, withNecessaryOperators } from "./spaced-text.ts";
export { OWN_SYNTAX, type Syntax } from "./syntax.ts";
export { type AddToCalendar, type CalendarOptions, cachedOffsetsOf, monthAdder } from "./time/calendar.ts";
export { clockOf } from "./time/clock.ts";
export { LocalClock, MAX_CALENDAR_MS, RESOLUTION_MS } from "./time/local-clock.ts";
export { fixTime } from "./time/moved-time.ts";
export { timeUnitOf } from "./time/time-calls.ts";
export {
  formatTimestamp,
  isFixedOffset,
  localToEpochMs,
  type OffsetAt,
  offsetsOf,
  parseInt64,
  parseTimeArgument,
  parseTimestamp,
} from "./time/times.ts";
export { mistakeInArithmetic } from "./time/typed-times.ts";
export { type MeaningChange, SQL_VERSION, type UpgradedText, upgradeText } from "./upgrade/upgrade-text.ts";
