import { hasCode } from "@ringtide/common";
import type { ReadOptions } from "../options.ts";
import { type Layout, layoutOf } from "./layout.ts";
import { type CsvRecord, isBlank, type Quotes, recordsOf } from "./records.ts";
import { type TextFile, textOf } from "./text-file.ts";

/* Tells the files of IoTDB's tool, in which a backslash escapes, from those in which it is a character like others. */

interface Signs {
  /** Rows with wrong quotes, or with another number of fields than the titles. */
  wrong: number;
  hasEscapes: boolean;
  /** Something that only the other way of quoting writes. */
  hasOthers: boolean;
}

/** The layout of a file, with the quotes that it has. Only files with IoTDB's titles can have its escapes. */
export async function layoutWithQuotes(file: TextFile, options: ReadOptions): Promise<Layout> {
  if (options.quotes !== undefined || options.into !== undefined) return layoutOf(file, options);
  const escaped = () => layoutOf(file, { ...options, quotes: "backslash" });
  const layout = await layoutOf(file, options).catch((error: unknown) => {
    if (!hasCode(error, "CSV_UNREADABLE")) throw error;
    return escaped(); // the titles themselves may have escapes
  });
  const mayEscape = layout.dialect.quotes === "doubled" && layout.titles.fields[layout.timeAt] === "Time";
  return mayEscape && (await quotesOf(file, layout)) === "backslash" ? escaped() : layout;
}

/** Escapes have to explain the whole file, and at least as well as RFC 4180. */
async function quotesOf(file: TextFile, layout: Layout): Promise<Quotes> {
  if (layout.dialect.separator !== "," || !(await hasQuotes(file))) return "doubled";
  const doubled = await signsOf(file, layout, "doubled");
  if (doubled.wrong === 0 && (doubled.hasOthers || !doubled.hasEscapes)) return "doubled";
  const escaped = await signsOf(file, layout, "backslash");
  if (escaped.hasOthers) return "doubled";
  const isAsGood = escaped.wrong === doubled.wrong && escaped.hasEscapes && !doubled.hasOthers;
  return escaped.wrong < doubled.wrong || isAsGood ? "backslash" : "doubled";
}

async function hasQuotes(file: TextFile): Promise<boolean> {
  for await (const text of textOf(file)) if (text.includes('"') || text.includes("\\")) return true;
  return false;
}

async function signsOf(file: TextFile, layout: Layout, quotes: Quotes): Promise<Signs> {
  const signs: Signs = { wrong: 0, hasEscapes: false, hasOthers: false };
  let width = 0;
  for await (const records of recordsOf(file, { ...layout.dialect, quotes }))
    for (const record of records) {
      if (record.line < layout.titles.line || isBlank(record)) continue;
      width ||= record.fields.length;
      if (record.fields.length !== width) signs.wrong++;
      signs.hasEscapes ||= record.text.includes("\\");
      signs.hasOthers ||= quotes === "doubled" ? needsNoEscapes(record) : isNotOfIotdb(record, layout);
    }
  return signs;
}

/** A text has a sign that IoTDB's tool would have escaped, or written differently. */
function needsNoEscapes({ fields, quoted }: CsvRecord): boolean {
  return fields.some((field, at) => quoted?.[at] === true && /(?<!\\)[",\r\n]/.test(field));
}

/** That tool puts no time into quotes, and has escapes in texts and paths only, and of a few signs. */
function isNotOfIotdb({ text, fields, quoted }: CsvRecord, { timeAt }: Layout): boolean {
  if (quoted?.[timeAt] === true) return true;
  if (!text.includes("\\")) return false;
  if (text.replaceAll(/\\[\\,"'nr]/g, "").includes("\\")) return true;
  return fields.some((field, at) => quoted?.[at] !== true && /[\\\r\n]/.test(field) && !field.startsWith("root."));
}
