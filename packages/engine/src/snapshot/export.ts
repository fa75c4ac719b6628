import {
  type Clock,
  type Disk,
  type Exclusive,
  hasCode,
  hexText,
  makeDirectory,
  Pacer,
  RingtideError,
} from "@ringtide/common";
import type { FileIdentity, SnapshotManifest } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { Store, StoreEntry } from "../store/store.ts";
import { MANIFEST_FORMAT, STATE_FILE, StateWriter } from "./manifest.ts";

/** The replica of which a snapshot is taken. */
export interface ExportSource {
  readonly group: number;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly store: Store;
  /** Held while checkpoint and manifest change. */
  readonly exclusive: Exclusive;
  /** Aborts when the engine stops. */
  readonly signal: AbortSignal;
  /** Lists damaged files in the manifest, instead of failing. */
  readonly allowsDamaged?: boolean;
  /** The last checkpoint, and the files of its manifest. */
  readonly checkpoint: () => {
    readonly index: number;
    readonly groupState: Uint8Array;
    readonly files: readonly DataFile[];
  };
}

/** The parts of a snapshot that must belong to the same checkpoint. They are collected under the checkpoint lock. */
interface LinkedCheckpoint {
  readonly index: number;
  readonly groupState: string;
  readonly files: readonly FileIdentity[];
  readonly damaged: readonly string[];
  readonly entries: AsyncIterable<StoreEntry>;
}

/** The parts of a checkpoint that are exported. */
interface Selection {
  readonly files: readonly DataFile[];
  readonly takesEntry: (entry: StoreEntry) => boolean;
}

/** Chooses what to export of a checkpoint with these files. */
type Select = (files: readonly DataFile[]) => Selection;

const everything: Select = (files) => ({ files, takesEntry: () => true });

/**
 * Writes a snapshot of the last checkpoint to `directory`: hard links to the data files, and a state file. Flushes are
 * blocked only while the hard links are created. A failed export removes its files.
 */
export async function exportSnapshot(
  source: ExportSource,
  directory: string,
  select = everything,
): Promise<SnapshotManifest> {
  const { group, disk, clock, exclusive, signal } = source;
  const pacer = new Pacer(clock);
  const pause = async () => {
    signal.throwIfAborted();
    await pacer.pace();
  };
  await makeDirectory(disk, directory);
  const links: string[] = [];
  const writer = await StateWriter.create(disk, `${directory}/${STATE_FILE}`);
  try {
    const { index, groupState, files, damaged, entries } = await exclusive.run(() =>
      linkCheckpoint(source, select, directory, links),
    );
    const state = await writer.write({ group, index }, entries, pause);
    await disk.syncDir(directory);
    return {
      format: MANIFEST_FORMAT,
      group,
      index,
      groupState,
      files: [...files, { name: STATE_FILE, ...state }],
      ...(damaged.length > 0 && { damaged }),
    };
  } catch (error) {
    await writer.abort();
    await Promise.allSettled(links.map((path) => disk.unlink(path)));
    throw error;
  }
}

async function* chosen(entries: AsyncIterable<StoreEntry>, { takesEntry }: Selection): AsyncGenerator<StoreEntry> {
  for await (const entry of entries) if (takesEntry(entry)) yield entry;
}

async function linkCheckpoint(
  source: ExportSource,
  select: Select,
  directory: string,
  links: string[],
): Promise<LinkedCheckpoint> {
  const { group, disk, store, signal, checkpoint } = source;
  signal.throwIfAborted();
  const { index, groupState, files: all } = checkpoint();
  if (index === 0)
    throw new RingtideError("NO_CHECKPOINT", `group ${group} has no checkpoint yet; a snapshot requires a flush first`);
  const selection = select(all);
  const { files } = selection;
  for (const file of files) {
    if (file.isDamaged && source.allowsDamaged !== true)
      throw new RingtideError(
        "DISK_CORRUPT",
        `${file.path} is damaged: no snapshot can be taken before it is repaired`,
        {
          details: { file: file.name, path: file.path },
        },
      );
    if (file.isDamaged && (await disk.stat(file.path)) === undefined) continue;
    const link = `${directory}/${file.name}`;
    await linkFile(disk, file, link);
    links.push(link);
  }
  const damaged = source.allowsDamaged === true ? files.filter((file) => file.isDamaged).map(({ name }) => name) : [];
  const identities = files.map(({ identity }) => identity);
  return {
    index,
    groupState: hexText(groupState),
    files: identities,
    damaged,
    entries: chosen(store.entries(), selection),
  };
}

async function linkFile(disk: Disk, file: DataFile, link: string): Promise<void> {
  try {
    await disk.link(file.path, link);
  } catch (error) {
    if (!hasCode(error, "DISK_NOT_FOUND") || (await disk.stat(file.path)) !== undefined) throw error;
    const missing = new RingtideError("DISK_CORRUPT", `${file.path} is in the manifest but missing`, {
      details: { file: file.name, path: file.path },
      cause: error,
    });
    file.refuse(missing);
    throw missing;
  }
}
