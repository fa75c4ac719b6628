import type { ByteReader, ByteWriter } from "@ringtide/common";
import { COMPARISONS } from "@ringtide/sql";
import type { Predicate } from "../model.ts";
import { readExpression, writeExpression } from "./expression.ts";
import { choiceFrom, readList, writeChoice, writeList } from "./lists.ts";
import { readLiteral, writeLiteral } from "./literal.ts";

/** `expression` requires cluster version 3. */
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
