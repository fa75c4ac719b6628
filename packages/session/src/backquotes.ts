/*
 * Up to 0.5.0, the right side of state = `tool change` was always a text. A statement that is valid that way keeps its
 * meaning, unless such a name is that of a series.
 */

import { nameOfNode, RingtideError } from "@ringtide/common";
import {
  expressionsOf,
  levelsOf,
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
  /** The subqueries whose columns it may name. */
  readonly inner: readonly SelectStatement[];
}

const TEXT_NOTE =
  "a name in backquotes was read as a text, because it names no series that the statement can use there: write a text in single quotes";
const STORED_NOTE = `warning: ${TEXT_NOTE}. It stays a text even if such a series appears later`;
/** Matches the name of a column without an alias: a full path, a call or a calculation. */
const GENERATED_NAME = /^root\.|\w\(| [-+*/%] /;
/** A statement that needs more lookups is read with names. */
const MAX_PATTERNS = 10_000;

/** Parses a statement, and lets the schema decide whether its backquotes enclose names or texts. */
export async function namesOrTexts(sql: string, { parse, hasSeries }: Readings): Promise<ParsedStatement> {
  const asNames = await parse(true).catch(asRefusal);
  if (asNames instanceof RingtideError) {
    const asTexts = await parse(false).catch(asRefusal);
    if (asTexts instanceof RingtideError) throw asNames;
    return withTextNote(asTexts);
  }
  const quoted = namesIn(asNames).filter(({ path }) => path.text.startsWith('"') && sql[path.place.offset] === "`");
  if (quoted.length === 0) return asNames;
  const asTexts = await parse(false).catch(asRefusal);
  if (asTexts instanceof RingtideError) return asNames;
  const certain = new Set(namesIn(asTexts).map(({ path }) => path.place.offset));
  const ambiguous = quoted.filter(({ path }) => !certain.has(path.place.offset));
  const patternCount = ambiguous.reduce((sum, { from }) => sum + from.length, 0);
  if (patternCount === 0 || patternCount > MAX_PATTERNS || ambiguous.some(isColumn)) return asNames;
  const patterns = new Set(ambiguous.flatMap(({ path, from }) => from.map(({ text }) => `${text}.${path.text}`)));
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
        .map((path) => ({ path, from: statement.paths, inner: [] }));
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
          .map((path) => ({ path, from, inner: levels.slice(at + 1) })),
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

function withTextNote(statement: ParsedStatement): ParsedStatement {
  const { kind, ambiguity } = statement;
  const own = kind === "createAlert" || kind === "createContinuousQuery" ? STORED_NOTE : TEXT_NOTE;
  const note = ambiguity?.note === undefined ? own : `${own}; ${ambiguity.note}`;
  return { ...statement, ambiguity: { ...ambiguity, note, hasBackquotedTexts: true } };
}
