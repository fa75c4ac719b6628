import { isUtf8 } from "node:buffer";
import type { Call, Expression, FunctionName, Literal, TypeName } from "@ringtide/sql";

/** A value in JavaScript form. INT64 and TIMESTAMP are bigints, a DATE is 20261231, a BLOB is `0xcafe`. */
type Value = boolean | number | bigint | string;

/** A typed value, which is null if missing. */
export interface Cell {
  readonly type: TypeName;
  readonly value: Value | null;
}

/** The row that an expression is evaluated on. */
export interface Row {
  readonly time: bigint;
  /** Keyed by the name used in the expression. */
  readonly series: Pick<ReadonlyMap<string, Cell>, "get">;
}

/**
 * The value of an expression in one row. This model is slow, and shares only the syntax tree with the code under test.
 */
export function valueIn(expression: Expression, row: Row): Cell {
  switch (expression.kind) {
    case "constant": {
      const { value } = expression;
      if (value.kind === "ticks") return { type: "INT64", value: value.value };
      if (value.kind === "now") throw new Error("now() has to be fixed before");
      return cellOf(value);
    }
    case "time":
      return { type: "INT64", value: row.time };
    case "series": {
      const cell = row.series.get(expression.path.text);
      if (cell === undefined) throw new Error(`no series ${expression.path.text}`);
      return cell;
    }
    case "call":
      return called(expression, row);
  }
}

function cellOf(literal: Literal): Cell {
  switch (literal.kind) {
    case "boolean":
      return { type: "BOOLEAN", value: literal.value };
    case "integer":
      return { type: "INT64", value: literal.value };
    case "decimal":
      return { type: "DOUBLE", value: literal.value };
    case "text":
      return { type: "TEXT", value: literal.value };
    case "blob":
      return { type: "BLOB", value: literal.value };
    case "null":
      return { type: "TEXT", value: null };
  }
}

/** True when no row can change the value. */
function isConstant(expression: Expression): boolean {
  return expression.kind === "constant" || (expression.kind === "call" && expression.inputs.every(isConstant));
}

function called(call: Call, row: Row): Cell {
  const cells = call.inputs.map((input) => valueIn(input, row));
  const { function: name, parameters = new Map<string, string>() } = call;
  if (name === "and" || name === "or") return { type: "BOOLEAN", value: joined(name, cells) };
  if (name === "in" || name === "not in") {
    const [subject, ...members] = call.inputs;
    const tests = members.map((member) => compared("=", [subject as Expression, member], row));
    if (tests.includes(null)) return { type: "BOOLEAN", value: null };
    return { type: "BOOLEAN", value: tests.includes(true) === (name === "in") };
  }
  if (name === "in_range" || name === "on_off") {
    const limit = (sign: Sign, parameter: string) => {
      const value: Literal = { kind: "decimal", value: Number(parameters.get(parameter)) };
      return compared(sign, [...call.inputs, { kind: "constant", value }], row);
    };
    const isBelow = name === "on_off" || limit("<=", "upper");
    return { type: "BOOLEAN", value: isBelow && limit(">=", name === "on_off" ? "threshold" : "lower") };
  }
  if (name === "between") {
    const [value, low, high] = call.inputs as [Expression, Expression, Expression];
    const ends = [compared(">=", [value, low], row), compared("<=", [value, high], row)] as const;
    return {
      type: "BOOLEAN",
      value: joined(
        "and",
        ends.map((end) => ({ type: "BOOLEAN", value: end })),
      ),
    };
  }
  if (name === "is null") return { type: "BOOLEAN", value: cells[0]?.value === null };
  if (name === "case" || name === "case of") return chosen(call, row);
  if (name === "coalesce") return coalesced(cells);
  if (name === "nullif") {
    const [cell, marker] = cells as [Cell, Cell];
    const isMarker = Number.isNaN(marker.value) ? Number.isNaN(cell.value) : compared("=", call.inputs, row);
    return isMarker === true ? { type: cell.type, value: null } : cell;
  }
  if (name in SIGNS) return { type: "BOOLEAN", value: compared(name as Sign, call.inputs, row) };
  const rule = RULES[name];
  if (rule === undefined) throw new Error(`the model does not know ${name}`);
  const named = (parameters.get("type") ?? "") as TypeName;
  const type = rule.type === "input" ? (cells[0]?.type ?? "DOUBLE") : rule.type === "named" ? named : rule.type;
  const isMissing = ({ value }: Cell) => value === null;
  if (rule.skipsMissing === true ? cells.every(isMissing) : cells.some(isMissing)) return { type, value: null };
  const value = rule.value(cells, Object.fromEntries(parameters));
  return { type, value: value === null ? null : fitted(type, value) };
}

/** Returns the result of the first CASE branch whose condition holds. */
function chosen({ function: name, inputs }: Call, row: Row): Cell {
  const [subject] = inputs as [Expression];
  const rest = name === "case" ? inputs : inputs.slice(1);
  const pairs = Array.from({ length: rest.length >> 1 }, (_, at) => rest.slice(2 * at, 2 * at + 2)) as [
    Expression,
    Expression,
  ][];
  const holds = (condition: Expression) =>
    name === "case" ? valueIn(condition, row).value : compared("=", [subject, condition], row);
  const found =
    pairs.find(([condition]) => holds(condition) === true)?.[1] ?? (rest.length % 2 === 1 ? rest.at(-1) : undefined);
  const { type } = valueIn((pairs[0] as [Expression, Expression])[1], row);
  const value = found === undefined ? null : valueIn(found, row).value;
  if (type === "TEXT" || type === "STRING") return { type: "TEXT", value };
  if (["BOOLEAN", "DATE", "TIMESTAMP", "BLOB"].includes(type)) return { type, value };
  return { type: "DOUBLE", value: value === null ? null : Number(value) };
}

/** Returns the first value that is not null, in a type that can hold all of them. */
function coalesced(all: readonly Cell[]): Cell {
  // The model types a missing series as TEXT. Otherwise, texts are not mixed with other types.
  const others = all.filter(({ type }) => type !== "TEXT" && type !== "STRING");
  const cells = others.length > 0 ? others : all;
  const { type } = cells[0] as Cell;
  const value = cells.find((cell) => cell.value !== null)?.value ?? null;
  const areAll = (...types: readonly TypeName[]): boolean => cells.every((cell) => types.includes(cell.type));
  if (areAll(type)) return { type, value };
  if (areAll("TEXT", "STRING")) return { type: "TEXT", value };
  if (areAll("INT32", "INT64")) return { type: "INT64", value: value === null ? null : BigInt(value) };
  return { type: "DOUBLE", value: value === null ? null : Number(value) };
}

/** AND is false if one part is, even if others are unknown. OR is true if one part is. */
function joined(name: "and" | "or", cells: readonly Cell[]): boolean | null {
  const decides = name === "or";
  if (cells.some(({ value }) => value === decides)) return decides;
  return cells.some(({ value }) => value === null) ? null : !decides;
}

const SIGNS = { "<": 0, "<=": 0, ">": 0, ">=": 0, "=": 0, "!=": 0 } as const;
type Sign = keyof typeof SIGNS;

function compared(sign: Sign, inputs: readonly Expression[], row: Row): boolean | null {
  const [left, right] = inputs as [Expression, Expression];
  const cells = [valueIn(left, row), valueIn(right, row)] as const;
  const [a, b] = cells.some(({ type }) => type === "DATE") ? [asDate(cells[0]), asDate(cells[1])] : cells;
  // A constant compared with a FLOAT has FLOAT precision: 1.1 means the FLOAT nearest to 1.1.
  const x = b.type === "FLOAT" && isConstant(left) ? rounded(a.value) : a.value;
  const y = a.type === "FLOAT" && isConstant(right) ? rounded(b.value) : b.value;
  if (x === null || y === null) return null;
  const [one, other] = typeof x === "string" && typeof y === "string" ? [bytesOf(x), bytesOf(y)] : [x, y];
  // JavaScript compares numbers with bigints exactly.
  const [isLess, isGreater] = [one < other, one > other];
  const isEqual = !isLess && !isGreater && !Number.isNaN(one) && !Number.isNaN(other);
  const isTestForNaN = (sign === "=" || sign === "!=") && (isConstant(left) || isConstant(right));
  if (isTestForNaN && Number.isNaN(one) && Number.isNaN(other)) return sign === "=";
  const answers = { "<": isLess, "<=": isLess || isEqual, ">": isGreater, ">=": isGreater || isEqual, "=": isEqual };
  return sign === "!=" ? !isEqual : answers[sign];
}

function asDate(cell: Cell): Cell {
  return { type: "DATE", value: cast(cell, "DATE") };
}

function rounded(value: Cell["value"]): Cell["value"] {
  return typeof value === "number" ? Math.fround(value) : value;
}

/** Strings compare by their bytes, which have the same order in hexadecimal. */
function bytesOf(text: string): string {
  return Buffer.from(text).toString("hex");
}

/** Rounds or wraps a value to its type. */
function fitted(type: TypeName, value: Value): Value {
  if (type === "FLOAT") return Math.fround(Number(value));
  if (type === "INT32") return Number(value) | 0;
  if (type === "INT64" || type === "TIMESTAMP") return BigInt.asIntN(64, BigInt(value));
  return value;
}

interface Rule {
  /** `named`: the type that the parameter `type` names. */
  readonly type: TypeName | "input" | "named";
  /** One non-null input is enough. By default, all inputs must be non-null. */
  readonly skipsMissing?: true;
  readonly value: (inputs: readonly Cell[], parameters: Readonly<Record<string, string>>) => Value | null;
}

function ofNumbers(value: (...numbers: number[]) => number): Rule {
  return { type: "DOUBLE", value: (cells) => value(...cells.map((cell) => Number(cell.value))) };
}

function ofBits(value: (a: bigint, b: bigint) => bigint): Rule {
  return { type: "INT64", value: ([a, b]) => value(BigInt(a?.value ?? 0), BigInt(b?.value ?? 0)) };
}

/** For functions that keep the type. JavaScript computes with bigints as with numbers. */
function ofSame(value: (number: number) => number): Rule {
  return { type: "input", value: ([cell]) => value(cell?.value as number) };
}

function ofTexts(
  type: TypeName,
  value: (texts: readonly string[], parameters: Readonly<Record<string, string>>) => Value,
): Rule {
  return {
    type,
    value: (cells, parameters) =>
      value(
        cells.map((cell) => String(cell.value)),
        parameters,
      ),
  };
}

/** Rounds half to even. */
function nearest(value: number): number {
  const below = Math.floor(value);
  const isHalf = value - below === 0.5;
  const whole = isHalf ? 2 * Math.round(value / 2) : Math.round(value);
  return Object.is(value, -0) || (value < 0 && whole === 0) ? -0 : whole;
}

/** Splits into code points, not UTF-16 units. */
function characters(text: string): string[] {
  return Array.from(text);
}

const RULES: Partial<Readonly<Record<FunctionName, Rule>>> = {
  "+": ofNumbers((a = 0, b = 0) => a + b),
  "-": ofNumbers((a = 0, b = 0) => a - b),
  "*": ofNumbers((a = 0, b = 0) => a * b),
  "/": ofNumbers((a = 0, b = 0) => a / b),
  "%": ofNumbers((a = 0, b = 0) => a % b),
  negate: ofSame((a) => -a),
  abs: ofSame((a) => (a < 0 || Object.is(a, -0) ? -a : a)),
  sign: ofNumbers(Math.sign),
  ceil: ofNumbers(Math.ceil),
  floor: ofNumbers(Math.floor),
  round: ofNumbers((a = 0, places = 0) => {
    const power = 10 ** Math.abs(places);
    if (places < 0) return nearest(a / power) * power || nearest(a / power);
    return Number.isFinite(a * power) ? nearest(a * power) / power : a;
  }),
  exp: ofNumbers(Math.exp),
  ln: ofNumbers(Math.log),
  log10: ofNumbers(Math.log10),
  log2: ofNumbers(Math.log2),
  pow: ofNumbers((a = 0, b = 0) => a ** b),
  atan2: ofNumbers((y = 0, x = 0) => Math.atan2(y, x)),
  sqrt: ofNumbers(Math.sqrt),
  sin: ofNumbers(Math.sin),
  cos: ofNumbers(Math.cos),
  tan: ofNumbers(Math.tan),
  asin: ofNumbers(Math.asin),
  acos: ofNumbers(Math.acos),
  atan: ofNumbers(Math.atan),
  sinh: ofNumbers(Math.sinh),
  cosh: ofNumbers(Math.cosh),
  tanh: ofNumbers(Math.tanh),
  degrees: ofNumbers((a = 0) => a * (180 / Math.PI)),
  radians: ofNumbers((a = 0) => a / (180 / Math.PI)),
  bitwise_and: ofBits((a, b) => a & b),
  bitwise_or: ofBits((a, b) => a | b),
  bitwise_xor: ofBits((a, b) => a ^ b),
  not: { type: "BOOLEAN", value: ([cell]) => cell?.value !== true },
  string_contains: ofTexts("BOOLEAN", ([text = ""], { s = "" }) => text.includes(s)),
  length: ofTexts("INT32", ([text = ""]) => characters(text).length),
  locate: ofTexts("INT32", ([text = ""], { target = "", reverse }) => {
    const at = reverse === "true" ? text.lastIndexOf(target) : text.indexOf(target);
    return at < 0 ? -1 : characters(text.slice(0, at)).length;
  }),
  startswith: ofTexts("BOOLEAN", ([text = ""], { target = "" }) => text.startsWith(target)),
  endswith: ofTexts("BOOLEAN", ([text = ""], { target = "" }) => text.endsWith(target)),
  replace: ofTexts("TEXT", ([text = "", sought = "", other = ""]) =>
    sought === "" ? text : text.split(sought).join(other),
  ),
  upper: ofTexts("TEXT", ([text = ""]) => text.toUpperCase()),
  lower: ofTexts("TEXT", ([text = ""]) => text.toLowerCase()),
  trim: ofTexts("TEXT", ([text = ""]) => text.replace(/^[\0- ]+|[\0- ]+$/g, "")),
  strcmp: ofTexts("INT32", ([a = "", b = ""]) => Buffer.compare(Buffer.from(a), Buffer.from(b))),
  regexp: ofTexts("BOOLEAN", ([text = ""], { pattern = "" }) => new RegExp(pattern, "u").test(text)),
  like: ofTexts("BOOLEAN", ([text = ""], { pattern = "" }) => {
    const regex = pattern.replace(/\\([%_\\])|%|_|[.*+?^${}()|[\]\\]/g, (match, plain?: string) => {
      if (match === "%") return ".*";
      return match === "_" ? "." : `\\${plain ?? match}`.replace("\\%", "%").replace("\\_", "_");
    });
    return new RegExp(`^${regex}$`, "su").test(text);
  }),
  string_matches: ofTexts("BOOLEAN", ([text = ""], { regex }) => new RegExp(`^(?:${regex})$`, "u").test(text)),
  substring: {
    type: "TEXT",
    value: ([text, from, length]) => {
      const first = Number(from?.value);
      const end = length === undefined ? Number.POSITIVE_INFINITY : first + Number(length.value);
      return characters(String(text?.value))
        .filter((_, at) => at + 1 >= first && at + 1 < end)
        .join("");
    },
  },
  concat: {
    type: "TEXT",
    skipsMissing: true,
    value: (cells, { target = "", series_behind }) => {
      const texts = cells.map(({ value }) => value ?? "").join("");
      return series_behind === "true" ? target + texts : texts + target;
    },
  },
  e: { type: "DOUBLE", skipsMissing: true, value: () => Math.E },
  pi: { type: "DOUBLE", skipsMissing: true, value: () => Math.PI },
  const: { type: "named", skipsMissing: true, value: (_, { value = "", type }) => ofText(value, type as TypeName) },
  cast: {
    type: "named",
    value: ([cell], { type }) => (cell === undefined ? null : cast(cell, type as TypeName)),
  },
};

/** Returns null if the value cannot be converted. */
function cast({ type: from, value }: Cell, type: TypeName): Value | null {
  if (type === from || value === null) return value;
  if (from === "BLOB") {
    const bytes = Buffer.from(String(value).slice(2), "hex");
    return isUtf8(bytes) ? ofText(bytes.toString(), type) : null;
  }
  if (typeof value === "string") return ofText(value, type);
  if (type === "TEXT" || type === "STRING") return textOf(from, value);
  if (typeof value === "bigint" && (type === "INT64" || type === "TIMESTAMP")) return value;
  if (type === "BOOLEAN") return Number(value) !== 0;
  return ofNumber(Number(value), type);
}

function ofNumber(value: number, type: TypeName): Value | null {
  if (type === "DOUBLE") return value;
  if (type === "DATE") return isDay(value) ? value : null;
  if (type === "FLOAT") return Number.isFinite(value) && !Number.isFinite(Math.fround(value)) ? null : value;
  const whole = Math.trunc(value);
  const limit = type === "INT32" ? 2 ** 31 : 2 ** 63;
  if (!(whole >= -limit && whole < limit)) return null;
  return type === "INT32" ? whole : BigInt(whole);
}

function ofText(text: string, type: TypeName): Value | null {
  if (type === "TEXT" || type === "STRING") return text;
  if (type === "BLOB") return `0x${bytesOf(text)}`;
  if (type === "DATE") return /^\d{4}-\d\d-\d\d$/.test(text) ? ofNumber(Number(text.replaceAll("-", "")), type) : null;
  if (type === "BOOLEAN") return !["", "false"].includes(text.toLowerCase());
  if ((type === "INT64" || type === "TIMESTAMP") && /^\s*-?\d+\s*$/.test(text))
    return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? BigInt(text) : null;
  const number = text.trim() === "" ? Number.NaN : Number(text);
  return Number.isNaN(number) && text.trim() !== "NaN" ? null : ofNumber(number, type);
}

/** `2026-12-31` for 20261231. */
export function textOfDate(date: number): string {
  return String(date).replace(/(\d\d)(\d\d)$/, "-$1-$2");
}

function isDay(number: number): boolean {
  if (!/^[1-9]\d{7}$/.test(String(number))) return false;
  const day = new Date(`${textOfDate(number)}T00:00:00Z`);
  return !Number.isNaN(day.getTime()) && day.toISOString().startsWith(textOfDate(number));
}

function textOf(type: TypeName, value: Exclude<Value, string>): string {
  if (type === "DATE") return textOfDate(Number(value));
  if (typeof value !== "number" || type === "INT32") return String(value);
  if (Object.is(value, -0)) return "-0.0";
  const digits = [1, 2, 3, 4, 5, 6, 7, 8].find((count) => Math.fround(Number(value.toPrecision(count))) === value);
  const text = type === "FLOAT" ? String(Number(value.toPrecision(digits ?? 9))) : String(value);
  return /^-?\d+$/.test(text) ? `${text}.0` : text;
}
