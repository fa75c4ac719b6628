import { assert, type ByteReader, type ByteWriter } from "@ringtide/common";
import {
  COMPARISONS,
  type Expression,
  entryOf,
  type FunctionName,
  type Literal,
  NOWHERE,
  OF_ROWS,
} from "@ringtide/sql";
import { isTime } from "../expressions/operands.ts";
import type { Predicate } from "../model.ts";
import { choiceFrom, readList, writeChoice, writeList } from "./lists.ts";

const PREDICATE_KINDS = ["and", "or", "time", "timeIn", "value", "valueIn", "expression"] as const;
const QUANTIFIERS = ["every", "some"] as const;

/** Deeper nesting is rejected, because decoding it could overflow the stack. */
const MAX_DEPTH = 200;

export function writePredicate(out: ByteWriter, predicate: Predicate): void {
  writeChoice(out, PREDICATE_KINDS, predicate.kind);
  switch (predicate.kind) {
    case "and":
    case "or":
      writeList(out, predicate.operands, (operand) => writePredicate(out, operand));
      return;
    case "time":
      writeChoice(out, COMPARISONS, predicate.comparison);
      out.i64(predicate.time);
      return;
    case "timeIn":
      writeList(out, predicate.times, (time) => out.i64(time));
      out.u8(predicate.negated ? 1 : 0);
      return;
    case "value":
    case "valueIn":
      writeList(out, predicate.series, (path) => out.text(path));
      writeChoice(out, QUANTIFIERS, predicate.quantifier);
      if (predicate.kind === "value") {
        writeChoice(out, COMPARISONS, predicate.comparison);
        writeLiteral(out, predicate.literal);
      } else {
        writeList(out, predicate.literals, (literal) => writeLiteral(out, literal));
        out.u8(predicate.negated ? 1 : 0);
      }
      return;
    case "expression":
      writeList(out, predicate.operands, (series) => writeList(out, series, (path) => out.text(path)));
      writeChoice(out, QUANTIFIERS, predicate.quantifier);
      writeExpression(out, predicate.expression);
      return;
  }
}

export function readPredicate(input: ByteReader, depth = 0): Predicate {
  if (depth > MAX_DEPTH) input.fail(`condition is nested deeper than ${MAX_DEPTH}`);
  const kind = choiceFrom(input, PREDICATE_KINDS);
  switch (kind) {
    case "and":
    case "or":
      return { kind, operands: readList(input, 1, () => readPredicate(input, depth + 1)) };
    case "time":
      return { kind, comparison: choiceFrom(input, COMPARISONS), time: input.i64() };
    case "timeIn":
      return { kind, times: readList(input, 8, () => input.i64()), negated: input.u8() === 1 };
    case "value":
      return {
        kind,
        series: readList(input, 4, () => input.text()),
        quantifier: choiceFrom(input, QUANTIFIERS),
        comparison: choiceFrom(input, COMPARISONS),
        literal: readLiteral(input),
      };
    case "valueIn":
      return {
        kind,
        series: readList(input, 4, () => input.text()),
        quantifier: choiceFrom(input, QUANTIFIERS),
        literals: readList(input, 1, () => readLiteral(input)),
        negated: input.u8() === 1,
      };
    case "expression": {
      const operands = readList(input, 4, () => readList(input, 4, () => input.text()));
      const quantifier = choiceFrom(input, QUANTIFIERS);
      return { kind, operands, quantifier, expression: readExpression(input, operands) };
    }
  }
}

/** A `series` node refers to the next operand. Operands are encoded separately from the expression. */
const NODES = ["constant", "time", "series", "call"] as const;
/** The kinds of functions that replicas can evaluate row by row. */
const EXPRESSION_KINDS: readonly ReturnType<typeof entryOf>["kind"][] = ["comparison", "condition", "row"];
/** Deeper nesting could overflow the stack. The parser allows 1,000 levels, and a NOT may be added. */
const MAX_EXPRESSION_DEPTH = 1_001;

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
      writeChoice(out, EXPRESSION_KINDS, kind);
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
      parts.push({ expression: { kind, path: { text, place: NOWHERE } }, depth: 0 });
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
  if (depth > MAX_EXPRESSION_DEPTH) input.fail(`expression is nested deeper than ${MAX_EXPRESSION_DEPTH}`);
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
  const kind = choiceFrom(input, EXPRESSION_KINDS);
  const number = input.u8();
  const name = OF_ROWS.find((known) => entryOf(known).kind === kind && entryOf(known).number === number);
  if (name === undefined) input.fail(`unknown ${kind} function ${number}`);
  return name;
}

const LITERALS = ["boolean", "integer", "decimal", "text", "null", "blob", "timeText"] as const;

function writeLiteral(out: ByteWriter, literal: Literal): void {
  if (literal.kind === "text" && literal.ticks !== undefined) {
    writeChoice(out, LITERALS, "timeText");
    out.text(literal.value).i64(literal.ticks);
    return;
  }
  writeChoice(out, LITERALS, literal.kind);
  if (literal.kind === "boolean") out.u8(literal.value ? 1 : 0);
  else if (literal.kind === "integer") out.i64(literal.value);
  else if (literal.kind === "decimal") out.f64(literal.value);
  else if (literal.kind === "text" || literal.kind === "blob") out.text(literal.value);
}

function readLiteral(input: ByteReader): Literal {
  const kind = choiceFrom(input, LITERALS);
  switch (kind) {
    case "boolean":
      return { kind, value: input.u8() === 1 };
    case "integer":
      return { kind, value: input.i64() };
    case "decimal":
      return { kind, value: input.f64() };
    case "text":
    case "blob":
      return { kind, value: input.text() };
    case "timeText":
      return { kind: "text", value: input.text(), ticks: input.i64() };
    case "null":
      return { kind };
  }
}
