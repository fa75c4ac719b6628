import { mkdtemp, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createDisk, diskError } from "@ringtide/common/node";
import { REJECTS_SUFFIX } from "../ingest/rejected-rows.ts";
import type { ReadOptions } from "../options.ts";
import { firstBytesOf, type TextFile, textOf, unreadable } from "../parsing/text-file.ts";
import { maxUnpackedBytes, tooLarge, type Unpacking, writeUnpacked } from "./unpacked-file.ts";

/* Turns the user's file into text that can be read several times: a workbook or an archive is unpacked once. */

const ZIP_START = "504b0304";
const MAX_SHOWN_CHARACTERS = 300;

/** A text file, a sheet of a workbook, or a file in an archive. */
export interface Table {
  /** The name of the user's file, for messages. */
  readonly path: string;
  /** The location of the text. */
  readonly storedAt: string;
  readonly sizeBytes: number;
  /** The user's options, plus the dialect of a converted sheet. */
  readonly options: ReadOptions;
}

export interface TableParts {
  readonly options: ReadOptions;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  /** The location of the user's file, if that is not its name. */
  readonly storedAt?: string;
  /** Where to unpack, and how much fits there. Default: the directory for temporary files. */
  readonly scratch?: { readonly directory: string; readonly maxBytes: number };
  /** Receives the values that a flag can have for this file, before one is chosen. */
  readonly onChoices?: (flag: "entry" | "sheet", names: readonly string[]) => void;
}

/** Calls `use` with the file's table, and then removes what was unpacked. */
export async function withTable<T>(path: string, parts: TableParts, use: (table: Table) => Promise<T>): Promise<T> {
  const { options, signal, storedAt = path, scratch } = parts;
  const sizeBytes = await sizeOf(storedAt);
  if (!(await isZip(storedAt, signal))) {
    // Rejected rows are imported with the flags of the file that they came from.
    if (!path.endsWith(REJECTS_SUFFIX)) refuseFlags(path, "a CSV file", options, ["sheet", "entry"]);
    return await use({ path, storedAt, sizeBytes, options });
  }
  const parent = scratch?.directory ?? tmpdir();
  const directory = await mkdtemp(join(parent, "ringtide-import-")).catch((error: unknown) => {
    throw diskError("write", parent, error);
  });
  try {
    const maxBytes = Math.min(maxUnpackedBytes(sizeBytes), scratch?.maxBytes ?? Infinity);
    const unpacking = { path, maxBytes, signal, say: (what: string) => parts.say(`${path}: ${what}`) };
    const unpacked = await unpack(storedAt, directory, parts, unpacking);
    return await use({ path, ...unpacked, sizeBytes: await sizeOf(unpacked.storedAt) });
  } finally {
    await createDisk().removeDir(directory);
  }
}

/** Returns the start of the table for display, with long lines truncated. */
export async function firstLinesOf(file: TextFile, count: number): Promise<readonly string[]> {
  for await (const start of textOf(file))
    return start
      .split(/\r*\n|\r/, count)
      .map((line) => (line.length > MAX_SHOWN_CHARACTERS ? `${line.slice(0, MAX_SHOWN_CHARACTERS)}...` : line));
  return [];
}

/** `isInner` means that the file was itself unpacked from an archive. */
async function unpack(
  from: string,
  directory: string,
  parts: TableParts,
  unpacking: Unpacking,
  isInner = false,
): Promise<Pick<Table, "storedAt" | "options">> {
  const { options, signal, onChoices } = parts;
  const { path } = unpacking;
  // The libraries are loaded on demand, because most files are plain text.
  const archive = await (await import("./archive.ts")).Archive.open(from, unpacking);
  try {
    if (archive.isWorkbook) {
      refuseFlags(path, "a workbook", options, ["separator", "quotes", "encoding"]);
      if (!isInner) refuseFlags(path, "a workbook", options, ["entry"]);
      const { readWorkbook, chooseSheet, writeSheet } = await import("./workbook.ts");
      const workbook = await readWorkbook(from, archive, unpacking);
      onChoices?.(
        "sheet",
        workbook.sheets.map(({ name }) => name),
      );
      const sheet = chooseSheet(workbook, options.sheet, unpacking);
      const storedAt = join(directory, "sheet");
      await writeSheet(storedAt, { workbook, sheet, decimal: options.decimal, unpacking });
      return { storedAt, options: { ...options, separator: ",", quotes: "doubled", encoding: "utf-8", isSheet: true } };
    }
    if (isInner) throw unreadable(path, "the archive contains another archive: unpack it");
    onChoices?.("entry", archive.tables);
    const entry = archive.choose(options.entry);
    if (entry.uncompressedSize > unpacking.maxBytes) throw tooLarge(unpacking);
    const storedAt = join(directory, "entry");
    await writeUnpacked(storedAt, archive.read(entry), unpacking);
    if (await isZip(storedAt, signal)) {
      const maxBytes = unpacking.maxBytes - entry.uncompressedSize;
      return await unpack(storedAt, directory, parts, { ...unpacking, maxBytes }, true);
    }
    refuseFlags(path, "a CSV file", options, ["sheet"]);
    return { storedAt, options };
  } finally {
    archive.close();
  }
}

function refuseFlags(path: string, kind: string, options: ReadOptions, flags: readonly (keyof ReadOptions)[]): void {
  const given = flags.find((flag) => options[flag] !== undefined);
  if (given !== undefined) throw unreadable(path, `--${given} does not apply to ${kind}`);
}

async function isZip(path: string, signal: AbortSignal): Promise<boolean> {
  return (await firstBytesOf(path, signal)).toString("hex", 0, 4) === ZIP_START;
}

async function sizeOf(path: string): Promise<number> {
  const found = await stat(path).catch((error: unknown) => {
    throw diskError("read", path, error);
  });
  if (!found.isFile()) throw unreadable(path, "the input is read several times, so it must be a regular file");
  return found.size;
}
