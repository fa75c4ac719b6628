import type { ByteCache } from "@ringtide/common";
import { type Column, DataType, type TextVector } from "@ringtide/tsfile";

/** The tags of a list of devices. They never change: a selection gets a new one when the schema does. */
export interface DeviceTags {
  /** No other list of this process has it. */
  readonly id: number;
  readonly count: number;
  value(device: number, key: string): string | undefined;
}

/** The devices of the rows of a batch. All its tag columns share it. */
export interface TaggedRows {
  readonly tags: DeviceTags;
  readonly deviceOfRow: Uint32Array;
  /** For what a reader derives from the tags of these devices. It counts as memory of the node's queries. */
  readonly cache: ByteCache<unknown>;
  /** Names the selection. Its later lists have the same key, so that their entries replace those of this one. */
  readonly cacheKey: string;
}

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

  constructor(rows: TaggedRows, key: string, expand: () => Column) {
    this.#rows = rows;
    this.#key = key;
    let expanded: Column | undefined;
    const column = (): Column => {
      expanded ??= expand();
      return expanded;
    };
    // Own properties, so that a spread or a clone of this column is an ordinary one.
    Object.defineProperties(this, {
      values: { enumerable: true, get: () => column().values },
      present: { enumerable: true, get: () => column().present },
    });
  }

  get rows(): TaggedRows {
    return this.#rows;
  }

  get key(): string {
    return this.#key;
  }
}
