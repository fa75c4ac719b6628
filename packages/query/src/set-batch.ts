/**
 * The values that the devices of a tag set have for the keys of ALIGN BY TAGS, as one string. A missing tag is the empty
 * text. Comparing two such strings with `<` orders the sets by their first value, then their second, and so on.
 */
export type TagSet = string;

/** The name of a tag among the series of a predicate. No measurement is spelled like this. */
export function tagOperand(key: string): string {
  return `TAGS(${key})`;
}

const SEPARATOR = "\0";
const ESCAPE = "\u0001";

export function tagSetOf(values: readonly string[]): TagSet {
  if (values.length === 1) return escaped(values[0] as string);
  return values.map(escaped).join(SEPARATOR);
}

/** Returns one value for each key. Without keys, it returns a single empty text. */
export function valuesOfSet(set: TagSet): string[] {
  const values = set.split(SEPARATOR);
  return set.includes(ESCAPE) ? values.map(unescaped) : values;
}

/** Returns the value of one key. */
export function valueOfSet(set: TagSet, key: number): string | undefined {
  return key === 0 && !set.includes(SEPARATOR) && !set.includes(ESCAPE) ? set : valuesOfSet(set)[key];
}

/** The value in a set that tells an empty tag from a missing one. Such sets have the order of the plain ones. */
export function markedValue(value: string | undefined): string {
  return value === undefined ? "" : `=${value}`;
}

/** Returns the values of a set of marked values, with null for a missing tag. */
export function unmarkedValues(set: TagSet): (string | null)[] {
  return valuesOfSet(set).map((value) => (value === "" ? null : value.slice(1)));
}

/** Returns the set that has only the first `count` keys. */
export function firstKeysOf(set: TagSet, count: number): TagSet {
  return set.split(SEPARATOR, count).join(SEPARATOR);
}

function escaped(value: string): string {
  if (!value.includes(SEPARATOR) && !value.includes(ESCAPE)) return value;
  return value.replaceAll(ESCAPE, `${ESCAPE}2`).replaceAll(SEPARATOR, `${ESCAPE}1`);
}

function unescaped(value: string): string {
  return value.replaceAll(`${ESCAPE}1`, SEPARATOR).replaceAll(`${ESCAPE}2`, ESCAPE);
}
