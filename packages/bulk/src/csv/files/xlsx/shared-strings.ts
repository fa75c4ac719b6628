import { ByteWriter, bytesText } from "@ringtide/common";
import { unreadable } from "../../parsing/text-file.ts";
import type { Archive, ArchiveEntry } from "../archive.ts";
import { parse, RichText } from "./xml.ts";

const MAX_BYTES = 64 * 1024 * 1024;

/** The texts that cells refer to by number. They are kept as bytes, because short strings would fill the heap. */
export class SharedStrings {
  readonly #texts = new ByteWriter();
  /** The offset of each text, and that of the end. */
  readonly #offsets = new ByteWriter().u32(0);

  static async read(archive: Archive, part: ArchiveEntry | undefined, path: string): Promise<SharedStrings> {
    const strings = new SharedStrings();
    if (part === undefined) return strings;
    const text = new RichText();
    await parse(archive, part, {
      open: () => {},
      close: (name, content) => {
        if (name === "t") text.add(content);
        else if (name === "si") strings.#add(text.take(), path);
      },
    });
    return strings;
  }

  #add(text: string, path: string): void {
    const bytes = Buffer.from(text);
    if (this.#texts.length + bytes.length > MAX_BYTES || this.#offsets.length >= MAX_BYTES)
      throw unreadable(path, `the workbook's texts exceed the limit of ${bytesText(MAX_BYTES)}: save the sheet as CSV`);
    this.#offsets.u32(this.#texts.raw(bytes).length);
  }

  at(index: number): string | undefined {
    if (!Number.isInteger(index) || index < 0 || 4 * (index + 1) >= this.#offsets.length) return undefined;
    const start = this.#offsets.memory.getUint32(4 * index, true);
    const end = this.#offsets.memory.getUint32(4 * (index + 1), true);
    return Buffer.from(this.#texts.memory.buffer, start, end - start).toString();
  }
}
