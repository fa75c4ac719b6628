import { mkdtemp, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hasCode, listed, type RingtideError } from "@ringtide/common";
import { createDisk, diskError } from "@ringtide/common/node";
import { REJECTS_SUFFIX } from "../ingest/rejected-rows.ts";
import { type ReadOptions, shown } from "../options.ts";
import { firstBytesOf, type TextFile, textOf, unreadable } from "../parsing/text-file.ts";
import type { Archive } from "./archive.ts";
import { unreadFilesText } from "./directory.ts";
import { maxUnpackedBytes, tooLarge, type Unpacking, writeUnpacked } from "./unpacked-file.ts";

/* Turns the user's files into texts that can be read several times: a workbook or an archive is unpacked once. */

const ZIP_START = "504b0304";
const MAX_SHOWN_CHARACTERS = 300;
const MAX_NAMED = 5;

/** A text file, a sheet of a workbook, or a file in an archive. */
export interface Table {
  /** Its name in messages: that of the user's file, and of the entry and the sheet if the file has several. */
  readonly path: string;
  /** The name of the user's file. */
  readonly file: string;
  readonly entry?: string | undefined;
  readonly sheet?: string | undefined;
  /** The location of the text. */
  readonly storedAt: string;
  readonly sizeBytes: number;
  /** The user's options, plus the dialect of a converted sheet. */
  readonly options: ReadOptions;
}

export function isCsvFile({ entry, sheet }: Table): boolean {
  return (entry ?? sheet) === undefined;
}

export interface InputFile {
  readonly path: string;
  /** Its location, if that is not its name. */
  readonly storedAt?: string;
}

export interface TableParts {
  readonly options: ReadOptions;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  /** Receives the error of a file that cannot be imported. Unless it throws, the other files are imported. */
  readonly onFailure: (error: RingtideError) => void;
  /** Where to unpack, and how much of a file fits there. Default: the directory for temporary files. */
  readonly scratch?: { readonly directory: string; readonly maxBytes: number };
  /** Receives the values that a flag can have for this file. */
  readonly onChoices?: (flag: "entry" | "sheet", names: readonly string[]) => void;
}

/** Calls `use` with the tables of all files, and then removes what was unpacked. */
export async function withTables<T>(
  files: readonly InputFile[],
  parts: TableParts,
  use: (tables: readonly Table[]) => Promise<T>,
): Promise<T> {
  const scratch = new Scratch(parts.scratch?.directory ?? tmpdir());
  try {
    const tables: Table[] = [];
    for (const file of files)
      try {
        tables.push(...(await tablesOf(file, parts, scratch, files.length > 1)));
      } catch (error) {
        if (!hasCode(error, "CSV_UNREADABLE", "CSV_AMBIGUOUS")) throw error;
        parts.onFailure(error);
      }
    return await use(tables);
  } finally {
    await scratch.remove();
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

/** The temporary directory. It is created for the first file that is unpacked. */
class Scratch {
  readonly #parent: string;
  #directory: string | undefined;
  #files = 0;

  constructor(parent: string) {
    this.#parent = parent;
  }

  async newPath(): Promise<string> {
    this.#directory ??= await mkdtemp(join(this.#parent, "ringtide-import-")).catch((error: unknown) => {
      throw diskError("write", this.#parent, error);
    });
    return join(this.#directory, String(this.#files++));
  }

  async remove(): Promise<void> {
    if (this.#directory !== undefined) await createDisk().removeDir(this.#directory);
  }
}

async function tablesOf(
  { path, storedAt = path }: InputFile,
  parts: TableParts,
  scratch: Scratch,
  hasOthers: boolean,
): Promise<readonly Table[]> {
  const { options, signal } = parts;
  const sizeBytes = await sizeOf(storedAt);
  const table = { path, file: path, storedAt, sizeBytes, options };
  if (await isZip(storedAt, signal)) {
    const maxBytes = Math.min(maxUnpackedBytes(sizeBytes), parts.scratch?.maxBytes ?? Infinity);
    return await new Unpacker(parts, scratch, maxBytes).tablesOf(table, hasOthers);
  }
  // Rejected rows are imported with the flags of the file that they came from.
  if (!hasOthers && !path.endsWith(REJECTS_SUFFIX)) refuseFlags(table, "a CSV file", ["sheet", "entry"]);
  return [table];
}

/** Unpacks one of the user's files. All its tables share one limit. */
class Unpacker {
  readonly #parts: TableParts;
  readonly #scratch: Scratch;
  #freeBytes: number;

  constructor(parts: TableParts, scratch: Scratch, maxBytes: number) {
    this.#parts = parts;
    this.#scratch = scratch;
    this.#freeBytes = maxBytes;
  }

  /** `hasOthers` means that the import has other files, to which a flag may apply that does not apply to this one. */
  async tablesOf(packed: Table, hasOthers: boolean): Promise<readonly Table[]> {
    // The libraries are loaded on demand, because most files are plain text.
    const archive = await (await import("./archive.ts")).Archive.open(
      packed.storedAt,
      this.#unpacking(packed.path),
      this.#parts.options.encoding,
    );
    const isInner = packed.entry !== undefined;
    try {
      if (archive.isWorkbook) {
        if (!hasOthers) refuseFlags(packed, "a workbook", ["separator", "quotes"]);
        if (!hasOthers && !isInner) refuseFlags(packed, "a workbook", ["entry", "encoding"]);
        return await this.#sheetsOf(packed, archive, hasOthers);
      }
      if (isInner) throw unreadable(packed.path, "the archive contains another archive: unpack it");
      return await this.#entriesOf(packed, archive, hasOthers);
    } finally {
      archive.close();
    }
  }

  #unpacking(path: string): Unpacking {
    const { signal, say } = this.#parts;
    return { path, maxBytes: this.#freeBytes, signal, say: (what) => say(`${path}: ${what}`) };
  }

  async #entriesOf(packed: Table, archive: Archive, hasOthers: boolean): Promise<readonly Table[]> {
    const { options, signal, onChoices } = this.#parts;
    onChoices?.("entry", archive.tables);
    const hasSeveral = options.entry === undefined && archive.tables.length > 1;
    if (hasSeveral && archive.others.length > 0) this.#unpacking(packed.path).say(unreadFilesText(archive.others));
    const tables: Table[] = [];
    for (const name of hasSeveral ? archive.tables : [options.entry]) {
      const entry = archive.choose(name);
      const path = hasSeveral ? `${packed.path}/${name}` : packed.path;
      const unpacking = this.#unpacking(path);
      if (entry.uncompressedSize > unpacking.maxBytes) throw tooLarge(unpacking);
      const storedAt = await this.#scratch.newPath();
      await writeUnpacked(storedAt, archive.read(entry), unpacking);
      const table = { ...packed, path, entry: name ?? archive.tables[0], ...(await this.#stored(storedAt)) };
      if (await isZip(storedAt, signal)) tables.push(...(await this.tablesOf(table, hasOthers || hasSeveral)));
      else {
        if (!hasOthers && !hasSeveral) refuseFlags(table, "a CSV file", ["sheet"]);
        tables.push(table);
      }
    }
    return tables;
  }

  async #sheetsOf(packed: Table, archive: Archive, hasOthers: boolean): Promise<readonly Table[]> {
    const { options, onChoices } = this.#parts;
    const { readWorkbook, chooseSheet, writeSheet } = await import("./workbook.ts");
    const whole = this.#unpacking(packed.path);
    const workbook = await readWorkbook(archive, whole);
    const names = workbook.sheets.map(({ name }) => name);
    if (!hasOthers) onChoices?.("sheet", names);
    const visible = workbook.sheets.filter(({ isHidden }) => !isHidden).map(({ name }) => name);
    // An asset list has no time column that would tell it from the other sheets.
    const hasSeveral = options.sheet === undefined && visible.length > 1 && options.tags === undefined;
    const hidden = names.filter((name) => !visible.includes(name)).map(shown);
    if (hasSeveral && hidden.length > 0)
      whole.say(`hidden sheets are not read: ${listed(hidden, MAX_NAMED)}; --sheet chooses one`);
    const tables: Table[] = [];
    for (const sheet of hasSeveral ? visible : [chooseSheet(workbook, options.sheet, whole)]) {
      const path = hasSeveral ? `${packed.path}/${sheet}` : packed.path;
      const storedAt = await this.#scratch.newPath();
      await writeSheet(storedAt, { workbook, sheet, options, unpacking: this.#unpacking(path) });
      tables.push({
        ...packed,
        ...(await this.#stored(storedAt)),
        path,
        sheet,
        options: { ...options, separator: ",", quotes: "doubled", encoding: "utf-8", isSheet: true },
      });
    }
    return tables;
  }

  async #stored(storedAt: string): Promise<Pick<Table, "storedAt" | "sizeBytes">> {
    const sizeBytes = await sizeOf(storedAt);
    this.#freeBytes -= sizeBytes;
    return { storedAt, sizeBytes };
  }
}

function refuseFlags({ path, options }: Table, kind: string, flags: readonly (keyof ReadOptions)[]): void {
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
