import { assert, RingtideError, utf8Bytes } from "@ringtide/common";
import { type Column, columnFromValues, DataType, hasBit, type TextVector, valuesIn } from "@ringtide/tsfile";
import { textBytes } from "../../columns.ts";
import { countCharacters, finderOf, isAscii, isAt, nextCharacter, textsWith } from "../bytes.ts";
import { compareTexts } from "../compare-columns.ts";
import {
  type Computation,
  type Input,
  inAll,
  inAny,
  inBoth,
  type Kernel,
  ofColumns,
  type Preparation,
} from "../kernel.ts";
import { doublesIn } from "../numbers.ts";
import { TextWriter } from "../text-writer.ts";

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

/** The space character. All bytes up to it are trimmed, which includes control characters. */
const SPACE = 0x20;

export const trim: Preparation = () =>
  ofColumns([0], ([column]) => {
    const { offsets, bytes } = textsIn(column);
    const writer = new TextWriter(offsets.length - 1, textBytes(offsets));
    for (let row = 0; row < offsets.length - 1; row++) {
      let from = offsets[row] as number;
      let to = offsets[row + 1] as number;
      while (from < to && (bytes[from] as number) <= SPACE) from++;
      while (from < to && (bytes[to - 1] as number) <= SPACE) to--;
      writer.add(bytes, from, to);
      writer.endText();
    }
    return writer.column(column?.present);
  });

/** Changes case. ASCII texts keep their length, so they are converted as bytes, without creating strings. */
function changingCase(first: number, change: (text: string) => string): Preparation {
  const kernel: Kernel = ([column]) => {
    const { offsets, bytes } = textsIn(column);
    const [start, end] = [offsets[0] ?? 0, offsets.at(-1) ?? 0];
    if (column === undefined || !isAscii(bytes, start, end)) {
      const texts = column === undefined ? [] : valuesIn(column);
      return columnFromValues(
        DataType.TEXT,
        texts.map((text) => (text === null ? null : change(String(text)))),
      );
    }
    // A sliced batch shares the bytes of the whole batch, so copy only this slice's range.
    const changed = bytes.slice(start, end);
    for (let i = 0; i < changed.length; i++) {
      const letter = (changed[i] as number) - first;
      if (letter >= 0 && letter < 26) changed[i] = (changed[i] as number) ^ 0x20;
    }
    const moved = start === 0 ? offsets : offsets.map((offset) => offset - start);
    return { type: DataType.TEXT, values: { offsets: moved, bytes: changed }, present: column.present };
  };
  const computation = ofColumns([0], kernel);
  return () => computation;
}

export const upper = changingCase(0x61, (text) => text.toUpperCase());
export const lower = changingCase(0x41, (text) => text.toLowerCase());

/** Positions start at 1: `substring(t, 1, 2)` is the first two characters. Without a length, it takes the rest. */
export const substring: Preparation = (inputs) => ({
  ...ofColumns([...inputs.keys()], cutOut),
  doubles: [1, 2].slice(0, inputs.length - 1),
});

const cutOut: Kernel = (columns) => {
  const [texts, first, length] = columns;
  const { offsets, bytes } = textsIn(texts);
  const positions = doublesIn(first);
  const lengths = length === undefined ? undefined : doublesIn(length);
  const present = inAll(columns);
  const writer = new TextWriter(offsets.length - 1, textBytes(offsets));
  for (let row = 0; row < offsets.length - 1; row++) {
    if (hasBit(present, row)) {
      const end = offsets[row + 1] as number;
      const skipped = (positions[row] as number) - 1;
      const from = afterCharacters(skipped, bytes, offsets[row] as number, end);
      const to =
        lengths === undefined
          ? end
          : afterCharacters(skipped + (lengths[row] as number), bytes, offsets[row] as number, end);
      if (from < to) writer.add(bytes, from, to);
    }
    writer.endText();
  }
  return writer.column(present);
};

/** Returns the offset in bytes [from, to) after `count` characters. */
function afterCharacters(count: number, bytes: Uint8Array, from: number, to: number): number {
  let at = from;
  for (let left = count; left > 0 && at < to; left--) at = nextCharacter(bytes, at, to);
  return at;
}

/** Replaces every occurrence of a text. An empty search text matches nowhere. */
export const replace: Preparation = ([, replaced, other]) => {
  const sought = constantBytes(replaced);
  const instead = constantBytes(other);
  const find = finderOf(sought, "first");
  return ofColumns([0], ([column]) => {
    const { offsets, bytes } = textsIn(column);
    const writer = new TextWriter(offsets.length - 1, textBytes(offsets));
    for (let row = 0; row < offsets.length - 1; row++) {
      const end = offsets[row + 1] as number;
      let from = offsets[row] as number;
      let at = sought.length === 0 ? -1 : find(bytes, from, end);
      while (at >= 0) {
        writer.add(bytes, from, at);
        writer.add(instead);
        from = at + sought.length;
        at = find(bytes, from, end);
      }
      writer.add(bytes, from, end);
      writer.endText();
    }
    return writer.column(column?.present);
  });
};

function constantBytes(input: Input | undefined): Uint8Array {
  if (input?.constant?.kind === "text") return utf8Bytes(input.constant.value);
  throw new RingtideError("SQL_SEMANTIC", `replace needs quoted string literals, and ${input?.name} is not one`);
}

/** Concatenates the non-null texts and the parameters `target`, `target2` and so on. */
export const concat: Preparation = (inputs, parameters) => {
  const targets = [...parameters].filter(([name]) => name.toLowerCase().startsWith("target")).map(([, text]) => text);
  const added = utf8Bytes(targets.join(""));
  const isBehind = parameters.get("series_behind")?.toLowerCase() === "true";
  return ofColumns([...inputs.keys()], (columns, { rows }) => {
    const texts = columns.map(textsIn);
    const present = inAny(columns);
    const writer = new TextWriter(
      rows,
      texts.reduce((sum, { offsets }) => sum + textBytes(offsets), 0),
    );
    for (let row = 0; row < rows; row++) {
      if (hasBit(present, row)) {
        if (isBehind) writer.add(added);
        for (let i = 0; i < texts.length; i++) {
          const { offsets, bytes } = texts[i] as TextVector;
          writer.add(bytes, offsets[row] as number, offsets[row + 1] as number);
        }
        if (!isBehind) writer.add(added);
      }
      writer.endText();
    }
    return writer.column(present);
  });
};
