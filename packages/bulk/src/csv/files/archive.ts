import { closeSync, openSync } from "node:fs";
import { crc32 } from "node:zlib";
import { counted, listed, RingtideError } from "@ringtide/common";
import { retrySync } from "@ringtide/common/node";
import { type Entry, fromFdPromise, type ZipFile } from "yauzl";
import { shown } from "../options.ts";
import { unreadable } from "../parsing/text-file.ts";
import type { Unpacking } from "./unpacked-file.ts";

const MAX_ENTRIES = 10_000;
const MAX_NAMED = 5;
const TABLE_NAME = /\.(?:csv|tsv|txt|dat|xlsx)$/i;
/** Directories, hidden files, and the metadata that macOS adds. */
const IGNORED_NAME = /\/$|(?:^|\/)(?:\.[^/]*$|__MACOSX\/)/;

/** A ZIP file, which may be a workbook. The names of its entries are never used as paths. */
export class Archive {
  readonly #zip: ZipFile;
  readonly #unpacking: Unpacking;
  readonly entries: readonly Entry[];

  private constructor(zip: ZipFile, entries: readonly Entry[], unpacking: Unpacking) {
    this.#zip = zip;
    this.entries = entries;
    this.#unpacking = unpacking;
  }

  static async open(storedAt: string, unpacking: Unpacking): Promise<Archive> {
    let descriptor: number | undefined;
    let zip: ZipFile | undefined;
    try {
      // On Windows, a virus scanner may still hold a file that was just uploaded or unpacked.
      descriptor = retrySync(() => openSync(storedAt, "r"));
      zip = await fromFdPromise(descriptor, { autoClose: false });
      if (zip.entryCount > MAX_ENTRIES)
        throw unreadable(unpacking.path, `the archive has more than ${counted(MAX_ENTRIES, "file")}: unpack it`);
      return new Archive(zip, await Array.fromAsync(zip.eachEntry()), unpacking);
    } catch (error) {
      if (zip !== undefined) zip.close();
      else if (descriptor !== undefined) closeSync(descriptor);
      throw damaged(unpacking, error);
    }
  }

  get isWorkbook(): boolean {
    return this.entries.some(({ fileName }) => /^xl\/workbook\d*\.xml$/i.test(fileName));
  }

  get #files(): readonly Entry[] {
    return this.entries.filter(({ fileName }) => !IGNORED_NAME.test(fileName));
  }

  /** The names of the entries that may be tables. */
  get tables(): readonly string[] {
    const names = this.#files.map(({ fileName }) => fileName);
    return names.length === 1 ? names : names.filter((name) => TABLE_NAME.test(name));
  }

  /** The names of the other files. */
  get others(): readonly string[] {
    const tables = new Set(this.tables);
    return this.#files.map(({ fileName }) => fileName).filter((name) => !tables.has(name));
  }

  /** Returns the entry with the given name, or else the first table. */
  choose(given: string | undefined): Entry {
    const { path, say } = this.#unpacking;
    const tables = this.tables;
    const entry = this.#files.find(({ fileName }) => fileName === (given ?? tables[0]));
    const others = this.#files.filter((one) => one !== entry).map(({ fileName }) => shown(fileName));
    if (entry === undefined) {
      const wanted = given === undefined ? "CSV file or .xlsx workbook" : `file ${shown(given)}`;
      throw unreadable(path, `the archive has no ${wanted}; it has ${listed(others, MAX_NAMED) || "no files"}`);
    }
    if (given === undefined && others.length > 0)
      say(`reading ${shown(entry.fileName)}, and not ${listed(others, MAX_NAMED)}; --entry chooses another file`);
    return entry;
  }

  /** Yields the unpacked bytes. Throws if they differ from the size or the checksum that the archive declares. */
  async *read(entry: Entry): AsyncGenerator<Buffer> {
    const { path, signal } = this.#unpacking;
    if (!entry.canDecodeFileData()) {
      const problem = entry.isEncrypted() ? "has a password" : "uses an unsupported compression method";
      throw unreadable(path, `${shown(entry.fileName)} ${problem}: unpack it first`);
    }
    let checksum = 0;
    try {
      for await (const piece of await this.#zip.openReadStreamPromise(entry)) {
        signal.throwIfAborted();
        checksum = crc32(piece as Buffer, checksum);
        yield piece as Buffer;
      }
      if (checksum !== entry.crc32) throw new Error(`wrong checksum of ${shown(entry.fileName)}`);
    } catch (error) {
      throw damaged(this.#unpacking, error);
    }
  }

  close(): void {
    this.#zip.close();
  }
}

/** Translates an error of the libraries, which have no codes. */
export function damaged({ path, signal }: Unpacking, error: unknown): unknown {
  if (signal.aborted) return signal.reason;
  if (error instanceof RingtideError) return error;
  const reason = error instanceof Error ? error.message : String(error);
  return unreadable(path, `the file is damaged or incomplete: download or save it again (${reason})`);
}
