import { RingtideError, utf8Bytes } from "@ringtide/common";
import { columnFromValues, DataType, type TextVector, valuesIn } from "@ringtide/tsfile";
import { textBytes } from "../../columns.ts";
import { finderOf, isAscii, nextCharacter } from "../bytes.ts";
import { type Input, type Kernel, ofColumns, type Preparation } from "../kernel.ts";
import { doublesIn } from "../numbers.ts";
import { hasValue, inAll, inAny } from "../presence.ts";
import { TextWriter } from "../text-writer.ts";
import { textsIn } from "./texts.ts";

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
    if (hasValue(present, row)) {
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
      if (hasValue(present, row)) {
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
