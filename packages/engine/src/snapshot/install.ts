import { equalBytes, makeDirectory, Pacer, RingtideError } from "@ringtide/common";
import type { FileIdentity, SnapshotManifest } from "../api.ts";
import { findFault, pacedDigester } from "../files/data-files.ts";
import { identityOf, linkIncoming, nameOf, tidyDirectory } from "../files/directory.ts";
import type { EngineOptions } from "../options.ts";
import { decodeCheckpoint, decodeFile, decodeGroupState } from "../store/records.ts";
import { Keys, KeyTag, Store, type StoreEntry } from "../store/store.ts";
import { checkManifest, dataFilesOf, groupStateOf, readState, STATE_FILE } from "./manifest.ts";

/** The options that are needed to replace the state of a replica. */
export type InstallOptions = Pick<
  EngineOptions,
  "group" | "directory" | "kv" | "kvPrefix" | "disk" | "clock" | "logger"
> & {
  /** Data files of the snapshot that are lost. The replica continues as if they had never existed. */
  readonly without?: ReadonlySet<string>;
};

/** Options for reading whole files, which may be many and large. */
export interface FileCheck {
  /** Aborts the check, which then throws the signal's reason. */
  readonly signal?: AbortSignal;
  /** Called after each piece that was read. */
  readonly onRead?: () => void;
  /**
   * The replica's files that earlier checks found intact. They are not read again. The caller must clear this set when
   * a file changes or is damaged.
   */
  readonly known?: Set<string>;
  /** Ignores the replica's own files, even intact ones, unless they are damaged at the source. */
  readonly takesAll?: boolean;
}

/**
 * Replaces the state of a closed replica with the snapshot in `directory`. The directory must be on the same file
 * system, and the caller removes it. It may omit data files that the replica already has.
 *
 * Nothing changes until every file has been verified, here or by `checkSnapshot` (pass its result as `checked`);
 * DISK_CORRUPT names a bad file. After that, a crash or an error leaves either the old state or the new one.
 */
export async function installSnapshot(
  options: InstallOptions,
  directory: string,
  unchecked: SnapshotManifest,
  checked?: readonly FileIdentity[],
): Promise<void> {
  const { group, disk, logger, clock } = options;
  const manifest = checkManifest(unchecked, group);
  const dataFiles = dataFilesOf(manifest).filter(({ name }) => options.without?.has(name) !== true);
  const pacer = new Pacer(clock);
  const pause = () => pacer.pace();
  await makeDirectory(disk, options.directory);
  const needed = checked ?? (await checkSnapshot(options, directory, manifest));
  const entries = await readEntries(options, `${directory}/${STATE_FILE}`, manifest, pause);
  for (const file of needed)
    if (file.name !== STATE_FILE) await linkIncoming(disk, options.directory, `${directory}/${file.name}`, file);
  await disk.syncDir(options.directory);
  await requirePresent(options, dataFiles, needed);
  await new Store(options.kv, options.kvPrefix, clock).replaceAll(entries);
  // The new state is committed. If a crash prevents the next step, opening the replica performs it.
  await tidyDirectory(disk, options.directory, dataFiles, logger);
  logger.info("installed a snapshot", { index: manifest.index, files: dataFiles.length, taken: needed.length - 1 });
}

/** Throws DISK_NOT_FOUND if a file that the replica had is gone: a compaction may have removed it after the check. */
async function requirePresent(
  { disk, directory }: InstallOptions,
  dataFiles: readonly FileIdentity[],
  taken: readonly FileIdentity[],
): Promise<void> {
  const names = new Set(taken.map(({ name }) => name));
  for (const { name, sizeBytes } of dataFiles)
    if (!names.has(name) && (await disk.stat(`${directory}/${name}`))?.sizeBytes !== sizeBytes)
      throw new RingtideError("DISK_NOT_FOUND", `${name} was removed after the snapshot was checked`, {
        details: { file: name },
      });
}

/**
 * Verifies and returns the files that an installation needs from `directory`: those that the replica does not have yet.
 * Throws DISK_CORRUPT, naming a bad file. The replica may be open.
 */
export async function checkSnapshot(
  options: InstallOptions,
  directory: string,
  unchecked: SnapshotManifest,
  check: FileCheck = {},
): Promise<readonly FileIdentity[]> {
  const manifest = checkManifest(unchecked, options.group);
  const present = new Set((await presentFiles(options, manifest, check)).map(({ name }) => name));
  const needed = manifest.files.filter(({ name }) => !present.has(name));
  const digester = pacedDigester(options.disk, pauseOf(options, check));
  for (const file of needed) {
    if (manifest.damaged?.includes(file.name)) continue;
    const fault = await findFault(options.disk, `${directory}/${file.name}`, file, digester);
    if (fault !== undefined) throw fault;
  }
  return needed;
}

/** Returns the manifest's data files that the replica already has. Each is read and verified. */
export async function presentFiles(
  options: InstallOptions,
  unchecked: SnapshotManifest,
  check: FileCheck = {},
): Promise<readonly FileIdentity[]> {
  const { group, directory, disk } = options;
  const { known = new Set(), takesAll } = check;
  const digester = pacedDigester(disk, pauseOf(options, check));
  const present: FileIdentity[] = [];
  const manifest = checkManifest(unchecked, group);
  for (const file of dataFilesOf(manifest)) {
    if (takesAll === true && !manifest.damaged?.includes(file.name)) continue;
    const identity = textOf(file);
    if (!known.has(identity)) {
      if ((await findFault(disk, `${directory}/${file.name}`, file, digester)) !== undefined) continue;
      known.add(identity);
    }
    present.push(file);
  }
  return present;
}

function pauseOf({ clock }: InstallOptions, { signal, onRead }: FileCheck): () => Promise<void> {
  const pacer = new Pacer(clock);
  return async () => {
    signal?.throwIfAborted();
    onRead?.();
    await pacer.pace();
  };
}

/** Reads the records of a state file. Group, checkpoint and data files must be those of the manifest. */
async function readEntries(
  { group, disk, without }: InstallOptions,
  path: string,
  manifest: SnapshotManifest,
  pause: () => Promise<void>,
): Promise<readonly StoreEntry[]> {
  const { entries, ...origin } = await readState(disk, path, pause);
  const differs = (problem: string) =>
    new RingtideError("DISK_CORRUPT", `${path} does not match its manifest: ${problem}`, {
      details: { path, file: STATE_FILE },
    });
  if (origin.group !== group || origin.index !== manifest.index)
    throw differs(
      `found group ${origin.group} at index ${origin.index}, expected group ${group} at index ${manifest.index}`,
    );
  const keys = new Keys(new Uint8Array(0));
  const files: FileIdentity[] = [];
  let index = 0;
  let groupState = new Uint8Array(0);
  for (const [key, value] of entries) {
    const tag = key[0];
    if (tag === KeyTag.checkpoint) index = decodeCheckpoint(value).index;
    else if (tag === KeyTag.groupState) groupState = decodeGroupState(value).slice();
    else if (tag === KeyTag.file) files.push(identityOf(group, decodeFile(keys.number(key, 0), value)));
    else if (!isKnown(tag)) throw new RingtideError("FORMAT_UNKNOWN", `${path}: unknown record type ${String(tag)}`);
  }
  if (index !== manifest.index || !equalBytes(groupState, groupStateOf(manifest)))
    throw differs("the checkpoint differs");
  if (!areSame(files, dataFilesOf(manifest))) throw differs("the data files differ");
  const isLost = ([key, value]: StoreEntry) =>
    key[0] === KeyTag.file && without?.has(nameOf(group, decodeFile(keys.number(key, 0), value))) === true;
  return entries.filter((entry) => !isLost(entry));
}

function isKnown(tag: number | undefined): boolean {
  return Object.values<number | undefined>(KeyTag).includes(tag);
}

function areSame(files: readonly FileIdentity[], others: readonly FileIdentity[]): boolean {
  const sorted = (list: readonly FileIdentity[]) => list.map(textOf).sort().join();
  return sorted(files) === sorted(others);
}

function textOf({ name, sizeBytes, digest }: FileIdentity): string {
  return `${name} ${sizeBytes} ${digest}`;
}
