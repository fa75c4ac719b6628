import { assert, type ByteReader, type ByteWriter } from "@ringtide/common";
import { type Expression, entryOf, type FunctionName, OF_ROWS } from "@ringtide/sql";
import { isTime } from "../expressions/operands.ts";
import { choiceFrom, readList, writeChoice, writeList } from "./lists.ts";
import { readLiteral, writeLiteral } from "./literal.ts";

/** A `series` node refers to the next operand. Operands are encoded separately from the expression. */
const NODES = ["constant", "time", "series", "call"] as const;
/** The kinds of functions that replicas can evaluate row by row. */
const KINDS: readonly ReturnType<typeof entryOf>["kind"][] = ["comparison", "condition", "row"];
/** Deeper nesting could overflow the stack. The parser allows 1,000 levels, and a NOT may be added. */
const MAX_DEPTH = 1_001;

/** Writes an expression in postfix order. Its time expressions must already be resolved. */
export function writeExpression(out: ByteWriter, expression: Expression): void {
  writeList(out, inputsFirst(expression), (node) => {
    writeChoice(out, NODES, node.kind);
    if (node.kind === "constant") {
      const { value } = node;
      assert(!isTime(value), "time expressions are resolved");
      writeLiteral(out, value);
    } else if (node.kind === "call") {
      const { kind, number } = entryOf(node.function);
      writeChoice(out, KINDS, kind);
      out.u8(number);
      out.u32(node.inputs.length);
      writeList(out, [...(node.parameters ?? [])], ([name, value]) => out.text(name).text(value));
    }
  });
}

function inputsFirst(expression: Expression): readonly Expression[] {
  return expression.kind === "call" ? [...expression.inputs.flatMap(inputsFirst), expression] : [expression];
}

interface Part {
  readonly expression: Expression;
  readonly depth: number;
}

/** Reads an expression. `operands` supplies its series names, for error messages. */
export function readExpression(input: ByteReader, operands: readonly (readonly string[])[]): Expression {
  const parts: Part[] = [];
  let series = 0;
  readList(input, 1, () => {
    const kind = choiceFrom(input, NODES);
    if (kind === "call") parts.push(readCall(input, parts));
    else if (kind === "constant") parts.push({ expression: { kind, value: readLiteral(input) }, depth: 0 });
    else if (kind === "time") parts.push({ expression: { kind }, depth: 0 });
    else {
      const [text = ""] = operands[series++] ?? [];
      parts.push({ expression: { kind, path: { text, place: { offset: 0, length: 0 } } }, depth: 0 });
    }
  });
  const [whole] = parts;
  if (whole === undefined || parts.length > 1) input.fail(`expression has ${parts.length} roots instead of 1`);
  if (series !== operands.length) input.fail(`expression has ${series} series but ${operands.length} operands`);
  return (whole as Part).expression;
}

/** Reads a call, and pops its inputs from `parts`. */
function readCall(input: ByteReader, parts: Part[]): Part {
  const name = functionFrom(input);
  const count = input.u32();
  const { takes, optional = 0, more } = entryOf(name);
  const fits = count >= takes.length - optional && (count <= takes.length || more !== undefined);
  if (!fits || count > parts.length) input.fail(`invalid input count ${count} for ${name}`);
  const inputs = parts.splice(parts.length - count);
  const depth = inputs.reduce((most, part) => Math.max(most, part.depth), 0) + 1;
  if (depth > MAX_DEPTH) input.fail(`expression is nested deeper than ${MAX_DEPTH}`);
  const parameters = new Map(readList(input, 8, () => [input.text(), input.text()] as const));
  for (const [key, { default: fallback }] of Object.entries(entryOf(name).parameters ?? {}))
    if (fallback === undefined && !parameters.has(key)) input.fail(`${name} is missing the parameter ${key}`);
  return {
    depth,
    expression: {
      ...({ kind: "call", function: name, typed: name } as const),
      inputs: inputs.map(({ expression }) => expression),
      ...(parameters.size > 0 && { parameters }),
    },
  };
}

function functionFrom(input: ByteReader): FunctionName {
  const kind = choiceFrom(input, KINDS);
  const number = input.u8();
  const name = OF_ROWS.find((known) => entryOf(known).kind === kind && entryOf(known).number === number);
  if (name === undefined) input.fail(`unknown ${kind} function ${number}`);
  return name;
}
