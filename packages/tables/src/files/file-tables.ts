import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { hasCode } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";
import { distinctNames } from "../base/names.ts";
import type { Table, TableList, TableSource, Vector } from "../base/tables.ts";
import { readCsvTable } from "./csv-table.ts";

const MAX_BYTES = 64 << 20;
/** Statements share the reading of a file, so none of their signals may end it. */
const READ_TIMEOUT_MS = 300_000;

interface CsvFile {
  readonly fileName: string;
  readonly tableName: string;
  readonly fits: boolean;
  /** Differs after any change of the file. */
  readonly version: string;
}

/** The CSV files of `--files`. All users share them. */
export class FileTables {
  readonly #directory: string | undefined;
  /** By version. */
  readonly #sources = new Map<string, Promise<TableSource | SqlError>>();

  constructor(directory: string | undefined) {
    this.#directory = directory;
  }

  async list(): Promise<TableList> {
    const tables: Table[] = [];
    const notices: string[] = [];
    const files = await this.#files().catch((error: Error) => void notices.push(error.message));
    for (const file of files ?? []) {
      const source = await this.#sourceOf(file);
      if (source instanceof SqlError) notices.push(source.message);
      else tables.push(source.table);
    }
    return { tables, notices };
  }

  async find(name: string): Promise<TableSource | undefined> {
    const files = await this.#files();
    const file = files.find(({ tableName }) => tableName.toLowerCase() === name.toLowerCase());
    const source = file && (await this.#sourceOf(file));
    if (source instanceof SqlError) throw source;
    return source;
  }

  async #files(): Promise<readonly CsvFile[]> {
    const directory = this.#directory;
    if (directory === undefined) return [];
    const entries = await readdir(directory).catch(({ code }: NodeJS.ErrnoException) => {
      throw new SqlError(SqlState.systemError, `cannot read the directory of --files: ${code}`);
    });
    const found: { readonly fileName: string; readonly size: number; readonly changed: string }[] = [];
    // Editors and macOS leave hidden files with the same extension.
    for (const fileName of entries.filter((entry) => /^(?!\.|~\$).+\.csv$/is.test(entry)).sort()) {
      const stats = await stat(join(directory, fileName)).catch(() => undefined);
      if (stats?.isFile() === true)
        found.push({ fileName, size: stats.size, changed: `${stats.ino} ${stats.ctimeMs}` });
    }
    const names = distinctNames(found.map(({ fileName }) => fileName.slice(0, -".csv".length)));
    // The smallest files count first, so that a large one does not displace them.
    let bytes = 0;
    const bySize = Array.from(found.entries()).sort(([, a], [, b]) => a.size - b.size);
    const files = bySize.map(([at, { fileName, size, changed }]): CsvFile => {
      bytes += size;
      const fits = bytes <= MAX_BYTES;
      return { fileName, tableName: names[at] as string, fits, version: [names[at], fits, size, changed].join() };
    });
    const versions = new Set(files.map(({ version }) => version));
    for (const version of this.#sources.keys()) if (!versions.has(version)) this.#sources.delete(version);
    return files;
  }

  #sourceOf(file: CsvFile): Promise<TableSource | SqlError> {
    const source = this.#sources.get(file.version) ?? this.#read(file);
    this.#sources.set(file.version, source);
    return source;
  }

  async #read({ fileName, tableName, fits, version }: CsvFile): Promise<TableSource | SqlError> {
    if (!fits) return new SqlError(SqlState.limitExceeded, `${fileName}: the files of --files exceed 64 MiB in all`);
    const path = join(this.#directory as string, fileName);
    try {
      const { columns, batches, notices, columnNotices } = await readCsvTable(
        path,
        AbortSignal.timeout(READ_TIMEOUT_MS),
      );
      return {
        table: { schema: "files", name: tableName, kind: "file", columns },
        async *read(scan, _signal, notice) {
          for (const text of [...notices, ...scan.columns.flatMap((at) => columnNotices[at] ?? [])])
            notice(`${fileName}: ${text}`);
          for (const { rows, vectors } of batches)
            yield { rows, vectors: scan.columns.map((at) => vectors[at] as Vector) };
        },
        explain: () => [],
      };
    } catch (error) {
      // Clients do not learn the server's paths, and the importer's flags do not exist here.
      const message = (error as Error).message
        .replaceAll(path, fileName)
        .replace(/[^:]*--encoding.*/, " save it as UTF-8");
      if (hasCode(error, "CSV_UNREADABLE")) return new SqlError(SqlState.badFileFormat, message);
      this.#sources.delete(version);
      return new SqlError(SqlState.systemError, `${fileName}: ${message}`);
    }
  }
}
