import type { Place } from "../ast/ast.ts";

/** Replaces a range of a text. */
export interface Edit extends Place {
  readonly text: string;
}

/** A text after edits that do not overlap. */
export class EditedText {
  readonly text: string;
  readonly #original: string;
  readonly #edits: readonly Edit[];

  constructor(original: string, edits: readonly Edit[]) {
    this.#original = original;
    this.#edits = edits.toSorted((a, b) => a.offset - b.offset);
    let text = "";
    let copied = 0;
    for (const edit of this.#edits) {
      text += original.slice(copied, edit.offset) + edit.text;
      copied = edit.offset + edit.length;
    }
    this.text = text + original.slice(copied);
  }

  /** Returns the original of a range of `text`, which must not begin or end inside an edit. */
  originalOf({ offset, length }: Place): string {
    return this.#original.slice(this.originalOffset(offset), this.originalOffset(offset + length));
  }

  originalOffset(offset: number): number {
    let growth = 0;
    for (const edit of this.#edits) {
      if (edit.offset + growth >= offset) break;
      growth += edit.text.length - edit.length;
    }
    return offset - growth;
  }
}
