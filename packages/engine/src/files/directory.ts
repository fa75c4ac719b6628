import type { Disk, Logger } from "@ringtide/common";
import type { FileIdentity } from "../api.ts";
import type { FileRecord } from "../store/records.ts";

/*
 * Names and maintains the files in a group's directory. A file from another replica is first hard-linked under an
 * incoming name that contains its digest, and renamed once the manifest lists it. After a crash, the digest shows which
 * incoming files belong to the manifest and which to one that was never written.
 */

const FILE_SUFFIX = ".tsfile";
const INCOMING_SUFFIX = ".incoming";
const LEFTOVERS = [`${FILE_SUFFIX}.tmp`, INCOMING_SUFFIX];
const SALVAGED_SUFFIX = ".spare";
/** Group and index of the entry that created the file; for a salvaged file, also of the entry that installed it. */
const NAME = /^\d{1,10}-(\d{16})(?:-\d{1,10}-(\d{16}))?\.tsfile$/;
const SALVAGED_NAME = /^([-\d]+\.tsfile)\.[0-9a-f]{16}\.spare$/;

/**
 * Returns the name of the data file that a FLUSH or COMPACT at `index` creates. It is the same on every replica. Names
 * sort by index.
 */
export function fileName(group: number, index: number): string {
  return `${placeText(group, index)}${FILE_SUFFIX}`;
}

function placeText(group: number, index: number): string {
  return `${group}-${String(index).padStart(16, "0")}`;
}

/** Returns the file name for a record in the manifest of `group`. */
export function nameOf(
  group: number,
  { maker = group, index, replaced }: Pick<FileRecord, "maker" | "index" | "replaced">,
): string {
  if (replaced === undefined) return fileName(maker, index);
  return `${placeText(maker, index)}-${placeText(replaced.group, replaced.index)}${FILE_SUFFIX}`;
}

export function identityOf(group: number, record: FileRecord): FileIdentity {
  return { name: nameOf(group, record), sizeBytes: record.sizeBytes, digest: record.digest };
}

/** True for the name of a data file of any group. */
export function isDataFileName(name: string): boolean {
  return NAME.test(name);
}

/** The log position of the entry that gave a data file its name. Infinity for any other name. */
export function positionOf(name: string): number {
  const [, made, replaced] = NAME.exec(name) ?? [];
  return made === undefined ? Number.POSITIVE_INFINITY : Number(replaced ?? made);
}

/** Returns the name under which a salvaged file waits to replace the damaged file `name`. */
export function salvagedName(name: string, digest: string): string {
  return `${name}.${digest}${SALVAGED_SUFFIX}`;
}

/** Returns the damaged file that the salvaged file `name` is to replace. Undefined for any other name. */
export function replacedBySalvaged(name: string): string | undefined {
  return SALVAGED_NAME.exec(name)?.[1];
}

function incomingName({ name, digest }: FileIdentity): string {
  return `${name}.${digest}${INCOMING_SUFFIX}`;
}

/**
 * Hard-links a file under its incoming name. It must already be verified against `file`. Afterward its content is
 * durable, but the new name is not.
 */
export async function linkIncoming(disk: Disk, directory: string, from: string, file: FileIdentity): Promise<void> {
  const source = await disk.open(from, "readWrite");
  try {
    await source.datasync();
  } finally {
    await source.close();
  }
  const incoming = `${directory}/${incomingName(file)}`;
  await disk.unlink(incoming);
  await disk.link(from, incoming);
}

/** Renames an incoming file to its final name, replacing any existing file. Durable once the directory is synced. */
export async function takeIncoming(disk: Disk, directory: string, file: FileIdentity): Promise<void> {
  const target = `${directory}/${file.name}`;
  if ((await disk.stat(target)) !== undefined) {
    // Windows does not rename over an open file. After a crash between the removal and the rename, `tidyDirectory`
    // must find the incoming file.
    await disk.syncDir(directory);
    await disk.unlink(target);
  }
  await disk.rename(`${directory}/${incomingName(file)}`, target);
}

/**
 * Makes the directory match the manifest: renames the incoming files that belong to it, and removes leftovers of a
 * crash or an older state.
 */
export async function tidyDirectory(
  disk: Disk,
  directory: string,
  manifest: readonly FileIdentity[],
  logger: Logger,
): Promise<void> {
  const names = new Set(await disk.list(directory));
  const incoming = manifest.filter((file) => names.has(incomingName(file)));
  for (const file of incoming) {
    logger.debug("renaming a received data file", { name: file.name });
    await takeIncoming(disk, directory, file);
    names.delete(incomingName(file));
  }
  if (incoming.length > 0) await disk.syncDir(directory);
  const listed = new Set(manifest.map(({ name }) => name));
  const leftovers = Array.from(names).filter(
    (name) =>
      LEFTOVERS.some((suffix) => name.endsWith(suffix)) ||
      (name.endsWith(FILE_SUFFIX) && !listed.has(name)) ||
      (name.endsWith(SALVAGED_SUFFIX) && !listed.has(replacedBySalvaged(name) ?? "")),
  );
  for (const name of leftovers) {
    logger.debug("removing a file that the replica does not need", { name });
    await disk.unlink(`${directory}/${name}`);
  }
  if (leftovers.length > 0) await disk.syncDir(directory);
}
