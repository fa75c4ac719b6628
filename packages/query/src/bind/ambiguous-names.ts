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
import type { PlainNames } from "./plain-names.ts";

export interface NameContext {
  /** Parses a statement with `ParseOptions.seriesInQuotes`. */
  readonly parse: (spaced: SpacedText, seriesInQuotes: readonly number[]) => ParsedStatement | Promise<ParsedStatement>;
  readonly matching: MatchingPatterns;
  readonly pacer: Pacer;
  readonly plainNames: PlainNames;
  /** Whose view `matching` has. */
  readonly user: string;
}

/* The limits on all names together that are not simply series. */
const MAX_SIGNS = 10_000;
const MAX_CHARS = 200_000;
/** Up to this product of signs and FROM paths, one request asks for the names and their operands. */
const MAX_SIGNS_AT_ONCE = 1000;

const MAX_SHOWN_LENGTH = 120;
const MAX_SHOWN_NAMES = 3;

/** Parses a statement in the reading that the existing series give it. `names` comes from `findAmbiguousNames`. */
export async function parseWithCatalog(
  sql: string,
  names: AmbiguousNames,
  context: NameContext,
): Promise<ParsedStatement> {
  const lookup = new NameLookup(names, context.matching, context.pacer);
  const choices = await choicesOf(sql, names, lookup, context);
  const spaces = choices.flatMap(({ name, reading }) =>
    reading === undefined ? [] : spacesOf(reading).map((at) => name.place.offset + at),
  );
  const doubts = choices.flatMap(({ doubt }) => doubt ?? []);
  const missingSpaces = spaces.filter((at) => sql.charAt(at) !== " ");
  const spaced = new SpacedText(sql, missingSpaces);
  const unknownNames = joined(doubts.map(({ text }) => text));
  const statement = await parseCheckingTexts(spaced, names, lookup, context).catch((error: unknown) => {
    throw error instanceof RingtideError ? withReason(spaced.typedError(error), unknownNames) : error;
  });
  const [doubt] = doubts;
  // The series may appear later, and the statement would then have the wrong meaning for good.
  if (names.use === "stored" && doubt !== undefined)
    throw refusalAt(sql, doubt.place, `${doubt.text}: create the series first, or write ${doubt.spellings}`);
  const note = joined([statement.ambiguity, ...choices].flatMap((one) => one?.note ?? []));
  if (spaces.length === 0 && unknownNames === undefined && note === undefined) return statement;
  return { ...statement, ambiguity: { ...statement.ambiguity, sql: spaced.text, unknownNames, note } };
}

function joined(texts: readonly string[]): string | undefined {
  return [...new Set(texts)].slice(0, MAX_SHOWN_NAMES).join("; ") || undefined;
}

async function choicesOf(
  sql: string,
  names: AmbiguousNames,
  lookup: NameLookup,
  { pacer, plainNames, user }: NameContext,
): Promise<readonly NamedChoice[]> {
  // What writes, deletes or is stored always asks the catalog.
  const isQuery = names.use === "query";
  if (isQuery && plainNames.has(user, names)) return [];
  const { open, isShort } = await loadOperands(names, lookup);
  const choices: NamedChoice[] = [];
  for (const name of open) {
    if (pacer.isDue) await pacer.pace();
    choices.push({ name, ...choose(sql, name, names.use, lookup) });
  }
  if (isQuery && isShort && open.length > 0 && choices.every(({ isOnlyName }) => isOnlyName))
    plainNames.add(user, names);
  return choices;
}

/** Extends the first line of a parser's error. The others show the position. */
function withReason(error: RingtideError, reason: string | undefined): RingtideError {
  const { code, message, details } = error;
  if (reason === undefined || code !== "SQL_SEMANTIC") return error;
  const [first, ...rest] = message.split("\n");
  return new RingtideError(code, [`${first}. ${reason}`, ...rest].join("\n"), { details });
}

/**
 * Returns the names whose readings must be compared, after looking up their operands. A short statement asks for all in
 * one request. A long one asks for the whole names first, because most are series, and then need no operands.
 */
async function loadOperands(
  { signed, scopes, use }: AmbiguousNames,
  lookup: NameLookup,
): Promise<{ readonly open: readonly SignedName[]; readonly isShort: boolean }> {
  const fromCount = Math.max(1, ...scopes.map(({ from }) => from.length));
  const isShort = signCountOf(signed) * fromCount <= MAX_SIGNS_AT_ONCE && charCountOf(signed) <= MAX_CHARS;
  if (!isShort) await lookup.load(wholesOf(signed));
  const isSettled = (name: SignedName): boolean =>
    isShort ? name.mayBeName && lookup.isDefined(pathOfText(name.text), name) : isSeries(name, lookup);
  const open = use === "deletion" ? signed : signed.filter((name) => !isSettled(name));
  if (signCountOf(open) > MAX_SIGNS || charCountOf(open) > MAX_CHARS) throw tooManyNames();
  await lookup.load(pathsOf(open));
  return { open, isShort };
}

function wholesOf(names: readonly SignedName[]): Iterable<UsedPath> {
  return names
    .values()
    .filter(({ mayBeName }) => mayBeName)
    .map((name): UsedPath => [pathOfText(name.text), name]);
}

function* pathsOf(names: readonly SignedName[]): Generator<UsedPath> {
  yield* wholesOf(names);
  for (const name of names) if (!hasOneReading(name)) for (const path of operandsOf(name)) yield [path, name];
}

function signCountOf(names: readonly SignedName[]): number {
  return names.reduce((sum, { signs }) => sum + signs.length, 0);
}

function charCountOf(names: readonly SignedName[]): number {
  return names.reduce((sum, { text }) => sum + text.length, 0);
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
  readonly note?: string;
  /** True if the text is a series, and cannot be a calculation. */
  readonly isOnlyName?: boolean;
}

type NamedChoice = Choice & { readonly name: SignedName };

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
  if (best === undefined) return { isOnlyName: isSeries(name, lookup) };
  const text = shown(name.text);
  const refuse = (message: string): never => {
    throw refusalAt(sql, name.place, message);
  };
  if (best.missing.length > 0) {
    if (isSeries(name, lookup)) return { isOnlyName: true };
    const missing = [...new Set(best.missing)].slice(0, MAX_SHOWN_NAMES).map(shown).join(" or ");
    const noOperand = `there is no ${missing} to calculate ${spelled(name, best)}`;
    const both = name.mayBeName ? `nothing is named ${text}, and ${noOperand}` : noOperand;
    const doubt = { place: name.place, text: both, spellings: spellingsOf(name, best) };
    return { reading: name.mayBeName ? undefined : best, doubt };
  }
  // A deletion must not change its rows because a series was created or dropped since it was written.
  const isStrict = use === "deletion";
  if (!isStrict && isSeries(name, lookup)) {
    // The columns of a wildcard do not show the text, and it may match a series that the user has not thought of.
    const note = `${text} was read as a wildcard, because it matches a series: write ${spellingsOf(name, best)}`;
    return hasWildcard(name.text) ? { note } : {};
  }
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
    await parse(spaced, spaced.offsetsOf(series.map(({ place }) => place.offset)));
  try {
    return await parseWith(quoted);
  } catch (error) {
    if (quoted.length === 0 || !(error instanceof RingtideError) || error.code !== "SQL_SEMANTIC") throw error;
  }
  await lookup.load(quoted.map((name): UsedPath => [quotedNode(name.text), name]));
  return await parseWith(quoted.filter((name) => lookup.exists(quotedNode(name.text), name)));
}
