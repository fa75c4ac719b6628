import { presenceBytes, setBit } from "../columns.ts";
import { type Column, DataType, type TextVector } from "../types.ts";
import { type TagForm, type TaggedRows, tagTextsOf } from "./tag-texts.ts";
import { copyWords } from "./text-buffer.ts";

/**
 * A TEXT column with a tag of each row's device. A reader that knows this class can keep each device's text. For all
 * others, the column repeats the texts when its values are first read.
 */
export class TagColumn {
  readonly type = DataType.TEXT;
  declare readonly values: TextVector;
  declare readonly present: Uint8Array | undefined;
  readonly #rows: TaggedRows;
  readonly #key: string;
  #expanded: Column | undefined;

  /** Own properties, so that a spread or a clone of this column is an ordinary one. */
  static readonly #PROPERTIES: PropertyDescriptorMap = {
    values: {
      enumerable: true,
      get(this: TagColumn) {
        return this.#expand().values;
      },
    },
    present: {
      enumerable: true,
      get(this: TagColumn) {
        return this.#expand().present;
      },
    },
  };

  constructor(rows: TaggedRows, key: string) {
    this.#rows = rows;
    this.#key = key;
    Object.defineProperties(this, TagColumn.#PROPERTIES);
  }

  get rows(): TaggedRows {
    return this.#rows;
  }

  get key(): string {
    return this.#key;
  }

  #expand(): Column {
    this.#expanded ??= repeatTags(this.#rows, this.#key);
    return this.#expanded;
  }
}

const UTF8: TagForm = {
  name: "UTF-8",
  append: (out, value) => {
    out.text(value ?? "");
    return true;
  },
};

function repeatTags(rows: TaggedRows, key: string): Column {
  const { deviceOfRow } = rows;
  const { buffer, ranges } = tagTextsOf(rows, [key], UTF8);
  const count = deviceOfRow.length;
  const offsets = new Uint32Array(count + 1);
  let hasNulls = false;
  for (let row = 0; row < count; row++) {
    const length = ranges[2 * (deviceOfRow[row] as number) + 1] as number;
    hasNulls ||= length === 0;
    offsets[row + 1] = (offsets[row] as number) + length;
  }
  const sizeBytes = offsets[count] as number;
  const view = new DataView(new ArrayBuffer(sizeBytes + 3));
  const present = hasNulls ? new Uint8Array(presenceBytes(count)) : undefined;
  for (let row = 0; row < count; row++) {
    const device = deviceOfRow[row] as number;
    const length = ranges[2 * device + 1] as number;
    copyWords(view, offsets[row] as number, buffer.view, ranges[2 * device] as number, length);
    if (present !== undefined && length > 0) setBit(present, row);
  }
  return { type: DataType.TEXT, values: { offsets, bytes: new Uint8Array(view.buffer, 0, sizeBytes) }, present };
}
