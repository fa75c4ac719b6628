import { SaxesParser } from "saxes";
import { decoded } from "../../../text/encoding.ts";
import type { Archive, ArchiveEntry } from "../archive.ts";

/* Parses a part of a workbook as a stream, in bounded memory. */

/** Excel's limit for a cell is 32,767. */
const MAX_TEXT_CHARACTERS = 4 * 1024 * 1024;
const MAX_DEPTH = 100;
/** Extensions and pronunciations reuse the names of other elements, and no cell shows them. */
const SKIPPED = ["extLst", "rPh"];
/** How a workbook writes the characters that XML does not allow. */
const ESCAPE = /_x([\da-f]{4})_/gi;

export type Attributes = Readonly<Record<string, string | undefined>>;

/** The names of elements have no namespace prefix. */
export interface XmlHandler {
  open(name: string, attributes: Attributes, parent: string): void;
  /** `text` is what precedes the end tag, after the previous tag. */
  close?(name: string, text: string, parent: string): void;
}

/** Yields after each piece of the part, so that the caller can take what the handler has collected. */
export async function* parseInPieces(archive: Archive, part: ArchiveEntry, handler: XmlHandler): AsyncGenerator<void> {
  const parser = new SaxesParser({ fileName: part.name, xmlns: false });
  const parents: string[] = [];
  let skippedDepth = 0;
  let text = "";
  let charactersSinceTag = 0;
  const onText = (more: string): void => {
    text += more;
  };
  parser.on("text", onText);
  parser.on("cdata", onText);
  parser.on("opentag", (tag) => {
    const name = tag.name.slice(tag.name.indexOf(":") + 1);
    if (skippedDepth > 0 || SKIPPED.includes(name)) skippedDepth++;
    else handler.open(name, tag.attributes, parents.at(-1) ?? "");
    if (parents.push(name) > MAX_DEPTH) parser.fail("the elements are nested too deeply");
    text = "";
    charactersSinceTag = 0;
  });
  parser.on("closetag", () => {
    const name = parents.pop() ?? "";
    if (skippedDepth > 0) skippedDepth--;
    else handler.close?.(name, text, parents.at(-1) ?? "");
    text = "";
  });
  let isEmpty = true;
  for await (const piece of decoded(archive.read(part))) {
    isEmpty &&= piece === "";
    charactersSinceTag += piece.length;
    parser.write(piece);
    if (charactersSinceTag > MAX_TEXT_CHARACTERS) parser.fail("a text is too long");
    yield;
  }
  // Some programs write an empty part if they have nothing to put in it.
  if (!isEmpty) parser.close();
}

export async function parse(archive: Archive, part: ArchiveEntry, handler: XmlHandler): Promise<void> {
  for await (const _ of parseInPieces(archive, part, handler));
}

export function isTrue(value: string | undefined): boolean {
  return value === "1" || value?.toLowerCase() === "true";
}

export function unescaped(text: string): string {
  if (!text.includes("_x")) return text;
  return text.replace(ESCAPE, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
}

/** Joins the runs of a formatted text. */
export class RichText {
  #text = "";

  /** Takes the content of a `t` element. */
  add(run: string): void {
    this.#text += unescaped(run);
    if (this.#text.length > MAX_TEXT_CHARACTERS) throw new Error("a text is too long");
  }

  /** Returns the text, and starts the next one. */
  take(): string {
    const text = this.#text;
    this.#text = "";
    return text;
  }
}
