/** A data file that belongs to the table. Its path is relative to the table. */
export interface AddedFile {
  readonly path: string;
  readonly partitionValues: Readonly<Record<string, string | null>>;
  readonly size: number;
  readonly modificationTime: number;
  /** False if the table's rows are unchanged, as after a compaction. Streaming readers skip such files. */
  readonly dataChange: boolean;
  /** The file's statistics as JSON: numRecords, minValues, maxValues, nullCount. */
  readonly stats?: string;
}

export interface RemovedFile {
  readonly path: string;
  /** Other writers may omit it. */
  readonly deletionTimestamp?: number | null;
  readonly dataChange: boolean;
}

/** Records a writer's progress under an application id. The latest version applies. */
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

/** One line of a commit, which has one of these fields. Other Delta actions do not affect the table's content. */
export interface Action {
  readonly add?: AddedFile;
  readonly remove?: RemovedFile;
  readonly txn?: Transaction;
  readonly metaData?: MetaData;
  readonly protocol?: Protocol;
  readonly commitInfo?: Readonly<Record<string, unknown>>;
}

/** The protocol version that every reader supports: whole files are added and removed, in partitions. */
export const PROTOCOL: Protocol = { minReaderVersion: 1, minWriterVersion: 2 };
