/*
 * Rewrites a statement that a release up to 0.6.0 has stored, so that it keeps its meaning. Only the affected tokens change.
 * The result means the same in both releases, except for its `changes`, so upgrading it again changes nothing.
 */

import { nameOfNode, RingtideError } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { ParseOptions, PathText, SelectStatement, Statement } from "../ast/ast.ts";
import { callsIn, expressionsOf, seriesIn } from "../ast/expressions.ts";
import { isAggregate } from "../catalogue/functions.ts";
import { levelsOf } from "../checks/into-sets.ts";
import { scan } from "../grammar/scan.ts";
import { Fault, lengthOf } from "../grammar/tokens.ts";
import { parse, parseStored, storedTokens } from "../parse.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import {
  aggregatedLocfByRows,
  alertInterleavedDevices,
  filledWithinRange,
  hasJointColumns,
  interleavedDevices,
  jointConditionNames,
} from "./changed-meanings.ts";
import { type Edit, EditedText } from "./edited-text.ts";
import { explicitCalls } from "./explicit-calls.ts";
import { explicitRows } from "./explicit-rows.ts";

/** The version of Ringtide's SQL, which is stored with a text. A text without one has the meaning that 0.6.0 gave it. */
export const SQL_VERSION = 7;

/** These names are stored. */
export type MeaningChange = "countIf" | "percentile" | "devices" | "tagSets" | "locf" | "fill" | "invalid";

export interface UpgradeOptions extends Pick<ParseOptions, "precision"> {
  /** If the rewritten text is longer, the original is kept. */
  readonly maxLength: number;
  /** How a continuous query or alert is read. A panel is read like a typed statement. */
  readonly stored?: { readonly hasWholeNames: boolean; readonly resolvesQuotedNames: boolean };
}

export interface UpgradedText {
  readonly sql: string;
  /** How the meaning of the original text differs between the releases. */
  readonly differences: readonly MeaningChange[];
  /** The differences that `sql` could not avoid. */
  readonly changes: readonly MeaningChange[];
  /** For an alert: the original spelling of each aggregate that was rewritten. */
  readonly valueNames?: Readonly<Record<string, string>>;
}

interface Reading {
  readonly statement: Statement;
  /** The offsets of the strings that are texts, and not names. */
  readonly texts: ReadonlySet<number>;
}

export function upgradeText(sql: string, options: UpgradeOptions): UpgradedText {
  const written = tokensOf(sql, options);
  const calls = explicitCalls(written, "'");
  const withCalls = new EditedText(sql, calls);
  const reading = read(withCalls.text, options);
  if (reading === undefined) return { sql, differences: ["invalid"], changes: ["invalid"] };

  const { statement, texts } = reading;
  const tokens = calls.length === 0 ? written : tokensOf(withCalls.text, options);
  const levels = selectsOf(statement);
  const innermost = levels.at(-1);
  const isJoint = innermost !== undefined && (hasJointColumns(innermost) || jointConditionNames(innermost).length > 0);
  const fullPaths = isJoint ? withFullPaths(withCalls.text, innermost, options) : [];
  const changes: MeaningChange[] = [];
  if (fullPaths === undefined) changes.push("devices");
  if (statement.kind === "createAlert" ? alertInterleavedDevices(statement) : levels.some(interleavedDevices))
    changes.push("tagSets");
  // The runs of a continuous query still fill within their range.
  if (options.stored === undefined && innermost !== undefined && filledWithinRange(innermost)) changes.push("fill");
  const rows = withExplicitRows(withCalls.text, tokens, levels, options);
  if (rows === undefined) changes.push("locf");
  const rewritten = calls.map(({ change }): MeaningChange => change);
  if (isJoint) rewritten.push("devices");
  if (rows?.length !== 0) rewritten.push("locf");
  const differences = [...new Set([...rewritten, ...changes])];

  const columns = calls.length === 0 ? [] : renamedColumns(levels);
  const edits = [
    ...singleQuotedTexts(withCalls.text, tokens, texts),
    ...columns,
    ...(fullPaths ?? []),
    ...(rows ?? []),
  ];
  const inOriginal = edits.map((edit) => ({ ...edit, offset: withCalls.originalOffset(edit.offset) }));
  const explicit = new EditedText(sql, [...calls, ...inOriginal]);
  if (explicit.text.length > options.maxLength) return { sql, differences, changes: differences };
  const valueNames =
    statement.kind === "createAlert" && explicit.text !== sql ? valueNamesOf(explicit, options) : undefined;
  return { sql: explicit.text, differences, changes, ...(valueNames && { valueNames }) };
}

function parseOptions({ precision }: UpgradeOptions, resolvesQuotedNames: boolean): ParseOptions {
  // The zone decides only the values of times.
  return { precision, zone: "UTC", syntax: { ...OWN_SYNTAX, resolvesQuotedNames } };
}

/** Returns no tokens for a text that cannot be scanned. */
function tokensOf(sql: string, options?: UpgradeOptions): readonly IToken[] {
  try {
    if (options?.stored === undefined) return scan(sql, {}).tokens;
    return storedTokens(sql, parseOptions(options, options.stored.resolvesQuotedNames), options.stored.hasWholeNames);
  } catch (error) {
    if (error instanceof Fault) return [];
    throw error;
  }
}

/** Returns undefined for an invalid statement. In a panel, backquotes may enclose a name or a text. */
function read(sql: string, options: UpgradeOptions): Reading | undefined {
  return options.stored === undefined
    ? (readAs(sql, options, true) ?? readAs(sql, options, false))
    : readAs(sql, options, options.stored.resolvesQuotedNames);
}

function readAs(sql: string, options: UpgradeOptions, resolvesQuotedNames: boolean): Reading | undefined {
  const texts = new Set<number>();
  const how = { ...parseOptions(options, resolvesQuotedNames), onText: (offset: number) => void texts.add(offset) };
  try {
    const { stored } = options;
    const statement = stored === undefined ? parse(sql, how) : parseStored(sql, how, stored.hasWholeNames);
    return { statement, texts };
  } catch (error) {
    if (error instanceof RingtideError) return undefined;
    throw error;
  }
}

/** Returns the query of a statement and its subqueries, outermost first. */
function selectsOf(statement: Statement): readonly SelectStatement[] {
  if (statement.kind === "createContinuousQuery") return levelsOf(statement.body.select);
  if (statement.kind === "explain") return levelsOf(statement.select);
  return statement.kind === "select" ? levelsOf(statement) : [];
}

const IN_SINGLE_QUOTES: Readonly<Record<string, string>> = { '""': '"', "'": "''" };

/** A text in double quotes is refused once a series has that name. */
function singleQuotedTexts(sql: string, tokens: readonly IToken[], texts: Reading["texts"]): readonly Edit[] {
  return tokens
    .filter(({ startOffset }) => sql[startOffset] === '"' && texts.has(startOffset))
    .map((token) => {
      const offset = token.startOffset;
      const length = lengthOf(token);
      const inner = sql.slice(offset + 1, offset + length - 1);
      return { offset, length, text: `'${inner.replaceAll(/\\.|""|'/gs, (part) => IN_SINGLE_QUOTES[part] ?? part)}'` };
    });
}

/** A column without an alias is named after its expression, so the outer queries must follow its new spelling. */
function renamedColumns(levels: readonly SelectStatement[]): readonly Edit[] {
  const aliases = new Set(levels.flatMap(({ items }) => items.map(({ alias }) => alias)));
  const columns = levels.slice(0, -1).flatMap(expressionsOf).flatMap(seriesIn);
  return distinctPlaces(columns).flatMap(({ text, place }) => {
    const name = nameOfNode(text);
    if (!text.startsWith('"') || aliases.has(name)) return [];
    const selected = `SELECT ${name}`;
    const edits = explicitCalls(tokensOf(selected), '"');
    const renamed = new EditedText(selected, edits).text.slice("SELECT ".length);
    return edits.length === 0 ? [] : { ...place, text: `\`${renamed.replaceAll("`", "``")}\`` };
  });
}

/** The parser may use one name twice, as for a position in ORDER BY. */
function distinctPlaces(names: readonly PathText[]): readonly PathText[] {
  return [...new Map(names.map((name) => [name.place.offset, name])).values()];
}

/**
 * Turns the relative names of conditions into full paths, which still test all devices at once. Returns undefined if that
 * would not restore the meaning: items cannot have full paths, a full path ignores a condition on tags, and of several
 * paths in FROM, only those that had the series were tested.
 */
function withFullPaths(sql: string, select: SelectStatement, options: UpgradeOptions): readonly Edit[] | undefined {
  const [from, ...others] = select.from;
  if (from === undefined || others.length > 0 || hasJointColumns(select)) return undefined;
  if (select.tagCondition !== undefined || select.groupByTags !== undefined) return undefined;
  const names = distinctPlaces(jointConditionNames(select));
  const aliases = new Set(select.items.map(({ alias }) => alias));
  const isDoubtful = ({ text, place }: PathText): boolean =>
    place.offset < from.place.offset ||
    aliases.has(nameOfNode(text)) ||
    (options.stored === undefined && text.startsWith('"') && sql[place.offset] === "`");
  if (names.some(isDoubtful)) return undefined;
  const prefix = `${sql.slice(from.place.offset, from.place.offset + from.place.length)}.`;
  if (names.length * prefix.length > options.maxLength) return undefined;
  const edits = names.map(({ place }) => ({ offset: place.offset, length: 0, text: prefix }));

  // The names of a path may end elsewhere inside an expression.
  const statement = read(new EditedText(sql, edits).text, options)?.statement;
  const result = statement && selectsOf(statement).at(-1);
  if (result === undefined) return undefined;
  const offsets = new Set(edits.map(({ offset }) => offset));
  const expected = pathsOf(select).map(({ text, place }) =>
    offsets.has(place.offset) ? `${from.text}.${text}` : text,
  );
  const found = pathsOf(result).map(({ text }) => text);
  return JSON.stringify(found) === JSON.stringify(expected) ? edits : undefined;
}

/** Returns undefined if the rows of an aggregate of `locf` cannot be named. */
function withExplicitRows(
  sql: string,
  tokens: readonly IToken[],
  levels: readonly SelectStatement[],
  options: UpgradeOptions,
): readonly Edit[] | undefined {
  const edits = levels.flatMap((select, level) =>
    aggregatedLocfByRows(select) ? [explicitRows(sql, tokens, select, level)] : [],
  );
  if (!edits.every((edit) => edit !== undefined)) return undefined;
  if (edits.length === 0) return edits;
  const statement = read(new EditedText(sql, edits).text, options)?.statement;
  return statement === undefined || selectsOf(statement).some(aggregatedLocfByRows) ? undefined : edits;
}

function pathsOf(select: SelectStatement): readonly PathText[] {
  return expressionsOf(select).flatMap(seriesIn);
}

/** The messages of an alert name each value by the text of its aggregate. */
function valueNamesOf(explicit: EditedText, options: UpgradeOptions): UpgradedText["valueNames"] {
  const alert = read(explicit.text, options)?.statement;
  if (alert?.kind !== "createAlert") return undefined;
  const names = [alert.when, alert.until ?? alert.when].flatMap(callsIn).flatMap(({ function: name, place }) => {
    if (!isAggregate(name) || place === undefined) return [];
    const text = explicit.text.slice(place.offset, place.offset + place.length);
    const original = explicit.originalOf(place);
    return text === original ? [] : [[text, original] as const];
  });
  return names.length === 0 ? undefined : Object.fromEntries(names);
}
