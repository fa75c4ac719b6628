import { readdir, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { listed } from "@ringtide/common";
import { diskError } from "@ringtide/common/node";
import { REJECTS_SUFFIX } from "../ingest/rejected-rows.ts";
import { PROGRESS_SUFFIX } from "../ingest/resume-position.ts";
import { shown } from "../options.ts";
import { unreadable } from "../parsing/text-file.ts";

const TABLE_NAME = /\.(?:csv|tsv|txt|xls[xm]|zip)$/i;
/** Hidden files, and the lock of a workbook that is open in Excel. */
const IGNORED_NAME = /^(?:\.|~\$)/;
const MAX_NAMED = 5;

/** The order of the import, in which dump0_9.csv precedes dump0_10.csv. */
export const inNaturalOrder = new Intl.Collator("en", { numeric: true }).compare;

export function unreadFilesText(names: readonly string[]): string {
  return `only CSV files and workbooks are read, and not ${listed(names.map(shown), MAX_NAMED)}`;
}

/** Replaces each directory by its files. A file that is named twice is listed once. */
export async function filesOf(paths: readonly string[], say: (line: string) => void): Promise<readonly string[]> {
  const files = new Map<string, string>();
  for (const path of paths) for (const file of await filesIn(path, say)) files.set(resolve(file), file);
  return [...files.values()];
}

/** Returns the file itself, or the tables of a directory. */
async function filesIn(path: string, say: (line: string) => void): Promise<readonly string[]> {
  const failed = (error: unknown): never => {
    throw diskError("read", path, error);
  };
  if (!(await stat(path).catch(failed)).isDirectory()) return [path];
  const all = await readdir(path, { withFileTypes: true }).catch(failed);
  const visible = all.filter(({ name }) => !IGNORED_NAME.test(name));
  const directories = visible.filter((one) => one.isDirectory()).map(({ name }) => shown(name));
  if (directories.length > 0) say(`${path}: its directories are not read: ${listed(directories, MAX_NAMED)}`);
  const files = visible
    .filter((one) => !one.isDirectory() && !one.name.endsWith(REJECTS_SUFFIX) && !one.name.endsWith(PROGRESS_SUFFIX))
    .map(({ name }) => name)
    .sort(inNaturalOrder);
  const names = files.filter((name) => TABLE_NAME.test(name));
  if (names.length === 0) throw unreadable(path, "the directory contains no .csv, .tsv, .txt, .xlsx or .zip file");
  const others = files.filter((name) => !TABLE_NAME.test(name));
  if (others.length > 0) say(`${path}: ${unreadFilesText(others)}`);
  return names.map((name) => join(path, name));
}
