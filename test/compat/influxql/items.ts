import type { SeededRandom } from "@ringtide/testkit/testing";
import { tagName } from "./conditions.ts";
import { type Field, isNumeric, type Shape } from "./schema.ts";
import { identifier, patternFor, some, weighted } from "./words.ts";

/** The items of SELECT. See "Results that InfluxDB leaves open" in ../README.md for what they avoid. */

export interface Scope {
  readonly random: SeededRandom;
  readonly shape: Shape;
  readonly hasWindows: boolean;
  /** No series of the result reads two points of one time. */
  readonly isOrdered: boolean;
}

interface Item {
  readonly text: string;
  /** What an outer statement may assume about its values. Undefined if it is not one column of a known type. */
  readonly result?: Omit<Field, "name">;
}

export interface Items {
  readonly items: readonly Item[];
  /** Whether a series of the result can have two rows with one time. */
  readonly repeatsTimes: boolean;
}

/** The generator applies no function with steps, such as `floor`, to a value that rounding errors could put on a step. */
const COMPUTED = { type: "float", samples: ["1.2345", "33.333"] } as const;

function fieldName({ random }: Scope, { name, type }: Field): string {
  return identifier(random, name) + (random.chance(0.06) ? random.pick(["::field", `::${type}`]) : "");
}

const numbers = ({ shape }: Scope): Field[] => shape.fields.filter(isNumeric);
const anyNumber = (scope: Scope): Field => scope.random.pick(numbers(scope));
/** Small values only: the rounding error of a large argument would decide the result of `sin` or `exp`. */
const isSmall = ({ type, isDistinct }: Field): boolean => type === "float" && isDistinct === true;

/** Without windows, InfluxDB takes whichever point of the first or last time it reads first. */
const ends = ({ hasWindows, isOrdered }: Scope): string[] => (hasWindows || isOrdered ? ["last", "last", "first"] : []);

function aggregate(scope: Scope, field: Field): Item {
  const { random, hasWindows } = scope;
  const name = fieldName(scope, field);
  const call = (names: readonly string[], result: Omit<Field, "name">): Item => ({
    text: `${random.pick(names)}(${name})`,
    result,
  });
  // With fill, even distinct values repeat.
  const same = { type: field.type, samples: field.samples };
  const count = { type: "integer", samples: ["1", "3"] } as const;
  const numeric = isNumeric(field) ? 1 : 0;
  const rank = random.pick([0, 5, 50, 90, 95, 99.9, 100]);
  return weighted<Item>(
    random,
    [30 * numeric, () => call(["mean", "mean", "mean", "MEAN"], COMPUTED)],
    [6 * ends(scope).length, () => call(ends(scope), same)],
    [14 * numeric, () => call(["max", "min"], same)],
    [8 * numeric, () => call(["sum"], same)],
    [8, () => call(["count"], count)],
    [3 * numeric, () => call(["median"], COMPUTED)],
    [3 * numeric, () => call(["spread"], same)],
    [3 * numeric, () => call(["stddev"], COMPUTED)],
    [hasWindows || field.isDistinct ? 4 * numeric : 0, () => ({ text: `percentile(${name}, ${rank})`, result: same })],
    [field.isDistinct || field.hasOneMode || field.type === "boolean" ? 2 : 0, () => call(["mode"], same)],
    [2, () => ({ text: `count(distinct(${name}))`, result: count })],
  );
}

/** A function of preceding rows. */
function transformed({ random }: Scope, input: string, field: Field): Item {
  const unit = random.pick(["", ", 1s", ", 1s", ", 1m", ", 1h", ", 500ms"]);
  // The difference of two equal means can be just below zero.
  const sign = field.isDistinct || !/^(mean|stddev)/i.test(input) ? random.pick(["", "non_negative_"]) : "";
  const text = weighted(
    random,
    [10, () => `${sign}derivative(${input}${unit})`],
    [4, () => `${sign}difference(${input})`],
    [3, () => `moving_average(${input}, ${random.pick([2, 3, 5])})`],
    [3, () => `cumulative_sum(${input})`],
    [1, () => `elapsed(${input}${unit})`],
  );
  return { text, result: COMPUTED };
}

/** Sometimes puts arithmetic or a mathematical function around the item that `make` returns for a field. */
function computed(scope: Scope, field: Field, make: (field: Field) => Item): Item {
  const { random } = scope;
  const item = make(field);
  if (!isNumeric(field) || random.chance(0.72)) return item;
  const { text } = item;
  const other = (): string => make(anyNumber(scope)).text;
  const isExact = field.type === "integer" && !/mean|stddev|deriv|moving|integral/i.test(text);
  const constant = random.pick(["* 8", "* -1", "/ 1024", "+ 1", "- 0.5", "* 100", "/ 2", "* 1.8 + 32", "/ 1000 / 60"]);
  const smooth = ["sqrt", "ln", "log2", "log10", "sin", "cos", "tan", "atan", "asin", "acos"];
  const result = weighted(
    random,
    [30, () => `${text} ${constant}`],
    [6, () => `${random.pick(["100 - ", "2 * ", "-", "1 + "])}${text}`],
    [12, () => `${text} ${random.pick(["+", "-", "*"])} ${other()}`],
    [isExact || field.isDistinct ? 6 : 0, () => `${other()} / ${text}${random.pick(["", " * 100"])}`],
    [3, () => `(${text} + ${other()}) / 2`],
    [3, () => `abs(${text})`],
    [isExact || isSmall(field) ? 6 : 0, () => `${random.pick(["round", "floor", "ceil"])}(${text})`],
    [isExact || isSmall(field) ? 2 : 0, () => `${text} % ${random.pick(["7", "2.5"])}`],
    [isSmall(field) ? 5 : 0, () => `${random.pick(smooth)}(${text})`],
    [isSmall(field) ? 3 : 0, () => random.pick([`pow(${text}, 2)`, `log(${text}, 3)`, `atan2(${text}, 2)`])],
    [isSmall(field) ? 1 : 0, () => `exp(${text} / 100000)`],
    [1, () => `${text} ${random.pick(["/ 0", "% 0", "* 0"])}`],
  );
  return { text: result, result: COMPUTED };
}

const itemCount = (random: SeededRandom): number => random.pick([1, 1, 1, 1, 2, 2, 3]);

function several(scope: Scope, fields: readonly Field[], make: (field: Field) => Item): Item[] {
  return Array.from({ length: itemCount(scope.random) }, () => computed(scope, scope.random.pick(fields), make));
}

function fieldPattern({ random, shape }: Scope): string {
  const names = shape.fields.map(({ name }) => name);
  return random.chance(0.6) ? "*" : patternFor(random, names);
}

/** A tag or a field beside a selector or other fields. */
function extraColumn(scope: Scope): Item {
  const { random, shape } = scope;
  const keys = Object.keys(shape.tags);
  if (keys.length === 0 || random.chance(0.4)) return { text: fieldName(scope, random.pick(shape.fields)) };
  const key = random.pick(keys);
  return { text: tagName(random, shape, key), result: { type: "string", samples: shape.tags[key] ?? [] } };
}

function selectorWithColumns(scope: Scope, field: Field): Items {
  const { random, hasWindows, isOrdered } = scope;
  const name = fieldName(scope, field);
  const selector = random.pick(["max", "min", ...ends(scope), ...(field.isDistinct ? ["percentile"] : [])]);
  const text = `${selector}(${name}${selector === "percentile" ? ", 75" : ""})`;
  const columns = random.chance(0.1) ? [{ text: "*" }] : [extraColumn(scope), extraColumn(scope)];
  const items = [{ text }, ...columns.slice(random.below(columns.length))];
  return { items, repeatsTimes: !hasWindows && !isOrdered };
}

function topOrBottom(scope: Scope, field: Field): Items {
  const { random, shape, isOrdered } = scope;
  const hasNoTies = isOrdered || field.isDistinct === true;
  const keys = some(random, Object.keys(shape.tags), hasNoTies ? random.pick([0, 0, 1, 1, 2]) : 0);
  const inputs = [fieldName(scope, field), ...keys.map((key) => tagName(random, shape, key)), 1 + random.below(4)];
  const item = { text: `${random.pick(["top", "top", "bottom"])}(${inputs.join(", ")})`, result: field };
  return { items: hasNoTies && random.chance(0.25) ? [item, extraColumn(scope)] : [item], repeatsTimes: !isOrdered };
}

/** Items with aggregates or selectors, with or without windows. */
export function aggregateItems(scope: Scope): Items {
  const { random, shape, hasWindows, isOrdered } = scope;
  const plain = (field: Field): Item => aggregate(scope, field);
  const changes = (field: Field): Item => transformed(scope, plain(field).text, field);
  const rows = (...items: Item[]): Items => ({ items, repeatsTimes: false });
  const [field, number] = [random.pick(shape.fields), anyNumber(scope)];
  const integral = (): Item => ({
    text: `integral(${fieldName(scope, number)}${random.pick(["", ", 1h", ", 1m"])})`,
    result: COMPUTED,
  });
  const ofAll = (): string =>
    `${random.pick(["mean", "mean", "count", "max", "sum", "median", ...ends(scope)])}(${fieldPattern(scope)})`;
  const distinct = random.pick([`distinct(${fieldName(scope, field)})`, `DISTINCT ${identifier(random, field.name)}`]);
  return weighted<Items>(
    random,
    [55, () => rows(...several(scope, shape.fields, plain))],
    [hasWindows ? (number.isCounter ? 50 : 12) : 0, () => rows(...several(scope, numbers(scope), changes))],
    [hasWindows ? 3 : 0, () => rows(plain(field), changes(number))],
    [hasWindows ? 2 : 0, () => rows({ text: `${changes(number).text} * count(${fieldName(scope, number)})` })],
    [5, () => rows({ text: ofAll() })],
    [
      hasWindows ? 1 : 0,
      () => rows({ text: `derivative(${random.pick(["mean", "max"])}(${fieldPattern(scope)}), 1m)` }),
    ],
    [isOrdered ? 4 : 0, () => rows(computed(scope, number, integral), ...(random.chance(0.2) ? [plain(field)] : []))],
    [3, () => ({ items: [{ text: distinct, result: field }], repeatsTimes: true })],
    [5, () => topOrBottom(scope, number)],
    [isOrdered || number.isDistinct ? (hasWindows ? 2 : 10) : 0, () => selectorWithColumns(scope, number)],
    [1, () => rows(plain(field), { text: `${random.pick(["mean", "count", "last"])}(absent)` })],
  );
}

/** Items that give a row per point. */
export function pointItems(scope: Scope): Items {
  const { random, shape, isOrdered } = scope;
  const plain = (field: Field): Item => ({ text: fieldName(scope, field), result: field });
  const changes = (field: Field): Item => transformed(scope, fieldName(scope, field), field);
  const number = anyNumber(scope);
  const cast = `${identifier(random, number.name)}::${random.pick(["float", "integer", "integer", "string"])}`;
  const items = weighted<Item[]>(
    random,
    [45, () => several(scope, shape.fields, plain)],
    [12, () => [...several(scope, shape.fields, plain), extraColumn(scope)]],
    [18, () => [{ text: fieldPattern(scope) }]],
    [2, () => [{ text: random.pick(["*::field", "*::tag"]) }, plain(number)]],
    [isOrdered ? 22 : 0, () => several(scope, numbers(scope), changes)],
    [3, () => [{ text: random.pick(["time", "absent"]) }, plain(number)]],
    [2, () => [{ text: cast }]],
    [1, () => [extraColumn(scope)]],
  );
  return { items, repeatsTimes: !isOrdered };
}
