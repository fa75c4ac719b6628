import { type Clock, type Disk, type GroupNumber, Pacer } from "@ringtide/common";
import type { Series, TrashContent } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { MarkedDeletions, MarkedDevice } from "../memory/marked-deletions.ts";
import type { Captured } from "../memory/state.ts";
import { STATE_FILE, StateWriter } from "../snapshot/manifest.ts";
import { type Deletion, type Deletions, deletionsOf } from "../sources/source.ts";
import type { StoreEntry } from "../store/store.ts";
import { orderOf, SLOT_STEP } from "../writing/stored-files.ts";
import { entriesOfRecord } from "./device-records.ts";

/** A replica just before it writes the checkpoint of the FLUSH at `index`. */
interface TrashSource {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly group: GroupNumber;
  readonly index: number;
  readonly captured: Pick<Captured, "marked" | "memtable">;
  readonly deletions: Deletions;
  /** The files of the previous checkpoint, oldest first. None reflects a deletion that came after it. */
  readonly files: readonly DataFile[];
}

/**
 * Saves what the marked deletions removed: hard links to the data files that may have such points, and a state file
 * with the rest. The caller must hold the checkpoint lock, and sync the directory.
 */
export async function writeTrash(source: TrashSource, directory: string): Promise<TrashContent> {
  const { disk, clock, files } = source;
  const pacer = new Pacer(clock);
  const unneeded = new Set(files);
  const writer = await StateWriter.create(disk, `${directory}/${STATE_FILE}`);
  try {
    const { sizeBytes } = await writer.write(source, entriesOf(source, unneeded, pacer), () => pacer.pace());
    const needed = files.filter((file) => !unneeded.has(file));
    for (const { path, name } of needed) await disk.link(path, `${directory}/${name}`);
    return {
      files: needed.map(({ name, record }) => ({ name, index: record.index, sizeBytes: record.sizeBytes })),
      stateBytes: sizeBytes,
    };
  } catch (error) {
    await writer.abort();
    throw error;
  }
}

/** Also removes the files that a device needs from `unneeded`. */
async function* entriesOf(source: TrashSource, unneeded: Set<DataFile>, pacer: Pacer): AsyncGenerator<StoreEntry> {
  const { marked, memtable } = source.captured;
  const indexes = new Set(marked.marks.map(({ index }) => index));
  for (const device of inReadOrder(marked)) {
    const { id, path, isAligned } = device;
    const deletions = source.deletions.of(id).filter(({ index }) => index < source.index);
    const undoable = deletions.filter(({ index }) => indexes.has(index));
    for (const file of unneeded)
      if (file.mayHave(id) && undoable.some((deletion) => file.mayHaveTimes(deletion))) unneeded.delete(file);
    const blocks = memtable.blocksOf(id, (rows) => deletionsOf(rows, undoable).length > 0);
    const series = deletedSeries(device, undoable);
    yield* entriesOfRecord({ device: { id, path, isAligned, series }, deletions, blocks });
    if (pacer.isDue) await pacer.pace();
  }
}

/** Returns the last definition of each series that one of the deletions names, in creation order. */
function deletedSeries({ versions }: MarkedDevice, deletions: readonly Deletion[]): readonly Series[] {
  const wanted = new Set<number>();
  for (const { seriesIds } of deletions) for (const id of seriesIds) wanted.add(id);
  const found: Series[] = [];
  for (const version of versions.toReversed()) for (const one of version()) if (wanted.delete(one.id)) found.push(one);
  return found.sort((a, b) => a.id - b.id);
}

/**
 * Sorts by slot and id, like data files. A device that was dropped and created again has several ids, of which only the
 * first can be in a file. The others come just before it, because the newest values must be restored first.
 */
function* inReadOrder({ devices, newestByPath }: MarkedDeletions): Generator<MarkedDevice> {
  for (const order of Float64Array.from(devices.values(), orderOf).sort()) {
    const { path, earlier } = devices.get(order % SLOT_STEP) as MarkedDevice;
    if (earlier !== undefined) continue;
    for (let device = newestByPath.get(path); device !== undefined; device = device.earlier) yield device;
  }
}
