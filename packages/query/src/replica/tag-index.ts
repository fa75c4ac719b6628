/* Applies a fragment's condition on tags to a table of devices, through the columns of its tags where it can. */

import { drive, type Steps, waitFor } from "@ringtide/common";
import { DataType, rowNumbers } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import type { Predicate } from "../model.ts";
import { compilePacedPredicate } from "../operators/filter.ts";
import { type Tagged, tagOf } from "../operators/series-tags.ts";
import { leafSeries } from "../plan/range.ts";
import { tagSetOf, valuesOfSet } from "../set-batch.ts";
import { choiceKey } from "../wire/fragment.ts";
import { DevicePaths } from "./device-paths.ts";
import { type DeviceRows, FEW_DEVICES, type RowsView, SMALL_SHARE, sharedRows } from "./device-rows.ts";
import type { ReplicaContext } from "./resolve.ts";
import { columnOf, encodedColumn, NO_CODE, NO_ROW, type RowColumn, storeColumn, tagSetSource } from "./row-columns.ts";
import { joined } from "./row-lists.ts";
import { BATCH_SIZE, TagChoice } from "./tag-choice.ts";

/** The most tests that read all values of a tag, and the most tags. With more, one pass over the devices is cheaper. */
const MAX_SCANS = 8;
const MAX_TAGS = 16;
const VALUES_PER_STEP = 4096;
/** The objects of a cached result. */
const RESULT_BYTES = 256;

/** The rows that satisfied a condition when the table had `count`. Rows never change, so only later ones need a test. */
interface PassedRows {
  readonly tableId: number;
  readonly revision: number;
  readonly count: number;
  readonly rows: Uint32Array;
}

/** Returns the rows that satisfy the fragment's condition on tags, in ascending order. The caller may change them. */
export function* passingRows(context: ReplicaContext, view: RowsView): Steps<Uint32Array> {
  const { fragment, derived: cache } = context;
  const condition = fragment.pathTags?.condition;
  const { table, count } = view;
  if (condition === undefined) return view.rows();
  if (table.key === undefined) return yield* testRows(context, table, condition, view.rows());
  if (listsValues(condition)) return yield* lookUpRows(context, view, condition);
  const key = `${table.key} passing ${choiceKey(fragment)}`;
  const known = cache.get(key) as PassedRows | undefined;
  // A result of a later moment lacks the rows that have ended since this one.
  const isUsable = known?.tableId === table.id && known.revision <= view.revision;
  const rows = isUsable
    ? view.keep(joined([known.rows, yield* testRows(context, table, condition, view.rows(known.count))]))
    : yield* lookUpRows(context, view, condition);
  const result: PassedRows = { tableId: table.id, revision: view.revision, count, rows: rows.slice() };
  cache.put(key, result, RESULT_BYTES + rows.byteLength);
  return rows;
}

/** True if the columns answer the condition without a test of any value or device. */
function listsValues(condition: Predicate): boolean {
  if (condition.kind === "or") return condition.operands.length <= MAX_TAGS && condition.operands.every(listsValues);
  return condition.kind !== "and" && onlyKeyOf(condition) !== undefined && listedValues(condition) !== undefined;
}

function* lookUpRows(context: ReplicaContext, view: RowsView, condition: Predicate): Steps<Uint32Array> {
  const match = yield* new Lookup(context, view).match(condition);
  const rows = match === undefined ? view.rows() : view.keep(match.rows());
  return match?.isExact === true ? rows : yield* testRows(context, view.table, condition, rows);
}

function* testRows(
  { pacer }: ReplicaContext,
  table: DeviceRows,
  condition: Predicate,
  rows: Uint32Array,
): Steps<Uint32Array> {
  if (rows.length === 0) return rows;
  const choice = new TagChoice(condition, pacer);
  let count = 0;
  for (let from = 0; from < rows.length; from += FEW_DEVICES) {
    const some = Array.from(rows.subarray(from, from + FEW_DEVICES), (row) => {
      return { row, device: table.paths[row] as string, tags: table.tagsAt(row) };
    });
    const passing = yield* waitFor(choice.passing(some));
    for (const one of some) if (passing.has(one)) rows[count++] = one.row;
  }
  return rows.subarray(0, count);
}

/**
 * Returns the distinct values of a tag, unordered, among the series of the devices at and below `path` that satisfy the
 * fragment's condition on tags. Returns undefined if the columns cannot tell.
 */
export async function indexedValues(
  context: ReplicaContext,
  path: string,
  key: string,
): Promise<readonly string[] | undefined> {
  return await drive(distinctValues(context, path, key), context.pacer);
}

function* distinctValues(context: ReplicaContext, path: string, key: string): Steps<readonly string[] | undefined> {
  const view = yield* sharedRows(context, new DevicePaths([`${path}.**`]));
  if (view === undefined) return undefined;
  const rows = yield* passingRows(context, view);
  const roomBytes = context.budget.maxBytes - view.table.sizeBytes;
  const column = yield* encodedColumn(context, view.table, rows, tagSetSource([key]), roomBytes);
  if (column.sizeBytes > roomBytes) return undefined;
  const emptyCode = column.codeOf("");
  const codes = distinctCodes(column, rows).filter((code) => code !== emptyCode);
  const values: string[] = [];
  for (const code of codes) if (values.push(plainValue(column, code)) % VALUES_PER_STEP === 0) yield;
  if (emptyCode === undefined) return values;
  // The column does not tell an empty tag from a missing one.
  const empty = new CodeMatch(column, [emptyCode]).keep(rows);
  const source = { name: `has ${key}`, textOf: presenceOf(key) };
  const presence = yield* encodedColumn(context, view.table, empty, source, Number.POSITIVE_INFINITY);
  if (distinctCodes(presence, empty).some((code) => presence.values[code] === "true")) values.push("");
  return values;
}

function presenceOf(key: string): (row: Tagged) => string {
  return (row) => String(tagOf(row, key) !== undefined);
}

function distinctCodes({ codes, values }: RowColumn, rows: Uint32Array): readonly number[] {
  const isListed = new Uint8Array(values.length);
  const distinct: number[] = [];
  for (let at = 0; at < rows.length; at++) {
    const code = codes[rows[at] as number] as number;
    if (isListed[code] === 0) distinct.push(code);
    isListed[code] = 1;
  }
  return distinct;
}

function plainValue({ values }: RowColumn, code: number): string {
  return valuesOfSet(values[code] as string)[0] as string;
}

/** A set of rows, which may include ended and later ones. Only the smallest operand of AND is listed. */
interface Match {
  /** An upper bound for the number of rows. */
  readonly count: number;
  /** False if some of the rows may not satisfy the condition. */
  readonly isExact: boolean;
  /** In ascending order. */
  rows(): Uint32Array;
  /** Removes, in place, the rows that it does not have. */
  keep(rows: Uint32Array): Uint32Array;
}

/** The rows with some values of one tag. */
class CodeMatch implements Match {
  readonly isExact = true;
  readonly #column: RowColumn;
  readonly #codes: readonly number[];

  /** The codes must be distinct. */
  constructor(column: RowColumn, codes: readonly number[]) {
    this.#column = column;
    this.#codes = codes;
  }

  /** Other queries may link further rows during a pause. */
  get count(): number {
    const { counts } = this.#column;
    return this.#codes.reduce((count, code) => count + (counts[code] ?? 0), 0);
  }

  rows(): Uint32Array {
    const { linkedRows, counts, lastRows, previousRows } = this.#column;
    const total = this.count;
    if (total >= linkedRows * SMALL_SHARE && total > FEW_DEVICES) return this.keep(rowNumbers(0, linkedRows));
    const rows = new Uint32Array(total);
    let count = 0;
    for (const code of this.#codes) {
      if (!counts[code]) continue;
      for (let row = lastRows[code] as number; row !== NO_ROW; row = previousRows[row] as number) rows[count++] = row;
    }
    return rows.sort();
  }

  keep(rows: Uint32Array): Uint32Array {
    const { codes, values } = this.#column;
    const isWanted = new Uint8Array(values.length);
    for (const code of this.#codes) isWanted[code] = 1;
    let count = 0;
    for (let at = 0; at < rows.length; at++) {
      const row = rows[at] as number;
      rows[count] = row;
      count += isWanted[codes[row] ?? NO_CODE] as number;
    }
    return rows.subarray(0, count);
  }
}

/** The result of AND or OR. */
class RowMatch implements Match {
  readonly isExact: boolean;
  readonly #rows: Uint32Array;

  constructor(rows: Uint32Array, isExact: boolean) {
    this.#rows = rows;
    this.isExact = isExact;
  }

  get count(): number {
    return this.#rows.length;
  }

  rows(): Uint32Array {
    return this.#rows;
  }

  keep(rows: Uint32Array): Uint32Array {
    const own = this.#rows;
    let count = 0;
    for (let at = 0, next = 0; at < rows.length && next < own.length; at++) {
      const row = rows[at] as number;
      while (next < own.length && (own[next] as number) < row) next++;
      if (own[next] === row) rows[count++] = row;
    }
    return rows.subarray(0, count);
  }
}

/** Evaluates a condition on the columns of one table. */
class Lookup {
  readonly #context: ReplicaContext;
  readonly #view: RowsView;
  readonly #columns = new Map<string, RowColumn>();
  #bytes: number;
  #scans = 0;

  constructor(context: ReplicaContext, view: RowsView) {
    this.#context = context;
    this.#view = view;
    this.#bytes = view.table.sizeBytes;
  }

  /** Undefined if the columns cannot narrow the rows down. */
  *match(condition: Predicate): Steps<Match | undefined> {
    if (condition.kind === "and") return yield* this.#intersection(condition.operands);
    if (condition.kind === "or") return yield* this.#union(condition.operands);
    const key = onlyKeyOf(condition);
    const listed = listedValues(condition);
    if (key === undefined || (listed === undefined && ++this.#scans > MAX_SCANS)) return undefined;
    const column = this.#columns.get(key) ?? (yield* this.#linkedColumn(key));
    if (column === undefined) return undefined;
    if (listed === undefined) return new CodeMatch(column, yield* this.#scan(condition, key, column));
    const codes = new Set(listed.map((value) => column.codeOf(tagSetOf([value])) ?? NO_CODE));
    codes.delete(NO_CODE);
    return new CodeMatch(column, Array.from(codes));
  }

  *#union(conditions: readonly Predicate[]): Steps<Match | undefined> {
    const { count: tableRows } = this.#view;
    let lists: Uint32Array[] = [];
    let count = 0;
    let isExact = true;
    for (const condition of conditions) {
      const match = yield* this.match(condition);
      if (match === undefined) return undefined;
      isExact &&= match.isExact;
      const rows = match.rows();
      lists.push(rows);
      count += rows.length;
      if (count > 2 * tableRows) {
        lists = [distinctRows(joined(lists), tableRows)];
        count = (lists[0] as Uint32Array).length;
      }
      yield;
    }
    return new RowMatch(distinctRows(joined(lists), tableRows), isExact);
  }

  *#intersection(conditions: readonly Predicate[]): Steps<Match | undefined> {
    const { cheap = [], other = [] } = Object.groupBy(conditions, (one) => (listedValues(one) ? "cheap" : "other"));
    // Testing this many devices is cheaper than using, and perhaps building, the column of another tag.
    const fewRows = Math.min(FEW_DEVICES, this.#view.count * SMALL_SHARE);
    const matches: Match[] = [];
    for (const condition of [...cheap, ...other]) {
      const match = yield* this.match(condition);
      if (match !== undefined && (matches.push(match) === MAX_TAGS || match.count <= fewRows)) break;
      yield;
    }
    const [smallest, ...others] = matches.sort((a, b) => a.count - b.count);
    if (smallest === undefined) return undefined;
    let rows = smallest.rows();
    for (const match of others) {
      rows = match.keep(rows);
      yield;
    }
    return new RowMatch(rows, matches.length === conditions.length && matches.every(({ isExact }) => isExact));
  }

  /** Tests each distinct value once, and returns the codes of those that pass. */
  *#scan(test: Predicate, key: string, column: RowColumn): Steps<readonly number[]> {
    const { pacer } = this.#context;
    const evaluate = compilePacedPredicate(test, () => [{ index: 0, type: DataType.TEXT, name: key }], pacer);
    // Searching for a text is much faster than running a pattern.
    const words = (wordsOf(test)?.texts ?? [leadingTextOf(test)]).map((word) => tagSetOf([word]));
    const { values } = column;
    const passing: number[] = [];
    for (let next = NO_CODE + 1; next < values.length; ) {
      const codes: number[] = [];
      for (let size = 0; next < values.length && size < BATCH_SIZE; next++) {
        const value = values[next] as string;
        size += 1 + value.length;
        if (words.some((word) => value.includes(word))) codes.push(next);
      }
      const columns = [textColumn(codes.map((code) => plainValue(column, code)))];
      const result = evaluate({ rows: codes.length, times: undefined, columns });
      const mask = result instanceof Uint8Array ? result : yield* waitFor(result);
      for (const [at, code] of codes.entries()) if (mask[at] === 1) passing.push(code);
      yield;
    }
    return passing;
  }

  /** Undefined if the columns of this lookup would exceed the query's memory limit. */
  *#linkedColumn(key: string): Steps<RowColumn | undefined> {
    const context = this.#context;
    const { table, count } = this.#view;
    const roomBytes = context.budget.maxBytes - this.#bytes;
    if (this.#columns.size === MAX_TAGS || roomBytes <= 0) return undefined;
    const source = tagSetSource([key]);
    const column = columnOf(context, table, source);
    if (column.linkedRows < count) {
      yield* encodedColumn(context, table, rowNumbers(column.linkedRows, count), source, roomBytes, column);
      if (column.sizeBytes <= roomBytes) column.link(count);
      storeColumn(context, table, source, column);
    }
    this.#bytes += column.sizeBytes;
    if (column.linkedRows < count) return undefined;
    this.#columns.set(key, column);
    return column;
  }
}

/** Sorts rows in place, and removes duplicates. It may also remove those from `limit` on. Many take linear time. */
function distinctRows(rows: Uint32Array, limit: number): Uint32Array {
  let count = 0;
  if (rows.length < limit * SMALL_SHARE) {
    for (const row of rows.sort()) if (count === 0 || row !== rows[count - 1]) rows[count++] = row;
    return rows.subarray(0, count);
  }
  const isPresent = new Uint8Array(limit);
  for (const row of rows) if (row < limit) isPresent[row] = 1;
  for (let row = 0; row < limit; row++) if (isPresent[row] === 1) rows[count++] = row;
  return rows.subarray(0, count);
}

/** Returns the tag that a test reads, unless it reads several. */
function onlyKeyOf(test: Predicate): string | undefined {
  const operands = leafSeries(test);
  return operands.length === 1 && operands[0]?.length === 1 ? operands[0][0] : undefined;
}

/** Returns the only values that satisfy a test, if it lists them. */
function listedValues(test: Predicate): readonly string[] | undefined {
  const words = wordsOf(test);
  if (words !== undefined) return words.areWhole ? words.texts : undefined;
  const isEquality = test.kind === "value" && test.comparison === "=";
  const literals = isEquality ? [test.literal] : test.kind === "valueIn" && !test.negated ? test.literals : undefined;
  const texts = literals?.flatMap((literal) => (literal.kind === "text" ? [literal.value] : []));
  return texts?.length === literals?.length ? texts : undefined;
}

/** A character of a regular expression that stands for itself. */
const LITERAL = String.raw`(?:[^\\.+*?()|[\]{}^$]|\\[ -/:-@[-\x60{-~])`;
const LISTING = new RegExp(String.raw`^(\^?)(?:(${LITERAL}*)|\((?:\?:)?((?:${LITERAL}|\|)*)\))(\$?)$`);
const ALTERNATIVE = new RegExp(String.raw`(${LITERAL}*)\|`, "g");

/**
 * Returns the texts of a pattern such as `^(a|b\.c)$`, which is how dashboards write the values of a variable. A match
 * contains one of them, and with both anchors equals it.
 */
function wordsOf(test: Predicate): { readonly texts: readonly string[]; readonly areWhole: boolean } | undefined {
  const pattern = patternOf(test, "regexp");
  if (pattern === undefined) return undefined;
  const [match, start, one, several, end] = LISTING.exec(pattern) ?? [];
  if (match === undefined) return undefined;
  const texts = Array.from(`${one ?? several}|`.matchAll(ALTERNATIVE), ([, text = ""]) => text.replace(/\\(.)/g, "$1"));
  return { texts, areWhole: start !== "" && end !== "" };
}

/** Returns a text that every match of a pattern such as `^web-1.*` or `web-1%` contains. It may be empty. */
function leadingTextOf(test: Predicate): string {
  const like = patternOf(test, "like");
  if (like !== undefined) return /^%?([A-Za-z\d.-]*)/.exec(like)?.[1] ?? "";
  const regexp = patternOf(test, "regexp") ?? "";
  // The last character is left out, because a quantifier may follow it.
  return regexp.includes("|") ? "" : (/^\^?([\w-]*)[\w-]/.exec(regexp)?.[1] ?? "");
}

/** Returns the pattern of a test that applies this function directly to a tag, without further parameters. */
function patternOf(test: Predicate, name: "like" | "regexp"): string | undefined {
  const call = test.kind === "expression" && test.expression.kind === "call" ? test.expression : undefined;
  const isPlain = call?.function === name && call.inputs[0]?.kind === "series" && call.parameters?.size === 1;
  return isPlain ? call.parameters?.get("pattern") : undefined;
}
