import { type Call, type Expression, entryOf, type FunctionName, NOWHERE, type TypeName } from "@ringtide/sql";
import type { Dice } from "./dice.ts";
import { textOfDate } from "./expressions.ts";

/** The series and functions that random expressions can use. */
export interface Ingredients {
  /** Series by their types. Each type has some. */
  readonly series: Readonly<Record<TypeName, readonly string[]>>;
  readonly functions: readonly FunctionName[];
}

const NUMBERS: readonly TypeName[] = ["INT32", "INT64", "FLOAT", "DOUBLE"];
const WORDS: readonly TypeName[] = ["TEXT", "STRING"];
export const TYPES: readonly TypeName[] = ["BOOLEAN", ...NUMBERS, ...WORDS, "DATE", "TIMESTAMP", "BLOB"];
/** Both inputs of a comparison come from one of these type families. Numbers are more frequent. */
const ORDERED: readonly (readonly TypeName[])[] = [NUMBERS, NUMBERS, WORDS, ["DATE"], ["TIMESTAMP", "INT64"]];
const KINDS: readonly (readonly TypeName[])[] = [...ORDERED, ["BOOLEAN"], ["BLOB"]];
/** The input types that `coalesce` converts to each result type, if there are others than itself. */
const MIXED_IN_COALESCE: Partial<Record<TypeName, readonly TypeName[]>> = {
  INT64: ["INT32", "INT64"],
  DOUBLE: NUMBERS,
  TEXT: WORDS,
};
const WITH_CONSTANTS = ["BOOLEAN", "INT64", "DOUBLE", "TEXT", "BLOB"] as const;
type ConstantType = (typeof WITH_CONSTANTS)[number];

export const DATES = [10000101, 19691231, 20240229, 20240301, 20261231, 99991231];
/** Some of these are valid UTF-8. */
export const BLOBS = ["0x", "0x00", "0x37", "0x61", "0x6100", "0xcafe", "0xe6b3b5", "0xff"];

const INTEGERS = [0n, 1n, -1n, 2n, 7n, -128n, 2n ** 31n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)];
const DECIMALS = [0, -0, 0.1, 1.5, -2.5, 1e-300, 1e300, 2 ** 63, -(2 ** 53), Number.NaN];
/** Includes characters of one to four bytes, and some whose order differs between UTF-8 and UTF-16. */
export const TEXTS = [
  "",
  "a",
  "pump",
  "Pump 7",
  "pümp",
  "泵",
  "\u{ff21}b",
  "\u{1f30a}",
  "a\nb",
  "%_\\",
  "aXbXc",
  " x ",
];

interface Wanted {
  readonly types?: readonly TypeName[];
  /** Maximum nesting depth of calls. */
  readonly depth?: number;
}

/** Draws an expression of one of the wanted types. */
export function randomExpression(dice: Dice, ingredients: Ingredients, wanted: Wanted = {}): Expression {
  const { types = TYPES, depth = 3 } = wanted;
  const type = dice.pick(types);
  const functions = depth === 0 || dice.chance(0.2) ? [] : ingredients.functions.filter((name) => canGive(name, type));
  if (functions.length === 0) return leaf(dice, ingredients, type);
  const name = dice.pick(functions);
  const inputs = randomInputs(dice, name, type, (of) =>
    randomExpression(dice, ingredients, { types: of, depth: depth - 1 }),
  );
  return callOf(name, inputs, randomParameters(dice, name, type));
}

function randomInputs(
  dice: Dice,
  name: FunctionName,
  type: TypeName,
  of: (types: readonly TypeName[]) => Expression,
): readonly Expression[] {
  const kind = dice.pick(KINDS);
  switch (name) {
    case "replace":
      return [of(["TEXT"]), constantOf(dice, "TEXT"), constantOf(dice, "TEXT")];
    case "in":
    case "not in": {
      const constants = kind.filter(hasConstants);
      const member = () => (kind.includes("DATE") ? writtenDate(dice) : constantOf(dice, dice.pick(constants)));
      return [of(kind), ...some(dice, member)];
    }
    case "coalesce": {
      const others = MIXED_IN_COALESCE[type] ?? [type];
      return dice.shuffled([varying(() => of([type])), ...some(dice, () => of(others))]);
    }
    case "nullif": {
      const constants = KINDS.find((types) => types.includes(type))?.filter(hasConstants) ?? [];
      return [varying(() => of([type])), type === "DATE" ? writtenDate(dice) : constantOf(dice, dice.pick(constants))];
    }
    case "case":
    case "case of": {
      const value = () => of(type === "DOUBLE" ? NUMBERS : type === "TEXT" ? WORDS : [type]);
      const pairs = some(dice, () => [of(name === "case" ? ["BOOLEAN"] : kind), value()]).flat();
      const all = dice.chance(0.5) ? pairs : [...pairs, value()];
      // A minus sign after CASE would parse as a subtraction from a series named `case`.
      return name === "case" ? all : [varying(() => of(kind)), ...all];
    }
    default:
      return inputTypes(dice, name, type).map((types, at) => {
        if (at > 0 && entryOf(name).compares === true && types.includes("DATE") && dice.chance(0.5))
          return writtenDate(dice);
        // The first input of a function parses as a series, even if it looks like a number.
        return at === 0 && entryOf(name).example !== undefined ? varying(() => of(types)) : of(types);
      });
  }
}

/** Returns a string constant that acts as a date when compared with one. */
function writtenDate(dice: Dice): Expression {
  return { kind: "constant", value: { kind: "text", value: textOfDate(dice.pick(DATES)) } };
}

/** Draws expressions until one is not a constant. */
function varying(make: () => Expression): Expression {
  let made = make();
  while (made.kind === "constant") made = make();
  return made;
}

function some<T>(dice: Dice, make: () => T): T[] {
  return Array.from({ length: 1 + dice.below(3) }, make);
}

function callOf(name: FunctionName, inputs: readonly Expression[], parameters?: ReadonlyMap<string, string>): Call {
  return { kind: "call", function: name, typed: name, inputs, ...(parameters !== undefined && { parameters }) };
}

/** True if the function can return this type. Functions with a computed result type take it from a parameter. */
function canGive(name: FunctionName, type: TypeName): boolean {
  const { result, takes } = entryOf(name);
  if (name === "case" || name === "case of") return type === "DOUBLE" || type === "TEXT" || type === "BOOLEAN";
  if (name === "const") return type !== "DATE" && type !== "BLOB";
  if (result === "input") return takes[0]?.types.includes(type) === true;
  return typeof result === "string" ? result === type : true;
}

/** Patterns that mean the same in every regular expression engine. */
const PATTERNS = ["a.*", "[a-p]+", "(a|b)*", "p.mp( [0-9]+)?", "\\w+", ".", "(a+)+", "[^a]*x?"];

const WILDCARDS = ["%", "", "a%", "%mp%", "p_mp", "%_", "_", "\\%\\_%", "%a%b%c", "%\\\\", "p%p%7", "%__b", "a%_%b"];

function randomParameters(dice: Dice, name: FunctionName, type: TypeName): ReadonlyMap<string, string> | undefined {
  const { parameters } = entryOf(name);
  if (parameters === undefined) return undefined;
  if (name === "in_range")
    return new Map([
      ["lower", "-1.5"],
      ["upper", dice.pick(["0.1", "7", "1e300"])],
    ]);
  const value = (parameter: string, kind: string): string => {
    if (kind === "data type") return type;
    if (parameter === "value") return "7";
    if (kind === "boolean") return dice.pick(["true", "false"]);
    if (name === "like") return dice.pick(WILDCARDS);
    if (parameter === "regex" || parameter === "pattern") return dice.pick(PATTERNS);
    return kind === "text" ? dice.pick(["7", "a", "mp", "b泵"]) : dice.pick(["0", "7", "-2.5"]);
  };
  const given = Object.entries(parameters).filter((entry) => entry[1].default === undefined || dice.chance(0.5));
  return new Map(given.map(([parameter, { kind }]) => [parameter, value(parameter, kind)]));
}

/** The types that each input may have. */
function inputTypes(dice: Dice, name: FunctionName, type: TypeName): readonly (readonly TypeName[])[] {
  const { takes, more, result, compares, optional = 0 } = entryOf(name);
  if (compares === true) {
    const kind = dice.pick(name === "=" || name === "!=" ? KINDS : ORDERED);
    return takes.map(() => kind);
  }
  if (name === "cast") return [TYPES.filter((from) => canCast(from, type))];
  const last = takes.at(-1);
  const others = more === true && last !== undefined ? Array.from({ length: dice.below(3) }, () => last) : [];
  return [...takes.slice(0, takes.length - dice.below(optional + 1)), ...others].map(({ types }, at) =>
    at === 0 && result === "input" ? [type] : types,
  );
}

/** Only strings cast to BLOB. DATE and TIMESTAMP do not cast to each other, which would depend on the time zone. */
function canCast(from: TypeName, to: TypeName): boolean {
  if (to === "BLOB") return from === to || WORDS.includes(from);
  return from === to || ![from, to].every((type) => type === "DATE" || type === "TIMESTAMP");
}

function leaf(dice: Dice, { series }: Ingredients, type: TypeName): Expression {
  if (type === "INT64" && dice.chance(0.1)) return { kind: "time" };
  if (hasConstants(type) && dice.chance(0.3)) return constantOf(dice, type);
  return { kind: "series", path: { text: dice.pick(series[type]), place: NOWHERE } };
}

function hasConstants(type: TypeName): type is ConstantType {
  return WITH_CONSTANTS.some((one) => one === type);
}

function constantOf(dice: Dice, type: ConstantType): Expression {
  switch (type) {
    case "BOOLEAN":
      return { kind: "constant", value: { kind: "boolean", value: dice.chance(0.5) } };
    case "INT64":
      return { kind: "constant", value: { kind: "integer", value: dice.pick(INTEGERS) } };
    case "DOUBLE":
      return { kind: "constant", value: { kind: "decimal", value: dice.pick(DECIMALS) } };
    case "TEXT":
      return { kind: "constant", value: { kind: "text", value: dice.pick(TEXTS) } };
    case "BLOB":
      return { kind: "constant", value: { kind: "blob", value: dice.pick(BLOBS) } };
  }
}
