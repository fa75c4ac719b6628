/* The messages of the console's import page. */

/** The body of `POST console/import/begin`. The file follows as the body of `POST console/import/upload?id=ID`. */
export interface ImportBeginning {
  readonly name: string;
  readonly sizeBytes: number;
  /** For the dates of a file that names no time zone. */
  readonly zone: string;
}

/** The response to `GET console/import/state?id=ID`, and to the calls that change it. */
export interface ImportState {
  readonly id: string;
  readonly name: string;
  readonly sizeBytes: number;
  /** The values of `--into` and `--zone` if neither the flags nor the file give them. */
  readonly defaults: { readonly into: string; readonly zone: string };
  /** The flags of `import-csv` that the last preview had, as `--name=value`. An import uses the same. */
  readonly flags: readonly string[];
  /** The step that runs, or ran last. */
  readonly step: "upload" | "preview" | "import";
  readonly isRunning: boolean;
  /** The progress of the upload or of the current pass over the file. */
  readonly progress: { readonly bytes: number; readonly totalBytes: number; readonly isWriting: boolean } | undefined;
  /** Those of the step. */
  readonly notices: readonly string[];
  /** Why the step failed. A step that the user stopped has none. */
  readonly error: { readonly code: string; readonly message: string } | undefined;
  /** The sheets of a workbook, and the tables of an archive. */
  readonly choices: { readonly sheet?: readonly string[]; readonly entry?: readonly string[] };
  /** The start of the first table, or of the one that has failed, with long lines truncated. */
  readonly lines: readonly string[];
  readonly preview: ImportPreview | undefined;
  /** Set once writing has begun. */
  readonly written: ImportWritten | undefined;
  /** A write has failed, so some rows after `written.line` may be stored too. */
  readonly mayHaveWrittenMore: boolean;
  /** Set when the import is complete. */
  readonly result: ImportCounts | undefined;
}

/** How far an import has come. A node of 0.6.0 imports one table, and sends neither of the optional fields. */
export interface ImportWritten {
  readonly rows: number;
  readonly rejected: number;
  readonly line: number;
  /** The name of the table that has this line, if the file has several. */
  readonly table?: string | undefined;
  /** The counts of the tables that it has begun, in the order of `ImportPreview.tables`. */
  readonly tables?: readonly { readonly rows: number; readonly rejected: number }[];
}

/** What became of the rows of an import. */
export interface ImportCounts {
  readonly stored: number;
  /** The stored rows that are older than their TTL, counted once per device. */
  readonly expired: number;
  /** Rows with the timestamp and series of an earlier row. */
  readonly repeated: number;
  readonly empty: number;
  readonly rejected: number;
  /** False if a row was rejected or a column could not be imported. */
  readonly isWhole: boolean;
}

/** A file, a sheet of a workbook, or an entry of an archive. */
export interface ImportedTable extends ImportCounts {
  readonly name: string;
  /** Its device, or the parent of its devices. Undefined if it has paths of its own. */
  readonly into: string | undefined;
}

export interface ImportPreview extends ImportCounts {
  /** A node of 0.6.0 does not send it. */
  readonly tables?: readonly ImportedTable[];
  readonly series: readonly ImportedSeries[];
  readonly hasMoreSeries: boolean;
  /** The earliest and latest timestamp, as numbers and as dates in `zone`. */
  readonly range: { readonly from: string; readonly to: string; readonly dates: readonly string[] } | undefined;
  readonly zone: string;
  readonly headerLine: number | undefined;
}

export interface ImportedSeries {
  readonly path: string;
  readonly type: string;
  readonly unit: string | undefined;
  readonly values: number;
  readonly first: string;
  readonly last: string;
  readonly isConstant: boolean;
}
