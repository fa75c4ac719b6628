/*
 * Up to 0.5.0, the right side of state = `tool change` was always a text. A statement that is valid that way keeps its
 * meaning, unless such a name is that of a series. Likewise, ORDER BY "t in" never meant an alias, and means one
 * only if there is no such series or column.
 */

import { hasWildcard, nameOfNode, RingtideError, withoutNeedlessQuotes } from "@ringtide/common";
import {
  expressionsOf,
  isGroupKey,
  levelsOf,
  nodesOfTarget,
  type ParsedStatement,
  type PathText,
  type SelectStatement,
  type Statement,
  seriesIn,
} from "@ringtide/sql";

interface Readings {
  readonly parse: (resolvesQuotedNames: boolean) => Promise<ParsedStatement>;
  /** True if one of the patterns matches a series that the user may read. */
  readonly hasSeries: (patterns: readonly string[]) => Promise<boolean>;
}

interface UsedName {
  readonly path: PathText;
  readonly from: readonly PathText[];
  /** True if it is in quotes, and its query has an alias of that name. */
  readonly mayBeAlias: boolean;
  /** The subqueries whose columns it may name. */
  readonly inner: readonly SelectStatement[];
}

const TEXT_NOTE =
  "a name in backquotes was read as a text, because it names no series that the statement can use there: write a text in single quotes";
const STORED_NOTE = `${TEXT_NOTE}. It stays a text even if such a series appears later`;
const ALIAS_NOTE =
  "a quoted name in ORDER BY or GROUP BY was read as a series or a subquery's column, not as the alias of that name: rename the alias to refer to it";
const UNTIL_RENAMED = "Until then, backquotes enclose a text wherever one is allowed";
/** Matches the name of a column without an alias: a full path, a call or a calculation. */
const GENERATED_NAME = /^root\.|\w\(| [-+*/%] /;
/** A statement that needs more lookups is read with names. */
const MAX_PATTERNS = 10_000;

export function mayHaveAmbiguousQuotes(sql: string): boolean {
  return sql.includes("`") || (sql.includes('"') && mayUseAliases(sql));
}

function mayUseAliases(sql: string): boolean {
  return /\bBY\b/i.test(sql) && /\bAS\b/i.test(sql) && /\bSELECT\b/i.test(sql);
}

/** Parses a statement, and lets the schema decide whether its quotes enclose series, aliases or texts. */
export async function namesOrTexts(sql: string, { parse, hasSeries }: Readings): Promise<ParsedStatement> {
  const asNames = await parse(true).catch(asRefusal);
  const names = asNames instanceof RingtideError ? [] : namesIn(asNames);
  const quoted = names.filter(({ path }) => path.text.startsWith('"') && sql[path.place.offset] === "`");
  if (!(asNames instanceof RingtideError) && quoted.length === 0 && !mayUseAliases(sql)) return asNames;
  const asTexts = await parse(false).catch(asRefusal);
  if (asTexts instanceof RingtideError) {
    if (asNames instanceof RingtideError) throw asNames;
    return asNames;
  }
  const certain = new Set(namesIn(asTexts).map(({ path }) => path.place.offset));
  const ambiguous = quoted.filter(({ path }) => !certain.has(path.place.offset));
  const unchanged = new Set(names.map(({ path }) => path.place.offset));
  const aliases = namesIn(asTexts).filter(({ path, mayBeAlias }) => mayBeAlias && !unchanged.has(path.place.offset));
  if (await hasInputs(aliases, hasSeries))
    return ambiguous.length === 0
      ? withNote(asTexts, ALIAS_NOTE)
      : withNote(asTexts, `${ALIAS_NOTE}. ${UNTIL_RENAMED}`, true);
  if (asNames instanceof RingtideError)
    return sql.includes("`") ? withTextNote(asTexts) : withNote(asTexts, ALIAS_NOTE);
  const patternCount = ambiguous.reduce((sum, { from }) => sum + from.length, 0);
  if (patternCount === 0 || patternCount > MAX_PATTERNS || ambiguous.some(isColumn)) return asNames;
  const written = ambiguous.flatMap(({ path, from }) => from.map(({ text }) => `${text}.${path.text}`));
  const patterns = new Set([...written, ...written.map(withoutNeedlessQuotes)]);
  return (await hasSeries([...patterns])) ? asNames : withTextNote(asTexts);
}

function asRefusal(error: unknown): RingtideError {
  if (error instanceof RingtideError) return error;
  throw error;
}

function namesIn(statement: Statement): readonly UsedName[] {
  switch (statement.kind) {
    case "createAlert":
      return [statement.when, statement.until]
        .flatMap(seriesIn)
        .map((path) => ({ path, from: statement.paths, mayBeAlias: false, inner: [] }));
    case "createContinuousQuery":
      return namesIn(statement.body);
    case "explain":
    case "selectInto":
      return namesIn(statement.select);
    case "select": {
      const levels = levelsOf(statement);
      const { from } = levels.at(-1) as SelectStatement;
      return levels.flatMap((level, at) =>
        expressionsOf(level)
          .flatMap(seriesIn)
          .map((path) => ({
            path,
            from,
            mayBeAlias: path.text.startsWith('"') && level.items.some(({ alias }) => alias === nameOfNode(path.text)),
            inner: levels.slice(at + 1),
          })),
      );
    }
    default:
      return [];
  }
}

function isColumn({ path, inner }: UsedName): boolean {
  const name = nameOfNode(path.text);
  return inner.some(({ items }) =>
    items.some(({ alias }) => (alias === undefined ? GENERATED_NAME.test(name) : alias === name)),
  );
}

/** True if one of the names is a series, or a column of its subquery. */
async function hasInputs(names: readonly UsedName[], hasSeries: Readings["hasSeries"]): Promise<boolean> {
  const patterns = new Set<string>();
  for (const { path, from, inner } of names) {
    // A column passes through the subqueries that select a wildcard.
    const end = inner.findIndex((select) => !columnNamesOf(select).some(hasWildcard));
    const columns = (end < 0 ? inner : inner.slice(0, end + 1)).flatMap(columnNamesOf);
    if (columns.includes(nameOfNode(path.text))) return true;
    if (end >= 0 || patterns.size > MAX_PATTERNS) continue;
    const spellings = inner.length === 0 ? [path.text] : [path.text, withoutNeedlessQuotes(path.text)];
    for (const { text } of from) for (const name of spellings) patterns.add(`${text}.${name}`);
  }
  return patterns.size > 0 && (await hasSeries([...patterns]));
}

function columnNamesOf({ items, alignByTags, groupByTags = [] }: SelectStatement): readonly string[] {
  const selected = items.flatMap(({ alias, expression }) => {
    const value = isGroupKey(expression) ? expression.inputs[0] : expression;
    return alias ?? (value?.kind === "series" ? nameOfNode(nodesOfTarget(value.path.text).at(-1) ?? "") : []);
  });
  return [...(alignByTags?.keys ?? groupByTags), ...selected];
}

function withTextNote(statement: ParsedStatement): ParsedStatement {
  const { kind } = statement;
  const isStored = kind === "createAlert" || kind === "createContinuousQuery";
  return withNote(statement, isStored ? STORED_NOTE : TEXT_NOTE, isStored);
}

function withNote(statement: ParsedStatement, own: string, isWarning = false): ParsedStatement {
  const { ambiguity } = statement;
  const note = ambiguity?.note === undefined ? own : `${own}; ${ambiguity.note}`;
  return { ...statement, ambiguity: { ...ambiguity, note, isWarning, hasBackquotedTexts: true } };
}
