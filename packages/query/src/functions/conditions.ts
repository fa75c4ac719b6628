import { assert } from "@ringtide/common";
import { type Comparison, FLIPPED, resultTypeOf } from "@ringtide/sql";
import {
  type BytesType,
  type Column,
  DataType,
  emptyColumn,
  type FixedType,
  hasBit,
  hasBytes,
  isBytesType,
  rowsOf,
  type SeriesType,
  seriesTypeNamed,
  storedType,
  typeName,
} from "@ringtide/tsfile";
import { withNulls } from "../columns.ts";
import { compareColumns } from "./compare-columns.ts";
import { compareColumn, typedComparison } from "./comparisons.ts";
import { type Input, inBoth, type Kernel, ofColumns, type Preparation, withoutUnfit } from "./kernel.ts";
import { type ListTest, listTest } from "./membership.ts";
import { doublesIn, halvesOf } from "./numbers.ts";
import { textsIn } from "./rows/texts.ts";
import { TextWriter } from "./text-writer.ts";

/** Compares numbers with each other exactly, whatever their types, and texts by their UTF-8 bytes. */
export function comparison(name: Comparison): Preparation {
  return ([left, right]) => {
    assert(left !== undefined && right !== undefined, "a comparison has two sides");
    // If both sides are constants, a string is parsed as the other side's type, such as DATE.
    const isRightRead = left.constant === undefined || left.type !== DataType.TEXT;
    if (right.constant !== undefined && isRightRead) return ofColumns([0], comparisonWith(left, name, right));
    if (left.constant !== undefined) return ofColumns([1], comparisonWith(right, FLIPPED[name], left));
    const doubles = [left, right].flatMap(({ type }, at) =>
      storedType(type) === DataType.INT64 || isBytesType(storedType(type)) ? [] : [at],
    );
    return { ...ofColumns([0, 1], betweenColumns(name)), doubles };
  };
}

function comparisonWith(subject: Input, comparison: Comparison, { constant }: Input): Kernel {
  assert(constant !== undefined, "one side is a constant");
  return testByType(subject, (type) => {
    const test = typedComparison(subject.name, type, comparison, constant);
    return (column) => {
      const values = new Uint8Array(rowsOf(column));
      compareColumn(column, values.length, test, values);
      return values;
    };
  });
}

/**
 * A decimal means another number for FLOAT than for DOUBLE. The rows of a shared column no longer have the type of their
 * series, so a value that FLOAT can represent counts as one.
 */
function testByType({ type, hasFloats }: Input, testFor: (type: SeriesType) => ListTest): Kernel {
  const test = testFor(type);
  const floatTest = hasFloats === true ? testFor(DataType.FLOAT) : undefined;
  return ([column]) => {
    assert(column !== undefined, "the input column exists");
    const values = test(column);
    if (floatTest !== undefined) {
      const numbers = doublesIn(column);
      const ofFloats = floatTest(column);
      for (let row = 0; row < values.length; row++)
        if (Math.fround(numbers[row] as number) === numbers[row]) values[row] = ofFloats[row] as number;
    }
    return { type: DataType.BOOLEAN, values, present: column.present };
  };
}

function betweenColumns(name: Comparison): Kernel {
  return ([left, right]) => {
    assert(left !== undefined && right !== undefined, "both input columns exist");
    return {
      type: DataType.BOOLEAN,
      values: compareColumns(left, name, right),
      present: inBoth(left.present, right.present),
    };
  };
}

/** Implements IN and NOT IN. */
export function membership(negated: boolean): Preparation {
  return ([subject, ...members]) => {
    assert(subject !== undefined, "IN has a left operand");
    const constants = members.map(({ constant }) => {
      assert(constant !== undefined, "IN list members are constants");
      return constant;
    });
    const kernel = testByType(subject, (type) => {
      const test = listTest(subject.name, type, constants);
      return (column) => {
        const values = test(column);
        if (negated) for (let i = 0; i < values.length; i++) values[i] = 1 - (values[i] as number);
        return values;
      };
    });
    return ofColumns([0], kernel);
  };
}

/* Three-valued logic: 0 is false, 1 is unknown (null), and 2 is true, so AND is the minimum and OR is the maximum. */

function truthsOf(column: Column | undefined): Uint8Array {
  assert(column?.type === DataType.BOOLEAN, "the operands of AND and OR are BOOLEAN");
  const { values, present } = column;
  const truths = new Uint8Array(values.length);
  for (let i = 0; i < truths.length; i++) {
    const known = present === undefined ? 1 : ((present[i >>> 3] as number) >>> (i & 7)) & 1;
    truths[i] = known === 1 ? (values[i] as number) * 2 : 1;
  }
  return truths;
}

function ofTruths(truths: Uint8Array): Column {
  const present = new Uint8Array((truths.length + 7) >>> 3);
  const values = new Uint8Array(truths.length);
  for (let i = 0; i < truths.length; i++) {
    const truth = truths[i] as number;
    values[i] = truth >>> 1;
    if (truth !== 1) present[i >>> 3] = (present[i >>> 3] as number) | (1 << (i & 7));
  }
  return { type: DataType.BOOLEAN, values, present };
}

type Join = (into: Uint8Array, other: Uint8Array) => void;

const least: Join = (into, other) => {
  for (let i = 0; i < into.length; i++) into[i] = Math.min(into[i] as number, other[i] as number);
};

const greatest: Join = (into, other) => {
  for (let i = 0; i < into.length; i++) into[i] = Math.max(into[i] as number, other[i] as number);
};

function joined(join: Join): Preparation {
  const kernel: Kernel = (columns) => {
    const isKnown = columns.every(({ present }) => present === undefined);
    // Without nulls, the 0 and 1 values can be used directly.
    const parts = isKnown ? columns.map(({ values }) => values as Uint8Array) : columns.map(truthsOf);
    const all = parts[0]?.slice() ?? new Uint8Array(0);
    for (const part of parts.slice(1)) join(all, part);
    return isKnown ? { type: DataType.BOOLEAN, values: all, present: undefined } : ofTruths(all);
  };
  return (inputs) => ofColumns([...inputs.keys()], kernel);
}

export const and = joined(least);
export const or = joined(greatest);

export const not: Preparation = () =>
  ofColumns([0], ([column]) => {
    assert(column?.type === DataType.BOOLEAN, "the operand of NOT is BOOLEAN");
    const values = new Uint8Array(column.values.length);
    for (let i = 0; i < values.length; i++) values[i] = 1 - (column.values[i] as number);
    return { type: DataType.BOOLEAN, values, present: column.present };
  });

export const isNull: Preparation = () =>
  ofColumns([0], ([column], { rows }) => {
    const values = new Uint8Array(rows);
    for (let row = 0; row < rows; row++) values[row] = hasBit(column?.present, row) ? 0 : 1;
    return { type: DataType.BOOLEAN, values, present: undefined };
  });

/** The choice for a row in which no condition holds and there is no ELSE. */
const NO_VALUE = -1;

type FixedValues = Extract<Column, { readonly type: FixedType }>["values"];

/** Implements CASE. The inputs are pairs of condition and value, optionally followed by the ELSE value. */
export const caseWhen: Preparation = (inputs) => {
  const type = inputs[1]?.type ?? DataType.DOUBLE;
  const stored = storedType(type);
  const positions = [...inputs.keys()];
  if (isBytesType(stored)) return ofColumns(positions, chosenBytes(stored));
  if (type === DataType.BOOLEAN || type !== stored) return ofColumns(positions, chosenValues(stored));
  const doubles = positions.filter((at) => isValue(at, inputs.length));
  return { ...ofColumns(positions, chosenNumbers), doubles };
};

/** Implements coalesce with the kernels of CASE. The condition of each value is that it is present. */
export const coalesce: Preparation = (inputs) => {
  const named = inputs.map(({ type, name }) => ({ type: typeName(type), name }));
  const stored = storedType(seriesTypeNamed(resultTypeOf("coalesce", named)));
  const choose = isBytesType(stored) ? chosenBytes(stored) : chosenValues(stored);
  const kernel: Kernel = (columns, batch, allocate) => {
    const values = new Uint8Array(batch.rows).fill(1);
    const pairs = columns.flatMap((column): Column[] => [
      { type: DataType.BOOLEAN, values, present: column.present },
      stored === DataType.INT64 ? toInt64(column) : column,
    ]);
    return choose(pairs, batch, allocate);
  };
  const positions = [...inputs.keys()];
  return { ...ofColumns(positions, kernel), doubles: stored === DataType.DOUBLE ? positions : [] };
};

export const nullIf: Preparation = ([input, marker]) => {
  assert(input !== undefined && marker?.constant !== undefined, "nullif has a value and a constant");
  const differs = comparisonWith(input, "!=", marker);
  return ofColumns([0], ([column], batch, allocate) => {
    assert(column !== undefined, "the input column exists");
    const isKept = differs([column], batch, allocate).values as Uint8Array;
    // The buffer of a DOUBLE input may be reused after this step.
    return withNulls(column.type === DataType.DOUBLE ? { ...column, values: column.values.slice() } : column, isKept);
  });
};

function toInt64(column: Column): Column {
  if (column.type !== DataType.INT32) return column;
  const values = new BigInt64Array(column.values.length);
  const halves = halvesOf(values);
  for (let row = 0; row < values.length; row++) {
    halves[row * 2] = column.values[row] as number;
    halves[row * 2 + 1] = (column.values[row] as number) >> 31;
  }
  return { type: DataType.INT64, values, present: column.present };
}

function isValue(at: number, count: number): boolean {
  return at % 2 === 1 || at === count - 1;
}

const chosenNumbers: Kernel = (columns, { rows }, allocate) => {
  const choices = choicesIn(columns, rows);
  const values = allocate(rows);
  for (const [at, column] of columns.entries()) {
    if (!isValue(at, columns.length)) continue;
    const from = doublesIn(column);
    for (let row = 0; row < rows; row++) if (choices[row] === at) values[row] = from[row] as number;
  }
  return { type: DataType.DOUBLE, values, present: presentIn(columns, choices) };
};

/** The kernel for values that all have this stored type. */
function chosenValues(type: FixedType): Kernel {
  return (columns, { rows }) => {
    const choices = choicesIn(columns, rows);
    const out = emptyColumn(type, rows);
    const values = out.values as FixedValues;
    for (const [at, column] of columns.entries()) {
      if (!isValue(at, columns.length)) continue;
      assert(column.type === type, "all CASE values have the same type");
      const from = column.values as FixedValues;
      for (let row = 0; row < rows; row++) if (choices[row] === at) values[row] = from[row] as number | bigint;
    }
    return { ...out, present: presentIn(columns, choices) };
  };
}

function chosenBytes(type: BytesType): Kernel {
  return (columns, { rows }) => {
    const choices = choicesIn(columns, rows);
    const writer = new TextWriter(rows, 0);
    for (let row = 0; row < rows; row++) {
      const chosen = columns[choices[row] as number];
      if (chosen !== undefined && hasBytes(chosen)) {
        const { bytes, offsets } = chosen.values;
        writer.add(bytes, offsets[row], offsets[row + 1]);
      }
      writer.endText();
    }
    return { type, values: textsIn(writer.column(undefined)), present: presentIn(columns, choices) };
  };
}

function presentIn(columns: readonly Column[], choices: Int32Array): Column["present"] {
  const isThere = new Uint8Array(choices.length);
  for (let row = 0; row < isThere.length; row++) {
    const choice = choices[row] as number;
    isThere[row] = choice !== NO_VALUE && hasBit(columns[choice]?.present, row) ? 1 : 0;
  }
  return withoutUnfit(undefined, isThere);
}

/** Returns, for each row, the index of the column that supplies its value. */
function choicesIn(columns: readonly Column[], rows: number): Int32Array {
  const hasElse = columns.length % 2 === 1;
  const choices = new Int32Array(rows).fill(hasElse ? columns.length - 1 : NO_VALUE);
  // Iterate backward, so that the first true condition is written last and wins.
  for (let at = columns.length - (hasElse ? 3 : 2); at >= 0; at -= 2) {
    const condition = columns[at];
    assert(condition?.type === DataType.BOOLEAN, "a WHEN condition is BOOLEAN");
    const { values, present } = condition;
    for (let row = 0; row < rows; row++) if (values[row] === 1 && hasBit(present, row)) choices[row] = at + 1;
  }
  return choices;
}
