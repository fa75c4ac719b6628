import { DataType } from "@ringtide/tsfile";
import { textColumn } from "../columns.ts";
import type { Predicate } from "../model.ts";
import { judgeOf } from "../operators/judge.ts";
import { leafSeries } from "../plan/range.ts";
import type { ReplicaContext } from "./resolve.ts";
import { taggedIn, tagOf } from "./series-tags.ts";
import { type Derived, type DeviceSource, derivedFrom } from "./summary-cache.ts";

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
export const BATCH_SIZE = 1 << 16;

/**
 * Adds a superset of the devices at and below `path` that satisfy a condition on tags. Returns false if the indexes
 * cannot narrow them down, for example because a device without the tags would satisfy the condition.
 */
export async function addIndexedDevices(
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
