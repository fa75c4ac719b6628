import { mkdir } from "node:fs/promises";
import { basename, join } from "node:path";
import type { Session } from "@ringtide/client";
import { bytesText, counted, hasCode, type Precision, RingtideError } from "@ringtide/common";
import { createDisk, diskError } from "@ringtide/common/node";
import { type Progress, rateText } from "@ringtide/program";
import type { ImportedTable } from "@ringtide/proto";
import { formatTimestamp } from "@ringtide/sql";
import { importTags } from "./assets/import-tags.ts";
import { filesOf } from "./files/directory.ts";
import { type Table, type TableParts, withTables } from "./files/table.ts";
import { planImport } from "./import-plan.ts";
import { importTable, type Preview, previewTables } from "./import-table.ts";
import { REJECTS_SUFFIX } from "./ingest/rejected-rows.ts";
import { type Place, PROGRESS_SUFFIX, type Resumption, resumeImport, storedText } from "./ingest/resume-position.ts";
import type { ReadOptions } from "./options.ts";
import type { PlannedTable, PlanningParts } from "./planned-table.ts";

/* The import as a command runs it: with a line of progress, a resume file and a summary for each table. */

const SAVE_EVERY_MS = 1000;

export interface ImportParts extends Pick<TableParts, "onFailure"> {
  readonly session: Session;
  readonly signal: AbortSignal;
  readonly options: ReadOptions;
  readonly progress: Progress;
  /** Receives the lines of a preview, and the summaries. */
  readonly print: (line: string) => void;
  readonly isAligned?: boolean;
  /** The directory for the rejected-rows and resume files. Default: that of the input file. */
  readonly directory?: string | undefined;
  readonly batchFields?: number;
}

/** The files that an import keeps for a table. */
interface TableFiles extends Resumption {
  readonly rejectsPath: string;
}

/**
 * Imports or previews files and directories. If an import fails, calling it again with the same arguments resumes it.
 * Returns false if a row was rejected, or a column or a table could not be imported.
 */
export async function importFiles(paths: readonly string[], parts: ImportParts): Promise<boolean> {
  const { options, progress, directory } = parts;
  const { say } = progress;
  const files = await filesOf(paths, say);
  if (directory !== undefined && new Set(files.map((path) => basename(path))).size < files.length)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      "-fd: input files with the same name would share one file of rejected rows",
    );
  const passed = (table: Table, bytes: number): void => progress.update(() => `checking: ${shareText(bytes, table)}`);
  const planning = { ...parts, say, passed, isPreview: options.preview === true };
  return await withTables(
    files.map((path) => ({ path })),
    planning,
    (tables) => {
      if (options.tags) return importAssetLists(tables, parts);
      return options.preview ? preview(tables, planning, parts) : importAll(tables, planning, parts);
    },
  );
}

async function importAssetLists(tables: readonly Table[], parts: ImportParts): Promise<boolean> {
  let areWhole = true;
  for (const table of tables)
    try {
      const { summary, isWhole } = await importTags(table, parts);
      parts.print(summary);
      areWhole &&= isWhole;
    } catch (error) {
      if (!hasCode(error, "CSV_UNREADABLE", "CSV_AMBIGUOUS")) throw error;
      parts.onFailure(error);
    }
  return areWhole;
}

async function preview(tables: readonly Table[], planning: PlanningParts, parts: ImportParts): Promise<boolean> {
  const { session, progress, print } = parts;
  const plan = await planImport(tables, planning);
  const found = await previewTables(plan.tables, planning);
  progress.clear();
  for (const line of previewLines(found, session.cluster.precision as Precision)) print(line);
  for (const table of found.tables) print(`nothing was written; would import ${countsText(table, parts)}`);
  return plan.isWhole && found.tables.every(({ isWhole }) => isWhole);
}

async function importAll(tables: readonly Table[], planning: PlanningParts, parts: ImportParts): Promise<boolean> {
  const stems = new Set<string>();
  const filesByTable = new Map<string, TableFiles>();
  const filesFor = async (table: Table): Promise<TableFiles> => {
    const files = filesByTable.get(table.storedAt) ?? (await openFiles(table, stems, parts));
    filesByTable.set(table.storedAt, files);
    return files;
  };
  const plan = await planImport(tables, { ...planning, placeOf: async (table) => (await filesFor(table)).saved });
  let { isWhole } = plan;
  for (const planned of plan.tables) {
    const result = await importResumably(planned, await filesFor(planned.table), parts);
    isWhole &&= result.isWhole;
  }
  return isWhole;
}

async function importResumably(planned: PlannedTable, files: TableFiles, parts: ImportParts): Promise<ImportedTable> {
  const { progress, print } = parts;
  const { say } = progress;
  const { table, first } = planned;
  const { resumeFile, rejectsPath } = files;
  files.sayStart(first);
  let place: Place | undefined;
  const beganMs = performance.now();
  let nextSaveMs = 0;
  const reached = async (next: Place): Promise<void> => {
    const isStart = place === undefined;
    place = next;
    if (isStart || performance.now() < nextSaveMs) return;
    await resumeFile.save(next);
    nextSaveMs = performance.now() + SAVE_EVERY_MS;
  };
  const passed = (_: Table, bytes: number): void =>
    progress.update(() => {
      const { rows, rejected } = place ?? first;
      return `${shareText(bytes, table)}, ${rateText(rows - first.rows, beganMs)}, ${rejected} rejected`;
    });
  try {
    const result = await importTable(planned, { ...parts, say, passed, rejectsPath, reached });
    await resumeFile.remove();
    progress.clear();
    print(`imported ${countsText(result, parts)}${result.rejected === 0 ? "" : `, in ${rejectsPath}`}`);
    return result;
  } catch (error) {
    if (place !== undefined)
      say(`the import of ${table.path} stopped; run the same command again to resume. ${storedText(place)}`);
    throw error;
  }
}

/** `stems` has the starts of the paths that other tables use. */
async function openFiles(table: Table, stems: Set<string>, parts: ImportParts): Promise<TableFiles> {
  const { session, signal, options, progress } = parts;
  let stem = await stemOf(table, parts);
  while (stems.has(stem)) stem += "_";
  stems.add(stem);
  const rejectsPath = `${stem}${REJECTS_SUFFIX}`;
  const resuming = { disk: createDisk(), path: `${stem}${PROGRESS_SUFFIX}`, session, say: progress.say };
  return { ...(await resumeImport(resuming, { path: table.file, signal }, options, rejectsPath)), rejectsPath };
}

/** Returns the start of the paths of the rejected-rows and resume files. Each table of a file has its own. */
async function stemOf({ path, file, entry, sheet }: Table, { options, directory }: ImportParts): Promise<string> {
  const chosen = file.endsWith(REJECTS_SUFFIX) ? [] : [options.entry, options.sheet];
  const names = path === file ? chosen : [entry, sheet];
  const suffix = names.map((name) => (name === undefined ? "" : `.${name.replaceAll(/[^\p{L}\p{N}.-]/gu, "_")}`));
  if (directory === undefined) return file + suffix.join("");
  await mkdir(directory, { recursive: true }).catch((error: unknown) => {
    throw diskError("create", directory, error);
  });
  return join(directory, basename(file) + suffix.join(""));
}

function shareText(bytes: number, { sizeBytes }: Table): string {
  return `${bytesText(bytes)} of ${bytesText(sizeBytes)}`;
}

/** Names the device if it is not the one that the user gave. */
function countsText(table: ImportedTable, { options }: ImportParts): string {
  const { name, into, stored, expired, repeated, empty, rejected } = table;
  const device = into === undefined || into === options.into || options.database !== undefined ? "" : ` into ${into}`;
  const others = Object.entries({
    "already expired": expired,
    "repeated times": repeated,
    "without values": empty,
    rejected,
  })
    .filter(([, count]) => count > 0)
    .map(([what, count]) => `; ${what}: ${counted(count, "row")}`);
  return `${counted(stored, "row")} of ${name}${device}${others.join("")}`;
}

function previewLines({ series, hasMoreSeries, range, zone }: Preview, precision: Precision): readonly string[] {
  if (range === undefined) return [];
  const header = ["series", "type", "unit", "values", "first", "last"];
  const rows = series.map(({ path, type, unit = "", values, first, last }) => {
    return [path, type, unit, values.toLocaleString("en-US"), first, last];
  });
  const widths = header.map((title, at) => Math.max(title.length, ...rows.map((row) => row[at]?.length ?? 0)));
  const lineOf = (row: readonly string[]): string => row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("  ");
  return [
    ...[header, ...rows].map((row) => lineOf(row).trimEnd()),
    ...(hasMoreSeries ? [`only the first ${series.length.toLocaleString("en-US")} series are listed`] : []),
    `from ${formatTimestamp(range.from, precision, zone)} to ${formatTimestamp(range.to, precision, zone)}`,
  ];
}
