import { assert, RingtideError, utf8Bytes } from "@ringtide/common";
import { type Column, DataType, type TextVector } from "@ringtide/tsfile";
import { countCharacters, finderOf, isAt, textsWith } from "../bytes.ts";
import { compareTexts } from "../compare-columns.ts";
import { type Computation, type Kernel, ofColumns, type Preparation } from "../kernel.ts";
import { inBoth } from "../presence.ts";

/** Returns the values of a column that must be TEXT. */
export function textsIn(column: Column | undefined): TextVector {
  assert(column?.type === DataType.TEXT, "the column is TEXT");
  return column.values;
}

/** Creates a kernel that maps each text to a BOOLEAN. */
function judging(loop: (holds: Uint8Array, texts: TextVector) => void): Kernel {
  return ([column]) => {
    const texts = textsIn(column);
    const values = new Uint8Array(texts.offsets.length - 1);
    loop(values, texts);
    return { type: DataType.BOOLEAN, values, present: column?.present };
  };
}

/** Creates a kernel that maps each text to an INT32. */
function measuring(loop: (numbers: Int32Array, texts: TextVector) => void): Kernel {
  return ([column]) => {
    const texts = textsIn(column);
    const values = new Int32Array(texts.offsets.length - 1);
    loop(values, texts);
    return { type: DataType.INT32, values, present: column?.present };
  };
}

function soughtIn(parameters: ReadonlyMap<string, string>, name: string): Uint8Array {
  return utf8Bytes(parameters.get(name) ?? "");
}

export const length: Preparation = () =>
  ofColumns(
    [0],
    measuring((out, { offsets, bytes }) => {
      for (let i = 0; i < out.length; i++)
        out[i] = countCharacters(bytes, offsets[i] as number, offsets[i + 1] as number);
    }),
  );

export const contains: Preparation = (_, parameters) => containing(soughtIn(parameters, "s"));

export function containing(sought: Uint8Array): Computation {
  return ofColumns([0], ([column]) => ({
    type: DataType.BOOLEAN,
    values: textsWith(sought, textsIn(column)),
    present: column?.present,
  }));
}

export const startsWith: Preparation = (_, parameters) => {
  const sought = soughtIn(parameters, "target");
  return ofColumns(
    [0],
    judging((out, { offsets, bytes }) => {
      for (let i = 0; i < out.length; i++) {
        const start = offsets[i] as number;
        out[i] = start + sought.length <= (offsets[i + 1] as number) && isAt(sought, bytes, start) ? 1 : 0;
      }
    }),
  );
};

export const endsWith: Preparation = (_, parameters) => {
  const sought = soughtIn(parameters, "target");
  return ofColumns(
    [0],
    judging((out, { offsets, bytes }) => {
      for (let i = 0; i < out.length; i++) {
        const start = (offsets[i + 1] as number) - sought.length;
        out[i] = start >= (offsets[i] as number) && isAt(sought, bytes, start) ? 1 : 0;
      }
    }),
  );
};

/** Returns the number of characters before the target, or −1 if the text does not contain it. */
export const locate: Preparation = (_, parameters) => {
  const sought = soughtIn(parameters, "target");
  if (sought.length === 0) throw new RingtideError("SQL_SEMANTIC", "locate needs a target that is not empty");
  const find = finderOf(sought, parameters.get("reverse")?.toLowerCase() === "true" ? "last" : "first");
  return ofColumns(
    [0],
    measuring((out, { offsets, bytes }) => {
      for (let i = 0; i < out.length; i++) {
        const start = offsets[i] as number;
        const at = find(bytes, start, offsets[i + 1] as number);
        out[i] = at < 0 ? -1 : countCharacters(bytes, start, at);
      }
    }),
  );
};

/** Returns −1, 0 or 1 if the first text is less than, equal to or greater than the second. */
export const strcmp: Preparation = () =>
  ofColumns([0, 1], ([left, right]) => {
    const order = compareTexts(textsIn(left), textsIn(right), { less: 0, equal: 1, greater: 2 });
    const values = new Int32Array(order.length);
    for (let row = 0; row < values.length; row++) values[row] = (order[row] as number) - 1;
    return { type: DataType.INT32, values, present: inBoth(left?.present, right?.present) };
  });
