import { type ComputeTask, readInSteps, syncOften, type TaskPorts } from "@ringtide/common";
import { partOfBody } from "../block/block-batch.ts";
import { Copies } from "./copies.ts";
import { type FileBlock, readBlocks } from "./file-reader.ts";
import { FileWriter, type FinishedFile } from "./file-writer.ts";
import {
  type DevicePlace,
  type DirectoryEntry,
  type FileMeta,
  HEADER_BYTES,
  type Range,
  readHeader,
} from "./format.ts";
import { isPackEntry, Pack } from "./pack.ts";
import type { LostRows } from "./salvage-losses.ts";
import { type SeriesOwners, salvageDirectory } from "./salvaged-directory.ts";
import { PACK_ENCODER_VERSION, type SalvagedPack, salvagePack, unlessCorrupt } from "./salvaged-pack.ts";

export type { LostRows };

export interface SalvageInput {
  /** Copies of one file, all of them damaged. */
  readonly paths: readonly string[];
  /** The size of the undamaged file. */
  readonly sizeBytes: number;
  readonly owners: SeriesOwners;
  /** The file to write. If undefined, the task only reports what is lost. */
  readonly target: { readonly directory: string; readonly name: string; readonly meta: FileMeta } | undefined;
}

export interface Salvaged {
  /** The number of intact points. */
  readonly points: number;
  readonly lost: readonly LostRows[];
  /** The salvaged file. Undefined if nothing is intact, or if there was no target. */
  readonly file: FinishedFile | undefined;
}

export const SALVAGE_FILE: ComputeTask<SalvageInput, Salvaged> = { module: import.meta.url, name: "salvageFile" };

/** About this many bytes of one device are buffered in memory. */
const RUN_BYTES = 4 * 1024 * 1024;

/**
 * Writes a new file from the intact parts of damaged copies of a file. Everything in it has passed its own checksum;
 * the rest is reported as lost.
 */
export async function salvageFile(input: SalvageInput, ports: TaskPorts): Promise<Salvaged> {
  const { paths, sizeBytes, owners, target } = input;
  const copies = await Copies.open(readInSteps(ports.disk), paths);
  try {
    const { indexOffset = 0, entries = [] } = (await salvageDirectory(copies, sizeBytes, owners)) ?? {};
    const parts = indexParts(indexOffset, entries);
    const made = new SalvagedFile(ports, target && { ...target, meta: await metaOf(copies, parts, target.meta) });
    try {
      for (const part of parts) await addPart(made, copies, part);
      return await made.finish();
    } catch (error) {
      await made.abort();
      throw error;
    }
  } finally {
    await copies.close();
  }
}

/** A part of the index with its devices: one device with blocks of its own, or the members of a pack. */
interface IndexPart {
  readonly range: Range;
  readonly devices: readonly DevicePlace[];
}

/** The parts are in the order of their first devices. */
function indexParts(indexOffset: number, entries: readonly DirectoryEntry[]): readonly IndexPart[] {
  // The client library includes this package, and Node 20 has no Map.groupBy.
  const byStart = new Map<number, DirectoryEntry[]>();
  for (const entry of entries) {
    const others = byStart.get(entry.start);
    if (others === undefined) byStart.set(entry.start, [entry]);
    else others.push(entry);
  }
  return Array.from(byStart.values(), (devices) => {
    const { start, length, crc } = devices[0] as DirectoryEntry;
    return { range: { start: indexOffset + start, length, crc }, devices };
  });
}

async function addPart(made: SalvagedFile, copies: Copies, { range, devices }: IndexPart): Promise<void> {
  const index = await copies.provenIndex(range);
  const device = devices[0] as DevicePlace;
  if (index !== undefined && isPackEntry(index)) {
    const pack = unlessCorrupt(() => Pack.read(index, "", range.start));
    // Bodies precede the index. Salvage fills missing bytes with zeros, so a wrong length could take gigabytes.
    if (pack !== undefined && pack.bodyOffset + pack.header.bodyBytes <= range.start)
      return made.addPack(await salvagePack(copies, pack, devices));
  } else if (index !== undefined && devices.length === 1) {
    const blocks = unlessCorrupt(() => readBlocks(index, device.id, "", range));
    for (const block of blocks ?? []) await made.add(copies, device, block);
    if (blocks !== undefined) return;
  }
  for (const { id } of devices) made.lose({ deviceId: id });
}

/**
 * Returns the metadata from the first copy with an intact header, or `otherwise`. In that case a pack raises the
 * version, so that a release without packs refuses the file instead of reporting it as damaged.
 */
async function metaOf(copies: Copies, parts: readonly IndexPart[], otherwise: FileMeta): Promise<FileMeta> {
  for (let nth = 0; nth < copies.count; nth++) {
    const header = await copies.unproven(nth, 0, HEADER_BYTES);
    const meta = unlessCorrupt(() => readHeader(header, ""));
    if (meta !== undefined) return meta;
  }
  for (const { range } of parts) {
    const index = await copies.provenIndex(range);
    if (index !== undefined && isPackEntry(index)) return { ...otherwise, encoderVersion: PACK_ENCODER_VERSION };
  }
  return otherwise;
}

/** Adjacent blocks of a device with the same series. */
interface Run {
  readonly place: DevicePlace;
  readonly block: FileBlock;
  readonly columns: readonly number[];
  readonly blocks: Uint8Array[];
  bytes: number;
}

class SalvagedFile {
  readonly #ports: Pick<TaskPorts, "disk">;
  readonly #target: SalvageInput["target"];
  readonly #lost: LostRows[] = [];
  /** The block with which the last entry of #lost ends. */
  #lastLost: FileBlock | undefined;
  #before: FileBlock | undefined;
  #points = 0;
  #run: Run | undefined;
  #writer: FileWriter | undefined;

  constructor(ports: Pick<TaskPorts, "disk">, target: SalvageInput["target"]) {
    this.#ports = ports;
    this.#target = target;
  }

  lose(rows: LostRows): void {
    this.#lost.push(rows);
  }

  /** Adds the intact columns of a block. */
  async add(copies: Copies, place: DevicePlace, block: FileBlock): Promise<void> {
    const { header } = block;
    const all = Array.from({ length: header.columnCount }, (_, column) => column);
    const body = await copies.unproven(0, block.bodyOffset, header.bodyBytes);
    const isWhole = (start: number, length: number, crc: number) =>
      copies.repair(body, block.bodyOffset, { start, length, crc });
    const columns: number[] = [];
    if (await isWhole(0, header.timeBytes, header.timeCrc))
      for (const c of all)
        if (await isWhole(header.columnStart(c), header.columnBytes(c), header.columnCrc(c))) columns.push(c);
    if (columns.length < all.length)
      this.#loseColumns(
        block,
        all.filter((c) => !columns.includes(c)),
      );
    this.#before = block;
    for (const c of columns) this.#points += header.count(c);
    if (columns.length > 0 && this.#target !== undefined) await this.#write(place, block, columns, body);
  }

  async addPack({ points, lost, encoded }: SalvagedPack): Promise<void> {
    this.#points += points;
    for (const rows of lost) this.lose(rows);
    if (encoded === undefined || this.#target === undefined) return;
    await this.#writeRun();
    await (await this.#open(this.#target)).addPack(encoded);
  }

  #loseColumns(block: FileBlock, columns: readonly number[]): void {
    const { deviceId, header } = block;
    const seriesIds = columns.map((c) => block.seriesIds[c] as number);
    const points = columns.reduce((sum, c) => sum + header.count(c), 0);
    const [from, to] = [header.base + BigInt(header.firstTime), header.base + BigInt(header.lastTime)];
    const last = this.#lost.at(-1);
    const continues = this.#lastLost !== undefined && this.#lastLost === this.#before;
    this.#lastLost = block;
    if (
      continues &&
      last?.deviceId === deviceId &&
      last.known?.seriesIds.join() === seriesIds.join() &&
      last.known.to < from
    )
      this.#lost.splice(-1, 1, { deviceId, known: { ...last.known, to, points: last.known.points + points } });
    else this.#lost.push({ deviceId, known: { seriesIds, from, to, points } });
  }

  async #write(place: DevicePlace, block: FileBlock, columns: readonly number[], body: Uint8Array): Promise<void> {
    const part = partOfBody(block.header, block.headerBytes, columns, body).toBytes();
    const run = this.#run;
    // The blocks of one index entry share the same `seriesIds` array.
    if (run?.block.seriesIds === block.seriesIds && run.columns.join() === columns.join() && run.bytes < RUN_BYTES) {
      run.blocks.push(part);
      run.bytes += part.length;
      return;
    }
    await this.#writeRun();
    this.#run = { place, block, columns, blocks: [part], bytes: part.length };
  }

  async #writeRun(): Promise<void> {
    if (this.#run === undefined || this.#target === undefined) return;
    const { place, block, columns, blocks } = this.#run;
    const writer = await this.#open(this.#target);
    const seriesIds = columns.map((c) => block.seriesIds[c] as number);
    await writer.addDevice(
      place.slot,
      place.id,
      seriesIds,
      columns.map((c) => block.type(c)),
      blocks,
    );
    this.#run = undefined;
  }

  async #open({ directory, name, meta }: NonNullable<SalvageInput["target"]>): Promise<FileWriter> {
    this.#writer ??= await FileWriter.create(syncOften(this.#ports.disk), directory, name, meta);
    return this.#writer;
  }

  async finish(): Promise<Salvaged> {
    await this.#writeRun();
    return { points: this.#points, lost: this.#lost, file: await this.#writer?.finish() };
  }

  async abort(): Promise<void> {
    await this.#writer?.abort();
  }
}
