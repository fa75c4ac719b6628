import { text } from "node:stream/consumers";
import type { Archive } from "./archive.ts";

/* The workbook library returns a formula without a result as an empty cell, so these are counted in the sheet's XML. */

/** A cell of the type `str` has a result, which may be the empty text. */
const FORMULA_WITHOUT_RESULT = /<c (?![^<>]*t="str")[^<>]*><f[^<]*(?:<\/f>)?(?:<v ?\/>|<v><\/v>)?<\/c>/g;
const MAX_FORMULA_CHARACTERS = 16 * 1024;

/** `position` is the sheet's index in the workbook. */
export async function formulasWithoutResult(archive: Archive, position: number): Promise<number> {
  const name = await partOfSheet(archive, position);
  const entry = archive.entries.find(({ fileName }) => fileName === name);
  if (entry === undefined) return 0;
  let formulas = 0;
  let rest = "";
  for await (const chunk of archive.read(entry)) {
    const xml = rest + chunk.toString("latin1");
    formulas += xml.match(FORMULA_WITHOUT_RESULT)?.length ?? 0;
    // The next chunk may complete the cell after the last end tag.
    rest = xml.slice(Math.max(0, xml.lastIndexOf("</c>"), xml.length - MAX_FORMULA_CHARACTERS));
  }
  return formulas;
}

/** The workbook refers to each sheet by the ID of a relationship, whose target is the sheet's file. */
async function partOfSheet(archive: Archive, position: number): Promise<string | undefined> {
  const sheets = await tagsIn(archive, /^xl\/workbook\d*\.xml$/i, /<(?:\w+:)?sheet\s[^<]*/g);
  const id = /\s\w+:id=["']([^"']*)/.exec(sheets[position] ?? "")?.[1];
  const links = await tagsIn(archive, /^xl\/_rels\/workbook\d*\.xml\.rels$/i, /<(?:\w+:)?Relationship\s[^<]*/g);
  const link = links.find((tag) => /\sId=["']([^"']*)/.exec(tag)?.[1] === id);
  const target = /\sTarget=["']([^"']*)/.exec(link ?? "")?.[1];
  return target?.startsWith("/") === true ? target.slice(1) : target && `xl/${target}`;
}

async function tagsIn(archive: Archive, part: RegExp, tag: RegExp): Promise<readonly string[]> {
  const entry = archive.entries.find(({ fileName }) => part.test(fileName));
  return entry === undefined ? [] : ((await text(archive.read(entry))).match(tag) ?? []);
}
