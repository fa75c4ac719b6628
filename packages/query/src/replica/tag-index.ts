import type { Series } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import type { Predicate } from "../model.ts";
import { compilePacedPredicate } from "../operators/filter.ts";
import { leafSeries } from "../plan/range.ts";
import { paced, sortOrder } from "../work.ts";
import { type DevicePaths, deviceOrderOf } from "./device-paths.ts";
import type { ReplicaContext } from "./resolve.ts";
import { cachedDerived, type Derived, type DeviceSource, derivedFrom, derivedKey } from "./schema-cache.ts";
import { type Tagged, taggedIn, tagOf } from "./series-tags.ts";
import { BATCH_SIZE, type ChosenDevices, TagChoice } from "./tag-choice.ts";

/** This many devices are tested or sorted without a pause. */
const FEW_DEVICES = 256;
const DEVICES_PER_STEP = 16;
const ROWS_PER_STEP = 2048;
/** Each path has its own indexes, which are not worth it for many small subtrees. */
const MAX_INDEXED_PATHS = 64;
/** The most tests that read all values of a tag, and the most tags. With more, one pass over the devices is cheaper. */
const MAX_SCANS = 8;
const MAX_TAGS = 16;

/** Yields the candidates that satisfy the fragment's condition on tags, in the order that the fragment needs. */
export async function* chosenDevices(context: ReplicaContext, paths: DevicePaths): AsyncGenerator<ChosenDevices> {
  const { fragment, reader, pacer } = context;
  const condition = fragment.pathTags?.condition;
  const found = condition && (await indexedDevices(context, paths, condition));
  if (found === undefined) return yield* chosenAmong(context, allCandidates(context, paths));
  const compare = deviceOrderOf(fragment);
  const order = new Uint32Array(found.devices.length).map((_, at) => at);
  await paced(
    sortOrder(order, (a, b) => compare(found.devices[a] as string, found.devices[b] as string)),
    pacer,
  );
  const devices: string[] = [];
  for (const at of order) if (found.devices[at] !== devices.at(-1)) devices.push(found.devices[at] as string);
  // With stored tags, the condition may choose only some series of a device.
  if (found.isExact && !reader.schema.hasStoredTags) yield { devices };
  else yield* chosenAmong(context, devices);
}

/**
 * Returns what `chosenDevices` would yield, if that needs no wait: without a condition, or if it lists the values of a
 * few devices in a current index. Most panels of a dashboard are of that kind.
 */
export function chosenAtOnce(context: ReplicaContext, paths: DevicePaths): Iterable<string> | undefined {
  const { fragment, reader, derived: cache } = context;
  const condition = fragment.pathTags?.condition;
  if (condition === undefined) return allCandidates(context, paths);
  const { prefixes, named } = paths;
  const path = prefixes[0];
  if (path === undefined || prefixes.length > 1 || named.some((device) => device !== path)) return undefined;
  const values = listedValues(condition);
  const key = values && onlyKeyOf(condition);
  if (values === undefined || key === undefined || reader.schema.hasStoredTags) return undefined;
  const table = cachedDerived<DeviceTable>(context, path, TABLE);
  if (table === undefined) return undefined;
  const index = cache.get(derivedKey(context, path, indexName(key))) as TagIndex | undefined;
  if (index?.tableId !== table.id || index.rows < table.paths.length) return undefined;
  const devices = new Set<string>();
  for (const code of index.codesOf(values)) {
    if (devices.size + (index.counts[code] as number) > FEW_DEVICES) return undefined;
    for (let row = index.lastRows[code] as number; row !== NO_ROW; row = index.previousRows[row] as number)
      devices.add(table.paths[row] as string);
  }
  return Array.from(devices).sort(deviceOrderOf(fragment));
}

/** Tests each of these devices against the fragment's condition on tags, and keeps their order. */
export async function* chosenAmong(context: ReplicaContext, devices: Iterable<string>): AsyncGenerator<ChosenDevices> {
  const condition = context.fragment.pathTags?.condition;
  if (condition === undefined) return yield { devices };
  const choice = new TagChoice(condition, context.pacer);
  let some: string[] = [];
  for (const device of devices) {
    if (some.push(device) < FEW_DEVICES) continue;
    yield await choice.choose(context.reader.schema, some);
    some = [];
  }
  yield await choice.choose(context.reader.schema, some);
}

function allCandidates({ fragment, reader }: ReplicaContext, paths: DevicePaths): Iterable<string> {
  return fragment.byDevice ? paths.inPathOrder(reader.schema) : paths.inSeriesOrder(reader.schema);
}

/** Returns the devices unordered and with duplicates. Unless `isExact`, some of them may not satisfy the condition. */
async function indexedDevices(
  context: ReplicaContext,
  { named, prefixes }: DevicePaths,
  condition: Predicate,
): Promise<{ readonly devices: readonly string[]; readonly isExact: boolean } | undefined> {
  if (prefixes.length > MAX_INDEXED_PATHS) return undefined;
  const devices = named.filter((device) => !prefixes.includes(device));
  let isExact = devices.length === 0;
  for (const path of prefixes) {
    const lookup = await Lookup.open(context, path);
    const match = await lookup.match(condition);
    if (match === undefined) return undefined;
    isExact &&= match.isExact;
    for (const row of await lookup.rowsOf(match)) devices.push(lookup.table.paths[row] as string);
  }
  return { devices, isExact };
}

/**
 * Returns the distinct values of a tag, unordered, among the series of the devices at and below `path` that satisfy the
 * fragment's condition on tags. Returns undefined if the indexes cannot tell.
 */
export async function indexedValues(
  context: ReplicaContext,
  path: string,
  key: string,
): Promise<readonly string[] | undefined> {
  const condition = context.fragment.pathTags?.condition;
  const lookup = await Lookup.open(context, path);
  if (condition === undefined) return (await lookup.index(key))?.values.slice(MISSING + 1);
  const match = await lookup.match(condition);
  const index = match?.isExact === true && !lookup.isFew(countOf(match)) ? await lookup.index(key) : undefined;
  if (match === undefined || index === undefined) return undefined;
  const isListed = new Uint8Array(index.values.length);
  const values: string[] = [];
  for (const row of await lookup.rowsOf(match)) {
    const code = index.codes[row] as number;
    if (code !== MISSING && isListed[code] === 0) values.push(index.values[code] as string);
    isListed[code] = 1;
  }
  return values;
}

/** The names of the table and the indexes of a path in the cache. */
const TABLE = "devices";

function indexName(key: string): string {
  return `index ${key}`;
}

/** The memory of an array element, with the array's room to grow. */
const ELEMENT_BYTES = 10;
/** The memory of a distinct value. A long value is a slice of the device's path, which the schema holds. */
const VALUE_BYTES = 96;

/**
 * Numbers the devices at and below a path, so that the indexes of several tags can be intersected. A device has a row for
 * each set of stored tags among its series, and gets further rows when it gets more series.
 */
class DeviceTable implements Derived {
  /** An index is cached separately, and must not keep an evicted table in memory. */
  readonly id = Symbol();
  readonly paths: string[] = [];
  /** Ends at the last row that has stored tags. */
  readonly #storedTags: Series["tags"][] = [];

  get bytes(): number {
    return ELEMENT_BYTES * (this.paths.length + this.#storedTags.length);
  }

  add(device: string, schema: DeviceSource): void {
    for (const { tags } of taggedIn(schema, device)) {
      if (tags !== undefined) {
        while (this.#storedTags.length < this.paths.length) this.#storedTags.push(undefined);
        this.#storedTags.push(tags);
      }
      this.paths.push(device);
    }
  }

  row(row: number): Tagged {
    return { device: this.paths[row] as string, tags: this.#storedTags[row] };
  }
}

/** The code of the rows without the tag. A condition sees them as having the empty text. */
const MISSING = 0;
const NO_ROW = -1;

/** One tag of a `DeviceTable` as a dictionary-encoded column. The rows of each value form a linked list. */
class TagIndex {
  readonly tableId: symbol;
  /** By code. */
  readonly values: string[] = [""];
  readonly counts: number[] = [0];
  readonly lastRows: number[] = [NO_ROW];
  /** By row. */
  codes: Int32Array;
  previousRows: Int32Array;
  rows = 0;
  readonly #codeOf = new Map<string, number>();

  constructor({ id, paths }: DeviceTable) {
    this.tableId = id;
    this.codes = new Int32Array(paths.length);
    this.previousRows = new Int32Array(paths.length);
  }

  get bytes(): number {
    return this.codes.byteLength + this.previousRows.byteLength + VALUE_BYTES * this.values.length;
  }

  append(value: string | undefined): void {
    const row = this.rows++;
    if (row === this.codes.length) {
      this.codes = enlarged(this.codes);
      this.previousRows = enlarged(this.previousRows);
    }
    const code = value === undefined ? MISSING : (this.#codeOf.get(value) ?? this.#addValue(value));
    this.codes[row] = code;
    this.previousRows[row] = this.lastRows[code] as number;
    this.lastRows[code] = row;
    this.counts[code] = (this.counts[code] as number) + 1;
  }

  #addValue(value: string): number {
    const code = this.values.push(value) - 1;
    this.#codeOf.set(value, code);
    this.counts.push(0);
    this.lastRows.push(NO_ROW);
    return code;
  }

  codesOf(values: readonly string[]): Set<number> {
    const codes = new Set<number>();
    for (const value of values) {
      const code = this.#codeOf.get(value);
      if (code !== undefined) codes.add(code);
      if (value === "") codes.add(MISSING);
    }
    return codes;
  }
}

function enlarged(array: Int32Array): Int32Array {
  const larger = new Int32Array(Math.ceil(1.25 * array.length) + 16);
  larger.set(array);
  return larger;
}

/** A set of rows: those with one of the `codes` of an index, and `rows`. Only the smallest operand of AND is listed. */
interface Match {
  readonly codes: Map<TagIndex, Set<number>>;
  readonly rows: Set<number>;
  /** False if some of the rows may not satisfy the condition. */
  isExact: boolean;
}

function emptyMatch(): Match {
  return { codes: new Map(), rows: new Set(), isExact: true };
}

/** An upper bound for the number of rows. */
function countOf({ codes, rows }: Match): number {
  let count = rows.size;
  for (const [index, own] of codes) for (const code of own) count += index.counts[code] as number;
  return count;
}

function rowTestOf({ codes, rows }: Match): (row: number) => boolean {
  const terms = Array.from(codes, ([index, own]) => ({ index, own }));
  return (row) => terms.some(({ index, own }) => own.has(index.codes[row] as number)) || rows.has(row);
}

/** Evaluates a condition on the indexes of one path. */
class Lookup {
  readonly table: DeviceTable;
  readonly #context: ReplicaContext;
  readonly #path: string;
  /** Other queries may extend the table and some of its indexes during a pause. Those rows are ignored. */
  readonly #rows: number;
  readonly #indexes = new Map<string, TagIndex>();
  #bytes: number;
  #scans = 0;

  private constructor(context: ReplicaContext, path: string, table: DeviceTable) {
    this.table = table;
    this.#context = context;
    this.#path = path;
    this.#rows = table.paths.length;
    this.#bytes = table.bytes;
  }

  static async open(context: ReplicaContext, path: string): Promise<Lookup> {
    return new Lookup(context, path, await derivedFrom(context, path, TABLE, () => new DeviceTable()));
  }

  /** True if visiting this many devices is cheaper than using, and perhaps building, the index of another tag. */
  isFew(count: number): boolean {
    return count <= Math.min(FEW_DEVICES, this.#rows / 32);
  }

  /** Undefined if the indexes cannot narrow the rows down. */
  async match(condition: Predicate): Promise<Match | undefined> {
    if (this.#context.pacer.isDue) await this.#context.pacer.pace();
    if (condition.kind === "and") return await this.#intersection(condition.operands);
    if (condition.kind === "or") return await this.#union(condition.operands);
    const key = onlyKeyOf(condition);
    const listed = listedValues(condition);
    if (key === undefined || (listed === undefined && ++this.#scans > MAX_SCANS)) return undefined;
    const index = await this.index(key);
    if (index === undefined) return undefined;
    const match = emptyMatch();
    match.codes.set(index, listed === undefined ? await this.#scan(condition, key, index) : index.codesOf(listed));
    return match;
  }

  /** Returns the rows in ascending order, which is mostly that of their paths. A row may repeat. */
  async rowsOf(match: Match): Promise<Int32Array> {
    const { pacer } = this.#context;
    const rows = new Int32Array(countOf(match));
    let count = 0;
    for (const row of match.rows) rows[count++] = row;
    for (const [index, codes] of match.codes)
      for (const code of codes)
        for (let row = index.lastRows[code] as number; row !== NO_ROW; row = index.previousRows[row] as number) {
          if (row < this.#rows) rows[count++] = row;
          if (count % ROWS_PER_STEP === 0 && pacer.isDue) await pacer.pace();
        }
    return ascending(rows.subarray(0, count), this.#rows);
  }

  async #union(conditions: readonly Predicate[]): Promise<Match | undefined> {
    const union = emptyMatch();
    for (const condition of conditions) {
      const match = await this.match(condition);
      if (match === undefined) return undefined;
      union.isExact &&= match.isExact;
      await this.#addAll(union.rows, match.rows);
      for (const [index, codes] of match.codes) {
        const known = union.codes.get(index);
        if (known === undefined) union.codes.set(index, codes);
        else await this.#addAll(known, codes);
      }
    }
    return union;
  }

  async #intersection(conditions: readonly Predicate[]): Promise<Match | undefined> {
    const { cheap = [], other = [] } = Object.groupBy(conditions, (one) => (listedValues(one) ? "cheap" : "other"));
    const matches: Match[] = [];
    let smallest: { readonly match: Match; readonly count: number } | undefined;
    for (const condition of [...cheap, ...other]) {
      const match = await this.match(condition);
      if (match === undefined) continue;
      const count = countOf(match);
      if (smallest === undefined || count < smallest.count) smallest = { match, count };
      if (matches.push(match) === MAX_TAGS || this.isFew(count)) break;
    }
    if (smallest === undefined) return undefined;
    const tests = matches.filter((match) => match !== smallest.match).map(rowTestOf);
    const common = emptyMatch();
    common.isExact = matches.length === conditions.length && matches.every(({ isExact }) => isExact);
    await this.#addAll(common.rows, await this.rowsOf(smallest.match), (row) => tests.every((test) => test(row)));
    return common;
  }

  async #addAll(target: Set<number>, numbers: Iterable<number>, passes?: (number: number) => boolean): Promise<void> {
    const { pacer } = this.#context;
    let steps = 0;
    for (const number of numbers) {
      if (passes === undefined || passes(number)) target.add(number);
      if (++steps % ROWS_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    }
  }

  /** Tests each distinct value once, and returns the codes of those that pass. */
  async #scan(test: Predicate, key: string, { values }: TagIndex): Promise<Set<number>> {
    const { pacer } = this.#context;
    const judge = compilePacedPredicate(test, () => [{ index: 0, type: DataType.TEXT, name: key }], pacer);
    // Searching for a text is much faster than running a pattern.
    const words = wordsOf(test)?.texts ?? [leadingTextOf(test)];
    const passing = new Set<number>();
    for (let next = 0; next < values.length; ) {
      const codes: number[] = [];
      for (let size = 0; next < values.length && size < BATCH_SIZE; next++) {
        const value = values[next] as string;
        size += 1 + value.length;
        if (words.some((word) => value.includes(word))) codes.push(next);
      }
      const columns = [textColumn(codes.map((code) => values[code]))];
      const mask = await judge({ rows: codes.length, times: undefined, columns });
      for (const [at, code] of codes.entries()) if (mask[at] === 1) passing.add(code);
      if (pacer.isDue) await pacer.pace();
    }
    return passing;
  }

  /** Undefined if the indexes of this lookup would exceed the query's memory limit. */
  async index(key: string): Promise<TagIndex | undefined> {
    const { budget, pacer, derived: cache } = this.#context;
    const roomBytes = budget.maxBytes - this.#bytes;
    if (this.#indexes.has(key) || this.#indexes.size === MAX_TAGS || roomBytes <= 0) return this.#indexes.get(key);
    const cacheKey = derivedKey(this.#context, this.#path, indexName(key));
    const cached = cache.get(cacheKey) as TagIndex | undefined;
    const index = cached?.tableId === this.table.id ? cached : new TagIndex(this.table);
    // Concurrent queries share the work, and any of them may be aborted.
    if (index !== cached) cache.put(cacheKey, index, index.bytes);
    try {
      while (index.rows < this.#rows && index.bytes <= roomBytes) {
        index.append(tagOf(this.table.row(index.rows), key));
        if (index.rows % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
      }
    } finally {
      cache.put(cacheKey, index, index.bytes);
    }
    this.#bytes += index.bytes;
    if (index.bytes <= roomBytes) this.#indexes.set(key, index);
    return this.#indexes.get(key);
  }
}

/** Sorts numbers below `limit` in place. Many are sorted in linear time, which also removes their duplicates. */
function ascending(numbers: Int32Array, limit: number): Int32Array {
  if (numbers.length < limit / 32) return numbers.sort();
  const isPresent = new Uint8Array(limit);
  for (const number of numbers) isPresent[number] = 1;
  let count = 0;
  for (let number = 0; number < limit; number++) if (isPresent[number] === 1) numbers[count++] = number;
  return numbers.subarray(0, count);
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
