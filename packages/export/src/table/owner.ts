import { RingtideError } from "@ringtide/common";
import type { AddedFile, MetaData } from "@ringtide/delta";
import { isSafeName, type ObjectStore } from "@ringtide/object-store";

/** Identifies the source of a table's rows. It is stored in the table's properties. */
export interface TableOwner {
  /** The cluster's UUID. */
  readonly cluster: string;
  /** The path that the task exports. */
  readonly path: string;
  readonly storageGroup: string;
  readonly isArchive?: boolean | undefined;
}

const ARCHIVE = "ringtide.archive";
/** Follows the storage group's name in a split table. Older SyncTools then refuse the table instead of filling it. */
const SPLIT_SUFFIX = ".*";
const DATA_FILE = /^month=[\d-]+\/ringtide-(\d+)-\w+\.parquet(?:\.\w+\.part)?$/;
const UNFINISHED_COMMIT = /\/_delta_log\/[^/]+\.part$/;

/** Returns the writer number in a data file's path, or undefined for any other path, including nested directories. */
export function writerOf(path: string): number | undefined {
  const number = DATA_FILE.exec(path)?.[1];
  return number === undefined ? undefined : Number(number);
}

/** Returns false for a file that another engine wrote, for example by OPTIMIZE. Its row order is unknown. */
export function isOwnFile({ path }: AddedFile): boolean {
  return DATA_FILE.test(path);
}

/** Converts a path in the log (a URI) to an object name. Returns undefined if it is outside the table or invalid. */
export function objectOf(folder: string, path: string): string | undefined {
  const decoded = path.replaceAll(/%([0-7][\da-f])/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return isSafeName(`${folder}/${decoded}`) ? `${folder}/${decoded}` : undefined;
}

/** Returns the error for an unsupported change by another program. */
export function foreignChange(
  { store, folder }: { readonly store: ObjectStore; readonly folder: string },
  what: string,
): RingtideError {
  return new RingtideError(
    "EXPORT_REFUSED",
    `${store.url}/${folder}: another program has ${what}. Undo that with the same program, or move the table away to start over with the rows that the cluster still has`,
  );
}

/** Returns the storage group of a table, if the table belongs to this cluster and task. */
export function storageGroupIn(
  metaData: MetaData | undefined,
  owner: Omit<TableOwner, "storageGroup">,
): string | undefined {
  const { "ringtide.cluster": cluster, "ringtide.path": path } = metaData?.configuration ?? {};
  return cluster === owner.cluster && path === owner.path ? holderOf(metaData) : undefined;
}

function holderOf(metaData: MetaData | undefined): string | undefined {
  const of = metaData?.configuration["ringtide.storageGroup"];
  return isSplitTable(metaData) ? of?.slice(0, -SPLIT_SUFFIX.length) : of;
}

export function isSplitTable(metaData: MetaData | undefined): boolean {
  return metaData?.configuration["ringtide.storageGroup"]?.endsWith(SPLIT_SUFFIX) === true;
}

export function propertiesOf(
  { cluster, path, storageGroup, isArchive }: TableOwner,
  isSplit: boolean,
): Readonly<Record<string, string>> {
  return {
    "ringtide.cluster": cluster,
    "ringtide.path": path,
    "ringtide.storageGroup": isSplit ? `${storageGroup}${SPLIT_SUFFIX}` : storageGroup,
    ...(isArchive && { [ARCHIVE]: "true" }),
  };
}

export function isArchiveTable({ configuration }: MetaData): boolean {
  return configuration[ARCHIVE] === "true";
}

/**
 * Throws EXPORT_REFUSED unless the directory holds this owner's table, or only files of a failed first commit. The
 * error's `holder` is the storage group of the table that is there.
 */
export async function requireOwn(
  { store, folder, owner }: { readonly store: ObjectStore; readonly folder: string; readonly owner: TableOwner },
  metaData: MetaData | undefined,
): Promise<void> {
  const holder = holderOf(metaData);
  const refused = (what: string) =>
    new RingtideError("EXPORT_REFUSED", `${store.url}/${folder} ${what}: use another destination`, {
      details: { holder },
    });
  if (metaData === undefined) {
    for await (const { name } of store.list(folder))
      if (writerOf(name.slice(folder.length + 1)) === undefined && !UNFINISHED_COMMIT.test(name))
        throw refused(`has other files, such as ${name}`);
    return;
  }
  const { "ringtide.cluster": cluster, "ringtide.path": path, "ringtide.storageGroup": of } = metaData.configuration;
  if (cluster === undefined) throw refused("has the table of another program");
  if (cluster !== owner.cluster) throw refused(`has the table of another cluster, ${cluster}`);
  if (path !== owner.path) throw refused(`has the table of another task, which exports ${path}`);
  if (storageGroupIn(metaData, owner) !== owner.storageGroup)
    throw refused(`has the table of ${of}, not of ${owner.storageGroup}`);
  if (isArchiveTable(metaData) && !owner.isArchive)
    throw new RingtideError(
      "EXPORT_REFUSED",
      `${store.url}/${folder} is an archive: add --archive, or use another destination`,
    );
}

/** Throws EXPORT_REFUSED if the destination is itself a table: vacuuming it would delete the tables inside. */
export async function requireNoTable(store: ObjectStore): Promise<void> {
  for await (const _ of store.list("_delta_log"))
    throw new RingtideError("EXPORT_REFUSED", `${store.url} is itself a table: use a destination outside it`);
}
