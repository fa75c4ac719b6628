import { readdir, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { importFile, REJECTS_SUFFIX, readOptionsOf, unreadable } from "@ringtide/bulk/csv";
import { hasCode, RingtideError } from "@ringtide/common";
import { diskError } from "@ringtide/common/node";
import { print } from "@ringtide/program";
import { runCsvProgram } from "../csv-program.ts";
import { parseFlags } from "./flags.ts";

/* Entry point of import-csv.sh. */

/** Returns the file itself, or the CSV files of a directory in natural order (dump0_9.csv before dump0_10.csv). */
async function filesOf(path: string): Promise<readonly string[]> {
  let names: readonly string[];
  try {
    if (!(await stat(path)).isDirectory()) return [path];
    names = await readdir(path);
  } catch (error) {
    throw diskError("read", path, error);
  }
  const found = names.filter((name) => /^[^.].*\.(?:csv|tsv|txt)$/is.test(name) && !name.endsWith(REJECTS_SUFFIX));
  if (found.length === 0) throw unreadable(path, "the directory contains no .csv, .tsv or .txt file");
  return found.sort(new Intl.Collator("en", { numeric: true }).compare).map((name) => join(path, name));
}

const flags = await parseFlags(process.argv.slice(2));
await runCsvProgram(flags, async (running) => {
  const files = (await Promise.all(flags._.map((path) => filesOf(String(path))))).flat();
  if (flags.failDir !== undefined && new Set(files.map((path) => basename(path))).size < files.length)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      "-fd: input files with the same name would share one file of rejected rows",
    );
  const parts = { ...running, options: readOptionsOf(flags), directory: flags.failDir, batchFields: flags.batch };
  for (const path of files) {
    try {
      const { preview = [], summary, isWhole } = await importFile(path, { ...parts, isAligned: flags.aligned });
      for (const line of [...preview, summary]) print(line);
      if (!isWhole) process.exitCode = 1;
    } catch (error) {
      // These errors affect only this file. Any other would also fail the next one.
      if (!hasCode(error, "CSV_UNREADABLE", "CSV_AMBIGUOUS")) throw error;
      running.progress.say(`${error.code}: ${error.message}`);
      process.exitCode = 1;
    }
  }
});
