import { RingtideError } from "@ringtide/common";
import type { AddedFile, MetaData } from "@ringtide/delta";
import { isSafeName, type ObjectStore } from "@ringtide/object-store";

/** Whose rows a table has. It stands among the properties of the table. */
export interface TableOwner {
  /** Its UUID. */
  readonly cluster: string;
  /** What the task exports. */
  readonly path: string;
  readonly storageGroup: string;
}

const DATA_FILE = /^month=[\d-]+\/ringtide-(\d+)-\w+\.parquet(?:\.\w+\.part)?$/;
const UNFINISHED_COMMIT = /\/_delta_log\/[^/]+\.part$/;

/** The number of the writer of a data file, by its path in the table. Undefined for all else, also in folders of others. */
export function writerOf(path: string): number | undefined {
  const number = DATA_FILE.exec(path)?.[1];
  return number === undefined ? undefined : Number(number);
}

/** False for a file that another engine has written, as by OPTIMIZE. Nothing is known about the order of its rows. */
export function isOwnFile({ path }: AddedFile): boolean {
  return DATA_FILE.test(path);
}

/** The object for a path of the log, which is a URI. Undefined when it is outside of the table, or no name of a store. */
export function objectOf(folder: string, path: string): string | undefined {
  const decoded = path.replaceAll(/%([0-7][\da-f])/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return isSafeName(`${folder}/${decoded}`) ? `${folder}/${decoded}` : undefined;
}

/** The error for a change of another program that the export cannot follow. */
export function foreignChange(
  { store, folder }: { readonly store: ObjectStore; readonly folder: string },
  what: string,
): RingtideError {
  return new RingtideError(
    "EXPORT_REFUSED",
    `${store.url}/${folder}: another program has ${what}. Undo that with the same program, or move the table away to start over with the rows that the cluster still has`,
  );
}

/** The storage group of a table, if it belongs to this cluster and task. */
export function storageGroupIn(
  metaData: MetaData | undefined,
  owner: Omit<TableOwner, "storageGroup">,
): string | undefined {
  const {
    "ringtide.cluster": cluster,
    "ringtide.path": path,
    "ringtide.storageGroup": of,
  } = metaData?.configuration ?? {};
  return cluster === owner.cluster && path === owner.path ? of : undefined;
}

export function propertiesOf({ cluster, path, storageGroup }: TableOwner): Readonly<Record<string, string>> {
  return { "ringtide.cluster": cluster, "ringtide.path": path, "ringtide.storageGroup": storageGroup };
}

/** EXPORT_REFUSED unless the folder has the table of this owner, or nothing but what a writer has left before its first commit. */
export async function requireOwn(
  { store, folder, owner }: { readonly store: ObjectStore; readonly folder: string; readonly owner: TableOwner },
  metaData: MetaData | undefined,
): Promise<void> {
  const refused = (what: string) =>
    new RingtideError("EXPORT_REFUSED", `${store.url}/${folder} ${what}: take another destination`);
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
  if (of !== owner.storageGroup) throw refused(`has the table of ${of}, and not of ${owner.storageGroup}`);
}

/** EXPORT_REFUSED when the destination is the folder of a table: who cleans that one would remove the files of those in it. */
export async function requireNoTable(store: ObjectStore): Promise<void> {
  for await (const _ of store.list("_delta_log"))
    throw new RingtideError("EXPORT_REFUSED", `${store.url} is a table itself: take a destination outside of it`);
}
