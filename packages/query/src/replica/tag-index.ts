import type { Series } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import type { Predicate } from "../model.ts";
import { type Judge, judgeOf } from "../operators/judge.ts";
import { leafSeries } from "../plan/range.ts";
import { type DevicePaths, sortedWithDot } from "./device-paths.ts";
import type { ReplicaContext } from "./resolve.ts";
import { differentlyTagged, taggedIn, tagOf } from "./series-tags.ts";
import { type Derived, type DeviceSource, derivedFrom } from "./summary-cache.ts";

/** Consecutive devices that have a series whose tags satisfy the condition. */
interface ChosenDevices {
  readonly devices: Iterable<string>;
  /** The ids of the chosen series, for the devices in which only some are chosen. */
  readonly partly?: ReadonlyMap<string, ReadonlySet<number>>;
}

const DEVICES_AT_ONCE = 256;
/** More devices than this are put in order by a walk through the schema, because a sort cannot pause. */
const MAX_SORTED = 2048;
/** Each path has its own indexes, which are not worth it for many small subtrees. */
const MAX_INDEXED_PATHS = 64;
/** The most combinations of tag values whose outcome is remembered, and the longest one. */
const MAX_OUTCOMES = 4096;
const MAX_OUTCOME_LENGTH = 256;

/** Yields the candidates that satisfy the fragment's condition on tags, in the order that the fragment needs. */
export async function* chosenDevices(context: ReplicaContext, paths: DevicePaths): AsyncGenerator<ChosenDevices> {
  const { fragment, reader } = context;
  const all = fragment.byDevice ? paths.inPathOrder(reader.schema) : paths.inSeriesOrder(reader.schema);
  const condition = fragment.pathTags?.condition;
  if (condition === undefined) return yield { devices: all };
  const choice = new TagChoice(context, condition);
  const found = await narrowed(context, paths, condition);
  if (found === undefined || found.size > MAX_SORTED) return yield* choice.among(all, found);
  yield* choice.among(fragment.byDevice ? Array.from(found).sort() : sortedWithDot(found), undefined);
}

async function narrowed(
  context: ReplicaContext,
  { named, prefixes }: DevicePaths,
  condition: Predicate,
): Promise<ReadonlySet<string> | undefined> {
  if (prefixes.length > MAX_INDEXED_PATHS) return undefined;
  const devices = new Set(named);
  for (const path of prefixes) if (!(await addIndexedDevices(context, path, condition, devices))) return undefined;
  return devices;
}

/**
 * Applies a condition on tags to devices. Their tags become the rows of a batch with a TEXT column per key, so the
 * condition runs like one on values. A device has a single row, unless its series store different tags.
 */
class TagChoice {
  readonly #context: ReplicaContext;
  readonly #keys: readonly string[];
  readonly #judge: Judge;
  /** By the values of the keys. Many devices have the same values, and a pattern is slow to test. */
  readonly #outcomes = new Map<string, boolean>();

  constructor(context: ReplicaContext, condition: Predicate) {
    this.#context = context;
    this.#keys = Array.from(new Set(leafSeries(condition).flat()));
    const columns = new Map(this.#keys.map((key, index) => [key, [{ index, type: DataType.TEXT, name: key }]]));
    this.#judge = judgeOf(condition, (key) => columns.get(key) ?? [], context.pacer);
  }

  /** Keeps the order of the devices. If `possible` is given, no others are tested. */
  async *among(devices: Iterable<string>, possible: ReadonlySet<string> | undefined): AsyncGenerator<ChosenDevices> {
    let some: string[] = [];
    let steps = 0;
    for (const device of devices) {
      if (++steps % MAX_SORTED === 0) await this.#context.pacer.pace();
      if (possible?.has(device) === false || some.push(device) < DEVICES_AT_ONCE) continue;
      yield await this.#choose(some);
      some = [];
    }
    yield await this.#choose(some);
  }

  async #choose(candidates: readonly string[]): Promise<ChosenDevices> {
    const { schema } = this.#context.reader;
    const series = candidates.map((device) => schema.ofDevice(device));
    const rows = series.map(differentlyTagged);
    const passing = await this.#passing(rows.flat());
    const devices: string[] = [];
    const partly = new Map<string, ReadonlySet<number>>();
    for (const [at, own] of rows.entries()) {
      if (!own.some((row) => passing.has(row))) continue;
      const device = candidates[at] as string;
      devices.push(device);
      if (own.every((row) => passing.has(row))) continue;
      const chosen = new Set(own.filter((row) => passing.has(row)).map(({ tags }) => tags));
      partly.set(device, new Set(series[at]?.filter(({ tags }) => chosen.has(tags)).map(({ id }) => id)));
    }
    return { devices, partly };
  }

  async #passing(rows: readonly Series[]): Promise<ReadonlySet<Series>> {
    const passing = new Set<Series>();
    for (let next = 0; next < rows.length; ) {
      const open: { readonly row: Series; readonly values: readonly string[]; readonly key: string }[] = [];
      for (let size = 0; next < rows.length && size < BATCH_SIZE; next++) {
        const row = rows[next] as Series;
        const values = this.#keys.map((key) => tagOf(row, key) ?? "");
        const key = values.length === 1 ? (values[0] as string) : JSON.stringify(values);
        const outcome = this.#outcomes.get(key);
        if (outcome === true) passing.add(row);
        if (outcome === undefined) open.push({ row, values, key });
        size += 1 + key.length;
      }
      const columns = this.#keys.map((_, at) => textColumn(open.map(({ values }) => values[at])));
      const mask = open.length === 0 ? [] : await this.#judge({ rows: open.length, times: undefined, columns });
      for (const [at, { row, key }] of open.entries()) {
        if (mask[at] === 1) passing.add(row);
        if (this.#outcomes.size < MAX_OUTCOMES && key.length <= MAX_OUTCOME_LENGTH)
          this.#outcomes.set(key, mask[at] === 1);
      }
      await this.#context.pacer.pace();
    }
    return passing;
  }
}

/** The devices with one value of a tag. Many values have only one, and an array would double their memory. */
type Posting = string | string[];

/** The memory of a map entry with its key. A long key is a slice of the device's path, which the schema holds. */
const VALUE_BYTES = 72;
const DEVICE_BYTES = 12;

/** The devices by their value for one tag. Devices without the tag are not listed. */
class TagIndex implements Derived {
  readonly byValue = new Map<string, Posting>();
  bytes = 0;
  readonly #key: string;

  constructor(key: string) {
    this.#key = key;
  }

  add(device: string, schema: DeviceSource): void {
    for (const one of taggedIn(schema, device)) {
      const value = tagOf(one, this.#key);
      if (value === undefined) continue;
      const known = this.byValue.get(value);
      if (known === device) continue;
      if (Array.isArray(known)) known.push(device);
      else this.byValue.set(value, known === undefined ? device : [known, device]);
      this.bytes += known === undefined ? VALUE_BYTES : DEVICE_BYTES;
    }
  }
}

/** Testing this many devices is cheaper than consulting, and perhaps building, the index of another tag. */
const FEW_DEVICES = 256;
/** The most tests that read all values of a tag, and the most tags. With more, one pass over the devices is cheaper. */
const MAX_SCANS = 8;
/** The limit of a batch of tag values, in characters plus one for each value. A stored value may take 64 KiB. */
const BATCH_SIZE = 1 << 16;

/**
 * Adds a superset of the devices at and below `path` that satisfy a condition on tags. Returns false if the indexes
 * cannot narrow them down, for example because a device without the tags would satisfy the condition.
 */
async function addIndexedDevices(
  context: ReplicaContext,
  path: string,
  condition: Predicate,
  devices: Set<string>,
): Promise<boolean> {
  const postings = await new Lookup(context, path).of(condition);
  if (postings === undefined) return false;
  let steps = 0;
  // A condition may name a value many times.
  for (const posting of new Set(postings))
    for (const device of Array.isArray(posting) ? posting : [posting]) {
      devices.add(device);
      if (++steps % 4096 === 0) await context.pacer.pace();
    }
  return true;
}

class Lookup {
  readonly #context: ReplicaContext;
  readonly #path: string;
  readonly #indexes = new Map<string, TagIndex>();
  #scans = 0;

  constructor(context: ReplicaContext, path: string) {
    this.#context = context;
    this.#path = path;
  }

  async of(condition: Predicate): Promise<readonly Posting[] | undefined> {
    if (this.#context.pacer.isDue) await this.#context.pacer.pace();
    if (condition.kind !== "and" && condition.kind !== "or") return await this.#ofTest(condition);
    if (condition.kind === "and") return await this.#fewest(condition.operands);
    const all: (readonly Posting[])[] = [];
    for (const operand of condition.operands) {
      const postings = await this.of(operand);
      if (postings === undefined) return undefined;
      all.push(postings);
    }
    return all.flat();
  }

  async #fewest(conditions: readonly Predicate[]): Promise<readonly Posting[] | undefined> {
    const { cheap = [], other = [] } = Object.groupBy(conditions, (one) => (listedValues(one) ? "cheap" : "other"));
    let fewest: readonly Posting[] | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const condition of [...cheap, ...other]) {
      const postings = await this.of(condition);
      const count = postings?.reduce((sum, one) => sum + (Array.isArray(one) ? one.length : 1), 0) ?? least;
      if (count < least) [fewest, least] = [postings, count];
      if (least <= FEW_DEVICES) break;
    }
    return fewest;
  }

  async #ofTest(test: Predicate): Promise<readonly Posting[] | undefined> {
    const [key, ...others] = leafSeries(test).flat();
    if (key === undefined || others.length > 0) return undefined;
    const listed = listedValues(test);
    if (listed === undefined) return ++this.#scans > MAX_SCANS ? undefined : await this.#scan(test, key);
    const index = listed.includes("") ? undefined : await this.#index(key);
    return index && listed.map((value) => index.byValue.get(value)).filter((posting) => posting !== undefined);
  }

  /** Tests each distinct value once. */
  async #scan(test: Predicate, key: string): Promise<readonly Posting[] | undefined> {
    const { pacer } = this.#context;
    const judge = judgeOf(test, () => [{ index: 0, type: DataType.TEXT, name: key }], pacer);
    const maskOf = (values: string[]) =>
      judge({ rows: values.length, times: undefined, columns: [textColumn(values)] });
    const index = (await maskOf([""]))[0] === 1 ? undefined : await this.#index(key);
    if (index === undefined) return undefined;
    const postings: Posting[] = [];
    // Searching for a text is much faster than running a pattern.
    const words = wordsOf(test)?.texts;
    const values = Array.from(index.byValue.keys());
    for (let from = 0, to = 0; from < values.length; from = to) {
      for (let size = 0; to < values.length && size < BATCH_SIZE; to++) size += 1 + (values[to] as string).length;
      const some = values.slice(from, to).filter((value) => words?.some((word) => value.includes(word)) ?? true);
      const mask = await maskOf(some);
      for (const [at, value] of some.entries()) if (mask[at] === 1) postings.push(index.byValue.get(value) as Posting);
      await pacer.pace();
    }
    return postings;
  }

  /** Undefined if the indexes of this query would exceed its memory limit. */
  async #index(key: string): Promise<TagIndex | undefined> {
    const { maxBytes } = this.#context.budget;
    const isFull = () => this.#indexes.values().reduce((sum, { bytes }) => sum + bytes, 0) > maxBytes;
    if (!this.#indexes.has(key) && this.#indexes.size < MAX_SCANS && !isFull())
      this.#indexes.set(key, await derivedFrom(this.#context, this.#path, ["index", key], () => new TagIndex(key)));
    return isFull() ? undefined : this.#indexes.get(key);
  }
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
  const call = test.kind === "expression" && test.expression.kind === "call" ? test.expression : undefined;
  if (call?.function !== "regexp" || call.inputs[0]?.kind !== "series") return undefined;
  const [match, start, one, several, end] = LISTING.exec(call.parameters?.get("pattern") ?? "") ?? [];
  if (match === undefined) return undefined;
  const texts = Array.from(`${one ?? several}|`.matchAll(ALTERNATIVE), ([, text = ""]) => text.replace(/\\(.)/g, "$1"));
  return { texts, areWhole: start !== "" && end !== "" };
}
