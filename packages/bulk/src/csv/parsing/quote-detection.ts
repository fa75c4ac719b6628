import { hasCode } from "@ringtide/common";
import type { ReadOptions } from "../options.ts";
import { type Layout, layoutOf } from "./layout.ts";
import { type CsvRecord, isBlank, type Quotes, recordsOf } from "./records.ts";
import { type TextFile, textOf } from "./text-file.ts";

/* Distinguishes the files of IoTDB's tool, in which a backslash escapes, from those in which it is literal. */

interface Signs {
  /** The rows with invalid quoting, or whose field count differs from the header's. */
  wrong: number;
  hasEscapes: boolean;
  /** Whether the file has something that only the other quoting style writes. */
  hasOthers: boolean;
}

/** Detects a file's layout and quoting style. Only files with IoTDB's header can use its escapes. */
export async function layoutWithQuotes(file: TextFile, options: ReadOptions): Promise<Layout> {
  if (options.quotes !== undefined || options.into !== undefined) return layoutOf(file, options);
  const escaped = () => layoutOf(file, { ...options, quotes: "backslash" });
  const layout = await layoutOf(file, options).catch((error: unknown) => {
    if (!hasCode(error, "CSV_UNREADABLE")) throw error;
    return escaped(); // the header itself may have escapes
  });
  const mayEscape = layout.dialect.quotes === "doubled" && layout.titles.fields[layout.timeAt] === "Time";
  return mayEscape && (await quotesOf(file, layout)) === "backslash" ? escaped() : layout;
}

/** Chooses backslash escapes only if they explain the entire file at least as well as RFC 4180. */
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

/** Whether a quoted field has a character that IoTDB's tool would have escaped or written differently. */
function needsNoEscapes({ fields, quoted }: CsvRecord): boolean {
  return fields.some((field, at) => quoted?.[at] === true && /(?<!\\)[",\r\n]/.test(field));
}

/** IoTDB's tool never quotes the time, and escapes only a few characters, only in text and paths. */
function isNotOfIotdb({ text, fields, quoted }: CsvRecord, { timeAt }: Layout): boolean {
  if (quoted?.[timeAt] === true) return true;
  if (!text.includes("\\")) return false;
  if (text.replaceAll(/\\[\\,"'nr]/g, "").includes("\\")) return true;
  return fields.some((field, at) => quoted?.[at] !== true && /[\\\r\n]/.test(field) && !field.startsWith("root."));
}
