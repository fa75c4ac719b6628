import type { FunctionName, Literal } from "@ringtide/sql";
import { type ColumnBatch, columnFromValues, DataType, valuesIn } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { BoundExpression } from "../src/expressions/bound.ts";
import { programOf } from "../src/expressions/program.ts";
import { atOnce } from "../src/work.ts";

const number: BoundExpression = { kind: "column", at: 0, type: DataType.DOUBLE, name: "root.a.d.s" };
const text = { kind: "column", at: 1, type: DataType.TEXT, name: "root.a.d.t" } as const;
const flag: BoundExpression = { kind: "column", at: 2, type: DataType.BOOLEAN, name: "root.a.d.b" };
const batch: ColumnBatch = {
  rows: 1,
  times: undefined,
  columns: [
    columnFromValues(DataType.DOUBLE, [1]),
    columnFromValues(DataType.TEXT, ["x"]),
    columnFromValues(DataType.BOOLEAN, [true]),
  ],
};

function constant(value: Literal): BoundExpression {
  return { kind: "constant", value };
}

function call(
  name: FunctionName,
  inputs: readonly BoundExpression[],
  parameters: Readonly<Record<string, string>> = {},
): BoundExpression {
  return { kind: "call", function: name, inputs, parameters: new Map(Object.entries(parameters)) };
}

function quoted(value: string): BoundExpression {
  return constant({ kind: "text", value });
}

const LOOK_AROUND = "the regular expression 'x(?=y)' has look-around (?=…), which is not supported";

it.each([
  ["TYPE_MISMATCH", call("<", [number, text]), "root.a.d.s is DOUBLE and root.a.d.t is TEXT: they cannot be compared"],
  ["SQL_SEMANTIC", call("+", [number, text]), "+ needs numbers: root.a.d.t is TEXT"],
  ["TYPE_MISMATCH", call("<", [number, quoted("y")]), "root.a.d.s is DOUBLE and 'y' is TEXT"],
  ["SQL_SEMANTIC", call("and", [flag, number]), "AND needs booleans: root.a.d.s is DOUBLE"],
  ["SQL_SEMANTIC", call("like", [number], { pattern: "x" }), "LIKE needs strings: root.a.d.s is DOUBLE"],
  ["SQL_SEMANTIC", call("negate", [text]), "- needs numbers: root.a.d.t is TEXT"],
  ["SQL_SEMANTIC", call("upper", [number]), "upper needs strings: root.a.d.s is DOUBLE"],
  [
    "SQL_SEMANTIC",
    call("replace", [text, text, quoted("y")]),
    "replace needs quoted string literals, and root.a.d.t is not one",
  ],
  ["SQL_SEMANTIC", call("const", [number], { value: "x", type: "INT32" }), "const: 'x' is not a valid INT32"],
  [
    "SQL_SEMANTIC",
    call("in_range", [number], { lower: "2", upper: "1" }),
    "in_range: upper (1) is less than lower (2)",
  ],
  ["SQL_SEMANTIC", call("locate", [text], { target: "" }), "locate needs a target that is not empty"],
  [
    "SQL_SEMANTIC",
    call("like", [text], { pattern: "x".repeat(1001) }),
    "a LIKE pattern may have at most 1000 characters",
  ],
  ["SQL_SEMANTIC", call("regexp", [text], { pattern: "x".repeat(1001) }), "has more than 1000 characters"],
  ["SQL_SEMANTIC", call("regexp", [text], { pattern: "x(?=y)" }), LOOK_AROUND],
  ["SQL_SEMANTIC", call("regexp", [text], { pattern: "(?<!x)y" }), "has look-around (?<!…)"],
  ["SQL_SEMANTIC", call("string_matches", [text], { regex: "(x)\\1" }), "has a back reference (\\1)"],
  ["SQL_SEMANTIC", call("regexp", [text], { pattern: "(x" }), "is not valid: missing closing ) at '(x'"],
  ["SQL_SEMANTIC", call("regexp", [text], { pattern: "(x{30}){30}(y{30}){30}" }), "has too many repetitions"],
])("refuses invalid expressions: %s %#", (code, expression, message) => {
  expect(() => programOf(expression)).toThrow(
    expect.objectContaining({ code, message: expect.stringContaining(message) }),
  );
});

it("computes chains of any length, and refuses those with too many steps", () => {
  const chain = (length: number) => {
    let sum: BoundExpression = number;
    for (let i = 0; i < length; i++) sum = call("+", [sum, number]);
    return sum;
  };
  expect(valuesIn(atOnce(programOf(chain(9_999)).begin()(batch)))).toEqual([10_000]);
  expect(() => programOf(chain(20_000))).toThrow("an expression has more than 10000 operators and functions");
});

it("refuses texts that grow beyond the limit", () => {
  let long: BoundExpression = text;
  for (let i = 0; i < 10; i++) long = call("replace", [long, quoted("x"), quoted("x".repeat(1000))]);
  const run = programOf(long).begin();
  expect(() => atOnce(run(batch))).toThrow("a function produces more than 67108864 bytes of text");
});

it("evaluates (a+)+$ over long texts", () => {
  const texts = [`${"a".repeat(200_000)}b`, `b${"a".repeat(200_000)}`];
  const column = { rows: 2, times: undefined, columns: [columnFromValues(DataType.TEXT, texts)] };
  const program = programOf(call("regexp", [{ ...text, at: 0 }], { pattern: "(a+)+$" }));
  expect(valuesIn(atOnce(program.begin()(column)))).toEqual([false, true]);
});
