/** A data file that belongs to the table. Its path is relative to the table. */
export interface AddedFile {
  readonly path: string;
  readonly partitionValues: Readonly<Record<string, string | null>>;
  readonly size: number;
  readonly modificationTime: number;
  /** False when the table has the same rows as before: readers that follow it leave such files out. */
  readonly dataChange: boolean;
  /** JSON: numRecords, minValues, maxValues, nullCount. */
  readonly stats?: string;
}

export interface RemovedFile {
  readonly path: string;
  /** Other programs may leave it out. */
  readonly deletionTimestamp?: number | null;
  readonly dataChange: boolean;
}

/** How far a program is with something. The highest version counts. */
export interface Transaction {
  readonly appId: string;
  readonly version: number;
  readonly lastUpdated?: number;
}

export interface MetaData {
  readonly id: string;
  readonly name?: string;
  readonly description?: string;
  readonly format: { readonly provider: string; readonly options: Readonly<Record<string, string>> };
  /** JSON of a struct type. */
  readonly schemaString: string;
  readonly partitionColumns: readonly string[];
  readonly configuration: Readonly<Record<string, string>>;
  readonly createdTime?: number;
}

export interface Protocol {
  readonly minReaderVersion: number;
  readonly minWriterVersion: number;
}

/** A line of a commit has one of these. Others say nothing about the content of the table. */
export interface Action {
  readonly add?: AddedFile;
  readonly remove?: RemovedFile;
  readonly txn?: Transaction;
  readonly metaData?: MetaData;
  readonly protocol?: Protocol;
  readonly commitInfo?: Readonly<Record<string, unknown>>;
}

/** Every reader knows this one: files that are added and removed whole, in partitions. */
export const PROTOCOL: Protocol = { minReaderVersion: 1, minWriterVersion: 2 };
