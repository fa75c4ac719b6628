/*
 * Lets the catalog decide whether `a-b` is a name or a difference, and whether `"set mode"` can only be a text. The
 * outcome is a text with one meaning, so privileges are checked on what will be read, and a stored statement keeps its
 * meaning whichever series appear later.
 */

import { hasWildcard, isNode, type Pacer, quotedNode, RingtideError } from "@ringtide/common";
import {
  type AmbiguousNames,
  operandsOf,
  type ParsedStatement,
  type Place,
  pathOfText,
  type Reading,
  readingsOf,
  refusalAt,
  type SignedName,
  SpacedText,
  spacesOf,
} from "@ringtide/sql";
import { type MatchingPatterns, NameLookup, tooManyNames, type UsedPath } from "./name-lookup.ts";

export interface NameContext {
  /** Parses a statement with `ParseOptions.seriesInQuotes`. */
  readonly parse: (sql: string, seriesInQuotes: readonly number[]) => ParsedStatement | Promise<ParsedStatement>;
  readonly matching: MatchingPatterns;
  readonly pacer: Pacer;
}

/* The limits on all names together that are not simply series. */
const MAX_SIGNS = 10_000;
const MAX_CHARS = 200_000;

const MAX_SHOWN_LENGTH = 120;
const MAX_SHOWN_NAMES = 3;

/** Parses a statement in the reading that the existing series give it. `names` comes from `findAmbiguousNames`. */
export async function parseWithCatalog(
  sql: string,
  names: AmbiguousNames,
  context: NameContext,
): Promise<ParsedStatement> {
  const lookup = new NameLookup(names, context.matching, context.pacer);
  const spaces: number[] = [];
  const doubts: Doubt[] = [];
  for (const name of await loadOperands(names, lookup)) {
    if (context.pacer.isDue) await context.pacer.pace();
    const { reading, doubt } = choose(sql, name, names.use, lookup);
    if (reading !== undefined) for (const at of spacesOf(reading)) spaces.push(name.place.offset + at);
    if (doubt !== undefined) doubts.push(doubt);
  }
  const missingSpaces = spaces.filter((at) => sql.charAt(at) !== " ");
  const spaced = new SpacedText(sql, missingSpaces);
  const unknownNames = [...new Set(doubts.map(({ text }) => text))].slice(0, MAX_SHOWN_NAMES).join("; ") || undefined;
  const statement = await parseCheckingTexts(spaced, names, lookup, context).catch((error: unknown) => {
    throw error instanceof RingtideError ? withReason(spaced.typedError(error), unknownNames) : error;
  });
  const [doubt] = doubts;
  // The series may appear later, and the statement would then have the wrong meaning for good.
  if (names.use === "stored" && doubt !== undefined)
    throw refusalAt(sql, doubt.place, `${doubt.text}: create the series first, or write ${doubt.spellings}`);
  if (spaces.length === 0 && unknownNames === undefined) return statement;
  return { ...statement, ambiguity: { ...statement.ambiguity, sql: spaced.text, unknownNames } };
}

/** Extends the first line of a parser's error. The others show the position. */
function withReason(error: RingtideError, reason: string | undefined): RingtideError {
  const { code, message, details } = error;
  if (reason === undefined || code !== "SQL_SEMANTIC") return error;
  const [first, ...rest] = message.split("\n");
  return new RingtideError(code, [`${first}. ${reason}`, ...rest].join("\n"), { details });
}

/** Returns the names that may be calculations, after looking up their operands. Most names are series, and need none. */
async function loadOperands({ signed, use }: AmbiguousNames, lookup: NameLookup): Promise<readonly SignedName[]> {
  const wholes = signed.values().filter(({ mayBeName }) => mayBeName);
  await lookup.load(wholes.map((name): UsedPath => [pathOfText(name.text), name]));
  const open = use === "deletion" ? signed : signed.filter((name) => !isSeries(name, lookup));
  const signCount = open.reduce((sum, { signs }) => sum + signs.length, 0);
  if (signCount > MAX_SIGNS || open.reduce((sum, { text }) => sum + text.length, 0) > MAX_CHARS) throw tooManyNames();
  const doubtful = open.values().filter((name) => !hasOneReading(name));
  await lookup.load(doubtful.flatMap((name) => operandsOf(name).map((path): UsedPath => [path, name])));
  return open;
}

function isSeries(name: SignedName, lookup: NameLookup): boolean {
  return name.mayBeName && lookup.exists(pathOfText(name.text), name);
}

/** True for a text such as `a*` in `a*(b + 1)`, whose meaning does not depend on the catalog. */
function hasOneReading(name: SignedName): boolean {
  return !name.mayBeName && readingsOf(name, () => true).length === 1;
}

interface Choice {
  /** Undefined if the text is a name. */
  readonly reading?: Reading | undefined;
  readonly doubt?: Doubt;
}

/** A text for which neither reading exists. */
interface Doubt {
  readonly place: Place;
  /** Names both readings. */
  readonly text: string;
  readonly spellings: string;
}

function choose(sql: string, name: SignedName, use: AmbiguousNames["use"], lookup: NameLookup): Choice {
  const isCertain = hasOneReading(name);
  const [best, next] = readingsOf(name, (path) => isCertain || lookup.exists(path, name));
  if (best === undefined) return {};
  const text = shown(name.text);
  const refuse = (message: string): never => {
    throw refusalAt(sql, name.place, message);
  };
  if (best.missing.length > 0) {
    if (isSeries(name, lookup)) return {};
    const missing = [...new Set(best.missing)].slice(0, MAX_SHOWN_NAMES).map(shown).join(" or ");
    const noOperand = `there is no ${missing} to calculate ${spelled(name, best)}`;
    const both = name.mayBeName ? `nothing is named ${text}, and ${noOperand}` : noOperand;
    const doubt = { place: name.place, text: both, spellings: spellingsOf(name, best) };
    return { reading: name.mayBeName ? undefined : best, doubt };
  }
  // A deletion must not change its rows because a series was created or dropped since it was written.
  const isStrict = use === "deletion";
  if (isStrict && isPlainName(name)) refuse(`${text} is ambiguous in a deletion: write ${spellingsOf(name, best)}`);
  if (next !== undefined && next.missing.length === 0 && (isStrict || next.cost === best.cost))
    refuse(`${text} is ambiguous: write ${spelled(name, best)} or ${spelled(name, next)}`);
  return { reading: best };
}

/** True if a deletion could test a series of that name. */
function isPlainName({ text, mayBeName }: SignedName): boolean {
  return mayBeName && !hasWildcard(text) && (isNode(text) || /^root\./i.test(text));
}

function spellingsOf(name: SignedName, reading: Reading): string {
  const calculation = `${spelled(name, reading)} for the calculation`;
  if (!name.mayBeName || hasWildcard(name.text)) return calculation;
  const quoted = name.text.replaceAll(/"(?:[^"]|"")*"|`[^`]*`|[^."`]+/g, (node) =>
    isNode(node) && /^[^"]*[-+/%]/.test(node) ? `\`${node}\`` : node,
  );
  return `${shown(quoted)} for the series, or ${calculation}`;
}

function spelled({ text }: SignedName, reading: Reading): string {
  return shown(new SpacedText(text, spacesOf(reading)).text.trimEnd());
}

function shown(text: string): string {
  return text.length > MAX_SHOWN_LENGTH ? `${text.slice(0, MAX_SHOWN_LENGTH)}...`.toWellFormed() : text;
}

/** A statement that is valid even if each token in double quotes names a series has no such texts, and needs no lookup. */
async function parseCheckingTexts(
  spaced: SpacedText,
  { quoted }: AmbiguousNames,
  lookup: NameLookup,
  { parse }: NameContext,
): Promise<ParsedStatement> {
  const parseWith = async (series: AmbiguousNames["quoted"]): Promise<ParsedStatement> =>
    await parse(spaced.text, spaced.offsetsOf(series.map(({ place }) => place.offset)));
  try {
    return await parseWith(quoted);
  } catch (error) {
    if (quoted.length === 0 || !(error instanceof RingtideError) || error.code !== "SQL_SEMANTIC") throw error;
  }
  await lookup.load(quoted.map((name): UsedPath => [quotedNode(name.text), name]));
  return await parseWith(quoted.filter((name) => lookup.exists(quotedNode(name.text), name)));
}
