import { resolve, sep } from "node:path";
import { nodeFor } from "@ringtide/common";
import type { Table } from "../files/table.ts";

/* Names devices after files, entries and sheets. A name keeps all its characters, so that different names stay different. */

const EXTENSION = /(?<=.)\.(?:csv|tsv|txt|dat|xlsx|xlsm|zip)$/is;
/** Separates the levels of a name. No file or sheet has it in its name. */
const LEVEL = "\0";
const MONTHS =
  "jan(?:uary?)?|feb(?:ruary?)?|m[aä]r(?:ch|z)?|apr(?:il)?|ma[yi]|jun[ei]?|jul[yi]?|aug(?:ust)?|sep(?:t|tember)?|o[ck]t(?:ober)?|nov(?:ember)?|de[cz](?:ember)?";
const PERIOD = new RegExp(String.raw`\d|(?<!\p{L})(?:${MONTHS})(?!\p{L})`, "iu");

/**
 * Returns the device below `parent` for the name of a file. `a.csv` and `a.xlsx` are taken for one source, like two
 * files named `a.csv`: if they disagree, the second import stops.
 */
export function deviceForFile(parent: string, name: string): string {
  return deviceFor(parent, name.replace(EXTENSION, ""));
}

/** Returns the device below `parent` for the entry and the sheet that the user has chosen. */
export function deviceForChoice(parent: string, { options: { entry, sheet } }: Table): string {
  return deviceFor(parent, [...(entry?.replace(EXTENSION, "").split("/") ?? []), sheet ?? ""].join(LEVEL));
}

/** `name` is one of `namesOf`, or a part of it. */
export function deviceFor(parent: string, name: string): string {
  return [parent, ...name.split(LEVEL).filter(Boolean).map(nodeFor)].join(".");
}

/**
 * Returns a different name for each table. Its levels are the directories, the file, the entry and the sheet, without
 * the first ones that all tables share, and without the sheet of a workbook that has no other.
 */
export function namesOf(tables: readonly Table[]): readonly string[] {
  const workbooks = Map.groupBy(tables, ({ file, entry }) => `${file}${LEVEL}${entry}`);
  const paths = tables.map(({ file, entry, sheet }) => {
    const hasSheets = (workbooks.get(`${file}${LEVEL}${entry}`)?.length ?? 0) > 1;
    return { files: [...resolve(file).split(sep), ...(entry?.split("/") ?? [])], sheets: hasSheets ? [sheet] : [] };
  });
  const full = paths.map(({ files, sheets }) => [...files, ...sheets]);
  const short = paths.map(({ files, sheets }) => [...files.map((name) => name.replace(EXTENSION, "")), ...sheets]);
  const [first = []] = full;
  let shared = 0;
  while (full.every((levels) => shared < levels.length - 1 && levels[shared] === first[shared])) shared++;
  const shortNames = short.map((levels) => levels.slice(shared).join(LEVEL));
  const uses = Map.groupBy(shortNames, String);
  const taken = new Set<string>();
  return shortNames.map((name, at) => {
    let own = uses.get(name)?.length === 1 ? name : (full[at]?.slice(shared).join(LEVEL) ?? "");
    // An archive may have two entries with the same name.
    while (taken.has(own)) own += "_";
    taken.add(own);
    return own;
  });
}

/**
 * Returns the ways to shorten all names to their first or their last words, those with the fewest different names first.
 * `hall_2026-01` and `hall_2026-02` both become `hall`. What is dropped must look like a period: it has digits or a
 * month, or several of the shortened names drop the same words.
 */
export function shortenings(names: readonly string[]): readonly (readonly string[])[] {
  const words = names.map((name) => [...name.matchAll(/[\p{L}\p{M}]+|\p{N}+/gu)]);
  const most = words.reduce((length, own) => Math.max(length, own.length), 0);
  const found: (readonly string[])[] = [];
  for (const keepsStart of [true, false])
    for (let count = 1; count < most; count++) {
      const parts = names.map((name, at) => {
        const own = words[at] ?? [];
        const word = own.at(keepsStart ? count - 1 : -count);
        if (word === undefined || own.length <= count) return { kept: name, dropped: "" };
        const end = word.index + word[0].length;
        return keepsStart
          ? { kept: name.slice(0, end), dropped: name.slice(end) }
          : { kept: name.slice(word.index), dropped: name.slice(0, word.index) };
      });
      const dropped = parts.map((part) => part.dropped).filter(Boolean);
      const arePeriods = dropped.every((text) => PERIOD.test(text)) || new Set(dropped).size < dropped.length;
      const kept = parts.map((part) => part.kept);
      if (arePeriods && new Set(kept).size < names.length) found.push(kept);
    }
  return found.sort((a, b) => new Set(a).size - new Set(b).size);
}
