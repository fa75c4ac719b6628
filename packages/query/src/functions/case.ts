import { assert } from "@ringtide/common";
import {
  type BytesType,
  type Column,
  DataType,
  emptyColumn,
  type FixedType,
  hasBytes,
  isBytesType,
  storedType,
} from "@ringtide/tsfile";
import { type Kernel, ofColumns, type Preparation } from "./kernel.ts";
import { doublesIn } from "./numbers.ts";
import { hasValue, withoutUnfit } from "./presence.ts";
import { textsIn } from "./rows/texts.ts";
import { TextWriter } from "./text-writer.ts";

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
    isThere[row] = choice !== NO_VALUE && hasValue(columns[choice]?.present, row) ? 1 : 0;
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
    for (let row = 0; row < rows; row++) if (values[row] === 1 && hasValue(present, row)) choices[row] = at + 1;
  }
  return choices;
}
