import { isUtf8 } from "node:buffer";
import { closeSync, openSync } from "node:fs";
import { crc32 } from "node:zlib";
import { counted, listed, RingtideError } from "@ringtide/common";
import { retrySync } from "@ringtide/common/node";
import { type Entry, fromFdPromise, getFileNameLowLevel, type ZipFile } from "yauzl";
import { shown } from "../options.ts";
import { unreadable } from "../parsing/text-file.ts";
import { inNaturalOrder } from "./directory.ts";
import type { Unpacking } from "./unpacked-file.ts";

const MAX_ENTRIES = 10_000;
const MAX_NAMED = 5;
const TABLE_NAME = /\.(?:csv|tsv|txt|dat|xls[xm])$/i;
/** Directories, hidden files, Excel's lock files, and the metadata that macOS and Windows add. */
const IGNORED_NAME = /\/$|(?:^|\/)(?:(?:\.|~\$)[^/]*$|__MACOSX\/|(?:Thumbs\.db|desktop\.ini)$)/;
const WORKBOOK_PART = /^\/?(?:xl\/workbook\d*\.xml|_rels\/\.rels)$/i;
const UTF8_FLAG = 0x800;
const UNICODE_NAME_FIELD = 0x7075;
/** The encoding in which Windows writes names, by the encoding of its text files. The format's default is CP437. */
const NAME_ENCODINGS = new Map([
  ...["gbk", "gb18030", "big5", "shift_jis", "euc-kr", "ibm866", "windows-874"].map((name) => [name, name] as const),
  ["windows-1251", "ibm866"],
]);

export interface ArchiveEntry {
  readonly name: string;
  /** The archive does not say in which encoding the name is. */
  readonly isNameGuessed: boolean;
  readonly uncompressedSize: number;
  readonly stored: Entry;
}

/** A ZIP file, which may be a workbook. The names of its entries are never used as paths. */
export class Archive {
  readonly #zip: ZipFile;
  readonly #unpacking: Unpacking;
  readonly entries: readonly ArchiveEntry[];

  private constructor(zip: ZipFile, entries: readonly ArchiveEntry[], unpacking: Unpacking) {
    this.#zip = zip;
    this.entries = entries;
    this.#unpacking = unpacking;
  }

  /** `encoding` is that of the text files, and implies that of names which are not in UTF-8. */
  static async open(storedAt: string, unpacking: Unpacking, encoding?: string): Promise<Archive> {
    let descriptor: number | undefined;
    let zip: ZipFile | undefined;
    try {
      // On Windows, a virus scanner may still hold a file that was just uploaded or unpacked.
      descriptor = retrySync(() => openSync(storedAt, "r"));
      zip = await fromFdPromise(descriptor, { autoClose: false, decodeStrings: false });
      if (zip.entryCount > MAX_ENTRIES)
        throw unreadable(unpacking.path, `the archive has more than ${counted(MAX_ENTRIES, "file")}: unpack it`);
      const entries = await Array.fromAsync(zip.eachEntry(), (entry) => namedEntry(entry, encoding));
      if (entries[0]?.name === "mimetype" && entries.some(({ name }) => name === "content.xml"))
        throw unreadable(unpacking.path, "the file is an OpenDocument file, such as .ods: save it as .xlsx or CSV");
      return new Archive(zip, entries, unpacking);
    } catch (error) {
      if (zip !== undefined) zip.close();
      else if (descriptor !== undefined) closeSync(descriptor);
      throw damaged(unpacking, error);
    }
  }

  get isWorkbook(): boolean {
    return this.entries.some(({ name }) => WORKBOOK_PART.test(name));
  }

  get #files(): readonly ArchiveEntry[] {
    return this.entries.filter(({ name }) => !IGNORED_NAME.test(name));
  }

  /** The names of the entries that may be tables, in order. */
  get tables(): readonly string[] {
    const names = this.#files.map(({ name }) => name).sort(inNaturalOrder);
    return names.length === 1 ? names : names.filter((name) => TABLE_NAME.test(name));
  }

  /** The names of the other files. */
  get others(): readonly string[] {
    const tables = new Set(this.tables);
    return this.#files.map(({ name }) => name).filter((name) => !tables.has(name));
  }

  /** Returns the entry with the given name, or else the first table. */
  choose(given: string | undefined): ArchiveEntry {
    const { path, say } = this.#unpacking;
    const tables = this.tables;
    const [entry, twin] = this.#files.filter(({ name }) => name === (given?.normalize() ?? tables[0]));
    const others = this.#files.filter((one) => one !== entry).map(({ name }) => shown(name));
    if (entry === undefined) {
      const wanted = given === undefined ? "CSV file or .xlsx workbook" : `file ${shown(given)}`;
      throw unreadable(path, `the archive has no ${wanted}; it has ${listed(others, MAX_NAMED) || "no files"}`);
    }
    if (twin !== undefined) throw unreadable(path, `the archive has several files ${shown(entry.name)}: unpack it`);
    if (entry.isNameGuessed)
      say(`the name ${shown(entry.name)} is not UTF-8. If it is garbled, pass --encoding, or unpack the archive`);
    if (given === undefined && others.length > 0)
      say(`reading ${shown(entry.name)}, and not ${listed(others, MAX_NAMED)}; --entry chooses another file`);
    return entry;
  }

  /** Yields the unpacked bytes. Throws if they differ from the size or the checksum that the archive declares. */
  async *read({ name, stored: entry }: ArchiveEntry): AsyncGenerator<Buffer> {
    const { path, signal } = this.#unpacking;
    if (!entry.canDecodeFileData()) {
      const problem = entry.isEncrypted() ? "has a password" : "uses an unsupported compression method";
      throw unreadable(path, `${shown(name)} ${problem}: unpack it first`);
    }
    let checksum = 0;
    try {
      for await (const piece of await this.#zip.openReadStreamPromise(entry)) {
        signal.throwIfAborted();
        checksum = crc32(piece as Buffer, checksum);
        yield piece as Buffer;
      }
      if (checksum !== entry.crc32) throw new Error(`wrong checksum of ${shown(name)}`);
    } catch (error) {
      throw damaged(this.#unpacking, error);
    }
  }

  close(): void {
    this.#zip.close();
  }
}

/** macOS and Linux write names in UTF-8 without saying so, and macOS separates accents from their letters. */
function namedEntry(stored: Entry, encoding: string | undefined): ArchiveEntry {
  const { fileNameRaw: bytes, extraFields, uncompressedSize } = stored;
  const isUnicode = isUtf8(bytes) || extraFields.some(({ id }) => id === UNICODE_NAME_FIELD);
  const nameEncoding = isUnicode ? undefined : NAME_ENCODINGS.get(new TextDecoder(encoding).encoding);
  const name =
    nameEncoding === undefined
      ? getFileNameLowLevel(isUtf8(bytes) ? UTF8_FLAG : 0, bytes, extraFields, false)
      : new TextDecoder(nameEncoding).decode(bytes).replaceAll("\\", "/");
  return { name: name.normalize(), isNameGuessed: !isUnicode && nameEncoding === undefined, uncompressedSize, stored };
}

/** Translates an error of the libraries, which have no codes. */
export function damaged({ path, signal }: Unpacking, error: unknown): unknown {
  if (signal.aborted) return signal.reason;
  if (error instanceof RingtideError) return error;
  const reason = error instanceof Error ? error.message : String(error);
  return unreadable(path, `the file is damaged or incomplete: download or save it again (${reason})`);
}
