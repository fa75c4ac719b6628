import { mkdir } from "node:fs/promises";
import { basename, join } from "node:path";
import type { Session } from "@ringtide/client";
import { bytesText, counted, type Precision } from "@ringtide/common";
import { createDisk, diskError } from "@ringtide/common/node";
import { type Progress, rateText } from "@ringtide/program";
import type { ImportCounts } from "@ringtide/proto";
import { formatTimestamp } from "@ringtide/sql";
import { importTags } from "./assets/import-tags.ts";
import { type Table, withTable } from "./files/table.ts";
import { importTable, type Preview, previewTable } from "./import-table.ts";
import { REJECTS_SUFFIX } from "./ingest/rejected-rows.ts";
import { type Place, resumeImport, storedText } from "./ingest/resume-position.ts";
import type { ReadOptions } from "./options.ts";

/* The import as a command runs it: with a line of progress, a resume file and a summary. */

const SAVE_EVERY_MS = 1000;

export interface ImportParts {
  readonly session: Session;
  readonly signal: AbortSignal;
  readonly options: ReadOptions;
  readonly progress: Progress;
  readonly isAligned?: boolean;
  /** The directory for the rejected-rows and resume files. Default: that of the input file. */
  readonly directory?: string | undefined;
  readonly batchFields?: number;
}

export interface Imported {
  /** The lines of a preview, which precede the summary. */
  readonly preview?: readonly string[];
  readonly summary: string;
  /** False if a row was rejected or a column could not be imported. */
  readonly isWhole: boolean;
}

/** Imports or previews a file. If an import fails, calling it again with the same arguments resumes it. */
export function importFile(path: string, parts: ImportParts): Promise<Imported> {
  const { options, signal, progress } = parts;
  return withTable(path, { options, signal, say: progress.say }, (table) => {
    if (options.tags) return importTags(table, parts);
    return options.preview ? preview(table, parts) : importResumably(table, parts);
  });
}

async function preview(table: Table, { session, signal, progress }: ImportParts): Promise<Imported> {
  const passed = (bytes: number): void => progress.update(() => `checking: ${shareText(bytes, table)}`);
  const found = await previewTable(table, { session, signal, say: progress.say, passed });
  progress.clear();
  return {
    preview: previewLines(found, session.cluster.precision as Precision),
    summary: `nothing was written; would import ${countsText(table.path, found)}`,
    isWhole: found.isWhole,
  };
}

async function importResumably(table: Table, parts: ImportParts): Promise<Imported> {
  const { session, options, progress, signal } = parts;
  const { say } = progress;
  const { path } = table;
  const stem = await stemOf(path, parts);
  const rejectsPath = `${stem}${REJECTS_SUFFIX}`;
  const resuming = { disk: createDisk(), path: `${stem}.progress`, session, say };
  const { resumeFile, first } = await resumeImport(resuming, { path, signal }, options, rejectsPath);
  let place: Place | undefined;
  let beganMs = 0;
  let nextSaveMs = 0;
  const reached = async (next: Place): Promise<void> => {
    const isStart = place === undefined;
    place = next;
    if (isStart) beganMs = performance.now();
    if (isStart || performance.now() < nextSaveMs) return;
    await resumeFile.save(next);
    nextSaveMs = performance.now() + SAVE_EVERY_MS;
  };
  const passed = (bytes: number): void =>
    progress.update(() => {
      if (place === undefined) return `checking: ${shareText(bytes, table)}`;
      return `${shareText(bytes, table)}, ${rateText(place.rows - first.rows, beganMs)}, ${place.rejected} rejected`;
    });
  try {
    const counts = await importTable(table, { ...parts, say, passed, rejectsPath, first, reached });
    await resumeFile.remove();
    progress.clear();
    const rejects = counts.rejected === 0 ? "" : `, in ${rejectsPath}`;
    return { summary: `imported ${countsText(path, counts)}${rejects}`, isWhole: counts.isWhole };
  } catch (error) {
    if (place !== undefined)
      say(`the import of ${path} stopped; run the same command again to resume. ${storedText(place)}`);
    throw error;
  }
}

/** Returns the start of the paths of the rejected-rows and resume files. Each table of a file has its own. */
async function stemOf(path: string, { options, directory }: ImportParts): Promise<string> {
  const names = path.endsWith(REJECTS_SUFFIX) ? [] : [options.entry, options.sheet];
  const suffix = names.map((name) => (name === undefined ? "" : `.${name.replaceAll(/[^\p{L}\p{N}.-]/gu, "_")}`));
  if (directory === undefined) return path + suffix.join("");
  await mkdir(directory, { recursive: true }).catch((error: unknown) => {
    throw diskError("create", directory, error);
  });
  return join(directory, basename(path) + suffix.join(""));
}

function shareText(bytes: number, { sizeBytes }: Table): string {
  return `${bytesText(bytes)} of ${bytesText(sizeBytes)}`;
}

function countsText(path: string, { stored, expired, repeated, empty, rejected }: ImportCounts): string {
  const others = Object.entries({
    "already expired": expired,
    "repeated times": repeated,
    "without values": empty,
    rejected,
  })
    .filter(([, count]) => count > 0)
    .map(([what, count]) => `; ${what}: ${counted(count, "row")}`);
  return `${counted(stored, "row")} of ${path}${others.join("")}`;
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
